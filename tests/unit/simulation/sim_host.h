#pragma once

#include <cstdint>
#include <functional>

#include "services/transactions/host.h"
#include "simulation/sim_world.h"

namespace rqlite::simulation {

class SimNode;

// The real host of a simulated member's transactions. What it does on other threads happens a
// random time later, and never once the member has ended. Now and then, there is no thread for its
// statements, or SQLite runs out of memory in them.
class SimHost final : private transactions::Host::Dependencies, public Scheduler {
 public:
  // `node` and `world` must outlive it, and it all that the member holds for its transactions.
  SimHost(SimNode& node, SimWorld& world, const char* vfs);

  [[nodiscard]] transactions::Host& host() { return host_; }
  // Adds the waits for turns since the last call to the world's figures.
  void count_waits();

 private:
  void take_view(execution::Level level, OnView then) override;
  raft::Index applied_index() override;
  void run(std::move_only_function<void(const Status&)> work) override;
  void commit(Bytes request, requests::Requests::Then then) override;
  bool later(Nanos delay, std::function<void()> work) override;
  // Runs `work` on another thread, which is mostly quick to begin.
  bool after(Nanos delay, std::move_only_function<void()> work);
  void soon(std::move_only_function<void()> work);

  SimNode& node_;
  SimWorld& world_;
  transactions::Host host_;
  std::uint64_t waits_counted_ = 0;
};

}  // namespace rqlite::simulation
