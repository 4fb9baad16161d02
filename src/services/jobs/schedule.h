#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/base/clock.h"
#include "common/base/result.h"
#include "services/jobs/job.h"

namespace rqlite::jobs {

// Decides which job runs next, and remembers how this node's runs have ended.
//
// A repeating job leaves the writer to others for as long as it has used it. But behind busy
// queues, each small run would wait much longer than it works. So it then proposes several runs
// together, which get twice the time of the batches before them.
//
// Not thread-safe.
class Schedule {
 public:
  struct State {
    Job job;
    WallTime next_due = {};
    std::optional<TimePoint> ready_at = std::nullopt;  // of a run that waits
    bool is_repeating = false;
    int runs = 1;                 // that are proposed together next time
    Nanos run_took{0};            // on average, the last time
    WallTime repeats_until = {};  // when it is due again
    bool is_behind = false;       // it has repeated beyond that time
    std::string mistake = {};     // see find_mistake()
    // Since this node has read the job. Only the first also changes while the node does not lead.
    std::optional<WallTime> last_due = std::nullopt;
    std::optional<WallTime> last_success = std::nullopt;
    std::uint64_t last_rows = 0;  // of the last success, with the runs that it repeats
    std::uint64_t rows = 0;
    std::uint64_t failures = 0;
    std::string error = {};  // of the last run
  };

  explicit Schedule(const Clock& clock) : clock_(clock) {}  // must outlive it

  // A job keeps its state if its name stays.
  void set_jobs(const std::vector<Job>& jobs);
  // Returns whether that is news.
  bool note_mistake(const std::string& name, const std::string& mistake);
  // Of the jobs that should run now, the one that has waited longest. A node that does not lead
  // skips them. When it begins to lead, it makes up a run that was due after `written_at`.
  std::optional<State> take_next(bool leads, WallTime written_at = WallTime::max());
  // What the runs that were proposed together have done.
  struct Outcome {
    Status status = {};
    std::uint64_t rows = 0;  // that they have changed
    bool has_more = false;   // each has changed some
    Nanos took{0};           // their execution
    Nanos batches_took{0};   // the execution of the queued writes that they have waited for
    int runs = 1;            // that have succeeded
    Nanos elapsed{0};        // with all waits and commits
  };
  // Returns whether the job has just fallen behind.
  bool note_runs(const std::string& name, const Outcome& outcome);
  // How long take_next() will have nothing, unless the time of day jumps. At most a second.
  [[nodiscard]] Nanos time_to_wait() const;

  [[nodiscard]] const std::vector<State>& states() const { return states_; }

 private:
  const Clock& clock_;
  std::vector<State> states_;
  bool leads_ = false;
};

}  // namespace rqlite::jobs
