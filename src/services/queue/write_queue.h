#pragma once

#include <atomic>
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
#include "services/queue/pacing.h"
#include "services/queue/pacing/admission_queue.h"
#include "services/queue/pacing/batcher.h"
#include "services/queue/pacing/execution_cost.h"
#include "services/queue/pacing/pipeline.h"
#include "services/queue/report.h"
#include "services/queue/sender_counts.h"
#include "services/queue/sequence_numbers.h"
#include "services/queue/spool/spooler.h"
#include "storage/replica/write.h"

namespace rqlite::queue {

// The progress of a request, as far as the queue that accepted it knows.
enum class Progress {
  kUnknown,    // not a number of this start, nor of its spool
  kReplaying,  // of an earlier start; the store may know more
  kQueued,     // waiting or in flight
  kPersisted,  // committed
  kSettled,    // applied or failed: the store knows which, from applied_index() on
};

// Collects small requests from many clients and writes them in batches, each as one log entry.
//
// Order: requests run in the order of their numbers. Outcome: each accepted request runs exactly
// once or fails visibly, and its waiter, if any, is called exactly once. A batch whose outcome is
// unknown is sent again, and the store applies it only once. Durability: with a spooler, the next
// start delivers what this one has not, before any new request. Bounds: Limits, and pacing.h.
// Threads: any; only drain() blocks. A caller whose request is due sends the
// batch itself, and the thread that start() starts does the delayed work. Stop: the destructor
// refuses or fails all that remains.
class WriteQueue final : private replica::BatchListener, private Spooler::Queue {
 public:
  struct Limits {
    Batcher::Limits waiting;
    pacing::InFlightLimits under_way;
    // With a spool, requests wait only there while those in the batcher have this size.
    std::size_t memory_bytes = 1 << 20;
  };

  // `target` must outlive the queue and all its writes. Without a spooler, nothing is kept on disk.
  WriteQueue(Limits limits, SequenceNumbers numbers, replica::BatchSink& target, const Clock& clock,
             std::unique_ptr<Spooler> spooler = nullptr);
  ~WriteQueue() override;
  WriteQueue(const WriteQueue&) = delete;
  WriteQueue& operator=(const WriteQueue&) = delete;

  // Starts the threads that do work() whenever it is due. Without them, the owner does that: a
  // simulation has only one thread.
  void start();
  // Nullopt until something else happens.
  [[nodiscard]] std::optional<TimePoint> due() EXCLUDES(mutex_);
  void work() EXCLUDES(mutex_);

  // Queues the request, at once or as soon as there is space. Returns a ticket for stop_waiting(),
  // or 0 if it has called Arrival::on_decision already.
  std::uint64_t push(Arrival arrival) EXCLUDES(mutex_);

  // Writes the spool's buffer, and returns whether the client may be told that its request is
  // accepted. If not, the spool has failed to take it, and the client has to wait for the outcome.
  [[nodiscard]] bool may_acknowledge(std::uint64_t number) { return spool_.is_written(number); }
  // Calls `then` with true once a crash cannot lose the applied request's dead letter: immediately
  // if the spool has the request. Or with false, if the queue stops first. It must not block.
  void when_safe(std::uint64_t number, Spooler::OnSettled then) {
    may_acknowledge(number) ? then(true) : spooler_->when_settled(number, std::move(then));
  }
  [[nodiscard]] bool has_spool() const { return spool_.is_enabled(); }
  // Calls `then` once a power cut cannot lose the requests that may_acknowledge() has confirmed. It
  // must not block. If the queue stops first, only their waiters are called.
  void when_synced(Spooler::OnSynced then) {
    spooler_ ? spooler_->when_synced(std::move(then)) : then();
  }
  // Whether this user's clients should wait for their outcomes, so that failing requests stay with
  // them. Dead letters are never dropped, and would fill the disk.
  [[nodiscard]] bool are_dead_letters_full_for(BytesView user) const {
    return spooler_ && spooler_->dead_letters().is_full_for(user);
  }
  // Sets the waiter of a request that has none. Returns false if it is too late for that.
  bool add_waiter(std::uint64_t number, std::unique_ptr<Waiter> waiter) EXCLUDES(mutex_);

  // Whether all accepted requests are settled. Takes no lock.
  [[nodiscard]] bool is_idle() const { return is_idle_.load(std::memory_order_acquire); }
  // Why the last attempt to store a batch has failed; kOk if it has not.
  [[nodiscard]] Code last_failure() EXCLUDES(mutex_);
  // Whether no batch is sent until dead letters are written.
  [[nodiscard]] bool waits_for_dead_letters() const { return spooler_ && spooler_->is_congested(); }
  // Sends all accepted requests without waiting for a full batch. Returns the highest number.
  std::uint64_t flush() EXCLUDES(mutex_);
  // Calls `settled` once the request is settled: immediately, or later on a thread of the queue or
  // the target, or at shutdown on the thread that stops the queue. Must not block. Returns a
  // ticket.
  std::uint64_t when_settled(std::uint64_t number, std::function<void()> settled) EXCLUDES(mutex_);
  // Cancels the waiter with this ticket, from either method, and frees its memory. It is not called
  // any more, unless a call is already in progress.
  void stop_waiting(std::uint64_t ticket) EXCLUDES(mutex_);

  // Whether all requests up to `number` are settled.
  [[nodiscard]] bool is_settled(std::uint64_t number) EXCLUDES(mutex_);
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
    Numbers in_doubt;      // may be stored
    Numbers not_stored;    // never will be stored
    Numbers spooled = {};  // the next start delivers them
    // Failed requests that are safe neither in a dead letter nor in the spool.
    std::size_t unkept_failures = 0;

    // Whether no request may be lost.
    [[nodiscard]] bool nothing() const {
      return in_doubt.count() + not_stored.count() + unkept_failures == 0;
    }
    friend bool operator==(const Left&, const Left&) = default;
  };

  // Refuses new requests, and those that wait for space, and sends the waiting ones immediately.
  void refuse_new() EXCLUDES(mutex_);
  // Calls refuse_new(), and blocks until all accepted requests are applied, or `patience` is over.
  // Remaining waiters then get what is known: the result if this node has applied the request, even
  // if the leader has not. After that the queue does not call the target any more. The target may
  // close, but must still answer pending calls.
  Left drain(std::chrono::nanoseconds patience) EXCLUDES(mutex_);

  // Precondition: it has a spooler.
  [[nodiscard]] DeadLetters& dead_letters() { return spooler_->dead_letters(); }
  // See Spooler::erase(). Precondition: it has a spooler.
  void erase_spool(Spooler::OnErased then) { spooler_->erase(std::move(then)); }
  [[nodiscard]] Report report() EXCLUDES(mutex_);
  [[nodiscard]] SenderCounts::Report senders() { return senders_.report(clock_.now()); }
  [[nodiscard]] const Batcher::Limits& limits() const { return limits_.waiting; }

 private:
  // A queue only moves down this list, and may skip a state.
  enum class Life : std::uint8_t {
    kRunning,
    kDraining,  // it refuses new requests, and delivers those that it has
    kDrained,   // it sends nothing more, and its target may be closed
    kEnded,     // it is being destroyed, and its thread ends
  };

  void work_in_memory() EXCLUDES(mutex_);
  // Blocks until there is work. Returns false when stopping.
  bool wait_for_work() EXCLUDES(mutex_);
  [[nodiscard]] std::optional<TimePoint> next_event() const REQUIRES(mutex_);
  [[nodiscard]] bool is_flushing() const REQUIRES(mutex_);
  // What pacing.h needs to know.
  [[nodiscard]] pacing::QueueState state(TimePoint now) const REQUIRES(mutex_);
  [[nodiscard]] replica::WriterLoad writer_load(TimePoint now) const REQUIRES(mutex_);
  [[nodiscard]] bool fits_spool(std::size_t bytes) const REQUIRES(mutex_);
  // Keeps the leader from committing this request late.
  void await(std::uint64_t number) REQUIRES(mutex_);
  // All requests up to this number are settled.
  [[nodiscard]] std::uint64_t settled_to() const REQUIRES(mutex_);
  // That of the waiting request which is next in line. Nullopt: there is none, or no number for it.
  [[nodiscard]] std::optional<pacing::Admission> next_admission(const pacing::QueueState& queue,
                                                                const replica::WriterLoad& writer,
                                                                TimePoint now) const
      REQUIRES(mutex_);
  void extend_numbers() EXCLUDES(mutex_);
  void admit_and_expire() EXCLUDES(mutex_);
  // Sends all batches that are due.
  void send_due() EXCLUDES(mutex_);
  std::optional<Pipeline::Send> next_to_send() REQUIRES(mutex_);
  // What new requests get.
  static Status shutting_down();
  // Accepts the request, and returns its number. Leaves only Arrival::on_decision.
  std::uint64_t enqueue(AdmissionQueue::Entry& entry, const pacing::QueueState& queue,
                        const pacing::Admission& admission, TimePoint now) REQUIRES(mutex_);
  // What a request gets that has waited in vain.
  [[nodiscard]] Status queue_is_full() const REQUIRES(mutex_);
  void set_waiter(std::uint64_t number, std::unique_ptr<Waiter> waiter) REQUIRES(mutex_);
  Wanted wanted_from_spool() override EXCLUDES(mutex_);
  void on_spooler_progress(std::vector<Request> requests, const Replay::Progress& replay) override
      EXCLUDES(mutex_);

  void on_applied(std::uint64_t first, replica::Applied outcome) EXCLUDES(mutex_);
  // A finished batch whose waiters must be called.
  struct CompletedBatch {
    Pipeline::CompletedBatch completed;
    std::vector<std::function<void()>> settled;
  };
  CompletedBatch begin_answers(Pipeline::CompletedBatch completed) REQUIRES(mutex_);
  void pass_to_spooler(Pipeline::CompletedBatch& completed) REQUIRES(mutex_);
  void finish_answers(CompletedBatch answers) EXCLUDES(mutex_);
  void answer_applied_here() EXCLUDES(mutex_);
  void on_failed(std::uint64_t first, const Status& why) EXCLUDES(mutex_);
  void on_stream_begins(std::size_t bytes) override EXCLUDES(mutex_);
  void on_stream_ends(std::size_t bytes) override EXCLUDES(mutex_);
  bool on_stream_executed(std::uint64_t epoch, std::uint64_t last, raft::Index index,
                          bool is_proposer) override EXCLUDES(mutex_);
  void on_stream_applied(std::uint64_t epoch, std::uint64_t first, raft::Index index,
                         std::vector<command::RequestResult> results) override EXCLUDES(mutex_);
  // Fails all remaining waiters. `is_spooled`: the spool is synced.
  Left tell_rest(bool is_spooled) EXCLUDES(mutex_);
  // Updates is_idle(), and removes and returns the callbacks for settled numbers.
  std::vector<std::function<void()>> take_settled() REQUIRES(mutex_);

  // Constant after construction.
  const Limits limits_;
  const std::uint64_t epoch_;
  replica::BatchSink& target_;
  const Clock& clock_;
  const std::unique_ptr<Spooler> spooler_;  // may be null; its locks come after mutex_
  Spool& spool_;

  SenderCounts senders_{clock_.now()};  // its lock comes after mutex_
  std::atomic<bool> is_idle_{true};     // changes under mutex_

  Mutex mutex_;
  CondVar changed_;    // next_event() may be earlier, or life_ has ended
  CondVar completed_;  // wakes drain(): a batch finished, or sending_ was reset
  SequenceNumbers numbers_ GUARDED_BY(mutex_);
  Batcher batcher_ GUARDED_BY(mutex_);
  Pipeline pipeline_ GUARDED_BY(mutex_);
  ExecutionCost cost_ GUARDED_BY(mutex_);
  pacing::Amount backlog_ GUARDED_BY(mutex_);  // only in the spool, behind the batcher
  pacing::Account account_ GUARDED_BY(mutex_);
  // The waiters that are not with their requests: those of the backlog, and those that came later.
  std::map<std::uint64_t, std::unique_ptr<Waiter>> waiters_ GUARDED_BY(mutex_);
  std::uint64_t flush_to_ GUARDED_BY(mutex_) = 0;  // requests up to this number are due
  Replay::Progress replay_ GUARDED_BY(mutex_);
  raft::Index executed_index_ GUARDED_BY(mutex_);  // of the last batch that this node has executed
  bool needs_commit_ GUARDED_BY(mutex_) = false;   // the queue must ask the leader to commit it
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
  Life life_ GUARDED_BY(mutex_) = Life::kRunning;
  std::uint64_t accepted_ GUARDED_BY(mutex_) = 0;
  raft::Index applied_index_ GUARDED_BY(mutex_);
  Counts counts_ GUARDED_BY(mutex_);

  Thread thread_;
};

}  // namespace rqlite::queue
