#include "simulation/sim_calls.h"

#include <functional>
#include <optional>
#include <utility>

#include "simulation/sim_node.h"

namespace rqlite::simulation {

// Carries the outcome back to the member that called, unless that member was started again.
class SimCalls::Answer final : public replica::WriteCallback {
 public:
  Answer(const SimCalls& from, std::uint64_t call, raft::RaftId to)
      : world_(from.world_), from_(from.self_), life_(from.life_), call_(call), to_(to) {}

  void applied(raft::Index index, std::vector<command::RequestResult> results) override {
    carry({.index = index, .results = std::move(results)});
  }
  void failed(const Status& why) override { carry({.status = why}); }

 private:
  void carry(End end) {
    SimNode& caller = *world_.members[from_];
    if (!caller.runs() || caller.life() != life_ || !world_.network.passes(to_, from_)) return;
    const auto carried = std::make_shared<End>(std::move(end));
    SimCalls& calls = caller.calls();
    calls.later(1 + world_.random.below(20),
                [&calls, call = call_, carried] { calls.end(call, std::move(*carried)); });
  }

  SimWorld& world_;
  const raft::RaftId from_;
  const std::uint64_t life_;
  const std::uint64_t call_;
  const raft::RaftId to_;
};

void SimCalls::run() {
  while (!timers_.empty() && timers_.begin()->first <= world_.now_ms) {
    std::move_only_function<void()> work = std::move(timers_.begin()->second);
    timers_.erase(timers_.begin());
    work();
  }
}

std::uint64_t SimCalls::call(raft::RaftId to, std::uint64_t timeout_ms, Work work,
                             std::function<void(End)> ended) {
  const std::uint64_t call = ++last_call_;
  calls_.emplace(call, std::move(ended));
  SimNode& there = *world_.members[to];
  const std::uint64_t delay = 1 + world_.random.below(20);
  if (!there.runs()) {
    later(delay, [this, call] {
      end(call, {.status = {Code::kUnavailable, "connection refused"}, .lost_connection = true});
    });
    return call;
  }
  later(timeout_ms, [this, call] { give_up(call); });
  if (!world_.network.passes(self_, to)) return call;
  auto answer = std::make_shared<std::unique_ptr<replica::WriteCallback>>(
      std::make_unique<Answer>(*this, call, to));
  there.calls().later(
      delay, [&there, work = std::move(work), answer] { work(there, std::move(*answer)); });
  return call;
}

void SimCalls::give_up(std::uint64_t call) {
  end(call, {.status = {Code::kUnknown, "no answer"}, .lost_connection = true, .sent = true});
}

void SimCalls::end(std::uint64_t call, End end) {
  const auto found = calls_.find(call);
  if (found == calls_.end()) return;
  const std::function<void(End)> ended = std::move(found->second);
  calls_.erase(found);
  ended(std::move(end));
}

}  // namespace rqlite::simulation
