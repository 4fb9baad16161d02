#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "common/base/thread.h"
#include "services/queue/admission_queue.h"
#include "services/queue/batcher.h"
#include "services/queue/pipeline.h"
#include "services/queue/report.h"
#include "services/queue/sequence_numbers.h"
#include "storage/replica/write.h"

namespace rqlite::queue {

// The progress of a request, as far as the queue that accepted it knows.
enum class Progress {
  kUnknown,    // not a number of this start
  kQueued,     // waiting or in flight
  kPersisted,  // committed
  kSettled,    // applied or failed: the store knows which, from applied_index() on
};

// Collects small requests from many clients and writes them in batches, each as one log entry.
//
// Order: requests run in the order of their numbers. Outcome: each accepted request runs exactly
// once or fails visibly, and its waiter, if any, is called exactly once. A batch whose outcome is
// unknown is sent again, and the store applies it only once. Bounds: Batcher::Limits and
// Pipeline::Limits. Threads: any; only drain() blocks. A caller whose request is due sends the
// batch itself, and the thread that start() starts does the delayed work. Stop: the destructor
// refuses or fails all that remains.
class WriteQueue final : private replica::BatchListener {
 public:
  struct Limits {
    Batcher::Limits waiting;
    Pipeline::Limits under_way;
  };

  // `target` must outlive the queue and all its writes.
  WriteQueue(Limits limits, SequenceNumbers numbers, replica::BatchSink& target,
             const Clock& clock);
  ~WriteQueue() override;
  WriteQueue(const WriteQueue&) = delete;
  WriteQueue& operator=(const WriteQueue&) = delete;

  // Starts a thread that calls work() whenever it is due. Without it, the owner does that: a
  // simulation has only one thread.
  void start();
  // Nullopt until something else happens.
  [[nodiscard]] std::optional<TimePoint> due() EXCLUDES(mutex_);
  void work() EXCLUDES(mutex_);

  // Queues the request and returns its number. An empty request does nothing, but takes a number.
  // After kFull, kTooLarge or kUnavailable the caller still owns both arguments.
  Result<std::uint64_t> push(Bytes& encoded, std::unique_ptr<Waiter>& waiter) EXCLUDES(mutex_);

  // Like push(), but waits for space until `deadline`, in order of arrival. Returns a ticket for
  // stop_waiting(), or 0 if the waiter was called already.
  std::uint64_t push_when_room(Bytes encoded, std::unique_ptr<AdmissionWaiter> waiter,
                               TimePoint deadline) EXCLUDES(mutex_);
  // Calls `settled` once the request is settled: immediately, or later on a thread of the queue or
  // the target, or at shutdown on the thread that stops the queue. Must not block. Returns a
  // ticket.
  std::uint64_t when_settled(std::uint64_t number, std::function<void()> settled) EXCLUDES(mutex_);
  // Cancels the waiter with this ticket, from either method, and frees its memory. It is not called
  // any more, unless a call is already in progress.
  void stop_waiting(std::uint64_t ticket) EXCLUDES(mutex_);

  [[nodiscard]] Progress progress(std::uint64_t number) EXCLUDES(mutex_);
  // The highest log index of a settled request.
  [[nodiscard]] raft::Index applied_index() EXCLUDES(mutex_);

  // A range of numbers; empty if `last` is below `first`.
  struct Numbers {
    std::uint64_t first = 1;
    std::uint64_t last = 0;

    [[nodiscard]] std::uint64_t count() const { return last + 1 - first; }
    friend bool operator==(const Numbers&, const Numbers&) = default;
  };
  // The requests that are not known to be persisted when the queue stops.
  struct Left {
    Numbers in_doubt;    // may be stored
    Numbers not_stored;  // never will be stored

    [[nodiscard]] bool nothing() const { return in_doubt.count() + not_stored.count() == 0; }
    friend bool operator==(const Left&, const Left&) = default;
  };

  // Refuses new requests, and those that wait for space, and sends the waiting ones immediately.
  void refuse_new() EXCLUDES(mutex_);
  // Calls refuse_new(), and blocks until all accepted requests are applied, `patience` is over, or
  // give_up() is called. Remaining waiters then get what is known: the result if this node has
  // applied the request, even if the leader has not. After that the queue does not call the target
  // any more. The target may close, but must still answer pending calls.
  Left drain(std::chrono::nanoseconds patience) EXCLUDES(mutex_);
  void give_up() EXCLUDES(mutex_);

  [[nodiscard]] Report report() EXCLUDES(mutex_);
  [[nodiscard]] const Batcher::Limits& limits() const { return limits_.waiting; }

 private:
  // Passes the target's answer to the queue.
  class Answer;

  void run() EXCLUDES(mutex_);
  // Blocks until there is work. Returns false when stopping.
  bool wait_for_work() EXCLUDES(mutex_);
  [[nodiscard]] std::optional<TimePoint> next_event() const REQUIRES(mutex_);
  // When the next batch is due, if the pipeline has room for it.
  [[nodiscard]] std::optional<TimePoint> batch_due() const REQUIRES(mutex_);
  [[nodiscard]] bool admits_somebody() const REQUIRES(mutex_);
  void extend_numbers() EXCLUDES(mutex_);
  void admit_and_expire() EXCLUDES(mutex_);
  // Sends all batches that are due.
  void send_due() EXCLUDES(mutex_);
  std::optional<Pipeline::Send> next_to_send() REQUIRES(mutex_);
  // What new requests get.
  static Status shutting_down();
  void stop_listening() EXCLUDES(mutex_);
  void enqueue(Request request) REQUIRES(mutex_);

  void on_committed(std::uint64_t first, std::uint64_t attempt) EXCLUDES(mutex_);
  void on_applied(std::uint64_t first, raft::Index index,
                  std::vector<command::RequestResult> results) EXCLUDES(mutex_);
  // A finished batch whose waiters must be called.
  struct CompletedBatch {
    Pipeline::CompletedBatch completed;
    std::vector<std::function<void()>> settled;
  };
  CompletedBatch begin_answers(Pipeline::CompletedBatch completed) REQUIRES(mutex_);
  void finish_answers(CompletedBatch answers) EXCLUDES(mutex_);
  void answer_applied_here() EXCLUDES(mutex_);
  void on_failed(std::uint64_t first, const Status& why) EXCLUDES(mutex_);
  void on_stream_applied(std::uint64_t epoch, std::uint64_t first, raft::Index index,
                         std::vector<command::RequestResult> results) override EXCLUDES(mutex_);
  // Fails all remaining waiters.
  Left tell_rest() EXCLUDES(mutex_);
  // Removes and returns the callbacks for settled numbers.
  std::vector<std::function<void()>> take_settled() REQUIRES(mutex_);

  // Constant after construction.
  const Limits limits_;
  const std::uint64_t epoch_;
  replica::BatchSink& target_;
  const Clock& clock_;

  Mutex mutex_;
  CondVar changed_;    // next_event() may be earlier, or stopping_ was set
  CondVar completed_;  // wakes drain(): a batch finished, gave_up_ was set, or
                       // sending_ was reset
  SequenceNumbers numbers_ GUARDED_BY(mutex_);
  Batcher batcher_ GUARDED_BY(mutex_);
  Pipeline pipeline_ GUARDED_BY(mutex_);
  AdmissionQueue admissions_ GUARDED_BY(mutex_);
  struct Settling {
    std::uint64_t ticket;
    std::function<void()> settled;
  };
  std::multimap<std::uint64_t, Settling> settling_ GUARDED_BY(mutex_);  // by number
  std::uint64_t tickets_ GUARDED_BY(mutex_) = 0;
  bool sending_ GUARDED_BY(mutex_) = false;       // a thread is in send_due()
  std::size_t answering_ GUARDED_BY(mutex_) = 0;  // batches whose waiters are being called
  TimePoint extend_at_ GUARDED_BY(mutex_);
  bool draining_ GUARDED_BY(mutex_) = false;
  bool gave_up_ GUARDED_BY(mutex_) = false;
  bool drained_ GUARDED_BY(mutex_) = false;
  bool listening_ GUARDED_BY(mutex_) = true;
  bool stopping_ GUARDED_BY(mutex_) = false;
  std::uint64_t accepted_ GUARDED_BY(mutex_) = 0;
  raft::Index applied_index_ GUARDED_BY(mutex_);
  Counts counts_ GUARDED_BY(mutex_);

  Thread thread_;
};

}  // namespace rqlite::queue
