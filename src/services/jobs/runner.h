#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "common/base/mutex.h"
#include "common/base/pause.h"
#include "common/base/thread.h"
#include "services/jobs/schedule.h"
#include "services/queue/letters/failure_log.h"
#include "storage/command/result.h"

namespace rqlite::replica {
class Database;
class Store;
}  // namespace rqlite::replica

namespace rqlite::requests {
class Requests;
}  // namespace rqlite::requests

namespace rqlite::jobs {

// See Schedule::State::is_behind.
inline constexpr const char* kIsBehind =
    "it still changes rows when it is due again. That is fine while it catches up, but a job that "
    "recomputes its rows must not have \"repeat\"";

// Fails with the first error of the run.
Result<std::uint64_t> changed_rows(const command::RequestResult& run);

// Runs the jobs that are due while this node leads, on a thread of its own.
//
// Threads: one calls start() and stop(); any may call the rest.
class Runner {
 public:
  explicit Runner(const Clock& clock);  // must outlive it
  ~Runner() { stop(); }

  void set_jobs(const std::vector<Job>& jobs) EXCLUDES(mutex_);
  // Logs the new mistakes in their SQL. The thread repeats that, because the schema may change.
  void check(replica::Database& database) EXCLUDES(mutex_);
  // Both must live until stop().
  void start(replica::Store& store, requests::Requests& requests);
  // Does not wait for a run that is under way. That ends like the write of a client that has left.
  void stop();

  [[nodiscard]] std::vector<Schedule::State> states() const EXCLUDES(mutex_);

 private:
  // Returns how long to sleep afterwards.
  Nanos run_next(replica::Store& store, requests::Requests& requests) EXCLUDES(mutex_);
  void finish(const Job& job, const Schedule::Outcome& outcome) EXCLUDES(mutex_);

  const Clock& clock_;
  const std::shared_ptr<Pause> pause_;
  mutable Mutex mutex_;
  Schedule schedule_ GUARDED_BY(mutex_);
  TimePoint check_at_ GUARDED_BY(mutex_);
  TimePoint warn_at_;  // of a job that is behind
  queue::FailureLog failures_{"job run", "/status"};
  Thread thread_;
};

}  // namespace rqlite::jobs
