#include "storage/replica/apply/applier.h"

#include <gtest/gtest.h>

#include <future>
#include <thread>

#include "fakes/fake_clock.h"
#include "fakes/machine_fixture.h"
#include "storage/replica/apply/apply_thread.h"

namespace rqlite::replica {
namespace {

using namespace std::chrono_literals;

const TestEntry kCreateApplied = {{.sql = {"CREATE TABLE t(id INTEGER PRIMARY KEY, v)"}}};
const TestEntry kInsertApplied = {{.sql = {"INSERT INTO t(v) VALUES(hex(zeroblob(20000)))"}}};

// An applier whose member has the table t, as entry 2 of the log.
class ApplierTest : public ::testing::Test, private Applier::Listener {
 protected:
  void SetUp() override {
    ASSERT_TRUE(member_.open().ok());
    ASSERT_TRUE(member_.apply(kCreateApplied).ok());
    applier_.emplace(member_.machine(), applied_, clock_, listener(), 1s);
  }

  // An entry that notes how its writer was told of it.
  raft::Committed entry_at(std::uint64_t index, const TestEntry& entry) {
    raft::Committed made;
    made.index = raft::Index(index);
    made.term = raft::Term(1);
    made.proposal = std::make_unique<WriteProposal>(command_of(entry, index),
                                                    on_done([this](const Status& told) {
                                                      told_.push_back(told.code());
                                                      last_told_ = told.text();
                                                      on_told_();
                                                    }));
    return made;
  }
  std::vector<raft::Committed> batch_at(std::uint64_t index, const TestEntry& entry) {
    std::vector<raft::Committed> entries;
    entries.push_back(entry_at(index, entry));
    return entries;
  }
  void apply(std::uint64_t index, const TestEntry& entry) {
    (void)applier_->apply(batch_at(index, entry));
  }
  Applier::Listener& listener() { return *this; }
  void fill_disk() { files_.set_capacity(files_.used_bytes()); }
  void make_room() { files_.set_capacity(std::nullopt); }

  // A snapshot of another member, which has applied all entries up to `index`.
  snapshot::ReceivedSnapshot snapshot_at(std::uint64_t index) {
    SimFileSystem files;
    MachineOnDisk other(files, {});
    EXPECT_TRUE(other.open().ok());
    EXPECT_TRUE(other.apply(kCreateApplied).ok());
    while (other.index() + 1 < index) EXPECT_TRUE(other.apply(kInsertApplied).ok());
    EXPECT_TRUE(other.snapshot().ok());
    return *member_.receive(other.send());
  }
  Status install(const snapshot::ReceivedSnapshot& received) {
    applier_->expect(received);
    const snapshot::SnapshotRecord& record = received.record;
    RETURN_IF_ERROR(applier_->begin_install({record.index, record.term, record.conf_state, ""}));
    (void)applier_->work();
    return applier_->installed().value_or(Status(Code::kUnavailable, "it is not installed yet"));
  }

  SimFileSystem files_;
  FakeClock clock_;
  MachineOnDisk member_{files_, {}};
  AppliedIndex applied_;
  std::optional<Applier> applier_;
  std::vector<Code> told_;  // of each write
  std::string last_told_;
  bool may_fail_ = false;
  int expiries_ = 0;
  std::function<void()> on_told_ = [] {};

 private:
  void on_applied(raft::Index) override {}
  void on_look() override {}
  void expire_waiting() override { expiries_++; }
  void on_status(const raft::Core::Status&) override {}
  void on_snapshot_wanted() override {}
  void on_failure(const Status& why) override { EXPECT_TRUE(may_fail_) << why.text(); }
};

TEST_F(ApplierTest, EntriesWaitForDiskSpaceInOrder) {
  fill_disk();
  apply(3, kInsertApplied);
  (void)applier_->work();
  EXPECT_EQ(applier_->stalled().code(), Code::kDiskFull);
  EXPECT_EQ(told_, std::vector{Code::kUnknown});
  apply(4, kInsertApplied);
  make_room();
  applier_->apply_inline();  // which must not overtake
  clock_.advance(1s);
  (void)applier_->work();
  (void)applier_->work();
  EXPECT_TRUE(applier_->stalled().ok());
  EXPECT_EQ(told_.back(), Code::kOk);
  EXPECT_EQ(member_.machine().now().index, raft::Index(4));
}

TEST_F(ApplierTest, ClientThatHearsOfAFullDiskMayWriteAgainAtOnce) {
  // Each write begins with this question.
  on_told_ = [this] { EXPECT_EQ(applier_->stalled().code(), Code::kDiskFull); };
  fill_disk();
  for (const std::uint64_t index : {3, 4}) {
    apply(index, kInsertApplied);
    clock_.advance(1s);
    (void)applier_->work();
  }
  EXPECT_EQ(told_, (std::vector{Code::kUnknown, Code::kUnknown}));
  make_room();
  clock_.advance(1s);
  (void)applier_->work();
  (void)applier_->work();
  EXPECT_EQ(told_.size(), 2U);
  EXPECT_EQ(member_.machine().now().index, raft::Index(4));
  EXPECT_EQ(member_.writer().connection().last_insert_rowid(), 2) << "both rows are stored";
}

TEST_F(ApplierTest, SnapshotReplacesEntriesThatWaitForDiskSpace) {
  const snapshot::ReceivedSnapshot received = snapshot_at(6);
  fill_disk();
  apply(3, kInsertApplied);
  (void)applier_->work();
  apply(4, kInsertApplied);
  make_room();
  ASSERT_TRUE(install(received).ok());
  EXPECT_TRUE(applier_->stalled().ok());
  EXPECT_EQ(told_, (std::vector{Code::kUnknown, Code::kUnknown}));
  apply(7, kInsertApplied);
  (void)applier_->work();
  EXPECT_EQ(told_.back(), Code::kOk);
  EXPECT_EQ(member_.machine().now().index, raft::Index(7));
}

TEST_F(ApplierTest, JobsAreRefusedWhileEntriesWaitForDiskSpace) {
  std::vector<Code> refusals;
  const auto job = [&](const Result<Machine*>& machine) {
    refusals.push_back(machine.ok() ? Code::kOk : machine.error().code());
  };
  fill_disk();
  apply(3, kInsertApplied);
  applier_->run_between(job);
  (void)applier_->work();
  applier_->run_between(job);
  EXPECT_EQ(refusals, (std::vector{Code::kDiskFull, Code::kDiskFull}));
}

TEST_F(ApplierTest, StopDoesNotWaitForDiskSpace) {
  fill_disk();
  apply(3, kInsertApplied);
  (void)applier_->work();
  applier_->stop();
  EXPECT_FALSE(applier_->work());
  apply(4, kInsertApplied);
  EXPECT_EQ(told_, (std::vector{Code::kUnknown, Code::kUnknown}));
  EXPECT_NE(last_told_.find("Do not send it again"), std::string::npos);
}

TEST_F(ApplierTest, FailedNodeTellsClientThatItsWriteIsInTheLog) {
  ASSERT_TRUE(member_.writer().reconnect().ok());
  may_fail_ = true;
  files_.fail_read_after(0);
  apply(3, kInsertApplied);
  EXPECT_FALSE(applier_->work());
  EXPECT_EQ(told_, std::vector{Code::kUnknown});
  EXPECT_NE(last_told_.find("Do not send it again"), std::string::npos) << last_told_;
}

TEST_F(ApplierTest, ThreadAppliesItsOwnEntryInline) {
  apply(3, kInsertApplied);
  applier_->apply_inline();
  EXPECT_EQ(told_, std::vector{Code::kOk});
}

TEST_F(ApplierTest, EntryOfAnotherThreadIsNotAppliedInline) {
  std::thread([this] { apply(3, kInsertApplied); }).join();
  applier_->apply_inline();
  apply(4, kInsertApplied);
  applier_->apply_inline();
  EXPECT_TRUE(told_.empty());
  EXPECT_TRUE(applier_->has_work());
}

TEST_F(ApplierTest, CallerTakesAViewOnlyBetweenBatches) {
  on_told_ = [this] { EXPECT_FALSE(applier_->view_if_idle()); };
  apply(3, kInsertApplied);
  EXPECT_FALSE(applier_->view_if_idle());
  applier_->apply_inline();
  apply(4, kInsertApplied);
  ASSERT_TRUE(applier_->work());
  const auto view = applier_->view_if_idle();
  ASSERT_TRUE(view);
  EXPECT_EQ(view->state().index, raft::Index(4));
  applier_->stop();
  ASSERT_FALSE(applier_->work());
  EXPECT_FALSE(applier_->view_if_idle());
}

TEST_F(ApplierTest, CallerTakesNoViewOfAnUnfinishedBatch) {
  fill_disk();
  apply(3, kInsertApplied);
  applier_->apply_inline();
  EXPECT_FALSE(applier_->view_if_idle());
}

TEST_F(ApplierTest, InlineEntryThatFindsDiskFullIsAppliedLater) {
  fill_disk();
  apply(3, kInsertApplied);
  applier_->apply_inline();
  make_room();
  ASSERT_TRUE(applier_->has_work());
  ASSERT_TRUE(applier_->work());
  EXPECT_EQ(told_, std::vector{Code::kOk});
  EXPECT_EQ(member_.machine().now().index, raft::Index(3));
}

TEST_F(ApplierTest, DeadlinesExpireAndJobsWaitWhileAnEntryIsAppliedInline) {
  bool has_run = false;
  on_told_ = [&] {
    applier_->run_between([&](const Result<Machine*>&) { has_run = true; });
    clock_.advance(1h);
    EXPECT_TRUE(applier_->work());
    EXPECT_EQ(expiries_, 1);
    EXPECT_FALSE(has_run);
    // The apply thread sleeps.
    EXPECT_FALSE(applier_->has_work());
    EXPECT_GT(applier_->due(), clock_.now());
  };
  apply(3, kInsertApplied);
  applier_->apply_inline();
  ASSERT_TRUE(applier_->has_work());
  ASSERT_TRUE(applier_->work());
  EXPECT_TRUE(has_run);
}

TEST_F(ApplierTest, WritesThatOutrunASnapshotArePacedAndNotHeld) {
  SimFileSystem files;
  MachineOnDisk member(files, {.snapshots = {.held_bytes_max = 100'000}, .helper_is_slow = true});
  ASSERT_TRUE(member.open().ok());
  ASSERT_TRUE(member.apply(kCreateApplied).ok());
  Applier applier(member.machine(), applied_, member.clock(), listener(), 1s);
  const snapshot::SnapshotCounters& counters = member.snapshotter().counters();

  // A client writes in each tick, and each of the helper's jobs takes 20.
  std::uint64_t sent = 0;
  std::uint64_t held_frames = 0;
  int paused = 0;
  for (int tick = 1; counters.taken == 0; tick++) {
    ASSERT_LT(tick, 1000);
    member.clock().advance(10ms);
    if (tick == 40) member.snapshotter().request([](const snapshot::Snapshotter::Outcome&) {});
    if (told_.size() == sent) (void)applier.apply(batch_at(3 + sent++, kInsertApplied));
    if (!applier.has_work()) {
      paused++;
      ASSERT_GT(applier.due(), member.clock().now());
      applier.apply_inline();
      ASSERT_LT(told_.size(), sent);
    }
    if (tick % 20 == 0) member.run_helper();
    const std::uint64_t before = counters.moved_frames;
    ASSERT_TRUE(applier.work());
    held_frames += counters.moved_frames - before;
  }
  EXPECT_GT(paused, 0);
  EXPECT_GT(counters.longest_hold_ns, 0);
  EXPECT_LT(held_frames, 60U) << "unpaced, a run of the first step leaves 500";
  (void)applier.apply(batch_at(3 + sent, kInsertApplied));
  EXPECT_TRUE(applier.has_work());
}

class InlineCommitTest : public ApplierTest {
 protected:
  void SetUp() override {
    ApplierTest::SetUp();
    on_told_ = [this] { applied_on_.set_value(std::this_thread::get_id()); };
    thread_.emplace(*applier_, clock_, listener());
    ASSERT_TRUE(thread_->accept_inline());
  }
  // The thread calls the fixture, so it must end before the destructor begins.
  void TearDown() override { thread_.reset(); }

  std::promise<std::thread::id> applied_on_;
  std::optional<ApplyThread> thread_;
};

TEST_F(InlineCommitTest, OnlyOneRunsAtATime) {
  EXPECT_FALSE(thread_->accept_inline());
  thread_->apply(batch_at(3, kInsertApplied));
  thread_->apply_inline();
  applied_on_.get_future().wait();
}

TEST_F(InlineCommitTest, CommitOnAnotherThreadEndsTheWait) {
  std::thread raft([this, entries = batch_at(3, kInsertApplied)]() mutable {
    clock_.await_sleeper(clock_.now() + 2ms);
    thread_->apply(std::move(entries));
  });
  thread_->apply_inline();
  raft.join();
  applied_on_.get_future().wait();
  EXPECT_EQ(told_, std::vector{Code::kOk});
}

TEST_F(InlineCommitTest, ApplyThreadTakesAnEntryThatIsCommittedLate) {
  std::thread time([this] {
    clock_.await_sleeper(clock_.now() + 2ms);
    clock_.advance(2ms);
  });
  thread_->apply_inline();
  time.join();
  thread_->apply(batch_at(3, kInsertApplied));
  EXPECT_NE(applied_on_.get_future().get(), std::this_thread::get_id());
}

}  // namespace
}  // namespace rqlite::replica
