#pragma once

#include <cstdint>
#include <optional>

namespace rqlite::http {

// What the client of a queued request reads of the response.
enum class ClientReads : std::uint8_t {
  kBody,
  // It repeats the request after any status but 2xx, as log and metrics agents do.
  kStatusOnly,
};

struct QueuedClient {
  ClientReads reads = ClientReads::kBody;
  bool waits = false;  // it has sent `wait`
  // A second copy of its request would store nothing: it has an idempotency key, or no statements.
  bool may_repeat = false;

  // Other clients take status 200 for success.
  [[nodiscard]] bool reads_results() const { return waits && reads == ClientReads::kBody; }
};

// The state of an accepted request when the node responds.
enum class QueuedState : std::uint8_t {
  kQueued,     // the outcome is not at hand
  kExecuted,   // it has succeeded, or its dead letter has what has failed
  kReturned,   // it has failed, and has no dead letter
  kInDoubt,    // the node stops, and the request may still be executed
  kAbandoned,  // the node stops, and the request will never be executed
};

// The HTTP status for a queued request. `is_safe`: a crash of the process can lose neither the
// request nor its dead letter. Nullopt: no status would be true yet, so the client must wait for
// the outcome.
//
// A client that does not read the results gets 2xx only if it may forget the request. Stock clients
// repeat a request after 408 and 503. So they get these only if that stores nothing twice, or if a
// node without a working spool stops, and cannot tell.
constexpr std::optional<int> queued_status(QueuedClient client, QueuedState state, bool is_safe) {
  switch (state) {
    case QueuedState::kQueued:
      if (client.may_repeat && (!is_safe || client.reads_results())) return 408;
      if (!is_safe) return std::nullopt;
      // gorqlite repeats a request after any status but 200, so the body reports this timeout.
      return client.waits && !client.reads_results() ? 202 : 200;
    case QueuedState::kExecuted:
      return is_safe ? 200 : 408;
    case QueuedState::kReturned:
      return client.reads_results() ? 200 : 503;
    case QueuedState::kInDoubt:
      return is_safe || client.reads_results() ? 200 : 408;
    case QueuedState::kAbandoned:
      break;
  }
  return 503;
}

}  // namespace rqlite::http
