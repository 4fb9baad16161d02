#include "services/backup/retries.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <utility>

#include "common/base/text.h"
#include "services/backup/storage.h"

namespace rqlite::backup {
namespace {

using namespace std::chrono_literals;

constexpr int kAttempts = 5;
constexpr Nanos kFirstPause = 500ms;

// A connection that was dropped silently must not hold up a small request for minutes. AWS advises
// repeating one after 2 s. The time doubles, and the last attempts have no such limit, so a storage
// that is only slow still works.
constexpr int kImpatientAttempts = 3;
constexpr Nanos kFirstSmallTimeout = 2s;
constexpr std::uint64_t kSmallBytesMax = 512 << 10;

// A download may be large, and the service may take long to join the parts of an upload.
bool is_small(const curl::Request& request) {
  const std::uint64_t bytes = request.upload ? request.upload->size : request.body.size();
  return !request.on_piece && bytes <= kSmallBytesMax &&
         request.url.find("uploadId=") == std::string::npos;
}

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
    for (int failed = 0;; failed++) {
      attempt.timeout = has_timeout ? deadline - clock.now() : Nanos::zero();
      if (failed < kImpatientAttempts && is_small(request)) {
        const Nanos limit = kFirstSmallTimeout * (1 << failed);
        attempt.timeout = has_timeout ? std::min(attempt.timeout, limit) : limit;
      }
      Result<curl::Response> outcome = send(attempt);
      if (failed + 1 == kAttempts || has_passed_data || !may_pass(outcome)) return outcome;
      const Nanos pause = kFirstPause * (1 << failed);
      if (later(clock.now(), pause) >= deadline || !sleeper.sleep(pause)) return outcome;
    }
  };
}

Network with_retries(const Network& network, const Clock& clock, Sleeper& sleeper) {
  return {with_retries(network.internet, clock, sleeper),
          with_retries(network.machine, clock, sleeper)};
}

}  // namespace rqlite::backup
