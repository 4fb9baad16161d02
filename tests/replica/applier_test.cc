#include "replica/applier.h"

#include <gtest/gtest.h>

#include "fakes/fake_clock.h"
#include "fakes/machine_fixture.h"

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
    Applier::Listener& listener = *this;
    applier_.emplace(member_.machine(), applied_, clock_, listener, 1s);
  }

  // An entry that notes how its writer was told of it.
  raft::Committed entry_at(std::uint64_t index, const TestEntry& entry) {
    raft::Committed made;
    made.index = raft::Index(index);
    made.term = raft::Term(1);
    made.proposal = std::make_unique<WriteProposal>(
        command_of(entry, index),
        std::make_unique<Barrier>(
            [this](const Status& told, raft::Index) { told_.push_back(told.code()); }));
    return made;
  }
  void apply(std::uint64_t index, const TestEntry& entry) {
    std::vector<raft::Committed> entries;
    entries.push_back(entry_at(index, entry));
    (void)applier_->apply(std::move(entries));
  }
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
  std::vector<Code> told_;    // of each write
  bool is_raft_busy_ = true;  // so that work() applies all entries
  int expiries_ = 0;
  bool may_fail_ = false;

 private:
  void on_applied(raft::Index) override {}
  void on_look() override {}
  void expire_waiting() override { expiries_++; }
  bool is_raft_busy() override { return is_raft_busy_; }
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
  // Not even a short write on the Raft thread overtakes.
  is_raft_busy_ = false;
  apply(4, kInsertApplied);
  make_room();
  clock_.advance(1s);
  (void)applier_->work();
  (void)applier_->work();
  EXPECT_TRUE(applier_->stalled().ok());
  EXPECT_EQ(told_.back(), Code::kOk);
  EXPECT_EQ(member_.machine().now().index, raft::Index(4));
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
  fill_disk();
  apply(3, kInsertApplied);
  (void)applier_->work();
  bool was_refused = false;
  applier_->run_between([&](Machine* machine) { was_refused = machine == nullptr; });
  EXPECT_TRUE(was_refused);
}

TEST_F(ApplierTest, StopDoesNotWaitForDiskSpace) {
  fill_disk();
  apply(3, kInsertApplied);
  (void)applier_->work();
  applier_->stop();
  EXPECT_FALSE(applier_->work());
  apply(4, kInsertApplied);
  EXPECT_EQ(told_, (std::vector{Code::kUnknown, Code::kUnknown}));
}

const TestEntry kShortWrite = {{.sql = {"INSERT INTO t(v) VALUES(1)"}}};
const TestEntry kWriteOfNothing = {{.sql = {"DELETE FROM t WHERE id = 0"}}};

// The applier has run both statements, so it knows that they are short. The next entry is 5.
class EarlyApplyTest : public ApplierTest {
 protected:
  void SetUp() override {
    ApplierTest::SetUp();
    apply(3, kShortWrite);
    apply(4, kWriteOfNothing);
    ASSERT_TRUE(applier_->work());
    before_ = member_.dump();
    told_.clear();
    is_raft_busy_ = false;
  }
  // `meanwhile` runs while the disk syncs the entry, and says how that ends.
  bool apply_early(const TestEntry& entry, const std::function<Status()>& meanwhile) {
    raft::Committed next = entry_at(5, entry);
    std::optional<Status> synced;
    const bool took_it = applier_->apply_early(next, [&] {
      if (!synced) synced = meanwhile();
      return *synced;
    });
    EXPECT_EQ(synced.has_value(), took_it);
    EXPECT_EQ(next.proposal == nullptr, took_it);
    return took_it;
  }

  std::string before_;
};

TEST_F(EarlyApplyTest, WriteRunsBeforeSyncAndShowsAfterIt) {
  const std::uint64_t operations = files_.operations();
  ASSERT_TRUE(apply_early(kShortWrite, [&] {
    EXPECT_GT(files_.operations(), operations);  // on the WAL
    EXPECT_EQ(member_.dump(), before_);
    EXPECT_TRUE(told_.empty());
    return Status();
  }));
  EXPECT_EQ(told_, std::vector{Code::kOk});
  EXPECT_NE(member_.dump(), before_);
  EXPECT_FALSE(applier_->has_work());
}

TEST_F(EarlyApplyTest, WriteThatChangesNothingIsAnsweredAfterSync) {
  ASSERT_TRUE(apply_early(kWriteOfNothing, [&] {
    EXPECT_TRUE(told_.empty());
    return Status();
  }));
  EXPECT_EQ(told_, std::vector{Code::kOk});
}

// Any other error with this code would be retried.
TEST_F(EarlyApplyTest, WriteNeverShowsAfterFailedSync) {
  may_fail_ = true;
  ASSERT_TRUE(apply_early(kShortWrite, [] { return Status(Code::kDiskFull, "no room"); }));
  EXPECT_FALSE(applier_->work());
  EXPECT_EQ(told_, std::vector{Code::kUnknown});
  EXPECT_EQ(member_.dump(), before_);
}

TEST_F(EarlyApplyTest, WriteThatFindsDiskFullIsAppliedLater) {
  fill_disk();
  ASSERT_TRUE(apply_early(kShortWrite, [] { return Status(); }));
  EXPECT_EQ(member_.dump(), before_);
  make_room();
  ASSERT_TRUE(applier_->work());
  EXPECT_EQ(told_, std::vector{Code::kOk});
  EXPECT_EQ(member_.machine().now().index, raft::Index(5));
}

TEST_F(EarlyApplyTest, WriteOfUnknownLengthIsLeftAlone) {
  EXPECT_FALSE(apply_early(kInsertApplied, [] { return Status(); }));
}

TEST_F(EarlyApplyTest, DeadlinesExpireAndJobsWaitWhileDiskHangs) {
  bool has_run = false;
  ASSERT_TRUE(apply_early(kShortWrite, [&] {
    applier_->run_between([&](Machine*) { has_run = true; });
    clock_.advance(1h);
    const int expiries = expiries_;
    EXPECT_TRUE(applier_->work());
    EXPECT_EQ(expiries_, expiries + 1);
    EXPECT_FALSE(has_run);
    // The apply thread sleeps.
    EXPECT_FALSE(applier_->has_work());
    EXPECT_GT(applier_->due(), clock_.now());
    return Status();
  }));
  EXPECT_LT(applier_->last_took(), 1h);
  ASSERT_TRUE(applier_->has_work());
  ASSERT_TRUE(applier_->work());
  EXPECT_TRUE(has_run);
}

}  // namespace
}  // namespace rqlite::replica
