#include "simulation/sim_watchers.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <string_view>
#include <utility>

#include "cluster/forwarding/read_index.h"
#include "services/watch/events.h"
#include "simulation/sim_clients.h"

namespace rqlite::simulation {
namespace {

constexpr std::int64_t kNoLastRow = -1;
constexpr std::uint64_t kWatchStepMs = 5;
constexpr std::uint64_t kSweepMs = 1000;

// Not through replica::Reads, which may move to a thread whose pace no seed decides.
watch::Outcome run_watched(SimDatabase& database, std::string_view sql) {
  if (const auto reader = database.readers().try_take()) {
    sqlite::Error error;
    sqlite::Statement statement = reader->connection().prepare(sql, false, error);
    if (error.ok() && statement.step(error) == sqlite::Statement::Step::kRow) {
      return {.json = Bytes(statement.column(0).bytes)};
    }
  }
  // The table is not there yet, the database is being replaced, or the disk fails.
  return {.json = {}, .is_final = false};
}

// A long result leaves in two slices, between which a newer one may be offered.
watch::Query last_row_query(SimNode& node, bool is_long) {
  return {.request = fmt::format(
              "SELECT printf('%-{}d', ifnull((SELECT seq FROM w ORDER BY id DESC LIMIT 1), {}))",
              is_long ? net::EventStream::kSliceBytes : 1, kNoLastRow),
          .options = {},
          .run = [&node](const Bytes& sql, const std::function<void(watch::Outcome)>& then) {
            then(run_watched(node.database(), sql));
          }};
}

// What http/sql/watch.cc does before it subscribes.
void catch_up_for_stream(SimNode& node, const Clock& clock,
                         const std::function<void(bool is_current)>& then) {
  if (!node.database().view().is_leader()) {
    forwarding::FollowerReads& reads = node.api().follower_reads();
    return reads.is_available() ? reads.catch_up(then) : then(false);
  }
  node.confirm_read(
      forwarding::index_read(clock, [&node, &clock, then](const Result<raft::Index>& last) {
        if (!last.ok()) return then(false);
        node.database().applied().when(*last, clock.now() + std::chrono::seconds(5),
                                       [then](const Status& status) { then(status.ok()); });
      }));
}

}  // namespace

void SimWatchers::work() {
  if (world_.now_ms % kWatchStepMs != 0) return;
  for (const auto& node : members_) {
    if (node->runs()) serve(*node);
  }
  Random& random = world_.random;
  for (Watcher& watcher : watchers_) {
    if (world_.now_ms < watcher.acts_at_ms) continue;
    watcher.acts_at_ms = world_.now_ms + random.below(random.chance(0.05) ? 400 : 30);
    if (!watcher.stream) {
      connect(watcher);
    } else if (!read(watcher) || (restless_ && random.chance(0.03))) {
      std::exchange(watcher.stream, nullptr)->close();
    }
  }
}

void SimWatchers::serve(SimNode& node) {
  Server& server = servers_[node.id()];
  if (std::exchange(server.life, node.life()) != node.life()) {
    server.groups = std::make_shared<watch::Groups>(watch::Groups::Limits(), world_.clock);
    server.outcome.reset();
  }
  watch::Groups& groups = *server.groups;
  if (groups.empty()) return;
  // Stricter than a real member, whose ten seconds hardly any partition here would last.
  if (world_.now_ms % kSweepMs == 0) groups.sweep(node.database().view().has_leader());
  // A run ends a little later, so that entries are applied and streams are added meanwhile.
  if (server.outcome && world_.random.chance(0.7)) {
    groups.end_run(*server.outcome);
    server.outcome.reset();
  }
  if (const watch::Query* query = groups.begin_run(node.database().applied().value())) {
    world_.figures.live.runs++;
    query->run(query->request,
               [&server](watch::Outcome outcome) { server.outcome = std::move(outcome); });
  }
}

void SimWatchers::connect(Watcher& watcher) {
  SimNode& node = *members_[world_.random.below(members_.size())];
  if (!node.runs() || !node.database().view().has_data().ok()) return;
  watcher.stream = std::make_shared<net::EventStream>();
  watcher.home = &node;
  watcher.life = node.life();
  watcher.received.clear();
  const watch::Subscription subscription{
      .query = last_row_query(node, world_.random.chance(0.3)),
      .client = {.events = watcher.stream, .check_access = [] { return watch::Access::kGranted; }}};
  // The member may call this while it is destroyed, which is after *this.
  const auto subscribe = [subscription, groups = servers_[node.id()].groups](bool is_current) {
    if (is_current) return groups->add(subscription);
    subscription.client.events->finish(watch::unavailable_event("this member cannot catch up"));
  };
  catch_up_for_stream(node, world_.clock, subscribe);
}

bool SimWatchers::read(Watcher& watcher) {
  SimWorld::Figures::Live& figures = world_.figures.live;
  if (!watcher.home->runs() || watcher.home->life() != watcher.life) {
    figures.broken++;
    return false;
  }
  const net::EventStream::Taken taken = watcher.stream->take();
  watcher.received += taken.bytes;
  if (watcher.received.ends_with("\n\n")) {
    constexpr std::string_view kData = "data: ";
    const Bytes event = std::exchange(watcher.received, {});
    const raft::RaftId from = watcher.home->id();
    if (event.starts_with(kData) && event.find(':', kData.size()) == Bytes::npos) {
      figures.events++;
      if (!watcher.events.empty() && watcher.events.back().from != from) figures.moves++;
      watcher.events.push_back({std::stoll(event.substr(kData.size())), from, world_.now_ms});
    } else if (event.starts_with("event: unavailable\n")) {
      figures.unavailable++;
    } else if (event != watch::kComment && event != watch::kAlive) {
      world_.checker.fail(fmt::format("a live query on {} gets a torn event", from.value()));
    }
  }
  return taken.end == net::EventStream::End::kNotYet;
}

void SimWatchers::judge(const std::vector<std::string>& contents) {
  // Every result that the query has had, in order. Each database begins without rows.
  std::vector<std::int64_t> states;
  for (const std::string& content : contents) {
    states.push_back(kNoLastRow);
    for (const std::uint64_t seq : SimClients::rows_of(content)) {
      states.push_back(static_cast<std::int64_t>(seq));
    }
  }
  for (const Watcher& watcher : watchers_) {
    auto shown = states.begin();
    for (const Event& event : watcher.events) {
      const auto next = std::find(shown, states.end(), event.seq);
      if (next == states.end()) {
        return world_.checker.fail(fmt::format(
            "a live query on {} shows write {} at {} ms, which does not follow write {}",
            event.from.value(), event.seq, event.arrived_ms, *shown));
      }
      shown = next;
    }
    if (watcher.events.empty() || *shown != states.back()) {
      return world_.checker.fail(fmt::format(
          "a live query stays at write {} in the calm, and misses {}", *shown, states.back()));
    }
  }
}

}  // namespace rqlite::simulation
