#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <string>
#include <vector>

#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "common/base/status.h"
#include "common/base/thread.h"
#include "services/history/progress.h"

namespace rqlite::history {

// Runs blocking jobs, each on a thread of its own. The jobs of a lane begin in order of arrival,
// and never wait for those of the other lane.
//
// Thread-safe.
class Jobs {
 public:
  enum class Lane : std::uint8_t {
    kStates,  // one job at a time
    kLists,   // kListsAtOnce
  };
  static constexpr std::size_t kListsAtOnce = 4;
  static constexpr std::size_t kPerLaneMax = 32;  // running or waiting

  struct Request {
    Lane lane = Lane::kStates;
    std::string description;
    std::string user;
    std::shared_ptr<Progress> progress;
    std::uint64_t erased_index = 0;  // of the last erasure before the job
  };
  struct Report {
    std::uint64_t id = 0;
    std::string description;
    std::string user;
    Progress::Report progress;
    Nanos age{0};
  };
  using Work = std::move_only_function<void(std::uint64_t id)>;

  explicit Jobs(const Clock& clock) : clock_(clock) {}
  ~Jobs();

  // Unless this fails, `work` is called once: in its turn, or as soon as it is cancelled.
  // kFull: the lane is full. kUnavailable: after close().
  Status submit(Request request, Work work) EXCLUDES(mutex_);
  // Lets the next job of the lane begin while this one goes on.
  void end_turn(std::uint64_t id) EXCLUDES(mutex_);

  // Oldest first.
  [[nodiscard]] std::vector<Report> list() EXCLUDES(mutex_);
  // False: there is no such job.
  bool cancel(std::uint64_t id) EXCLUDES(mutex_);
  void cancel_before_erasure(std::uint64_t erased_index) EXCLUDES(mutex_);

  // Cancels all jobs and refuses new ones.
  void close() EXCLUDES(mutex_);
  // Blocks until no job is left.
  void join() EXCLUDES(mutex_);

 private:
  struct Job {
    std::uint64_t id = 0;
    Request request;
    TimePoint arrived;
    bool is_in_line = true;  // it waits for its turn, or has it
  };
  using Threads = std::list<Thread>;

  void await_turn(std::uint64_t id, Lane lane, Progress& progress) EXCLUDES(mutex_);
  [[nodiscard]] bool has_turn(std::uint64_t id, Lane lane) const REQUIRES(mutex_);
  void finish(std::uint64_t id, Threads::iterator thread) EXCLUDES(mutex_);
  [[nodiscard]] std::vector<Job> copy_jobs() EXCLUDES(mutex_);

  const Clock& clock_;

  Mutex mutex_;      // taken after that of a Progress
  CondVar changed_;  // a job has ended its turn, has ended, or was cancelled
  std::vector<Job> jobs_ GUARDED_BY(mutex_);
  std::uint64_t last_id_ GUARDED_BY(mutex_) = 0;
  bool is_closed_ GUARDED_BY(mutex_) = false;
  Threads running_ GUARDED_BY(mutex_);
  Threads ended_ GUARDED_BY(mutex_);  // the next thread that ends joins it
};

}  // namespace rqlite::history
