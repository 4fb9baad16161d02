#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "services/jobs/schedule.h"
#include "simulation/sim_node.h"
#include "simulation/sim_world.h"

namespace rqlite::simulation {

// The real jobs::Schedule of each member, with two jobs. One adds new rows of SimClients to sums,
// as the manual's rollup does. The other merges old sums, in a transaction.
//
// Each run ends, even if its member loses the leadership. Although runs are skipped, repeated and
// cancelled, the sums count each row once in the calm.
class SimJobs {
 public:
  // Both must outlive it.
  SimJobs(SimWorld& world, const std::vector<std::unique_ptr<SimNode>>& members);

  // What the members do in a moment.
  void work();
  // Checks the promises above, at the end. `content` is that of the last database.
  void judge(const std::string& content);

 private:
  // Stands in for the thread of a jobs::Runner.
  struct Runner {
    std::uint64_t life = 0;  // of its member
    jobs::Schedule schedule;
    std::optional<TimePoint> run_began = std::nullopt;
  };

  void run_next(SimNode& node, const std::shared_ptr<Runner>& runner);

  SimWorld& world_;
  const std::vector<std::unique_ptr<SimNode>>& members_;
  const std::vector<jobs::Job> jobs_;
  std::map<raft::RaftId, std::shared_ptr<Runner>> runners_;  // shared with the run's callback
};

}  // namespace rqlite::simulation
