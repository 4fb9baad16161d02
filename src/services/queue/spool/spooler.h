#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "common/base/thread.h"
#include "services/queue/letters/dead_letters.h"
#include "services/queue/letters/failure_log.h"
#include "services/queue/report.h"
#include "services/queue/request.h"
#include "services/queue/spool/replay.h"
#include "services/queue/spool/spool.h"

namespace rqlite::queue {

// The disk side of a write queue: owns its spool, its dead letters and the replay of earlier
// starts, and the thread `spool`, which does all their work that may block for long.
//
// Order: a request leaves the spool only when the leader has applied it and its dead letter, if
// any, is durable. Threads: any, except for due() and work(). Calls the queue without a lock held.
class Spooler {
 public:
  struct Options {
    Spool::Options spool;
    std::uint64_t dead_letter_bytes_max = DeadLetters::Options().bytes_max;
    Replay::Limits replay = {};
    // Called on its thread after a failed sync: the node must stop.
    std::function<void(const Status&)> on_failure = nullptr;
  };

  // The queue in memory.
  class Queue {
   public:
    virtual ~Queue() = default;
    // The part of the backlog that the queue can take now: at least one request, or none.
    struct Wanted {
      std::uint64_t first = 0;
      std::uint64_t requests = 0;
      std::size_t bytes = 0;  // the first request may be larger
    };
    virtual Wanted wanted_from_spool() = 0;
    // The spooler has done some work, so there may be space again. `requests` are wanted ones.
    virtual void on_spooler_progress(std::vector<Request> requests,
                                     const Replay::Progress& replay) = 0;
  };

  // Reads what earlier starts have left. The other arguments must outlive it.
  static Result<std::unique_ptr<Spooler>> open(Options options, FileSystem& files,
                                               dedup::ClientSessions& sessions, const Clock& clock);
  // Leaves the files as a crash would.
  ~Spooler() { stop(); }
  Spooler(const Spooler&) = delete;
  Spooler& operator=(const Spooler&) = delete;

  // The highest number in the files at the start. The new stream must begin above it.
  [[nodiscard]] std::uint64_t highest_old_number() const { return highest_old_number_; }
  // Whether the request was in the spool at the start, and not settled.
  [[nodiscard]] bool is_replayed(std::uint64_t number) const;

  // Call once, before any work. `queue` must call stop() before it is destroyed.
  void attach(Queue& queue, replica::BatchSink& target);
  // Starts a thread that calls work() whenever it is due. Without it, the owner does that.
  void start();
  [[nodiscard]] std::optional<TimePoint> due() EXCLUDES(mutex_);
  void work() EXCLUDES(mutex_);
  // Makes work() due.
  void wake() EXCLUDES(mutex_);
  // Ends the thread.
  void stop() EXCLUDES(mutex_);
  // Calls stop(), and syncs all that the next start needs.
  Status close() EXCLUDES(mutex_);

  [[nodiscard]] Spool& spool() { return spool_; }
  [[nodiscard]] DeadLetters& dead_letters() { return *dead_letters_; }

  // The leader has applied a batch, with these failures. Batches may end in any order: all up to
  // `completed_to` have. Does not block.
  void completed(std::vector<FailedRequest> failures, std::uint64_t completed_to) EXCLUDES(mutex_);
  // Whether so many failures wait for the disk that no further batch may be sent.
  [[nodiscard]] bool is_congested() const { return is_congested_; }
  // Has the thread log the errors of an applied request. Does not block.
  void log_errors(const Request& request, const command::RequestResult& result) EXCLUDES(mutex_) {
    if (failure_log_.note(result, request.encoded)) wake();
  }
  // Calls `then` with true once the request is settled, or with false if the spooler stops first.
  using OnSettled = std::move_only_function<void(bool)>;
  void when_settled(std::uint64_t number, OnSettled then) EXCLUDES(mutex_);
  // Calls `then` on its thread once a power cut cannot lose the records that the spool has written
  // so far. Callers share a sync. Never calls it if the spooler stops first.
  using OnSynced = std::move_only_function<void()>;
  void when_synced(OnSynced then) EXCLUDES(mutex_);

  // Removes all requests so far from the spool's files as soon as they are settled, and then calls
  // `then` on its thread. Their dead letters stay. Never calls it if the spooler stops first.
  using OnErased = std::move_only_function<void()>;
  void erase(OnErased then) EXCLUDES(mutex_);

  // Adds the statistics of the spool and the dead letters.
  void add_to(Report& report);

 private:
  Spooler(Options options, FileSystem& files, std::uint64_t next_segment_id,
          dedup::ClientSessions& sessions, const Clock& clock)
      : options_(std::move(options)),
        sessions_(sessions),
        clock_(clock),
        spool_(options_.spool, files, next_segment_id) {}
  void log_failures(TimePoint now);
  bool wait_for_work() EXCLUDES(mutex_);
  void write_dead_letters(TimePoint now) EXCLUDES(mutex_);
  // Calls those of `settling_` up to `last`.
  void call_settling(std::uint64_t last) EXCLUDES(mutex_);
  void note_congestion() REQUIRES(mutex_);
  std::vector<Request> read_backlog(TimePoint now);

  // Constant once the queue is attached.
  const Options options_;
  dedup::ClientSessions& sessions_;
  const Clock& clock_;
  OldStream::Found found_;  // until the replay takes the streams
  std::unique_ptr<DeadLetters> dead_letters_;
  Spool spool_;
  FailureLog failure_log_;
  std::vector<DeadLetters::Range> replayed_;
  std::uint64_t highest_old_number_ = 0;
  Queue* queue_ = nullptr;

  // Touched only by work().
  std::optional<Replay> replay_;
  std::uint64_t settled_ = 0;
  TimePoint write_letters_at_;  // at the earliest
  bool do_letters_fail_ = false;
  bool were_letters_full_ = false;
  std::optional<TimePoint> read_again_at_;
  bool has_failed_ = false;
  std::vector<OnErased> erasing_;

  std::atomic<bool> is_congested_{false};
  std::atomic<std::uint64_t> lost_requests_{0};

  Mutex mutex_;
  CondVar changed_;  // is_woken_ or is_stopping_ was set
  bool is_woken_ GUARDED_BY(mutex_) = false;
  bool is_stopping_ GUARDED_BY(mutex_) = false;
  std::uint64_t completed_to_ GUARDED_BY(mutex_) = 0;
  // The failures of batches that have ended before an earlier one, by their first number.
  std::map<std::uint64_t, std::vector<FailedRequest>> early_ GUARDED_BY(mutex_);
  std::multimap<std::uint64_t, OnSettled> settling_ GUARDED_BY(mutex_);  // by number
  std::vector<OnSynced> syncing_ GUARDED_BY(mutex_);
  // The erasures that work() has not begun yet.
  std::vector<OnErased> to_erase_ GUARDED_BY(mutex_);

  Thread thread_;
};

}  // namespace rqlite::queue
