#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "common/base/status.h"
#include "storage/execution/database_counts.h"
#include "storage/execution/query.h"
#include "storage/execution/reader_pool.h"
#include "storage/raft/read_rounds.h"
#include "storage/raft/types.h"
#include "storage/replica/members/cluster_view.h"
#include "storage/replica/reads/applied_index.h"
#include "storage/replica/write.h"

namespace rqlite::replica {

// Runs each query once this node has the data that the query's level requires.
//
// Threads: any. Sinks are called as query.h describes.
class Reads {
 public:
  // The log operations that reads need. Called from any thread.
  class Log {
   public:
    virtual ~Log() = default;
    // Confirms once, for all these reads, that this node still leads.
    virtual void confirm(std::vector<std::unique_ptr<raft::Read>> reads) = 0;
    // Proposes an empty entry.
    virtual void put_barrier(std::unique_ptr<WriteCallback> callback) = 0;
    // Whether the entries up to `index` may lack one that was committed more than `age` ago.
    [[nodiscard]] virtual bool lags_by_more_than(Nanos age, raft::Index index) = 0;
    // Whether this node has stopped storing or applying entries, as with a full disk.
    [[nodiscard]] virtual bool is_stalled() = 0;
    // See raft::Lease::holds().
    [[nodiscard]] virtual bool has_lease(Nanos grace) = 0;
    // The term of the last applied entry. Called on the thread that reports a write as applied.
    [[nodiscard]] virtual raft::Term applied_term() = 0;
  };

  // All must outlive it.
  Reads(Log& log, ClusterView& view, execution::ReaderPool& readers, AppliedIndex& applied,
        const Clock& clock)
      : log_(log), view_(view), readers_(readers), applied_(applied), clock_(clock) {}

  // A short read of level none runs on the calling thread. So does one of level weak, unless the
  // leader has no lease, and must first ask a majority.
  void query(execution::Query query, std::unique_ptr<execution::QuerySink> sink);
  // Whether this node is known to be as fresh as Query::freshness and freshness_is_strict ask.
  [[nodiscard]] bool is_fresh(Nanos freshness, bool is_strict);
  // Call when no more reads come: passes on the gathered reads, to be refused.
  void stop() {
    confirm_gathered();
    put_barrier();
  }

  struct Report {
    raft::Term strong_term;  // of the last strong read, or 0
    // Linearizable reads for which this node had to confirm its leadership.
    std::uint64_t confirmations = 0;
    std::uint64_t failed_confirmations = 0;
    std::chrono::nanoseconds last_confirmation{0};  // how long it took
    execution::DatabaseCounts ran;
  };
  [[nodiscard]] Report report() const;

 private:
  // Shared, because a sink that refuses a callback drops it. Each read runs once.
  using Waiting =
      std::shared_ptr<std::pair<execution::Query, std::unique_ptr<execution::QuerySink>>>;
  // Collects reads that arrive while the first one's thread is busy. They go to the Raft thread
  // together, because waking it costs more than a short read.
  template <typename Read>
  class Gathered {
   public:
    // Whether this is the first read since take().
    bool add(Read read) EXCLUDES(mutex_) {
      MutexLock lock(mutex_);
      reads_.push_back(std::move(read));
      return reads_.size() == 1;
    }
    std::vector<Read> take() EXCLUDES(mutex_) {
      MutexLock lock(mutex_);
      return std::exchange(reads_, {});
    }

   private:
    Mutex mutex_;
    std::vector<Read> reads_ GUARDED_BY(mutex_);
  };

  [[nodiscard]] Status why_not_confirmed(const Status& why);
  // Why this node cannot serve a weak read, even with a lease.
  [[nodiscard]] Status may_read_weakly();
  // For a leader without a lease, and a read of level weak or none.
  void after_confirmation(execution::Query query, std::unique_ptr<execution::QuerySink> sink);
  // For a read of level none that this follower is too stale for.
  void after_late_commit(execution::Query query, std::unique_ptr<execution::QuerySink> sink);
  void linearizable(execution::Query query, std::unique_ptr<execution::QuerySink> sink);
  // Has `confirmation` confirmed together with those of other reads.
  void gather(const Waiting& read, std::unique_ptr<raft::Read> confirmation);
  void confirm_gathered();
  void strong(execution::Query query, std::unique_ptr<execution::QuerySink> sink);
  // Proposes one entry for all gathered strong reads.
  void put_barrier();
  // The end of a `timeout` that starts now; never if it is zero or negative.
  [[nodiscard]] TimePoint deadline_in(std::chrono::nanoseconds timeout) const;
  // Runs the query on a pool thread. Call it on the client's thread, unless the sink's post()
  // failed.
  void run_in_pool(execution::Query query, std::unique_ptr<execution::QuerySink> sink,
                   raft::Index index);
  // Runs a short query on this thread, and any other in the pool.
  void run_inline(execution::Query query, std::unique_ptr<execution::QuerySink> sink,
                  raft::Index index);
  // The same on the client's thread, or in the pool if the sink's post() fails.
  void run_on_caller(const Waiting& read, raft::Index index);
  execution::ReaderPool::Job job_for(const Waiting& read, raft::Index index, TimePoint deadline);

  Log& log_;
  ClusterView& view_;
  execution::ReaderPool& readers_;
  AppliedIndex& applied_;
  const Clock& clock_;

  std::atomic<std::uint64_t> strong_term_{0};
  execution::DatabaseTally tally_;
  std::atomic<std::uint64_t> confirmations_{0};
  std::atomic<std::uint64_t> failed_confirmations_{0};
  std::atomic<std::int64_t> last_confirmation_ns_{0};

  Gathered<std::unique_ptr<raft::Read>> unconfirmed_;
  Gathered<Waiting> strong_;  // these share an entry
};

}  // namespace rqlite::replica
