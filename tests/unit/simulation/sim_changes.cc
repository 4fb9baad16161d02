#include "simulation/sim_changes.h"

#include <chrono>
#include <utility>

#include "simulation/sim_node.h"

namespace rqlite::simulation {
namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t kFileBytes = 8 << 10;

cdc::Config any_config(Random& random) {
  cdc::Config config;
  config.endpoint = "http://receiver";
  config.batch_size = 1 + random.below(10);
  config.batch_delay = 5ms;
  config.watermark_interval = 200ms;
  config.wait_min = 5ms;
  return config;
}

}  // namespace

Result<std::unique_ptr<SimChanges>> SimChanges::open(raft::RaftId self, FileSystem& files,
                                                     const std::string& directory,
                                                     SimWorld& world) {
  Result<std::unique_ptr<cdc::ChangeQueue>> queue = cdc::ChangeQueue::open(
      {.directory = directory, .file_bytes = kFileBytes}, files, world.clock);
  if (!queue.ok()) return queue.error();
  return std::unique_ptr<SimChanges>(new SimChanges(self, std::move(*queue), world));
}

SimChanges::SimChanges(raft::RaftId self, std::unique_ptr<cdc::ChangeQueue> queue, SimWorld& world)
    : self_(self),
      world_(world),
      queue_(std::move(queue)),
      transmitter_(any_config(world.random), "m" + self.to_string(),
                   {*queue_, static_cast<cdc::Receiver&>(*this),
                    static_cast<cdc::OtherMembers&>(*this), world.clock}) {}

void SimChanges::work(bool leads) {
  const bool has_changed = std::exchange(leads_, leads) != leads;
  const bool is_due = has_changed || world_.clock.now() >= due_ ||
                      (leads && queue_->length() >= transmitter_.wakes_at());
  if (is_due) due_ = transmitter_.run(leads);
}

Status SimChanges::send(const Bytes& body) {
  if (world_.random.chance(0.2)) return {Code::kUnavailable, "the receiver is busy"};
  if (world_.random.chance(0.05)) {
    bytes_max_ = world_.random.chance(0.3) ? 200 + world_.random.below(2000) : SIZE_MAX;
  }
  if (body.size() > bytes_max_) return {Code::kTooLarge, "the request is too large"};
  world_.figures.deliveries++;
  if (const std::string wrong = world_.receiver.take(body); !wrong.empty()) {
    world_.checker.fail(wrong);
  }
  if (world_.random.chance(0.1)) return {Code::kUnavailable, "no answer"};
  return {};
}

std::vector<cdc::ChangeQueue*> SimChanges::others() {
  std::vector<cdc::ChangeQueue*> queues;
  for (const raft::RaftId id : world_.members[self_]->members().voters) {
    if (id == self_) continue;
    SimNode& node = *world_.members[id];
    const bool reached =
        node.runs() && world_.network.passes(self_, id) && world_.network.passes(id, self_);
    queues.push_back(reached ? &node.database().changes()->queue() : nullptr);
  }
  return queues;
}

void SimChanges::announce(const Progress& progress) {
  for (cdc::ChangeQueue* queue : others()) {
    if (queue == nullptr) continue;
    queue->deliver(progress.delivered);
    queue->settle(progress.settled);
  }
}

cdc::OtherMembers::Answers SimChanges::ask(const cdc::Position& sent) {
  Answers answers;
  for (cdc::ChangeQueue* queue : others()) {
    Result<cdc::MissedChanges> missed = Status(Code::kUnavailable, "not reached");
    if (queue != nullptr) missed = queue->missed_after(sent);
    answers.all = answers.all && missed.ok();
    if (missed.ok()) answers.changes.push_back(std::move(*missed));
  }
  return answers;
}

}  // namespace rqlite::simulation
