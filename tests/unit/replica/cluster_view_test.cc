#include "storage/replica/members/cluster_view.h"

#include <gtest/gtest.h>

#include "fakes/fake_clock.h"
#include "storage/raft/members.h"

namespace rqlite::replica {
namespace {

constexpr std::uint64_t kSelf = 1;

class ClusterViewTest : public ::testing::Test {
 protected:
  ClusterViewTest() { view_.begin(raft::RaftId(kSelf), false); }

  void members(const std::vector<std::uint64_t>& ids) {
    std::map<raft::RaftId, snapshot::Member> members;
    raft::Members parts;
    for (const std::uint64_t id : ids) {
      const std::string name = std::to_string(id);
      members[raft::RaftId(id)] = {"n" + name, "host:" + name};
      parts.voters.emplace_back(id);
    }
    for (const std::uint64_t id : members_) {
      if (!members.contains(raft::RaftId(id))) {
        former_.push_back({raft::RaftId(id), "n" + std::to_string(id)});
      }
    }
    members_ = ids;
    view_.members_changed("the cluster", Membership(members, raft::encode_members(parts)),
                          raft::Index(++index_), former_);
  }
  void leads(std::uint64_t id, std::uint64_t term) {
    raft::Core::Status status;
    status.leader = raft::RaftId(id);
    status.term = raft::Term(term);
    status.role = id == kSelf ? raft::Role::kLeader : raft::Role::kFollower;
    view_.core_changed(status);
  }
  std::string heir() {
    const std::optional<Leader> heir = view_.heir();
    return heir ? heir->member.node_id : "nobody";
  }
  // "leader, removed", or the part of it that is new.
  std::string news() {
    const ClusterView::News news = view_.news();
    std::string text;
    if (news.of_leader && !news.leader) text = "nobody";
    if (news.of_leader && news.leader) {
      text = (news.leader->is_self ? "self " : "") + news.leader->member.node_id + " at " +
             news.leader->member.raft_address;
    }
    if (news.was_removed) text += ", removed";
    return text;
  }

  FakeClock clock_;
  ClusterView view_{clock_};
  std::uint64_t index_ = 0;
  std::vector<std::uint64_t> members_;
  std::vector<snapshot::FormerMember> former_;
};

TEST_F(ClusterViewTest, LeaderIsReportedOnce) {
  members({1, 2, 3});
  EXPECT_EQ(news(), "");
  leads(2, 1);
  EXPECT_EQ(news(), "n2 at host:2");
  EXPECT_EQ(news(), "");
  leads(0, 1);
  EXPECT_EQ(news(), "nobody");
  leads(0, 2);  // an election without a winner
  EXPECT_EQ(news(), "");
  leads(1, 3);
  EXPECT_EQ(news(), "self n1 at host:1");
  leads(3, 4);
  EXPECT_EQ(news(), "n3 at host:3");
}

TEST_F(ClusterViewTest, SameLeaderInNewTermIsReported) {
  members({1, 2});
  leads(2, 1);
  EXPECT_EQ(news(), "n2 at host:2");
  leads(2, 2);
  EXPECT_EQ(news(), "n2 at host:2");
}

TEST_F(ClusterViewTest, UnknownLeaderIsNotReported) {
  leads(2, 1);
  EXPECT_EQ(news(), "");
  members({1, 2});
  EXPECT_EQ(news(), "n2 at host:2");
  members({1, 2, 3});
  EXPECT_EQ(news(), "");
}

TEST_F(ClusterViewTest, OwnRemovalIsReportedOnce) {
  members({1, 2, 3});
  leads(2, 1);
  EXPECT_EQ(news(), "n2 at host:2");
  members({2, 3});
  EXPECT_EQ(news(), ", removed");
  members({2});
  EXPECT_EQ(news(), "");
  EXPECT_TRUE(view_.report().removed);
}

TEST_F(ClusterViewTest, NodeWithoutClusterIsNotRemoved) {
  view_.members_changed("", Membership(), raft::Index());
  EXPECT_EQ(news(), "");
  EXPECT_FALSE(view_.report().removed);
}

TEST_F(ClusterViewTest, RemovedNodeHasContactUntilItIsSkipped) {
  members({1, 2, 3});
  EXPECT_EQ(heir(), "nobody");
  members({2, 3});
  EXPECT_EQ(heir(), "n2");
  EXPECT_EQ(heir(), "n2");
  // Two callers report the same node.
  view_.pass_over(raft::RaftId(2));
  view_.pass_over(raft::RaftId(2));
  EXPECT_EQ(heir(), "n3");
  view_.pass_over(raft::RaftId(3));
  EXPECT_EQ(heir(), "n2");
  members({3});
  EXPECT_EQ(heir(), "n3");
  members({});
  EXPECT_EQ(heir(), "nobody");
}

TEST_F(ClusterViewTest, PossiblyRemovedNodeHasContact) {
  members({1, 2, 3});
  leads(2, 1);
  clock_.advance(std::chrono::minutes(1));
  leads(0, 1);
  EXPECT_EQ(heir(), "nobody");
  clock_.advance(std::chrono::seconds(5));
  EXPECT_EQ(heir(), "n2");
  view_.pass_over(raft::RaftId(2));
  view_.pass_over(raft::RaftId(3));
  EXPECT_EQ(heir(), "n2");  // not this node itself
  leads(3, 2);
  EXPECT_EQ(heir(), "nobody");
}

TEST_F(ClusterViewTest, LeaderWithoutKnownAddressIsNone) {
  leads(2, 1);
  EXPECT_EQ(view_.leads().code(), Code::kNoLeader);
  members({1, 2});
  EXPECT_EQ(view_.leads().code(), Code::kNotLeader);
}

TEST_F(ClusterViewTest, RemovedMemberIsRememberedForTenMinutes) {
  members({1, 2, 3});
  members({1, 2});
  EXPECT_TRUE(view_.has_just_left(raft::RaftId(3)));
  EXPECT_FALSE(view_.has_just_left(raft::RaftId(2)));
  EXPECT_FALSE(view_.has_just_left(raft::RaftId(4)));
  clock_.advance(std::chrono::minutes(10));
  EXPECT_TRUE(view_.has_just_left(raft::RaftId(3)));
  clock_.advance(std::chrono::nanoseconds(1));
  EXPECT_FALSE(view_.has_just_left(raft::RaftId(3)));
  members({1});
  EXPECT_TRUE(view_.has_just_left(raft::RaftId(2)));
  EXPECT_FALSE(view_.has_just_left(raft::RaftId(3)));
}

TEST_F(ClusterViewTest, FormerMemberKnownAtStartMayHaveJustLeft) {
  former_ = {{raft::RaftId(3), "n3"}};
  members({1, 2});
  EXPECT_TRUE(view_.has_just_left(raft::RaftId(3)));
}

}  // namespace
}  // namespace rqlite::replica
