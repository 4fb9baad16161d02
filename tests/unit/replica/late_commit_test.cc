#include "storage/replica/apply/late_commit.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "fakes/machine_fixture.h"
#include "storage/replica/apply/applier.h"

namespace rqlite::replica {
namespace {

using namespace std::chrono_literals;

constexpr TimePoint kBegan(1h);

// A round whose first batch has run for `busy_for`.
LateRound round_after(Nanos busy_for) {
  LateRound round;
  round.begin(/*has_successor=*/true, {}, kBegan);
  round.note_entry(/*is_batch=*/true, 100);
  round.note_batch_end(kBegan + busy_for);
  return round;
}

LateRound::Dirty pages(int count) { return {{count, 40'000}}; }

TEST(LateRoundTest, WaitsByItsPagesWithinAllLimits) {
  EXPECT_EQ(round_after(0s).due(pages(63)), TimePoint::min());
  EXPECT_EQ(round_after(0s).due(pages(200)), kBegan + 20ms);
  EXPECT_EQ(round_after(50ms).due(pages(5000)), kBegan + 150ms);
  EXPECT_EQ(round_after(990ms).due(pages(30'000)), kBegan + 1s);
  EXPECT_EQ(round_after(0s).due(pages(30'001)), TimePoint::min());
  EXPECT_EQ(round_after(0s).due({.pages = {200, 40'000}, .result_bytes = 100'000}),
            TimePoint::min());
  EXPECT_EQ(round_after(0s).due({.pages = {200, 40'000}, .has_memory = false}), TimePoint::min());
}

TEST(LateRoundTest, IdleTimesAddUp) {
  LateRound round = round_after(10ms);
  round.pause();
  round.resume(kBegan + 50ms);
  EXPECT_EQ(round.due(pages(5000)), kBegan + 110ms);
}

TEST(LateRoundTest, CommitsAtOnceForAClientOrAnotherWrite) {
  LateRound awaited = round_after(0s);
  awaited.note_awaited();
  EXPECT_EQ(awaited.due(pages(200)), TimePoint::min());
  LateRound mixed = round_after(0s);
  mixed.note_entry(/*is_batch=*/false, 100);
  EXPECT_EQ(mixed.due(pages(200)), TimePoint::min());
}

TEST(LateRoundTest, LoneBatchWaitsOnlySoonAfterAnother) {
  LateRound round = round_after(0s);
  round.begin(/*has_successor=*/false, 50ms, kBegan + 150ms);
  EXPECT_TRUE(round.may_wait());
  round.begin(/*has_successor=*/false, 50ms, kBegan + 151ms);
  EXPECT_FALSE(round.may_wait());
}

TEST(LateRoundTest, TakesOnlyBatchesOnceItHasWaitedOrIsLarge) {
  LateRound waited = round_after(0s);
  EXPECT_TRUE(waited.takes(/*is_batch=*/false));
  waited.pause();
  LateRound large = round_after(0s);
  large.note_entry(/*is_batch=*/true, LateRound::kEndsAtBytes);
  for (const LateRound& round : {waited, large}) {
    EXPECT_FALSE(round.takes(/*is_batch=*/false));
    EXPECT_TRUE(round.takes(/*is_batch=*/true));
  }
}

// An applier with an open round: entry 3, a batch that has changed many pages.
class OpenRoundTest : public ::testing::Test, private Applier::Listener {
 protected:
  void SetUp() override {
    ASSERT_TRUE(member_.open().ok());
    ASSERT_TRUE(member_.apply({{.sql = {"CREATE TABLE t(n UNIQUE, v)"}}}).ok());
    Applier::Listener& listener = *this;
    applier_.emplace(member_.machine(), member_.applied(), member_.clock(), listener, 1s);
    empty_ = member_.dump();
    pass_on(batch("INSERT INTO t VALUES(1, zeroblob(400000))"));
    work();
    ASSERT_EQ(member_.machine().phase(), Phase::kLateRound);
  }

  Bytes batch(const std::string& sql) const { return command_of({{.sql = {sql}}}, next_); }
  static Bytes plain(const std::string& sql) {
    return command::encode_command(batch_of({{.sql = {sql}}}), {});
  }
  void pass_on(Bytes command) {
    std::vector<raft::Committed> entries(1);
    entries[0].index = raft::Index(next_++);
    entries[0].term = raft::Term(1);
    entries[0].proposal = std::make_unique<WriteProposal>(
        std::move(command), on_done([this](const Status& told) { told_.push_back(told.code()); }));
    (void)applier_->apply(std::move(entries));
  }
  void work() {
    while (applier_->work() && applier_->has_work()) continue;
  }
  std::uint64_t applied() { return member_.applied().value().value(); }

  SimFileSystem files_;
  MachineOnDisk member_{files_, {}};
  std::optional<Applier> applier_;
  std::string empty_;
  std::uint64_t next_ = 3;
  std::vector<Code> told_;
  raft::Index reported_;
  // Runs once, after the applier has decided that the round stays open, as another thread might.
  std::function<void()> meanwhile_;

 private:
  void on_applied(raft::Index index) override { reported_ = index; }
  void on_look() override {
    if (meanwhile_) std::exchange(meanwhile_, nullptr)();
  }
  void expire_waiting() override {}
  void on_status(const raft::Core::Status&) override {}
  void on_snapshot_wanted() override {}
  void on_failure(const Status& why) override { ADD_FAILURE() << why.text(); }
};

TEST_F(OpenRoundTest, NothingCountsAsAppliedBeforeTheOneCommit) {
  const std::uint64_t commits = member_.writer().commits();
  pass_on(batch("INSERT INTO t VALUES(2, 2)"));
  work();
  EXPECT_EQ(member_.dump(), empty_);
  EXPECT_TRUE(applied() == 2 && told_.empty() && reported_ == raft::Index());
  EXPECT_EQ(applier_->view_if_idle(), nullptr);
  EXPECT_FALSE(member_.writer().running().report().has_value());
  EXPECT_LE(applier_->due(), member_.clock().now() + 2ms);
  member_.clock().advance(100ms);
  work();
  EXPECT_NE(member_.dump(), empty_);
  EXPECT_TRUE(applied() == 4 && told_.size() == 2 && reported_ == raft::Index(4));
  EXPECT_EQ(member_.writer().commits(), commits + 1);
}

TEST_F(OpenRoundTest, EndsOnceItsPausesAddUp) {
  pass_on(batch("INSERT INTO t VALUES(2, zeroblob(8000000))"));  // by its pages, it may take 0.2 s
  work();
  for (int pauses = 1; pauses <= 4; pauses++) {
    EXPECT_EQ(applied(), 2U) << pauses;
    member_.clock().advance(30ms);
    pass_on(batch("UPDATE t SET n = n + 10 WHERE n = 0"));
    work();
  }
  EXPECT_GE(applied(), 7U);
}

TEST_F(OpenRoundTest, LoneBatchCommitsAtOnce) {
  member_.clock().advance(100ms);
  work();
  member_.clock().advance(1s);
  pass_on(plain("INSERT INTO t VALUES(3, 3)"));
  work();
  pass_on(batch("INSERT INTO t VALUES(2, zeroblob(400000))"));
  work();
  EXPECT_EQ(applied(), 5U);
}

TEST_F(OpenRoundTest, CountsAsWorkOfTheQueuesAfterALongWrite) {
  WriterTime& time = member_.machine().writer_time();
  time.turn_to(WriterTime::Work::kOther, member_.clock().now() - 2s);
  time.turn_to(WriterTime::Work::kBatch, member_.clock().now());
  pass_on(batch("INSERT INTO t VALUES(2, 2)"));
  work();
  EXPECT_FALSE(time.load(member_.clock().now()).is_busy_with_other_writes);
}

TEST_F(OpenRoundTest, EndsForAPlainWrite) {
  pass_on(plain("INSERT INTO t VALUES(2, 2)"));
  work();
  EXPECT_EQ(applied(), 4U);
}

TEST_F(OpenRoundTest, EndsOnlyForAReadOfItsOwnEntries) {
  EXPECT_EQ(member_.applied().executed(), raft::Index(3));
  const TimePoint deadline = member_.clock().now() + 1h;
  member_.applied().when(raft::Index(4), deadline, [](const Status&) {});
  member_.applied().when(raft::Index(3), TimePoint::max(), [](const Status&) {});  // a live query
  work();
  EXPECT_EQ(applied(), 2U);
  member_.applied().when_readable(raft::Index(3), deadline, [](const Status&) {});
  work();
  EXPECT_EQ(applied(), 3U);
}

TEST_F(OpenRoundTest, EndsBeforeAJob) {
  std::uint64_t seen = 0;
  applier_->run_between(
      [&](const Result<Machine*>& machine) { seen = (*machine)->now().index.value(); });
  work();
  EXPECT_EQ(seen, 3U);
}

TEST_F(OpenRoundTest, EndsForARequestedSnapshot) {
  member_.snapshotter().request([](const snapshot::Snapshotter::Outcome&) {});
  applier_->expect_work();
  work();
  EXPECT_EQ(applied(), 3U);
}

TEST_F(OpenRoundTest, EndsBeforeAJobThatComesDuringItsWork) {
  std::uint64_t seen = 0;
  meanwhile_ = [&] {
    applier_->run_between(
        [&](const Result<Machine*>& machine) { seen = (*machine)->now().index.value(); });
  };
  work();
  EXPECT_EQ(seen, 3U);
}

TEST_F(OpenRoundTest, EndsBeforeASnapshotThatIsRequestedDuringItsWork) {
  meanwhile_ = [&] {
    member_.snapshotter().request([](const snapshot::Snapshotter::Outcome&) {});
    applier_->expect_work();
  };
  ASSERT_TRUE(applier_->work());
  EXPECT_TRUE(member_.snapshotter().is_idle());
  for (int i = 0; i < 5; i++) work();  // one for each phase of the snapshot
  EXPECT_EQ(member_.snapshotter().last().index, raft::Index(3));
}

TEST_F(OpenRoundTest, EndsBeforeAStop) {
  applier_->stop();
  work();
  EXPECT_FALSE(applier_->work());
  EXPECT_EQ(told_, std::vector{Code::kOk});
}

TEST_F(OpenRoundTest, RunsAgainIfARequestRollsItBack) {
  pass_on(batch("INSERT OR ROLLBACK INTO t VALUES(1, 'again')"));
  pass_on(plain("DELETE FROM t WHERE n = 1 AND length(v) = 400000 AND changes() = 0"));
  work();
  EXPECT_EQ(applied(), 5U);
  EXPECT_EQ(member_.dump(), empty_);
  EXPECT_EQ(member_.writer().state().counters.total_changes, 2);
}

TEST_F(OpenRoundTest, CommitWaitsForDiskSpace) {
  files_.set_capacity(files_.used_bytes() + 200'000);
  member_.clock().advance(100ms);
  work();
  EXPECT_EQ(applier_->stalled().code(), Code::kDiskFull);
  EXPECT_EQ(member_.dump(), empty_);
  files_.set_capacity(std::nullopt);
  member_.clock().advance(1s);
  work();
  EXPECT_EQ(applied(), 3U);
  EXPECT_EQ(member_.writer().state().counters.total_changes, 1);
}

}  // namespace
}  // namespace rqlite::replica
