#include "cluster/membership/role_changes.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "membership/members_service_fixture.h"

namespace rqlite::membership {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

// The commit index is 10, and only this node has that entry.
class RoleChangesTest : public MembersServiceTest {
 protected:
  RoleChangesTest() {
    membership_log_.match(kSelf, 10);
    told();
  }

  void begin(const std::string& node_id, bool votes) {
    outcome_ = "waits";
    changes_.begin({node_id, votes, clock_.now() + 5s,
                    [this](const Status& status) { outcome_ = text_of(status); }});
  }

  std::string outcome_;
  MembershipChanger changer_{membership_log_, clock_, std::make_shared<Pause>(clock_), 10s};
  RoleChanges changes_{membership_log_, changer_, clock_, counters_, [this] {
                         membership_log_.transfer(kSecond);
                         return Status();
                       }};
};

TEST_F(RoleChangesTest, DemotionWaitsForMajorityOfRemainingVoters) {
  membership_log_.match(kThird, 10);
  begin("three", false);
  EXPECT_EQ(outcome_, "waits");
  membership_log_.match(kSecond, 10);
  changes_.look();
  EXPECT_EQ(outcome_, "ok");
  EXPECT_THAT(told(), ElementsAre("barrier", "learner 3 three 127.0.0.1:3 reads", "barrier"));
  EXPECT_EQ(counters_.demotes, 1u);
}

TEST_F(RoleChangesTest, PromotionNeedsMemberThatHasCaughtUp) {
  membership_log_.add(kThird, "three", "127.0.0.1:3", false, false);
  membership_log_.match(kSecond, 10);
  membership_log_.match(kThird, 9);
  begin("three", true);
  clock_.advance(5s);
  changes_.look();
  EXPECT_EQ(outcome_, "invalid: node three has not caught up with the leader");
  EXPECT_THAT(told(), ElementsAre("barrier"));
  membership_log_.match(kThird, 10);
  begin("three", true);
  EXPECT_EQ(outcome_, "ok");
  EXPECT_THAT(told(), ElementsAre("barrier", "voter 3 three 127.0.0.1:3", "barrier"));
}

TEST_F(RoleChangesTest, LeaderLeavesItsDemotionToTheNext) {
  membership_log_.match(kSecond, 10);
  membership_log_.match(kThird, 10);
  begin("one", false);
  EXPECT_EQ(outcome_, "not leader: not leader");
  EXPECT_THAT(told(), ElementsAre("barrier", "transfer to 2"));
}

TEST_F(RoleChangesTest, ChangesNothingThatIsSoOrImpossible) {
  begin("two", true);
  EXPECT_EQ(outcome_, "ok");
  EXPECT_EQ(counters_.ignored_promotes, 1u);
  begin("nine", false);
  EXPECT_EQ(outcome_, "invalid: node not found in cluster");
  membership_log_.forget(kSecond);
  membership_log_.forget(kThird);
  begin("one", false);
  EXPECT_EQ(outcome_, "invalid: need at least one voter in configuration");
  EXPECT_THAT(told(), IsEmpty());
}

TEST_F(RoleChangesTest, WaitingChangeEndsWithLeadershipOrStop) {
  begin("two", false);
  changes_.refuse_all();
  EXPECT_EQ(outcome_, "unavailable: shutting down");
  begin("two", false);
  membership_log_.lead(kSecond);
  changes_.look();
  EXPECT_EQ(outcome_, "not leader: not leader");
}

}  // namespace
}  // namespace rqlite::membership
