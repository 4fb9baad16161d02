#include <gtest/gtest.h>

#include <map>
#include <set>
#include <string>

#include "cluster/membership/failure_detector.h"
#include "peer/raft_ids.h"
#include "storage/raft/members.h"

namespace rqlite::membership {
namespace {

using namespace std::chrono_literals;

class LeaderWatchTest : public testing::Test {
 protected:
  bool look(Nanos passed, bool has_leader = false) {
    return watch_.look(has_leader, now_ += passed);
  }

  TimePoint now_{1h};
  LeaderWatch watch_{10s};
};

TEST_F(LeaderWatchTest, MissingLeaderIsReportedOnce) {
  EXPECT_FALSE(look(0s));
  EXPECT_FALSE(look(9999ms));
  EXPECT_TRUE(look(1ms));
  EXPECT_FALSE(look(1h));
}

TEST_F(LeaderWatchTest, EachNewLeaderRestartsTimer) {
  look(0s);
  EXPECT_TRUE(look(10s));
  EXPECT_FALSE(look(1s, true));
  EXPECT_FALSE(look(1h));
  EXPECT_FALSE(look(9s));
  EXPECT_TRUE(look(1s));
}

TEST_F(LeaderWatchTest, LeaderWithinTimeIsNotReported) {
  look(0s);
  EXPECT_FALSE(look(9s, true));
  EXPECT_FALSE(look(9s));
  EXPECT_FALSE(look(9s));
}

constexpr raft::RaftId kReader(4);

// For a cluster of three voters and a non-voter.
std::string why(const std::set<raft::RaftId>& reached, const std::string& address = "here:1",
                raft::RaftId self = kSelf) {
  raft::Members parts;
  parts.voters = {kSelf, kSecond, kThird};
  parts.learners = {kReader};
  const replica::Membership membership({{kSelf, {"one", "here:1", true}},
                                        {kSecond, {"two", "there:1", true}},
                                        {kThird, {"three", "there:2", true}},
                                        {kReader, {"four", "there:3", false}}},
                                       raft::encode_members(parts));
  return why_no_leader(10s, self, address, membership, reached);
}

constexpr const char* kOut =
    "; if they have one, this node was removed while it was down, or another node has replaced "
    "it: start it again with -join";

TEST(WhyNoLeader, NamesUnreachableVoters) {
  EXPECT_EQ(why({}), "no leader is known for 10s: 0 of 2 other voters can be reached");
  EXPECT_EQ(why({kReader}), "no leader is known for 10s: 0 of 2 other voters can be reached");
}

TEST(WhyNoLeader, MentionsPossibleRemovalIfMajorityIsReachable) {
  EXPECT_EQ(why({kThird}),
            std::string("no leader is known for 10s: 1 of 2 other voters can be reached") + kOut);
}

TEST(WhyNoLeader, ReadOnlyNodeReportsMissingMessages) {
  EXPECT_EQ(why({}, "there:3", kReader),
            "no leader is known for 10s: no voter sends this node anything. Either no voter can "
            "reach it, or it "
            "was removed while it was down: in that case, start it again with -join");
}

TEST(WhyNoLeader, MentionsChangedAddress) {
  EXPECT_EQ(why({kSecond, kThird}, "here:2"),
            "no leader is known for 10s: 2 of 2 other voters can be reached; this node is at "
            "here:2, and they know it at here:1. -join tells them, but only while they have a "
            "leader. If no majority of the voters is at its old addresses, return to those, or "
            "recover the cluster with raft/peers.json");
}

}  // namespace
}  // namespace rqlite::membership
