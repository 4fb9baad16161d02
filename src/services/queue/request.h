#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/base/result.h"
#include "common/base/status.h"
#include "storage/command/result.h"
#include "storage/raft/types.h"

namespace rqlite::queue {

// Receives the outcome of a queued request. Called once, on a thread of the queue or the store.
// Must not block.
class Waiter {
 public:
  virtual ~Waiter() = default;
  virtual void applied(std::uint64_t number, raft::Index index, command::RequestResult result) = 0;
  // kUnknown: the request may have been applied, or still be. Any other code: it never will be.
  virtual void failed(std::uint64_t number, const Status& why) = 0;
  // Called before applied() if the request has failed, under the queue's lock. Returns whether a
  // client will get the result. If not, the request becomes a dead letter.
  virtual bool takes_failure(BytesView /*encoded*/, const command::RequestResult& /*result*/) {
    return true;
  }
};

// The dead letter that a request repeats.
struct Original {
  std::uint64_t number = 0;  // 0: none
  std::int64_t accepted_ms = 0;
};

// A request that a client offers to the queue.
struct Arrival {
  Bytes encoded;  // one request of command/request.h. An empty one does nothing, but takes a number
  std::unique_ptr<Waiter> waiter;  // may be null; is called only if the request is accepted
  TimePoint deadline;              // for its wait for space
  // Gets the request's number, or why the queue has refused it: kFull, kTooLarge or kUnavailable.
  // Called once, perhaps after the waiter. Must not block.
  std::move_only_function<void(const Result<std::uint64_t>&)> on_decision;
  Original original = {};  // is updated when the request is settled
};

// An accepted request.
struct Request {
  std::uint64_t number = 0;
  Bytes encoded;                   // one request of command/request.h
  std::unique_ptr<Waiter> waiter;  // may be null
  std::size_t statements = 0;
  std::int64_t accepted_ms = 0;  // Unix time; 0: not known
  std::uint64_t resends = 0;     // the number of that dead letter; 0: none
  bool is_awaited = false;       // its client gets the outcome, and may then send it again
};

// Encodes requests as a batch. With a `refusal`, they only fail with it.
Bytes encode_batch(const std::vector<Request>& requests, BytesView refusal);

// Whether it is pointless to send a batch again after this failure.
inline bool can_never_be_stored(const Status& why) {
  return why.code() == Code::kInvalid || why.code() == Code::kTooLarge;
}

}  // namespace rqlite::queue
