#include <gtest/gtest.h>

#include <cerrno>
#include <vector>

#include "raft/driver.h"
#include "raft/driver_fixture.h"

namespace rqlite::raft {
namespace {

using Codes = std::vector<Code>;
using Offered = std::vector<Bytes>;

// The parameter says whether the state machine takes the entries that it is offered early.
class DriverEarlyApplyTest : public ::testing::TestWithParam<bool>, protected DriverFixture {
 protected:
  void begin() {
    ASSERT_TRUE(start().ok());
    machine.applies_early = GetParam();
    lead();
  }
};

INSTANTIATE_TEST_SUITE_P(TakenOrNot, DriverEarlyApplyTest, ::testing::Bool());

TEST_P(DriverEarlyApplyTest, LoneEntryOfOnlyVoterIsAppliedOnceAfterOneSync) {
  learners = {2};
  begin();
  const std::uint64_t syncs = log->syncs();
  const auto proposal = propose("a");
  ASSERT_TRUE(round().ok());
  EXPECT_EQ(machine.offered, Offered{"a"});
  EXPECT_EQ(log->syncs(), syncs + 1);
  EXPECT_EQ(proposal->codes, Codes{Code::kOk});
  EXPECT_EQ(driver->status().commit, proposal->index);
  (void)propose("b");
  (void)propose("c");
  ASSERT_TRUE(round().ok());
  EXPECT_EQ(machine.offered, Offered{"a"});
  EXPECT_EQ(machine.data(), "a b c");
}

TEST_P(DriverEarlyApplyTest, FailedSyncStopsDriverAndLeavesOutcomeUnknown) {
  begin();
  files.fail_sync_after(0);
  const auto proposal = propose("a");
  EXPECT_EQ(round().code(), Code::kFailed);
  EXPECT_EQ(proposal->codes, Codes{Code::kUnknown});
  EXPECT_EQ(machine.data(), "");
}

TEST_P(DriverEarlyApplyTest, EntryThatCannotBeWrittenIsNotOffered) {
  begin();
  files.fail_after(0, EIO);
  const auto proposal = propose("a");
  EXPECT_FALSE(round().ok());
  EXPECT_EQ(proposal->codes, Codes{Code::kUnknown});
  EXPECT_EQ(machine.offered, Offered{});
}

TEST_P(DriverEarlyApplyTest, NothingIsOfferedOnceThereIsAnotherVoter) {
  begin();
  (void)propose_change(ChangeKind::kAddVoter, 2);
  ASSERT_TRUE(round().ok());
  const auto proposal = propose("a");
  ASSERT_TRUE(round().ok());
  EXPECT_EQ(machine.offered, Offered{});
  EXPECT_EQ(proposal->codes, Codes{});
}

TEST_P(DriverEarlyApplyTest, LearnerOfOnlyVoterIsOfferedNothing) {
  voters = {2};
  learners = {1};
  ASSERT_TRUE(start().ok());
  machine.applies_early = GetParam();
  deliver_entries(/*leader=*/2, /*term=*/1, /*first=*/2, /*count=*/1, /*before=*/1, /*commit=*/1);
  ASSERT_TRUE(round().ok());
  EXPECT_EQ(driver->status().last, Index(2));
  EXPECT_EQ(machine.offered, Offered{});
}

TEST_P(DriverEarlyApplyTest, EntryDoesNotOvertakeThoseThatAreHeldBack) {
  driver_options.unapplied_bytes_max = 1000;
  begin();
  applies = false;
  for (const char* data : {"a", "b", "c"}) {
    (void)propose(data + Bytes(1000, '.'));
    ASSERT_TRUE(round().ok());
  }
  EXPECT_EQ(machine.offered.size(), 1);
  EXPECT_TRUE(driver->holding_back());
}

}  // namespace
}  // namespace rqlite::raft
