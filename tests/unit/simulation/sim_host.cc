#include "simulation/sim_host.h"

#include <chrono>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "simulation/sim_node.h"
#include "simulation/sqlite_memory.h"
#include "storage/command/request.h"

namespace rqlite::simulation {
namespace {

// Tells when a query without statements has all that its level demands.
class WhenFresh final : public execution::QuerySink {
 public:
  using Then = std::function<void(const Status&)>;
  WhenFresh(SimNode& node, Then then) : node_(node), then_(std::move(then)) {}

  void begin(bool) override {}
  void columns(std::vector<std::string>, std::vector<std::string>) override {}
  bool row(std::span<const sqlite::ValueView>) override { return true; }
  void done(double) override {}
  void failed(std::string, sqlite::ErrorCodes) override {}
  bool post(std::move_only_function<void()> work) override {
    if (node_.runs()) node_.calls().later(0, std::move(work));
    return true;
  }
  // The rest happens on a thread of the pool, whose pace no seed decides.
  void leave() override { finished({}, {}); }
  void finished(const Status& status, raft::Index) override {
    const Then then = std::exchange(then_, nullptr);
    if (then && node_.runs()) then(status);
  }

 private:
  SimNode& node_;
  Then then_;
};

// The other limits stay far away, because they also stop statements by the machine's real clock.
transactions::Host::Limits any_host_limits(Random& random) {
  return {.open_max = 3 + random.below(20),
          .idle_max = std::chrono::milliseconds(200 + random.below(600))};
}

}  // namespace

SimHost::SimHost(SimNode& node, SimWorld& world, const char* vfs)
    : node_(node),
      world_(world),
      host_(node.id(), static_cast<transactions::Host::Dependencies&>(*this), *this,
            any_host_limits(world.random), {.connection = {.base_vfs = vfs}}, world.clock) {}

void SimHost::count_waits() {
  const std::uint64_t waits = host_.report().waits;
  world_.figures.transactions.waits += waits - std::exchange(waits_counted_, waits);
}

void SimHost::take_view(execution::Level level, OnView then) {
  soon([this, level, then = std::move(then)] {
    if (level == execution::Level::kNone) return node_.database().take_view(then);
    execution::Query query;
    command::append_empty_request(query.request);
    query.level = level;
    query.linearizable_timeout = std::chrono::seconds(1);
    node_.reads().query(std::move(query),
                        std::make_unique<WhenFresh>(node_, [this, then](const Status& status) {
                          if (!status.ok()) return then(status);
                          node_.database().take_view(then);
                        }));
  });
}

raft::Index SimHost::applied_index() { return node_.database().applied().value(); }

void SimHost::run(std::move_only_function<void(const Status&)> work) {
  soon([&random = world_.random, work = std::move(work)] mutable {
    if (random.chance(0.003)) return work({Code::kUnavailable, "no thread can be started"});
    if (random.chance(0.02)) limit_sqlite_memory(random.below(random.chance(0.5) ? 30 : 500));
    work({});
    limit_sqlite_memory(std::nullopt);
  });
}

void SimHost::commit(Bytes request, requests::Requests::Then then) {
  node_.api().forward(std::move(request), std::move(then));
}

bool SimHost::later(Nanos delay, std::function<void()> work) {
  return after(delay, std::move(work));
}

bool SimHost::after(Nanos delay, std::move_only_function<void()> work) {
  if (!node_.runs()) return false;
  const auto ms = std::chrono::ceil<std::chrono::milliseconds>(delay).count();
  node_.calls().later(static_cast<std::uint64_t>(ms) + world_.random.below(3), std::move(work));
  return true;
}

void SimHost::soon(std::move_only_function<void()> work) {
  const std::uint64_t ms = world_.random.chance(0.02) ? world_.random.below(100) : 0;
  after(std::chrono::milliseconds(ms), std::move(work));
}

}  // namespace rqlite::simulation
