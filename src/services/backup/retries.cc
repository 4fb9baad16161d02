#include "services/backup/retries.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <memory>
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
// repeating one after 2 s. Only silence counts: a request that moves is never repeated, because the
// repetition would be as slow. If the storage is slow to respond, that costs one attempt: the
// second one gets five times as long, and later requests twice the time of the last.
constexpr std::array kPatienceOfAttempts{1, 5};
constexpr Nanos kSilenceMin = 2s;
constexpr std::uint64_t kSmallBytesMax = 512 << 10;
// 256 kbit/s. The node cannot see a body move on a slow link behind a proxy.
constexpr Nanos kRelayTimePerByte = Nanos(1s) / 32'000;

std::uint64_t body_bytes(const curl::Request& request) {
  return request.upload ? request.upload->size : request.body.size();
}

// A download may be large, and the service may take long to join the parts of an upload.
bool is_small(const curl::Request& request) {
  return !request.on_piece && body_bytes(request) <= kSmallBytesMax &&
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
    case 501:
      return false;
    default:
      return is_temporary_status(outcome->status);
  }
}

Send with_retries(Send send, const Clock& clock, Sleeper& sleeper) {
  // How long the last small read took, and the last small write beyond its relay time. Copies of
  // the function share them.
  const auto times = std::make_shared<std::array<Nanos, 2>>();
  return [send = std::move(send), &clock, &sleeper, times](const curl::Request& request) {
    Nanos& last_took = times->at(request.method == "GET" || request.method == "HEAD" ? 0 : 1);
    const bool has_timeout = request.timeout > Nanos::zero();
    const TimePoint deadline = has_timeout ? later(clock.now(), request.timeout) : TimePoint::max();
    curl::Request attempt = request;
    if (is_small(request)) {
      attempt.relay_time = kRelayTimePerByte * static_cast<std::int64_t>(body_bytes(request));
    }
    bool has_passed_data = false;
    if (request.on_piece) {
      attempt.on_piece = [&](BytesView piece) {
        has_passed_data = true;
        return request.on_piece(piece);
      };
    }
    for (int failed = 0;; failed++) {
      attempt.timeout = has_timeout ? deadline - clock.now() : Nanos::zero();
      attempt.stall_timeout = request.stall_timeout;
      if (std::cmp_less(failed, kPatienceOfAttempts.size()) && is_small(request)) {
        attempt.stall_timeout = std::max(kSilenceMin, 2 * last_took) *
                                kPatienceOfAttempts.at(static_cast<std::size_t>(failed));
      }
      const TimePoint began = clock.now();
      Result<curl::Response> outcome = send(attempt);
      if (outcome.ok() && is_small(request)) last_took = clock.now() - began - attempt.relay_time;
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
