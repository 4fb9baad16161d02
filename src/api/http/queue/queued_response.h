#pragma once

#include <cstdint>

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
// request nor its dead letter.
//
// A client that does not read the results gets 2xx only if it may forget the request, and 503 only
// if it may send the request again.
constexpr int queued_status(QueuedClient client, QueuedState state, bool is_safe) {
  switch (state) {
    case QueuedState::kQueued:
      if (!is_safe || client.reads_results()) return 408;
      return client.waits ? 202 : 200;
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
