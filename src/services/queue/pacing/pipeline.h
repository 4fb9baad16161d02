#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/base/status.h"
#include "services/queue/pacing/batcher.h"
#include "storage/command/level.h"
#include "storage/raft/types.h"
#include "storage/replica/write.h"

namespace rqlite::queue {

// The batches in flight, in order, until the leader is known to have applied them.
//
// Several may be in flight. The target applies a batch only once, and only after its predecessors
// (replica::BatchSink). So a batch may fail only because it has followed one that is late. Each
// failed batch is sent again once it is the first, and only a failure of the first shows an outage.
// A batch that can never be stored is replaced by requests that only fail.
//
// Has no thread, lock or clock. Not thread-safe.
class Pipeline {
 public:
  // A batch to be sent.
  struct Send {
    std::uint64_t first = 0;  // number of its first request
    Bytes batch;
    // If set, the batch is in the log at this index. Ask the leader whether it has applied it,
    // instead of sending it again.
    std::optional<raft::Index> stored_at;
    bool is_repeated = false;  // `batch` was sent before
  };

  // A batch that was applied.
  struct CompletedBatch {
    std::vector<Request> requests;
    replica::Applied outcome;
    std::chrono::nanoseconds took{};  // since it was added
    std::size_t bytes = 0;

    [[nodiscard]] std::size_t failures() const;
    // Whether the leader has needed several entries for it.
    [[nodiscard]] bool was_deferred() const;
  };

  // All batches together.
  struct InFlight {
    std::size_t batches = 0;
    std::size_t requests = 0;
    std::size_t statements = 0;
    std::size_t bytes = 0;
    // Of the batches that the leader has yet to execute, as far as this node can tell.
    std::size_t unexecuted_bytes = 0;
    TimePoint added_at = {};      // of the last batch
    bool has_lost_batch = false;  // so no further batch could be applied
  };
  [[nodiscard]] InFlight in_flight() const;

  // Adds the next batch, whose oldest request arrived at `arrived`. Precondition: none is lost.
  void add(std::vector<Request> requests, TimePoint arrived, TimePoint now);

  // A client waits for this request, which need not be added yet.
  void await(std::uint64_t number);
  // Who waits for the commit of executed requests.
  enum class Commit : std::uint8_t {
    kMayBeLate,
    kIsAwaited,      // by a client, or by the batch that must be sent next
    kIsOfLastBatch,  // it may be late if the queue can send another one
  };
  // This node has executed the requests up to `last`, but may commit them late.
  Commit executed(std::uint64_t last, TimePoint now);
  [[nodiscard]] std::uint64_t executed_to() const { return executed_; }

  // When the next batch must be sent; nullopt if none is waiting for that.
  [[nodiscard]] std::optional<TimePoint> due() const;
  // Returns the next batch to send, and marks it as sent. Nullopt if there is none now.
  [[nodiscard]] std::optional<Send> next_to_send(TimePoint now);

  // This node has applied the batch, so it is committed. It stays until the leader has applied it
  // too, because a client that reads from the leader might miss it.
  void applied_here(std::uint64_t first, replica::Applied outcome);
  // The leader has applied the batch, with the results `told`: removes and returns it. Nullopt if
  // it was removed before. Results that this node saw itself take precedence, because a repeated
  // batch may get less complete ones.
  [[nodiscard]] std::optional<CompletedBatch> applied(std::uint64_t first, replica::Applied told,
                                                      TimePoint now);
  enum class Failure : std::uint8_t {
    kNoOutage,  // the batch has followed another one, or is completed already
    kOutage,
    kReplaced,  // the batch can never be stored, and now has requests that only fail
  };
  // The attempt failed, or its outcome is unknown.
  Failure failed(std::uint64_t first, const Status& why, TimePoint now);

  // For shutdown, when the leader is not asked any more. The first removes the first batch if this
  // node has applied it, the second removes all requests.
  [[nodiscard]] std::optional<CompletedBatch> take_applied_here(TimePoint now);
  [[nodiscard]] std::vector<Request> take_all();
  // Whether there are batches, and this node has applied all of them.
  [[nodiscard]] bool is_applied_here() const;

  [[nodiscard]] std::size_t batches() const { return in_flight_.size(); }
  [[nodiscard]] std::size_t requests() const { return requests_; }
  // Arrival of the oldest request. Precondition: batches() > 0.
  [[nodiscard]] TimePoint oldest() const { return in_flight_.front().arrived; }
  // The highest number up to which the leader has applied all requests, and the same for the leader
  // or this node; 0: none yet.
  [[nodiscard]] std::uint64_t applied_to() const { return applied_; }
  [[nodiscard]] std::uint64_t committed_to() const { return committed_; }
  // The same for requests that the pipeline has returned, which may take longer.
  [[nodiscard]] std::uint64_t completed_to() const {
    return in_flight_.empty() ? last_added_ : in_flight_.front().first - 1;
  }
  // The highest number that was added; 0: none yet.
  [[nodiscard]] std::uint64_t added_to() const { return last_added_; }
  // The highest number that may be stored if nothing more is sent: its batch was sent, and no
  // answer has ruled it out. If a batch is not stored, neither are its successors.
  [[nodiscard]] std::uint64_t possible_to() const;

 private:
  struct InFlightBatch {
    std::uint64_t first = 0;
    std::vector<Request> requests;
    std::size_t bytes = 0;
    TimePoint arrived;  // of the oldest request
    TimePoint taken;
    bool awaits_answer = false;  // false: it must be sent
    bool in_vain = false;        // this batch or an earlier one has failed since the last attempt
    std::optional<replica::Applied> here;  // set if this node has applied it
    bool asks = false;      // the last attempt only asked whether the leader has, too
    bool in_doubt = false;  // an earlier attempt may have stored it
    std::string refusal;    // if not empty, its requests only fail with it
    std::size_t statements = 0;
    bool was_sent = false;
    bool was_first = false;  // at the last attempt
    bool is_awaited = false;
    std::optional<TimePoint> executed_at;  // by this node

    [[nodiscard]] std::uint64_t last() const { return first + requests.size() - 1; }
  };
  // The position of the next batch to send; nullopt if there is none.
  [[nodiscard]] std::optional<std::size_t> first_unsent() const;
  std::deque<InFlightBatch>::iterator find(std::uint64_t first);
  CompletedBatch complete(std::deque<InFlightBatch>::iterator flight, replica::Applied outcome,
                          TimePoint now);
  void count_unexecuted(TimePoint now);

  std::deque<InFlightBatch> in_flight_;
  std::size_t requests_ = 0;
  std::size_t bytes_ = 0;  // of the batches
  std::size_t unexecuted_bytes_ = 0;
  std::size_t statements_ = 0;
  std::chrono::nanoseconds backoff_{};
  TimePoint not_before_{};
  TimePoint added_at_;  // of the last addition
  std::uint64_t last_added_ = 0;
  std::uint64_t awaited_ = 0;
  std::uint64_t executed_ = 0;
  std::uint64_t applied_ = 0;
  std::uint64_t committed_ = 0;
};

}  // namespace rqlite::queue
