#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "common/base/random.h"
#include "simulation/shorter_history.h"
#include "simulation/sim_node.h"
#include "simulation/sim_operator.h"
#include "simulation/sim_world.h"

namespace rqlite::simulation {

// Causes failures and repairs them, in steps, while the operator works. Each step has random
// numbers of its own, so one can be left out without changing the others.
class SimStorm {
 public:
  static constexpr int kSteps = 400;

  // All must outlive it.
  SimStorm(std::uint64_t seed, SimWorld& world,
           const std::vector<std::unique_ptr<SimNode>>& members, SimOperator& operator_of_cluster,
           const LeftOut& left_out)
      : seed_(seed),
        world_(world),
        members_(members),
        operator_(operator_of_cluster),
        left_out_(left_out) {}

  void begin();
  void run(int step);
  // Repairs everything.
  void end();

 private:
  void disturb_network(Random& random);
  void disturb_member(Random& random);
  void disturb_disk(Random& random);
  // Any node that should run.
  SimNode& any(Random& random);

  const std::uint64_t seed_;
  SimWorld& world_;
  const std::vector<std::unique_ptr<SimNode>>& members_;
  SimOperator& operator_;
  const LeftOut& left_out_;
};

}  // namespace rqlite::simulation
