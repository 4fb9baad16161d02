#include "services/backup/retries.h"

#include <chrono>
#include <utility>

#include "common/base/text.h"
#include "services/backup/storage.h"

namespace rqlite::backup {
namespace {

using namespace std::chrono_literals;

constexpr int kAttempts = 5;
constexpr Nanos kFirstPause = 500ms;

}  // namespace

bool may_pass(const Result<curl::Response>& outcome) {
  if (!outcome.ok()) return is_temporary(outcome.error());
  switch (outcome->status) {
    case 200:
      // S3 may find an error after it has sent the head of its response, and whitespace to keep
      // the connection alive.
      return trimmed(outcome->body).starts_with('<') &&
             outcome->body.find("<Error>") != Bytes::npos;
    case 400:
      return xml_text(outcome->body, "Code") == "RequestTimeout";
    case 408:
    case 429:
      return true;
    case 501:
      return false;
    default:
      return outcome->status >= 500;
  }
}

Send with_retries(Send send, const Clock& clock, Sleeper& sleeper) {
  return [send = std::move(send), &clock, &sleeper](const curl::Request& request) {
    const bool has_timeout = request.timeout > Nanos::zero();
    const TimePoint deadline = has_timeout ? later(clock.now(), request.timeout) : TimePoint::max();
    curl::Request attempt = request;
    bool has_passed_data = false;
    if (request.on_piece) {
      attempt.on_piece = [&](BytesView piece) {
        has_passed_data = true;
        return request.on_piece(piece);
      };
    }
    Nanos pause = kFirstPause;
    for (int left = kAttempts - 1;; left--, pause *= 2) {
      Result<curl::Response> outcome = send(attempt);
      if (left == 0 || has_passed_data || !may_pass(outcome)) return outcome;
      if (later(clock.now(), pause) >= deadline || !sleeper.sleep(pause)) return outcome;
      if (has_timeout) attempt.timeout = deadline - clock.now();
    }
  };
}

Network with_retries(const Network& network, const Clock& clock, Sleeper& sleeper) {
  return {with_retries(network.internet, clock, sleeper),
          with_retries(network.machine, clock, sleeper)};
}

}  // namespace rqlite::backup
