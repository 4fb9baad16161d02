// What users get from pacing, on a model of the writer. Times are simulated, so each figure is the
// same in every run.
#include "queue/paced_node.h"

#include <gtest/gtest.h>

#include <chrono>

#include "common/base/clock.h"
#include "queue/writer_model.h"

namespace rqlite::queue {
namespace {

using namespace std::chrono_literals;
using Figures = PacedNode::Figures;
using Leader = WriterModel::Leader;
using Senders = PacedNode::Senders;

constexpr WriterModel::Options kIndexed{.has_random_keys = true};
// Rows a second, if the writer did nothing but execute them.
constexpr double kWriterRate = 1e6 / WriterModel::kRowTakes.count();
// The same if it also commits rows with random keys once a second, and takes snapshots.
constexpr double kIndexedRate = 0.75 * kWriterRate;

Senders full_speed() { return {.connections = 32, .rows = 50}; }
Senders buffers() { return {.connections = 4, .rows = 10'000}; }
Senders busy_import() { return {.connections = 4, .rows = 1000}; }
Senders steady(double rows_per_second) {
  const Nanos every(static_cast<Nanos::rep>(10 * 50 * 1e9 / rows_per_second));
  return {.connections = 10, .rows = 50, .every = every};
}

// The figures of `time`, once the load has settled.
Figures settled(PacedNode& node, Nanos time = 5s) {
  node.run(3s);
  return node.run(time);
}

// Steady loads.

TEST(PacingTest, LightLoadNeverWaitsAndIsVisibleWithinTheTimeout) {
  PacedNode node(kIndexed);
  node.add({.connections = 10, .every = 100ms});
  node.write_plain_every(500ms);
  const Figures figures = settled(node);
  EXPECT_EQ(figures.senders[0].waits.longest(), 0);
  EXPECT_LT(figures.ages.longest(), 0.08);
  EXPECT_LT(figures.plain_writes.longest(), 0.01);
}

TEST(PacingTest, OverloadKeepsTheWriterBusyAndSlowsSendersEvenly) {
  PacedNode node;
  node.add(full_speed());
  node.write_plain_every(500ms);
  const Figures figures = settled(node);
  EXPECT_GT(figures.rows_per_second, 0.9 * kWriterRate);
  EXPECT_LT(figures.senders[0].waits.longest(), 0.1);
  EXPECT_LT(figures.plain_writes.longest(), 0.4);
}

TEST(PacingTest, SendersCannotSaveUpForABurst) {
  PacedNode node;
  node.add({.connections = 1, .rows = 50, .every = 50ms});
  node.run(10s);
  node.add({.connections = 100, .rows = 1000});
  EXPECT_LT(node.run(1s).work_max, 0.4);
}

// Rows with random keys.

TEST(PacingTest, SaturatingLoadSharesItsCommits) {
  for (const Senders& senders : {full_speed(), Senders{.connections = 64, .rows = 5}}) {
    PacedNode node(kIndexed);
    node.add(senders);
    const Figures figures = settled(node);
    EXPECT_GT(figures.rows_per_second, 0.95 * kIndexedRate) << senders.rows;
    EXPECT_LT(figures.senders[0].waits.longest(), 0.5) << senders.rows;
    EXPECT_LT(figures.ages.longest(), 2.5) << senders.rows;
  }
}

// Each takes a connection to a remote leader.
TEST(PacingTest, LateCommitsKeepFewBatchesInFlight) {
  PacedNode node(kIndexed);
  node.add({.connections = 64});
  EXPECT_LT(node.run(3s).batches_max, 200U);
}

TEST(PacingTest, PlainWriteBesideSaturatingLoadWaitsForOneCommit) {
  PacedNode node(kIndexed);
  node.add(full_speed());
  node.write_plain_every(500ms);
  const Figures figures = settled(node);
  EXPECT_LT(figures.plain_writes.longest(), 1.5);
  EXPECT_GT(figures.rows_per_second, 0.7 * kIndexedRate);
}

TEST(PacingTest, RowsAreSoonVisibleWhileTheWriterHasIdleTime) {
  for (const double share : {0.1, 0.25, 0.5}) {
    PacedNode node(kIndexed);
    node.add(steady(share * kIndexedRate));
    const Figures figures = settled(node);
    EXPECT_LT(figures.ages.median(), 0.25) << share;
    EXPECT_GT(figures.rows_per_second, 0.9 * share * kIndexedRate) << share;
  }
}

TEST(PacingTest, DiskWithFourTimesTheDatabaseFreeKeepsMostOfTheRate) {
  PacedNode node({.has_random_keys = true, .free_bytes = 4 * WriterModel::kDatabaseBytes});
  node.add(full_speed());
  EXPECT_GT(settled(node).rows_per_second, 0.8 * kIndexedRate);
}

TEST(PacingTest, JobKeepsUpWithSendersAtFullSpeed) {
  for (const std::size_t limit : {2000U, 100U}) {
    PacedNode node(kIndexed);
    node.add(full_speed());
    node.expire(limit);
    node.run(6s);
    const Figures figures = node.run(14s);
    EXPECT_LT(static_cast<double>(node.expired_rows()), 3 * figures.rows_per_second) << limit;
    EXPECT_GT(figures.rows_per_second, 0.3 * kIndexedRate) << limit;
  }
}

// Large and small senders.

TEST(PacingTest, SmallSenderDoesNotWaitBehindBuffers) {
  for (const char* user : {"", "device"}) {
    PacedNode node;
    Senders large = buffers();
    large.user = user;
    node.add(large);
    node.add({.connections = 20, .every = 50ms});
    const Figures figures = settled(node);
    EXPECT_GT(figures.senders[0].waits.median(), 0.3) << user;
    EXPECT_LT(figures.senders[1].waits.quantile(0.99), 0.01) << user;
    EXPECT_GT(figures.senders[0].rows_per_second, 0.9 * kWriterRate) << user;
  }
}

TEST(PacingTest, SmallSenderDoesNotWaitBehindBuffersOfTwoSizes) {
  PacedNode node;
  node.add(buffers());
  node.add({.connections = 16, .rows = 500});
  node.add({.connections = 5, .every = 50ms});
  EXPECT_LT(settled(node).senders[2].waits.quantile(0.9), 0.01);
}

TEST(PacingTest, SmallSenderDoesNotWaitBehindTheConnectionsOfOneUser) {
  PacedNode node;
  node.add({.connections = 500, .rows = 50, .user = "gateway"});
  node.add({.rows = 50, .every = 50ms, .user = "device"});
  const Figures figures = settled(node);
  EXPECT_LT(figures.senders[1].waits.longest(), figures.senders[0].waits.median() / 10);
}

TEST(PacingTest, BuffersKeepAboutHalfOfTheRateBesideAnyNumberOfSmallSenders) {
  PacedNode node;
  node.add(buffers());
  node.add({.connections = 500, .rows = 20});
  const Figures figures = settled(node);
  EXPECT_GT(figures.senders[0].rows_per_second, 0.3 * kWriterRate);
  EXPECT_GT(figures.senders[1].rows_per_second, 0.3 * kWriterRate);
}

// Many small requests of one sender. 5,000 rows are as much work as five requests of the import.

TEST(PacingTest, ResendDoesNotStarveBesideAnImport) {
  PacedNode node;
  node.add(busy_import());
  node.run(3s);
  node.add({.connections = 5000, .requests_max = 5000, .are_letters = true});
  EXPECT_LT(node.run(3s).senders[1].waits.longest(), 0.3);
}

TEST(PacingTest, DevicesWithOneLoginDoNotStarveBesideAnImport) {
  PacedNode node;
  node.add(busy_import());
  node.run(3s);
  node.add({.connections = 2000, .user = "devices", .requests_max = 2000});
  EXPECT_LT(node.run(3s).senders[1].waits.longest(), 0.15);
}

TEST(PacingTest, ImportAndBusyDevicesWithOneLoginShareTheRate) {
  PacedNode node;
  node.add(busy_import());
  node.add({.connections = 2000, .rows = 5, .user = "devices"});
  const Figures figures = settled(node);
  EXPECT_GT(figures.senders[0].rows_per_second, 0.3 * kWriterRate);
  EXPECT_GT(figures.senders[1].rows_per_second, 0.3 * kWriterRate);
}

TEST(PacingTest, SmallSenderDoesNotWaitBehindTheStillSmallerRequestsOfOneUser) {
  PacedNode node;
  node.add(busy_import());
  node.add({.connections = 4000, .rows = 5, .user = "devices"});
  node.add({.rows = 10, .every = 50ms});
  const Figures figures = settled(node);
  EXPECT_LT(figures.senders[2].waits.longest(), figures.senders[1].waits.median() / 10);
}

// Slow statements.

TEST(PacingTest, BufferDoesNotStarveBehindSmallSlowStatements) {
  PacedNode node;
  node.add({.connections = 4, .takes = 2ms});
  node.run(5s);
  node.add({.rows = 10'000, .every = 5s});
  const Figures figures = node.run(30s);
  EXPECT_GT(figures.senders[1].rows_per_second, 1500);
  EXPECT_LT(figures.senders[1].waits.longest(), 2);
}

TEST(PacingTest, PlainWriteWaitsLittleBehindSlowStatementsAtFullSpeed) {
  for (const std::chrono::milliseconds takes : {4ms, 50ms, 700ms, 5000ms}) {
    const double seconds = std::chrono::duration<double>(takes).count();
    PacedNode node;
    // Until some have run, the queue cannot know their cost.
    node.add(
        {.every = 2 * takes, .takes = takes, .requests_max = static_cast<int>(1 + 1s / takes)});
    node.run(3s + 2 * takes);
    node.add({.connections = 4, .takes = takes});
    node.write_plain_every(500ms);
    const Figures figures = node.run(5s + 4 * takes);
    EXPECT_LT(figures.plain_writes.longest(), 2 + 2 * seconds) << seconds;
    EXPECT_LT(figures.work_max, 1 + 2 * seconds) << seconds;
    EXPECT_GT(figures.rows_per_second * seconds, 0.6) << seconds;
  }
}

TEST(PacingTest, OneLongStatementAtFullSpeedLeavesLittleBacklog) {
  PacedNode node;
  node.add(full_speed());
  node.write_plain_every(100ms);
  node.run(2s);
  node.add({.takes = 1700ms, .requests_max = 1});
  EXPECT_LT(node.run(8s).plain_writes.longest(), 2 + 1.7);
}

TEST(PacingTest, SteadySendersAreNotRefusedDuringAVeryLongQueuedStatement) {
  PacedNode node;
  node.add(steady(0.03 * kWriterRate));
  node.run(2s);
  node.add({.takes = 40s, .requests_max = 1});
  const Figures figures = node.run(45s);
  EXPECT_EQ(figures.senders[0].refused, 0);
  EXPECT_LT(figures.senders[0].waits.longest(), 1.5);
}

// Stalls.

TEST(PacingTest, SendersHardlyWaitDuringAndAfterMaintenance) {
  // Small requests exceed the capacity, and large ones only the work that the queue should hold.
  for (const Senders& senders : {steady(0.25 * kWriterRate), Senders{1, 1000, 40ms}}) {
    PacedNode node;
    node.add(senders);
    node.run(1s);
    node.maintain(8s);
    EXPECT_LT(node.run(15s).senders[0].waits.longest(), 0.5) << senders.rows;
    EXPECT_LT(node.run(1s).ages.longest(), 0.3) << senders.rows;
  }
}

TEST(PacingTest, OutageSlowsNobodyAndItsBacklogDrainsBesideSendersAtFullSpeed) {
  PacedNode node;
  node.add(steady(3 * kWriterRate));
  node.run(1s);
  node.set_leader(Leader::kIsMissing);
  EXPECT_GT(node.run(1s).senders[0].rows_per_second, 2 * kWriterRate);
  node.set_leader(Leader::kWorks);
  const Figures first = node.run(1s);
  const Figures rest = node.run(static_cast<int>(2 * first.work_max + 1) * 1s);
  EXPECT_LT(rest.senders[0].waits.longest(), 0.1);
  EXPECT_LT(node.run(1s).work_max, 0.4);
}

TEST(PacingTest, WritesOfOtherNodesWaitLittleWhileABacklogDrains) {
  PacedNode node(kIndexed);
  node.add(steady(4 * kWriterRate));
  node.set_leader(Leader::kIsMissing);
  node.run(2s);
  node.set_leader(Leader::kWorks);
  node.run(4s);
  node.write_plain_every(1s, /*is_of_other_node=*/true);
  EXPECT_LT(node.run(5s).plain_writes.longest(), 0.8);
}

TEST(PacingTest, LeaderThatRefusesABatchNowAndThenIsNoOutage) {
  PacedNode node;
  node.add(full_speed());
  for (int i = 0; i < 10; i++) {
    node.set_leader(Leader::kRefuses);
    node.run(150ms);
    node.set_leader(Leader::kWorks);
    node.run(300ms);
  }
  EXPECT_LT(node.run(1ms).work_max, 1);
}

TEST(PacingTest, LeaderThatDoesNotAnswerGetsNoMoreThanItsWriterCouldExecute) {
  PacedNode node;
  node.add(full_speed());
  node.run(1s);
  node.set_leader(Leader::kIsStarved);
  node.run(16s);
  const double rate = node.run(1s).senders[0].rows_per_second;
  EXPECT_GT(rate, 0.5 * kWriterRate);
  EXPECT_LT(rate, 1.2 * kWriterRate);
}

}  // namespace
}  // namespace rqlite::queue
