#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/base/memory_budget.h"
#include "common/base/mutex.h"
#include "common/base/result.h"
#include "common/base/thread.h"
#include "common/base/time_zone.h"
#include "storage/execution/slow_log.h"
#include "storage/sqlite/connection.h"
#include "storage/sqlite/statement_cache.h"

namespace rqlite::execution {

// A pool of read-only connections, which read concurrently with each other and the writer, and of
// threads that use them. Both grow with the number of concurrent reads, up to a limit. Idle ones
// are closed.
//
// A large read may wait for its client, or for memory, for a long time. So large reads do not get
// the last eighth of the connections, and small ones get through.
//
// Threads: any. Stop: close().
class ReaderPool {
 public:
  struct Options {
    std::string path;                            // of the main file
    sqlite::ConnectionSettings connection = {};  // its `foreign_keys`: initially
    std::size_t connections_max = 256;
    std::chrono::seconds idle_max{30};
    SlowLog slow_log = {};
    MemoryBudget* budget = nullptr;  // for large values; null: no limit
    sqlite::Alarm& alarm = sqlite::AlarmThread::instance();
    const Clock& clock = system_clock();
  };

 private:
  struct Seat {
    std::unique_ptr<sqlite::Connection> connection;
    sqlite::StatementCache cache;      // destroyed before the connection
    std::int64_t schema_version = -1;  // of the cached statements
    TimePoint used;                    // when it was returned
    TimePoint taken;
    std::optional<TimePoint> ended_at;  // by end_reads()
    std::function<void()> cut_off;      // see Reader::on_stuck()
    bool connected = false;             // in use, and `connection` may be ended
    bool is_large = false;              // in use by a large read
    std::uint64_t generation = 0;       // of the database file and the time zone
    std::uint64_t schema_generation = 0;
  };

 public:
  // A borrowed connection with its statement cache. For one thread.
  class Reader {
   public:
    Reader(Reader&& other) noexcept : pool_(other.pool_), seat_(std::move(other.seat_)) {}
    Reader& operator=(Reader&&) = delete;
    ~Reader() {
      if (seat_) pool_->give_back(std::move(seat_));
    }
    [[nodiscard]] sqlite::Connection& connection() const { return *seat_->connection; }
    [[nodiscard]] sqlite::StatementCache& cache() const { return seat_->cache; }
    // Makes statements compile with the current schema from now on.
    void forget_stale_statements() const;
    // Whether close() waits for this reader. For a job that runs SQL on another connection.
    [[nodiscard]] bool is_pool_closed() const { return pool_->is_closed(); }
    // A read cannot notice end_reads() while it waits for its client. A later call of that then
    // calls `cut_off`, on any thread, which must end the wait without blocking.
    void on_stuck(std::function<void()> cut_off) const;
    // Makes this the reader of a large read. False: there are too many; use submit_large().
    [[nodiscard]] bool try_large() const { return pool_->try_large(*seat_); }

   private:
    friend class ReaderPool;
    Reader(ReaderPool* pool, std::unique_ptr<Seat> seat) : pool_(pool), seat_(std::move(seat)) {}
    ReaderPool* pool_;
    std::unique_ptr<Seat> seat_;
  };

  // A read; called with a reader, or with the reason why there is none.
  using Job = std::move_only_function<void(Result<Reader>)>;

  explicit ReaderPool(Options options)
      : options_(std::move(options)), foreign_keys_(options_.connection.foreign_keys) {}
  ~ReaderPool() { close(); }
  ReaderPool(const ReaderPool&) = delete;
  ReaderPool& operator=(const ReaderPool&) = delete;

  [[nodiscard]] const SlowLog& slow_log() const { return options_.slow_log; }

  [[nodiscard]] MemoryBudget& budget() {
    return options_.budget != nullptr ? *options_.budget : no_limit_;
  }

  // Returns a reader for a short read on the calling thread, if one is free.
  std::optional<Reader> try_take() EXCLUDES(mutex_);

  // Runs `job` on a pool thread, once a thread and a connection are free.
  void submit(Job job) EXCLUDES(mutex_) { enqueue(std::move(job), false); }
  // The same for a large read, which may have to wait for others of its kind.
  void submit_large(Job job) EXCLUDES(mutex_) { enqueue(std::move(job), true); }

  // Sets the PRAGMA foreign_keys that later reads see: the writer's setting.
  void set_foreign_keys(bool on) { foreign_keys_ = on; }
  // Sets the cluster level, which decides what later reads accept as a statement.
  void set_level(std::uint32_t level) { level_ = level; }

  // Sets the zone of 'localtime' and 'utc' in later reads.
  void set_time_zone(const TimeZone& zone) EXCLUDES(mutex_);
  [[nodiscard]] TimeZone time_zone() EXCLUDES(mutex_);

  // See Writer::schema_generation(). SQLite itself does not notice new statistics in an existing
  // sqlite_stat1, because they leave the schema's version as it is.
  void set_schema_generation(std::uint64_t generation) { schema_generation_ = generation; }

  // keep_out(true) stops opening and lending connections until keep_out(false), while another file
  // replaces the main file. Running reads continue on the old file. Waits for connections that are
  // being opened: one file's pages with the other's WAL would give garbage.
  void keep_out(bool out) EXCLUDES(mutex_);

  struct Counts {
    std::size_t open;
    std::size_t in_use;
  };
  [[nodiscard]] Counts counts() EXCLUDES(mutex_);

  // Ends reads that began before `before`, with the error `why`, a string constant.
  void end_reads(TimePoint before, const char* why) EXCLUDES(mutex_);

  // Blocks until the running reads have ended, and ends each once it has run for `time_max`. A job
  // that keeps its reader even then is not waited for. Call it after keep_out(true).
  void await_reads(Nanos time_max, const char* why) EXCLUDES(mutex_);

  // Ends running reads, fails waiting and later ones, and joins the threads. Call it once.
  void close() EXCLUDES(mutex_);

 private:
  using Threads = std::list<Thread>;

  // Returns whether a read runs that may still end by itself.
  bool end_reads_locked(TimePoint before, const char* why) REQUIRES(mutex_);
  void enqueue(Job job, bool is_large) EXCLUDES(mutex_);
  bool try_large(Seat& seat) EXCLUDES(mutex_);
  [[nodiscard]] bool is_closed() EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    return closed_;
  }
  [[nodiscard]] bool has_room_for_large() const REQUIRES(mutex_);
  [[nodiscard]] bool has_jobs() const REQUIRES(mutex_) {
    return !jobs_.empty() || (!large_jobs_.empty() && has_room_for_large());
  }
  // Returns false if the system cannot start another thread.
  bool start_thread() REQUIRES(mutex_);
  void run(Threads::iterator self) EXCLUDES(mutex_);
  // Waits for a job and a seat, which may have no connection yet. Without a job, the calling thread
  // must end, and has been moved to ended_.
  std::pair<Job, std::unique_ptr<Seat>> next(Threads::iterator self) EXCLUDES(mutex_);
  // Whether another connection may be lent.
  [[nodiscard]] bool has_seat() const REQUIRES(mutex_) {
    return !kept_out_ && (!free_.empty() || in_use_.size() < options_.connections_max);
  }
  // Precondition: has_seat().
  std::unique_ptr<Seat> take_seat() REQUIRES(mutex_);
  Status connect(Seat& seat) EXCLUDES(mutex_);
  void give_back(std::unique_ptr<Seat> seat) EXCLUDES(mutex_);
  // Removes and returns idle connections, to be closed without the lock.
  std::vector<std::unique_ptr<Seat>> take_idle(TimePoint now) REQUIRES(mutex_);

  const Options options_;
  std::atomic<bool> foreign_keys_;
  std::atomic<std::uint32_t> level_{0};
  std::atomic<std::uint64_t> schema_generation_{0};
  MemoryBudget no_limit_;

  Mutex mutex_;
  CondVar changed_;  // the jobs, free_, in_use_, connecting_, ended_ or closed_ changed
  std::deque<Job> jobs_ GUARDED_BY(mutex_);
  std::deque<Job> large_jobs_ GUARDED_BY(mutex_);
  std::size_t large_ GUARDED_BY(mutex_) = 0;                   // seats in use by large reads
  std::deque<std::unique_ptr<Seat>> free_ GUARDED_BY(mutex_);  // most recently used last
  std::vector<Seat*> in_use_ GUARDED_BY(mutex_);
  std::size_t connecting_ GUARDED_BY(mutex_) = 0;  // seats in use without a connection yet
  std::size_t idle_ GUARDED_BY(mutex_) = 0;        // threads
  bool closed_ GUARDED_BY(mutex_) = false;
  bool kept_out_ GUARDED_BY(mutex_) = false;
  std::uint64_t generation_ GUARDED_BY(mutex_) = 0;
  TimeZone time_zone_ GUARDED_BY(mutex_);
  Threads threads_ GUARDED_BY(mutex_);
  Threads ended_ GUARDED_BY(mutex_);  // finished, not joined yet
};

// Calls `then` with whether the statements of the one request in `batch` only read; false if one
// does not compile. On this thread if the request is short and a reader is free, else on a pool
// thread.
void find_out_if_reads(ReaderPool& readers, BytesView batch, std::function<void(bool reads)> then);

}  // namespace rqlite::execution
