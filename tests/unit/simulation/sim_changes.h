#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "common/base/file_system.h"
#include "services/cdc/change_queue.h"
#include "services/cdc/receiver.h"
#include "services/cdc/transmitter.h"
#include "simulation/sim_world.h"

namespace rqlite::simulation {

// Change data capture on a simulated member: the real queue, and the real transmitter to a receiver
// that refuses some requests, sometimes all large ones, and whose answers may be lost.
class SimChanges final : private cdc::Receiver, private cdc::OtherMembers {
 public:
  // All must outlive it.
  static Result<std::unique_ptr<SimChanges>> open(raft::RaftId self, FileSystem& files,
                                                  const std::string& directory, SimWorld& world);

  [[nodiscard]] cdc::ChangeQueue& queue() { return *queue_; }
  // Does what is due.
  void work(bool leads);

 private:
  SimChanges(raft::RaftId self, std::unique_ptr<cdc::ChangeQueue> queue, SimWorld& world);

  Status send(const Bytes& body) override;
  void announce(const Progress& progress) override;
  Answers ask(const cdc::Position& sent) override;
  // The queues of the other voters; null for those that cannot be reached.
  std::vector<cdc::ChangeQueue*> others();

  const raft::RaftId self_;
  SimWorld& world_;
  const std::unique_ptr<cdc::ChangeQueue> queue_;
  cdc::Transmitter transmitter_;
  std::size_t bytes_max_ = SIZE_MAX;  // of a request, at the moment
  bool leads_ = false;
  TimePoint due_{};
};

}  // namespace rqlite::simulation
