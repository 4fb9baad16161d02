#include "services/queue/spool/spooler.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cerrno>
#include <map>

#include "common/base/disk_space.h"
#include "queue/spooler_fixture.h"

namespace rqlite::queue {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

class SpoolerTest : public ::testing::Test, protected SpooledQueue {
 protected:
  SpoolerTest() { restart(); }

  Names push_without_leader(std::size_t count) {
    cluster.has_leader = false;
    return push_many(count);
  }
  // The files of the spool, to be put back later.
  using Copy = std::map<std::string, Bytes>;
  Copy copy_spool() {
    Copy copy;
    for (const std::string& path : segment_paths()) copy[path] = *files.read_file(path);
    return copy;
  }
  void restart_with(const Copy& copy) {
    crash();
    for (const std::string& path : segment_paths()) ASSERT_TRUE(files.remove(path).ok());
    for (const auto& [path, content] : copy) ASSERT_TRUE(files.replace_file(path, content).ok());
    restart();
  }
  void corrupt(const std::string& name) {
    for (const auto& [path, content] : copy_spool()) {
      const std::size_t at = content.find(name);
      if (at == Bytes::npos) continue;
      ASSERT_TRUE((*files.open(path, FileSystem::Open::kExisting))->write(at, "#").ok());
    }
  }
};

TEST_F(SpoolerTest, NextStartDeliversOldRequestsBeforeNewOnes) {
  push("a");
  const std::uint64_t first = last_number;
  restart();
  cluster.has_leader = false;
  push("b");
  restart();
  push("c");
  EXPECT_EQ(queue->progress(first), Progress::kReplaying);
  EXPECT_EQ(queue->report().depth, 3u);
  queue->when_settled(first, [this] { told.add("settled"); });
  EXPECT_THAT(told.lines(), IsEmpty());
  settle();
  EXPECT_THAT(cluster.executed, ElementsAre("a", "b", "c"));
  EXPECT_THAT(told.lines(), ElementsAre("settled"));
  EXPECT_EQ(queue->progress(first), Progress::kSettled);
}

TEST_F(SpoolerTest, BatchOfTheDeadProcessMayArriveDuringTheReplay) {
  const Names names = push_many(5);
  restart();
  work();
  ASSERT_EQ(cluster.packets.size(), 2u);
  settle();
  EXPECT_EQ(cluster.executed, names);
}

TEST_F(SpoolerTest, HealthyQueueReusesItsSegmentsWithoutASync) {
  for (int i = 0; i < 50; i++) {
    push_many(2);
    settle();
  }
  EXPECT_EQ(cluster.executed.size(), 100u);
  EXPECT_EQ(queue->report().spool_syncs, 0u);
  EXPECT_EQ(queue->report().spool_bytes, 0u);
  EXPECT_LE(segment_paths().back(), segment_path(options.spool.directory, 3));
  restart();
  EXPECT_TRUE(queue->is_idle());
}

TEST_F(SpoolerTest, RecordIsSyncedWhenItIs100MillisecondsOld) {
  push_without_leader(1);
  wait(99ms);
  EXPECT_EQ(queue->report().spool_syncs, 0u);
  wait(1ms);
  EXPECT_EQ(queue->report().spool_syncs, 1u);
  wait(1000ms);
  EXPECT_EQ(queue->report().spool_syncs, 1u);
}

TEST_F(SpoolerTest, ClientsThatAskForASyncShareOneAndSurviveAPowerCut) {
  const Names names = push_without_leader(2);
  int synced = 0;
  for (int i = 0; i < 2; i++) queue->when_synced([&synced] { synced++; });
  EXPECT_EQ(synced, 0);
  work();
  EXPECT_EQ(synced, 2);
  EXPECT_EQ(queue->report().spool_syncs, 1u);
  restart(Crash::kPower);
  cluster.has_leader = true;
  settle();
  EXPECT_EQ(cluster.executed, names);
}

TEST_F(SpoolerTest, FailedSyncConfirmsNothing) {
  push_without_leader(1);
  files.fail_sync_after(0);
  bool is_synced = false;
  queue->when_synced([&is_synced] { is_synced = true; });
  work();
  EXPECT_FALSE(is_synced);
  EXPECT_EQ(failure.code(), Code::kFailed);
}

TEST_F(SpoolerTest, MostSyncsLeaveTheHeaderAlone) {
  limits.waiting = {.timeout = 1s};
  options.spool.segment_bytes = 1 << 20;
  restart();
  push("first");
  const auto header = [this] {
    Bytes all;
    for (const auto& [path, content] : copy_spool()) all += content.substr(0, kRecordsOffset);
    return all;
  };
  int changes = 0;
  for (int i = 0; i < 100; i++) {
    const Bytes before = header();
    push("next");
    wait(50ms);
    while (!cluster.packets.empty()) cluster.deliver();
    changes += header() != before;
  }
  EXPECT_GE(queue->report().spool_syncs, 30U);
  EXPECT_LE(changes, 10);
}

TEST_F(SpoolerTest, SlowLeaderCausesNoBacklog) {
  EXPECT_EQ(push_many(100).size(), 10u);  // two batches and the capacity
  wait(3000ms);
  EXPECT_FALSE(push("more"));
}

TEST_F(SpoolerTest, HoldsLessThanASecondOfWorkAndKeepsTheLeaderBusy) {
  const std::string request(50'000, 'x');
  limits = {};
  options.spool.segment_bytes = 1 << 20;
  for (const std::chrono::milliseconds each_takes : {20ms, 100ms}) {
    restart();
    push(request);
    queue->flush();
    cluster.execute(0, [&] { clock.advance(each_takes); });
    for (const TimePoint end = clock.now() + 4s; clock.now() < end;) {
      for (int i = 0; i < 100 && push(request); i++) queue->flush();
      const Report report = queue->report();
      ASSERT_LT((report.depth + report.in_flight) * each_takes, 1s);
      ASSERT_FALSE(cluster.packets.empty());
      cluster.execute(
          0, [&] { clock.advance(names_in(cluster.packets.front().batch).size() * each_takes); });
      cluster.deliver();
    }
    settle();
  }
}

TEST_F(SpoolerTest, AcceptsBeyondItsCapacityOnlyWhileAnotherWriteRuns) {
  Names names = push_many(100);
  cluster.runs_long_write = true;
  EXPECT_FALSE(push("too soon"));
  wait(100ms);
  for (const std::string& each : push_many(30)) names.push_back(each);
  EXPECT_EQ(names.size(), 40u);
  cluster.runs_long_write = false;
  EXPECT_FALSE(push("too late"));
  cluster.deliver();
  EXPECT_EQ(push_many(100).size(), 1u);
  settle();
  names.push_back(cluster.executed.back());
  EXPECT_EQ(cluster.executed, names);
}

TEST_F(SpoolerTest, AdmitsAtAnEvenPaceWhileTheLeaderCommitsLateAndTakesASnapshot) {
  const std::string request(200, 'x');
  limits = {};
  options.spool.segment_bytes = 4 << 20;
  cluster.bytes_with_extra = 32 << 20;
  restart();
  // Senders try every 5 ms.
  const auto pass = [&](Nanos time) {
    for (const TimePoint end = clock.now() + time; clock.now() < end; wait(5ms)) {
      ASSERT_TRUE(push(request));
      while (push(request)) continue;
    }
  };
  // The leader executes 10,000 requests a second, and commits them once a second.
  for (int commits = 0; commits < 3; commits++) {
    std::size_t executed = 0;
    for (const TimePoint end = clock.now() + 1s; clock.now() < end;) {
      while (executed == cluster.packets.size()) pass(5ms);
      const auto takes = names_in(cluster.packets[executed].batch).size() * 100us;
      cluster.execute(executed++, [&] { pass(takes); });
    }
    for (; executed > 0; executed--) cluster.deliver();
  }
  EXPECT_GE(cluster.executed.size(), 25'000U);
  pass(1s);
  EXPECT_LT(queue->report().depth + queue->report().in_flight, 4000U);
}

TEST_F(SpoolerTest, ExtraBatchesOfABacklogDoNotWait) {
  limits.waiting.capacity = 100;
  restart();
  cluster.runs_long_write = true;
  push("first");
  wait(100ms);
  for (int i = 0; i < 60; i++) ASSERT_TRUE(push(std::string(50'000, 'x')));
  ASSERT_GT(queue->report().backlog, 20U);
  while (queue->report().backlog > 20) {
    cluster.deliver();
    work();
  }
  cluster.bytes_with_extra = 32 << 20;
  for (int i = 0; i < 20; i++) work();
  EXPECT_GT(cluster.packets.size(), limits.under_way.batches + 2);
}

TEST_F(SpoolerTest, QueueDoesNotWaitForTheLogThatARestartApplies) {
  push_many(3);
  restart();
  cluster.leads = false;
  EXPECT_FALSE(cluster.execute(0));
  work();
  EXPECT_EQ(cluster.confirmations, 0);
}

TEST_F(SpoolerTest, QueueThatCannotSendMoreAwaitsTheCommitOfItsLastBatch) {
  push_many(6);
  EXPECT_FALSE(cluster.execute(0));
  EXPECT_TRUE(cluster.execute(1));
}

TEST_F(SpoolerTest, FollowerTellsTheLeaderWhenAClientWaitsForALateCommit) {
  cluster.leads = false;
  push_many(3);
  EXPECT_FALSE(cluster.execute(0));
  work();
  EXPECT_EQ(cluster.confirmations, 0);
  queue->flush();
  EXPECT_EQ(cluster.confirmations, 1);
  cluster.deliver();
  push("awaited", std::make_unique<ToldWaiter>(told, "awaited"));
  EXPECT_TRUE(cluster.execute(0));
  work();
  EXPECT_EQ(cluster.confirmations, 2);
}

TEST_F(SpoolerTest, PaceDoesNotLimitAnOutageNorShutClientsOutAfterIt) {
  const std::string request(50'000, 'x');
  limits.waiting.capacity = 1000;
  restart();
  cluster.has_leader = false;
  for (int i = 0; i < 200; i++) ASSERT_TRUE(push(request));
  cluster.has_leader = true;
  wait(1000ms);
  cluster.deliver();
  std::size_t admitted = 0;
  while (admitted < 100 && push(request)) admitted++;
  EXPECT_GE(admitted, 1u);
  EXPECT_LT(admitted, 100u);
}

TEST_F(SpoolerTest, BacklogGrowsWithoutALeaderUpToTheLimit) {
  options.spool.bytes_max = 10 * options.spool.segment_bytes;
  restart();
  const Names names = push_without_leader(100);
  EXPECT_EQ(names.size(), 50u);
  EXPECT_EQ(queue->report().backlog, 43u);
  restart();
  EXPECT_FALSE(push("more"));
  settle();
  EXPECT_EQ(cluster.executed, names);
  EXPECT_TRUE(push("more"));
}

TEST_F(SpoolerTest, BacklogLeavesFreeSpaceForTheLog) {
  files.set_capacity(files.used_bytes() + DiskSpace::margin(DiskSpace::Use::kBacklog));
  EXPECT_EQ(push_without_leader(100).size(), 10u);
  files.set_capacity(files.used_bytes());
  for (int i = 0; i < 10; i++) {
    settle();
    EXPECT_EQ(push_many(3).size(), 3u);
  }
}

TEST_F(SpoolerTest, DrainingBacklogAdmitsOneRequestForTwo) {
  push_without_leader(100);
  cluster.has_leader = true;
  wait(1000ms);
  std::size_t admitted = 0;
  while (cluster.executed.size() < 60) {
    cluster.deliver();
    admitted += push_many(100).size();
  }
  EXPECT_EQ(admitted, cluster.executed.size() / 2);
}

TEST_F(SpoolerTest, ClientWaitsForARequestInTheBacklog) {
  limits.waiting.timeout = 0s;
  restart();
  push_without_leader(20);
  push("last", std::make_unique<ToldWaiter>(told, "last"));
  settle();
  EXPECT_THAT(told.lines(), ElementsAre("last applied"));
}

TEST_F(SpoolerTest, FlushSendsAtOnce) {
  push("a");
  const std::uint64_t last = queue->flush();
  EXPECT_FALSE(queue->is_settled(last) || queue->is_idle());
  ASSERT_EQ(cluster.packets.size(), 1u);
  cluster.deliver();
  EXPECT_TRUE(queue->is_settled(last) && queue->is_idle());
}

TEST_F(SpoolerTest, LargeRequestGetsItsOwnSegment) {
  const std::string large(100'000, 'x');
  cluster.has_leader = false;
  EXPECT_TRUE(push("a") && push(large) && push("b"));
  restart();
  push(large);
  settle();
  EXPECT_THAT(cluster.executed, ElementsAre("a", large, "b", large));
  EXPECT_LE(files.used_bytes(), 3 * options.spool.segment_bytes);
}

TEST_F(SpoolerTest, RequestThatTheSpoolCannotTakeIsExecutedButNotAcknowledged) {
  files.set_capacity(files.used_bytes());
  EXPECT_FALSE(push(std::string(1000, 'x')));
  EXPECT_TRUE(queue->add_waiter(last_number, std::make_unique<ToldWaiter>(told, "large")));
  settle();
  EXPECT_THAT(told.lines(), ElementsAre("large applied"));
  EXPECT_EQ(queue->report().unspooled_requests, 1u);
}

TEST_F(SpoolerTest, FailedWriteEndsTheGrowthOfTheBacklog) {
  Names names = push_without_leader(12);
  work();
  files.fail_after(0, EIO);
  EXPECT_FALSE(push("kept"));
  EXPECT_FALSE(push("refused"));
  settle();
  names.emplace_back("kept");
  EXPECT_EQ(cluster.executed, names);
}

TEST_F(SpoolerTest, FailedSyncStopsTheNode) {
  push_without_leader(1);
  files.fail_sync_after(0);
  wait(100ms);
  EXPECT_EQ(failure.code(), Code::kFailed);
}

TEST_F(SpoolerTest, StartsAndDeliversOnADiskThatTakesNoWrite) {
  push("a");
  crash();
  files.freeze_after(0);
  ASSERT_TRUE(start().ok());
  work();
  cluster.deliver();
  EXPECT_THAT(cluster.executed, ElementsAre("a"));
}

TEST_F(SpoolerTest, ServesWithoutAnySegment) {
  files.set_capacity(0);
  restart();
  EXPECT_FALSE(push("a"));
  settle();
  EXPECT_THAT(cluster.executed, ElementsAre("a"));
  files.set_capacity(std::nullopt);
  wait(1000ms);
  EXPECT_TRUE(push("b"));
}

TEST_F(SpoolerTest, CorruptRecordFailsInItsPlace) {
  for (const bool restarts : {false, true}) {
    restart();
    cluster.executed.clear();
    Names names = push_without_leader(12);
    wait(1100ms);  // until the header names the last record
    for (const std::size_t i : {8, 11}) corrupt(std::exchange(names[i], "(lost from the spool)"));
    if (restarts) restart();
    settle();
    EXPECT_EQ(cluster.executed, names);
    EXPECT_EQ(queue->report().lost_requests, 2u);
  }
}

TEST_F(SpoolerTest, OldBatchThatCanNeverBeStoredBecomesDeadLetters) {
  const std::string large(1000, 'x');
  options.replay.batch_bytes = cluster.batch_bytes_max = 500;
  cluster.has_leader = false;
  EXPECT_TRUE(push("a") && push(large) && push("b"));
  restart();
  settle();
  EXPECT_THAT(cluster.executed, ElementsAre("a", "(too large)", "b"));
  EXPECT_THAT(letters(), ElementsAre(large));
}

TEST_F(SpoolerTest, StopSyncsWhatItCannotStore) {
  const Names names = push_without_leader(20);
  const WriteQueue::Left left = queue->drain(0s);
  EXPECT_TRUE(left.nothing());
  EXPECT_EQ(left.spooled.count(), 20u);
  options.spool.bytes_max = 0;  // which still delivers an existing spool
  restart(Crash::kPower);
  settle();
  EXPECT_EQ(cluster.executed, names);
  EXPECT_THAT(segment_paths(), IsEmpty());
}

TEST_F(SpoolerTest, StopThatStoresAllLeavesNoFile) {
  push_many(3);
  cluster.deliver();
  EXPECT_EQ(queue->drain(0s).spooled.count(), 0u);
  EXPECT_THAT(segment_paths(), IsEmpty());
}

TEST_F(SpoolerTest, StopReportsFailuresThatAreNowhereOnDisk) {
  for (const bool has_spool : {true, false}) {
    if (!has_spool) options.spool.bytes_max = 0;
    restart();
    settle();
    push_many(2);
    push("bad");
    files.set_capacity(files.used_bytes());
    cluster.deliver();
    const WriteQueue::Left left = queue->drain(0s);
    EXPECT_EQ(left.unkept_failures, has_spool ? 0u : 1u);
    EXPECT_EQ(left.nothing(), has_spool);
    files.set_capacity(std::nullopt);
  }
}

TEST_F(SpoolerTest, NumbersStayAboveTheSpoolIfTheirFileIsLost) {
  restart();
  push("a");
  const std::uint64_t before = last_number;
  ASSERT_TRUE(numbers_disk.remove("/numbers").ok());
  restart();
  push("b");
  EXPECT_GT(last_number, before);
}

TEST_F(SpoolerTest, FailureIsADeadLetterUnlessItsClientGetsIt) {
  push("bad1");
  push("bad2", std::make_unique<ToldWaiter>(told, "bad2"));
  settle();
  restart();
  settle();
  EXPECT_THAT(letters(), ElementsAre("bad1"));
}

TEST_F(SpoolerTest, ResentLetterIsRemovedWhenItsCopyIsSettled) {
  for (const bool restarts : {false, true}) {
    cluster.has_fault = true;
    push("bad");
    settle();
    cluster.has_fault = false;
    Arrival letter = told_arrival(told, "bad", TimePoint::max());
    letter.original = {last_number, 1};
    queue->push(std::move(letter));
    work();
    if (restarts) restart();
    EXPECT_THAT(letters(), ElementsAre("bad"));
    settle();
    EXPECT_THAT(letters(), IsEmpty());
  }
}

TEST_F(SpoolerTest, FailuresThatCannotBeWrittenHoldTheQueueBack) {
  limits.waiting = {.capacity = 5000, .batch_size = 5000};
  options.spool.segment_bytes = 1 << 20;
  restart();
  files.set_capacity(files.used_bytes());
  for (int i = 0; i < 5000; i++) push("bad");
  cluster.deliver();
  push("next");
  wait(2000ms);
  EXPECT_TRUE(cluster.packets.empty());
  files.set_capacity(std::nullopt);
  settle();
  EXPECT_EQ(letters().size(), 5000u);
}

TEST_F(SpoolerTest, FailedRequestStaysInTheSpoolUntilItsLetterIsWritten) {
  push("bad");
  wait(100ms);
  files.set_capacity(files.used_bytes());
  cluster.deliver();
  wait(2000ms);
  crash();
  files.set_capacity(std::nullopt);
  restart();
  settle();
  EXPECT_THAT(letters(), ElementsAre("bad"));
}

TEST_F(SpoolerTest, RequestKeepsItsTimeOfAcceptance) {
  const auto accepted = std::chrono::floor<std::chrono::milliseconds>(clock.wall_now());
  push("a");
  clock.advance(1h);
  restart();
  settle();
  EXPECT_THAT(cluster.times, ElementsAre(accepted.time_since_epoch().count()));
}

TEST_F(SpoolerTest, ReplayAfterARejoinKeepsTheTimeOfAcceptance) {
  const auto accepted = std::chrono::floor<std::chrono::milliseconds>(clock.wall_now());
  push("a");
  cluster.rejoin();
  restart();
  settle();
  EXPECT_THAT(cluster.executed, ElementsAre("a"));
  EXPECT_THAT(cluster.times, ElementsAre(accepted.time_since_epoch().count()));
}

TEST_F(SpoolerTest, SpoolOfAnotherClusterWaitsForTheJoinAndIsNotExecuted) {
  push("a");
  cluster.self = raft::RaftId(9);
  options.dead_letter_bytes_max = 0;
  restart();
  wait(1000ms);
  EXPECT_THAT(letters(), IsEmpty());
  cluster.nodes.members = {{cluster.self, "node"}};
  cluster.change_members();
  settle();
  EXPECT_THAT(cluster.executed, IsEmpty());
  EXPECT_THAT(letters(), ElementsAre("a?"));
}

TEST_F(SpoolerTest, RestOfAStreamThatALaterOneHasEndedBecomesDeadLetters) {
  push_many(4);
  const Copy copy = copy_spool();
  restart_with({});  // as an earlier release would
  push("later");
  settle();
  restart_with(copy);
  settle();
  EXPECT_THAT(cluster.executed, ElementsAre("r100", "r101", "r102", "later"));
  EXPECT_THAT(letters(), ElementsAre("r103"));
}

TEST_F(SpoolerTest, OldCopyOfTheSpoolStoresNothingTwice) {
  push("a");
  const Copy copy = copy_spool();
  for (int i = 0; i < 4; i++) {
    restart_with(copy);
    push("later");
    settle();
    EXPECT_THAT(letters(), IsEmpty());
  }
  restart_with(copy);  // the cluster has forgotten the stream
  settle();
  EXPECT_EQ(std::ranges::count(cluster.executed, "a"), 1);
  EXPECT_THAT(letters(), ElementsAre("a?"));
}

TEST_F(SpoolerTest, FailureThatItsClientMayHaveCorrectedIsMarkedAfterACrash) {
  push("bad 1");
  push("bad 2", std::make_unique<ToldWaiter>(told, "bad 2"));
  cluster.deliver();
  restart();
  settle();
  EXPECT_THAT(letters(), ElementsAre("bad 1", "bad 2?"));
}

TEST(SpoolerCorruption, OneCorruptByteCostsAtMostItsRequest) {
  constexpr std::size_t kHeaderBytes = 56;
  for (std::size_t at = 0; at < kRecordsOffset + 280; at++) {
    if (at == kHeaderBytes + 8) at = kRecordsOffset - kHeaderBytes;  // unused
    SpooledQueue node;
    node.restart();
    node.cluster.has_leader = false;
    SpooledQueue::Names names = node.push_many(5);
    node.wait(1100ms);
    node.crash();
    for (const std::string& path : node.segment_paths()) {
      Bytes content = *node.files.read_file(path);
      content[at] ^= 0x40;
      ASSERT_TRUE(node.files.replace_file(path, content).ok());
    }
    node.restart();
    node.settle();
    // A record has 50 bytes and padding.
    if (at >= kRecordsOffset && (at - kRecordsOffset) % 56 < 50) {
      names[(at - kRecordsOffset) / 56] = "(lost from the spool)";
    }
    ASSERT_EQ(node.cluster.executed, names) << "byte " << at;
  }
}

TEST_F(SpoolerTest, ErasureWaitsForEarlierRequestsAndLeavesNoneOfThem) {
  const auto is_on_disk = [this](const std::string& name) {
    return std::ranges::any_of(copy_spool(),
                               [&](const auto& each) { return each.second.contains(name); });
  };
  Names earlier;
  for (int i = 0; i < 4; i++) {
    earlier.append_range(push_many(3));
    settle();
  }
  earlier.append_range(push_without_leader(2));
  bool is_erased = false;
  queue->erase_spool([&] { is_erased = true; });
  wait(1s);
  EXPECT_FALSE(is_erased);
  EXPECT_TRUE(is_on_disk(earlier.back()));

  cluster.has_leader = true;
  settle();
  EXPECT_TRUE(is_erased);
  for (const std::string& name : earlier) EXPECT_FALSE(is_on_disk(name)) << name;
  EXPECT_EQ(cluster.executed, earlier);
}

TEST_F(SpoolerTest, RequestsAroundAnErasureSurviveACrash) {
  Names names = push_without_leader(2);
  queue->erase_spool([] {});
  work();
  names.append_range(push_many(2));
  restart();
  cluster.has_leader = true;
  settle();
  EXPECT_EQ(cluster.executed, names);
  EXPECT_EQ(names.size(), 4U);
}

}  // namespace
}  // namespace rqlite::queue
