#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cerrno>
#include <string>
#include <vector>

#include "cluster/peer/peer_protocol.h"
#include "cluster/peer/snapshot_fetch.h"
#include "fakes/captured_log.h"
#include "peer/snapshot_fetch_fixture.h"

namespace rqlite::peer {
namespace {

using namespace std::chrono_literals;
using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;
using ::testing::StartsWith;
using Does = SnapshotSender::Does;

// The sender has a new snapshot.

TEST_F(SnapshotFetchTest, ReleasedSnapshotIsNotRequestedAgain) {
  sender_.holds(Bytes(kPartBytes + 1, 'a'));
  sender_.on_part_ = [](std::size_t count, net::Response&) {
    return count == 1 ? Does::kHoldsItNoMore : Does::kSends;
  };
  begin(sender_);
  EXPECT_EQ(failure_told(), "arrived=0&id=77");
  EXPECT_EQ(sender_.parts().size(), 2U);
  EXPECT_THAT(left_aside(), IsEmpty());
  // The next fetch starts from the beginning.
  begin(sender_);
  EXPECT_EQ(sender_.outcome(), "arrived=1&id=77");
  EXPECT_TRUE(main() == Bytes(kPartBytes + 1, 'a'));
}

TEST_F(SnapshotFetchTest, NewerSnapshotReplacesRunningFetch) {
  sender_.on_part_ = [](std::size_t count, net::Response&) {
    return count == 0 ? Does::kIsSilent : Does::kSends;
  };
  begin(sender_);
  sender_.await_parts(1);
  begin(sender_);
  // No time had to pass. The sender is only told about the second: a report on the first would make
  // it announce a third.
  EXPECT_EQ(sender_.outcome(), "arrived=1&id=77");
  EXPECT_THAT(asked(), ElementsAre("GET /peer/2/snapshot", "GET /peer/2/snapshot",
                                   "POST /peer/2/snapshot/done"));
  EXPECT_EQ(fetch().report().failed, 1U);
  EXPECT_EQ(fetch().report().arrived, 1U);
  EXPECT_THAT(left_aside(), ElementsAre("2"));
}

TEST_F(SnapshotFetchTest, NewerSnapshotReplacesFetchWaitingForRetry) {
  sender_.on_part_ = [](std::size_t count, net::Response&) {
    return count == 0 ? Does::kCutsShort : Does::kSends;
  };
  begin(sender_);
  clock_.await_sleeper(clock_.now() + options_.try_again);
  begin(sender_);
  EXPECT_EQ(sender_.outcome(), "arrived=1&id=77");
}

TEST_F(SnapshotFetchTest, FailedFetchDoesNotDelayNext) {
  sender_.on_part_ = [](std::size_t count, net::Response&) {
    return count == 0 ? Does::kHoldsItNoMore : Does::kSends;
  };
  begin(sender_);
  clock_.await_sleeper(clock_.now() + options_.pause_after_failure);
  begin(sender_);
  EXPECT_EQ(sender_.outcome(), "arrived=1&id=77");
}

TEST_F(SnapshotFetchTest, SnapshotOfNewLeaderReplacesFetchAndOldLeaderIsTold) {
  sender_.on_part_ = [](std::size_t, net::Response&) { return Does::kIsSilent; };
  SnapshotSender next(kOther);
  next.offer_.id = 78;
  begin(sender_);
  sender_.await_parts(1);
  begin(next);
  EXPECT_EQ(sender_.outcome(), "arrived=0&id=77");
  EXPECT_EQ(next.outcome(), "arrived=1&id=78");
}

TEST_F(SnapshotFetchTest, OnlyLatestWaitingSnapshotIsFetched) {
  SnapshotSender passed_over(kOther);
  SnapshotSender last(kOther);
  to_.during_install_ = [&] {
    begin(passed_over);
    begin(last);
  };
  begin(sender_);
  EXPECT_EQ(last.outcome(), "arrived=1&id=77");
  EXPECT_THAT(passed_over.asked(), IsEmpty());
}

// This node.

TEST_F(SnapshotFetchTest, OutdatedSnapshotIsReportedAsNotInstalled) {
  to_.begins_ = false;
  begin(sender_);
  EXPECT_EQ(failure_told(), "arrived=0&id=77");
  EXPECT_EQ(fetch().report().failed, 1U);
}

TEST_F(SnapshotFetchTest, SnapshotLargerThanFreeSpaceIsNotRequested) {
  to_.files_.set_capacity(12);
  begin(sender_);
  EXPECT_EQ(failure_told(), "arrived=0&id=77");
  EXPECT_THAT(sender_.parts(), IsEmpty());
}

TEST_F(SnapshotFetchTest, FullDiskDuringFetchLeavesNoFile) {
  sender_.on_part_ = [this](std::size_t, net::Response&) {
    to_.files_.set_capacity(12);
    return Does::kSends;
  };
  begin(sender_);
  EXPECT_EQ(failure_told(), "arrived=0&id=77");
  EXPECT_THAT(left_aside(), IsEmpty());
}

TEST_F(SnapshotFetchTest, DiskErrorFailsFetch) {
  // Creating the file, writing it, syncing it and its directory.
  for (std::uint64_t operation = 0; operation < 4; operation++) {
    to_.files_.fail_after(operation, EIO);
    begin(sender_);
    EXPECT_EQ(failure_told(), "arrived=0&id=77") << operation;
    EXPECT_THAT(left_aside(), IsEmpty()) << operation;
  }
  begin(sender_);
  EXPECT_EQ(sender_.outcome(), "arrived=1&id=77");
}

// Log messages. The sender may announce the snapshot again and again for hours.

class SnapshotFetchLogTest : public SnapshotFetchTest {
 protected:
  void fail() {
    begin(sender_);
    EXPECT_EQ(failure_told(), "arrived=0&id=77");
  }
  std::vector<std::string> logged() { return log_.lines(); }

 private:
  CapturedLog log_;
};

TEST_F(SnapshotFetchLogTest, RepeatedLackOfSpaceIsLoggedOnce) {
  to_.files_.set_capacity(12);
  fail();
  EXPECT_THAT(logged(),
              ElementsAre(StartsWith("fetching the snapshot at 100, 13 bytes, from "),
                          AllOf(StartsWith("the snapshot from "),
                                EndsWith(" needs 13 B of free disk space, and there are 12 B"))));
  fail();
  to_.files_.set_capacity(11);
  fail();
  EXPECT_THAT(logged(), IsEmpty());
}

TEST_F(SnapshotFetchLogTest, JournalCountsForNeededSpace) {
  keep({"one"});
  to_.files_.set_capacity(13);  // as much as the main file needs
  fail();
  EXPECT_THAT(logged().back(), HasSubstr(" of free disk space, and there are 13 B"));
}

TEST_F(SnapshotFetchLogTest, FailureIsLoggedAgainAfterPauseAndForOtherReason) {
  to_.files_.set_capacity(12);
  fail();
  clock_.advance(10min);
  logged();
  fail();
  EXPECT_THAT(logged(), SizeIs(1));
  to_.files_.set_capacity(std::nullopt);
  to_.begins_ = false;
  fail();
  EXPECT_THAT(logged(),
              ElementsAre(EndsWith(" did not arrive: this node has come further by itself")));
}

TEST_F(SnapshotFetchLogTest, SuccessfulFetchIsAlwaysLogged) {
  to_.files_.set_capacity(12);
  fail();
  logged();
  to_.files_.set_capacity(std::nullopt);
  begin(sender_);
  EXPECT_EQ(sender_.outcome(), "arrived=1&id=77");
  EXPECT_THAT(logged(), ElementsAre("this node continues from the snapshot at 100"));
  to_.files_.set_capacity(12);
  fail();
  EXPECT_THAT(logged(), SizeIs(2));
}

// Stopping.

TEST_F(SnapshotFetchTest, StopCancelsRequestForPart) {
  sender_.on_part_ = [](std::size_t, net::Response&) { return Does::kIsSilent; };
  begin(sender_);
  sender_.await_parts(1);
  fetch().close();
  EXPECT_EQ(fetch().report().failed, 1U);
  EXPECT_THAT(left_aside(), IsEmpty());
  // An earlier report to the sender would come before this request.
  client_.fetch({.address = sender_.contact().address, .target = "/last"}, 1000);
  EXPECT_THAT(asked(), ElementsAre("GET /peer/2/snapshot", "GET /last"));
}

TEST_F(SnapshotFetchTest, StopCancelsWaitForRetry) {
  sender_.on_part_ = [](std::size_t, net::Response&) { return Does::kCutsShort; };
  begin(sender_);
  clock_.await_sleeper(clock_.now() + options_.try_again);
  fetch().close();
  EXPECT_EQ(sender_.parts().size(), 1U);
}

TEST_F(SnapshotFetchTest, StopCancelsWaitAfterFailure) {
  to_.begins_ = false;
  begin(sender_);
  clock_.await_sleeper(clock_.now() + options_.pause_after_failure);
  fetch().close();
  EXPECT_THAT(asked(), ElementsAre("GET /peer/2/snapshot"));
}

TEST_F(SnapshotFetchTest, NoFetchStartsAfterClose) {
  fetch().close();
  begin(sender_);
  fetch_.reset();  // waits for the current fetch
  EXPECT_THAT(asked(), IsEmpty());
}

}  // namespace
}  // namespace rqlite::peer
