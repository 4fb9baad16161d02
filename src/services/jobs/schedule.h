#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/base/clock.h"
#include "common/base/result.h"
#include "services/jobs/job.h"

namespace rqlite::jobs {

// Decides which job runs next, and remembers how this node's runs have ended. Not thread-safe.
class Schedule {
 public:
  struct State {
    Job job;
    WallTime next_due = {};
    std::optional<TimePoint> ready_at = std::nullopt;  // of a run that waits
    bool is_repeating = false;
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
  // Of the jobs that should run now, the one that has waited longest. A node that does not lead
  // skips them.
  std::optional<Job> take_next(bool leads);
  // `rows`: how many the run has changed.
  void note_run(const std::string& name, Nanos took, const Result<std::uint64_t>& rows);
  // How long take_next() will have nothing, unless the time of day jumps. At most a second.
  [[nodiscard]] Nanos time_to_wait() const;

  [[nodiscard]] const std::vector<State>& states() const { return states_; }

 private:
  const Clock& clock_;
  std::vector<State> states_;
};

}  // namespace rqlite::jobs
