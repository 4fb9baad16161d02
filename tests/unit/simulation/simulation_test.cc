#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cctype>
#include <cstdint>
#include <cstdlib>
#include <map>
#include <string>
#include <vector>

#include "fakes/seeds.h"
#include "simulation/shorter_history.h"
#include "simulation/sim_cluster.h"
#include "simulation/sim_waits.h"

namespace rqlite::simulation {
namespace {

using Sum = std::map<std::string, std::uint64_t>;  // of figures, by name

constexpr const char* kLeaveOut = "RQLITE_LEAVE_OUT";

LeftOut left_out_by_environment() {
  const char* text = std::getenv(kLeaveOut);
  if (text == nullptr) return {};
  const std::optional<LeftOut> steps = left_out_of(text);
  EXPECT_TRUE(steps.has_value()) << kLeaveOut << " is not like 17-200,230";
  return steps.value_or(LeftOut());
}

// What was broken, without the numbers, which differ in a shorter history.
std::string kind_of(std::string breach) {
  std::erase_if(breach, [](unsigned char c) { return std::isdigit(c) != 0; });
  return breach;
}

// Looks for a shorter history that fails in the same way, and tells it.
std::string explain(std::uint64_t seed, SimCluster::Load load, const std::string& breach) {
  constexpr int kRunsMax = 100;
  // The search may outlast the test's time limit.
  fmt::print(stderr, "seed {}: {}. Looking for a shorter history\n", seed, breach);
  const LeftOut left_out = shorten(SimStorm::kSteps, kRunsMax, [&](const LeftOut& each) {
    return kind_of(SimCluster(seed, load, each).run()) == kind_of(breach);
  });
  SimCluster cluster(seed, load, left_out);
  cluster.run();
  return fmt::format("{}\nAgain with RQLITE_SEEDS=1 RQLITE_FIRST_SEED={} {}={}", cluster.story(),
                     seed, kLeaveOut, to_text(left_out));
}

void add_transactions(const SimWorld::Figures::Transactions& figures, Sum& sum) {
  sum["transactions committed"] += figures.commits;
  sum["transactions that only read"] += figures.audits;
  sum["transactions rolled back"] += figures.rollbacks;
  sum["transactions in conflict"] += figures.conflicts;
  sum["transactions that waited"] += figures.waits;
  sum["transactions that moved"] += figures.moved;
  sum["transactions expired"] += figures.expired;
  sum["transactions without view"] += figures.lost;
  sum["transactions unknown"] += figures.unknown;
}

void add_figures(SimCluster::Load load, const SimCluster& cluster, Sum& sum) {
  const SimWorld::Figures& figures = cluster.figures();
  sum["histories"]++;
  sum["simulated seconds"] += figures.seconds;
  sum["entries"] += figures.entries;
  sum["pauses"] += figures.pauses;
  sum["writes that did not fit"] += figures.does_not_fit;
  sum["open entries"] += figures.open_entries;
  sum["runs ahead"] += figures.runs_ahead;
  sum["late commits"] += figures.late_commits;
  sum["late rounds with a snapshot"] += figures.snapshots_in_late_rounds;
  sum["cancelled"] += figures.cancelled;
  sum["early batches"] += figures.early_batches;
  sum["stalls"] += figures.stalls;
  sum["snapshots"] += figures.snapshots;
  sum["compactions"] += figures.compactions;
  sum["drains"] += figures.drains;
  sum["installed"] += figures.installed;
  sum["compared"] += figures.compared;
  sum["starts"] += figures.starts;
  sum["deaths by disk"] += figures.deaths_by_disk;
  sum["acknowledged"] += figures.acknowledged;
  sum["repeated"] += figures.repeated;
  sum["unknown"] += figures.unknown;
  sum["refused"] += figures.refused;
  sum["queued"] += figures.queued;
  sum["full queues"] += figures.full_queues;
  sum["spool syncs"] += figures.spool_syncs;
  sum["replayed"] += figures.replayed;
  sum["dead letters"] += figures.dead_letters;
  sum["stops"] += figures.stops;
  sum["reads"] += figures.reads;
  sum["refused reads"] += figures.refused_reads;
  sum["reads on a deposed leader"] += figures.deposed_reads;
  sum["follower reads"] += figures.follower_reads;
  sum["joined"] += figures.joined;
  sum["removed"] += figures.removed;
  sum["demoted"] += figures.demoted;
  sum["promoted again"] += figures.promoted;
  if (load == SimCluster::Load::kInserts) {
    sum["entries at a held level"] += figures.held_entries;
    sum["levels raised"] += figures.raised;
  }
  sum["loads"] += figures.loads;
  sum["scrubbed"] += figures.scrubbed;
  sum["opened elsewhere"] += figures.opened_elsewhere;
  sum["deliveries"] += figures.deliveries;
  sum["past states"] += figures.past_states;
  sum["job runs"] += figures.job_runs;
  sum["failed job runs"] += figures.failed_job_runs;
  sum["live runs"] += figures.live.runs;
  sum["live events"] += figures.live.events;
  sum["live moves"] += figures.live.moves;
  sum["live streams unavailable"] += figures.live.unavailable;
  sum["live streams broken"] += figures.live.broken;
  if (load == SimCluster::Load::kTransactions) add_transactions(figures.transactions, sum);
  for (const auto& [kind, ms] : cluster.waits().longest_ms()) {
    std::uint64_t& longest = sum[fmt::format("longest {} in ms", SimWaits::name_of(kind))];
    longest = std::max(longest, ms);
  }
}

void run_history(std::uint64_t seed, SimCluster::Load load, const LeftOut& left_out, Sum& sum) {
  const CurrentSeed current(seed);
  SimCluster cluster(seed, load, left_out);
  const std::string breach = cluster.run();
  if (!breach.empty()) {
    FAIL() << "seed " << seed << ": " << breach << "\n"
           << (left_out.empty() ? explain(seed, load, breach) : cluster.story());
  }
  add_figures(load, cluster, sum);
}

// Any run must reach the figures in `required`, however small its share of the seeds. It takes more
// seeds for that if necessary, because any change of the code gives each seed another history. A
// run with the address sanitizer does not: there, that could take longer than CTest waits.
void run_histories(SimCluster::Load load, std::uint64_t count,
                   const std::vector<std::string>& required = {}) {
  const LeftOut left_out = left_out_by_environment();
  const std::vector<std::uint64_t> all = seeds(count);
  Sum sum;
  for (const std::uint64_t seed : all)
    ASSERT_NO_FATAL_FAILURE(run_history(seed, load, left_out, sum));
  const bool is_slow = __has_feature(address_sanitizer);
  if (!all.empty() && !is_slow && std::getenv("RQLITE_SEEDS") == nullptr) {
    constexpr std::uint64_t kHistoriesMax = 100;
    std::uint64_t seed = all.back();
    for (const std::string& name : required) {
      while (sum[name] == 0 && sum["histories"] < kHistoriesMax)
        ASSERT_NO_FATAL_FAILURE(run_history(++seed, load, left_out, sum));
      EXPECT_GT(sum[name], 0U) << "no history has reached: " << name;
    }
  }
  // A simulation in which nothing happens proves nothing. A few histories, as with sanitizers, may
  // lack rare events, and a higher bound would fail by chance.
  constexpr std::size_t kFew = 10;
  constexpr std::size_t kFewWithTransactions = 4;
  for (const auto& [name, times] : sum) {
    const std::size_t few = name.starts_with("transactions") ? kFewWithTransactions : kFew;
    const std::size_t wanted = left_out.empty() && all.size() > few ? 1 : 0;
    fmt::print("{}: {}\n", name, times);
    EXPECT_GE(times, wanted) << name;
  }
}

TEST(SimulationTest, InsertsAreStoredOnceWhateverFails) {
  run_histories(
      SimCluster::Load::kInserts, 20,
      {"late rounds with a snapshot", "demoted", "promoted again", "entries at a held level",
       "levels raised", "full queues", "longest read in ms", "longest plain write in ms",
       "longest queued write in ms", "reads on a deposed leader"});
}

TEST(SimulationTest, MembersStayEqualWithAnyStatementsWhateverFails) {
  run_histories(SimCluster::Load::kAnything, 10);
}

TEST(SimulationTest, TransactionsAreSerializableWhateverFails) {
  run_histories(SimCluster::Load::kTransactions, 5);
}

void run_twice(SimCluster::Load load, std::uint64_t count) {
  for (const std::uint64_t seed : seeds(count)) {
    const LeftOut nothing;
    SimCluster one(seed, load, nothing);
    SimCluster other(seed, load, nothing);
    ASSERT_EQ(one.run(), other.run());
    EXPECT_EQ(one.story(), other.story());
    EXPECT_EQ(one.digest(), other.digest()) << "seed " << seed;
  }
}

TEST(SimulationTest, TheSameSeedGivesTheSameHistory) { run_twice(SimCluster::Load::kAnything, 2); }

TEST(SimulationTest, TheSameSeedGivesTheSameTransactions) {
  run_twice(SimCluster::Load::kTransactions, 1);
}

}  // namespace
}  // namespace rqlite::simulation
