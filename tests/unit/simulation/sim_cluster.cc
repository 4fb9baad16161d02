#include "simulation/sim_cluster.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "simulation/system_random.h"
#include "storage/command/command.h"
#include "storage/command/request.h"
#include "storage/raft/members.h"

namespace rqlite::simulation {
namespace {

// That may join later.
constexpr std::uint64_t kSpareNodes = 2;
constexpr std::uint64_t kFaultFreeMs = 2000;

}  // namespace

SimCluster::SimCluster(std::uint64_t seed, Load load, const LeftOut& left_out)
    : world_(seed, load == Load::kTransactions),
      statements_(seed),
      writes_anything_(load == Load::kAnything || (load == Load::kTransactions && seed % 4 == 0)),
      has_jobs_(seed % 2 == 1),
      storm_(seed, world_, nodes_, operator_, left_out) {
  const std::uint64_t members = 1 + 2 * world_.random.below(3);
  snapshot::SnapshotRecord founded;
  founded.index = raft::Index(1);
  founded.term = raft::Term(1);
  // Some clusters are being upgraded.
  founded.state.level =
      load == Load::kInserts && seed % 4 == 2 ? command::kLevelServed : command::kLevelMax;
  founded.state.awaits_backup = world_.awaits_backup;
  raft::Members all;
  for (std::uint64_t i = 1; i <= members; i++) {
    all.voters.emplace_back(i);
    founded.state.members.emplace(raft::RaftId(i), sim_member(raft::RaftId(i)));
  }
  founded.conf_state = raft::encode_members(all);
  for (const raft::RaftId id : all.voters) {
    nodes_.push_back(std::make_unique<SimNode>(id, world_, founded));
  }
  for (std::uint64_t i = 1; i <= kSpareNodes; i++) {
    nodes_.push_back(
        std::make_unique<SimNode>(raft::RaftId(members + i), world_, snapshot::SnapshotRecord()));
  }
}

std::string SimCluster::run() {
  const SeededSystemRandom system_random(world_.random.next());
  for (const auto& node : nodes_) {
    if (node->state() == SimNode::State::kMember) node->start();
  }
  advance(3000);
  create_tables();
  storm();
  calm();
  work_without_faults();
  if (ok()) judge();
  world_.figures.seconds = world_.now_ms / 1000;
  return world_.checker.breach();
}

std::string SimCluster::story() const {
  // A difference arose in one of the last entries before it was found.
  constexpr std::size_t kEntriesTold = 64;
  std::string text;
  for (const std::string& fault : world_.faults) text += fault + "\n";
  text += fmt::format("{:6} ms: {}\n", world_.now_ms, world_.checker.breach());
  const std::size_t before = world_.entries.size() - std::min(world_.entries.size(), kEntriesTold);
  for (auto each = std::next(world_.entries.begin(), static_cast<std::ptrdiff_t>(before));
       each != world_.entries.end(); ++each) {
    text += fmt::format("entry {}:", each->first);
    const std::optional<command::Command> command = command::decode_command(each->second);
    if (command) {
      if (const auto* piece = std::get_if<command::Piece>(&command->task)) {
        text += fmt::format(" piece at {}", piece->offset);
      }
      if (std::holds_alternative<command::Replacement>(command->task)) text += " load";
      if (std::holds_alternative<command::ScrubStep>(command->task)) text += " scrub";
      for (const BytesView request : command->requests) {
        command::RequestReader reader(request);
        while (reader.next_sql()) text += fmt::format(" {};", reader.sql().substr(0, 200));
      }
    }
    text += '\n';
  }
  return text;
}

void SimCluster::propose(SimNode& to, const replica::TestEntry& entry,
                         std::unique_ptr<replica::WriteCallback> then) {
  to.proposer().write({replica::batch_of(entry), std::nullopt, std::nullopt,
                       then ? std::move(then) : ignored_outcome()},
                      entry.front().budget);
}

void SimCluster::create_tables() {
  if (world_.awaits_backup) return;  // which has them
  for (int i = 0; i < 20 && world_.tables_index == 0; i++) {
    if (SimNode* node = leader_of(nodes_)) {
      propose(*node, {{.sql = SimClients::schema(world_.has_transactions)}},
              replica::on_outcome([this](const Result<replica::Applied>& made) {
                if (!made.ok() || world_.tables_index != 0) return;
                // A leader that is short of disk space may refuse it.
                const command::RequestResult& result = made->results.front();
                if (result.error.empty() &&
                    std::ranges::all_of(result.statements,
                                        [](const auto& each) { return each.error.empty(); })) {
                  world_.tables_index = made->index.value();
                }
              }));
    }
    advance(500);
  }
  if (world_.tables_index == 0) return world_.checker.fail("the table cannot be created");
  if (SimNode* node = leader_of(nodes_); node != nullptr && writes_anything_) {
    propose(*node, replica::RandomStatements::schema(), replica::on_done([](const Status&) {}));
  }
  advance(100);
}

void SimCluster::storm() {
  clients_.set_active(true);
  tellers_.set_active(world_.has_transactions);
  watchers_.set_restless(true);
  storm_.begin();
  for (int step = 0; step < SimStorm::kSteps && ok(); step++) {
    storm_.run(step);
    advance(5 + world_.random.below(60));
  }
  clients_.set_active(false);
  tellers_.set_active(false);
  watchers_.set_restless(false);
}

void SimCluster::calm() {
  storm_.end();
  // A new member needs a new snapshot. A leader that is short of disk space, and was blocked by a
  // read, takes one only after 10 seconds. These do not count.
  int spare_seconds = 10;
  const auto awaits_snapshot = [](const auto& node) {
    return node->runs() && node->database().index() == raft::Index();
  };
  for (int seconds = 0; seconds < 10 && ok();) {
    for (const auto& node : nodes_) {
      if (node->is_in_use() && !node->runs()) node->start();
    }
    operator_.finish();
    advance(1000);
    if (std::ranges::none_of(nodes_, awaits_snapshot) || spare_seconds-- <= 0) seconds++;
  }
}

void SimCluster::work_without_faults() {
  world_.note("the clients work without faults");
  world_.waits.set_fault_free(true);
  clients_.set_active(true);
  advance(kFaultFreeMs);
  clients_.set_active(false);
  while (ok() && world_.waits.any_write_waits()) advance(100);
  // Live queries and jobs must catch up, and so must the slow receiver of changes. The last job
  // changes rows up to two seconds after the first has ended, and members must have applied that.
  advance(world_.captures_changes ? 10'000 : has_jobs_ ? 5000 : 2000);
}

void SimCluster::advance(std::uint64_t ms) {
  for (; ms > 0 && ok(); ms--) {
    world_.now_ms++;
    world_.clock.advance(std::chrono::milliseconds(1));
    while (const auto parcel = world_.network.next(world_.now_ms)) {
      SimNode& to = *nodes_[parcel->to.value() - 1];
      if (!to.runs()) {
        world_.network.lose(*parcel);
        continue;
      }
      to.deliver(*parcel);
      world_.network.delivered(*parcel);
    }
    while (const auto report = world_.network.next_report()) {
      SimNode& sender = *nodes_[report->sender.value() - 1];
      if (sender.runs()) sender.report(*report);
    }
    read();
    write_anything();
    clients_.work();
    tellers_.work();
    watchers_.work();
    if (has_jobs_) jobs_.work();
    for (const auto& node : nodes_) {
      if (node->runs()) node->settle();
    }
    world_.waits.check();
  }
}

void SimCluster::read() {
  const double eagerness = world_.has_transactions ? 0.005 : 0.1;
  if (!clients_.last_stored() || !world_.random.chance(eagerness)) return;
  // A leader that has a successor is where a weak read could go wrong.
  for (const auto& node : nodes_) {
    if (!node->leads() || node.get() == leader_of(nodes_)) continue;
    node->read(execution::Level::kWeak, clients_.last_stored()->seq,
               clients_.last_stored()->begun_ms);
  }
  SimNode* from = world_.random.chance(0.6) ? &any() : leader_of(nodes_);
  if (from == nullptr || !from->runs()) return;
  using enum execution::Level;
  const execution::Level confirmed = world_.random.chance(0.2) ? kStrong : kLinearizable;
  from->read(world_.random.chance(0.3) ? kWeak : confirmed, clients_.last_stored()->seq,
             clients_.last_stored()->begun_ms);
}

void SimCluster::write_anything() {
  SimNode* node = leader_of(nodes_);
  if (!writes_anything_ || !clients_.are_active() || node == nullptr) return;
  if (world_.random.chance(0.03)) {
    const replica::TestEntry entry = statements_.entry();
    // Members stay the same here.
    if (!entry.front().sql.front().starts_with("member ")) propose(*node, entry, nullptr);
  }
  if (world_.random.chance(0.01)) {
    // Long results fill the journal of outcomes, which is rewritten from 1 MiB on.
    propose(*node,
            {{.sql = {"SELECT hex(zeroblob(20000))"},
              .key = fmt::format("long{}", world_.random.below(200)),
              .unified = true}},
            nullptr);
  }
}

void SimCluster::judge() {
  SimNode* leads = leader_of(nodes_);
  if (leads == nullptr) return world_.checker.fail("there is no leader in the calm");
  const std::string text = leads->database().text();
  for (const auto& node : nodes_) {
    if (!leads->members().contains(node->id())) continue;
    if (node->runs() && node->database().text() == text) continue;
    return world_.checker.fail(
        fmt::format("{} is not like the leader in the calm: it has applied {}, and the leader {} "
                    "has applied {}",
                    node->id().value(), node->runs() ? node->database().index().value() : 0,
                    leads->id().value(), leads->database().index().value()));
  }
  std::vector<bank::Database> databases(1);
  for (const auto& [index, load] : world_.loads) {
    if (!load.is_effective) continue;
    databases.back().content = load.before;
    databases.push_back({.since = index});
  }
  databases.back().content = text;
  std::vector<std::string> contents;
  for (const bank::Database& each : databases) contents.push_back(each.content);
  clients_.judge(contents);
  watchers_.judge(contents);
  if (has_jobs_) jobs_.judge(text);
  if (world_.has_transactions) tellers_.judge(databases);
}

}  // namespace rqlite::simulation
