#include "cluster/forwarding/retry_policy.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>

#include "peer/raft_ids.h"

namespace rqlite::forwarding {
namespace {

using namespace std::chrono_literals;
using enum RetryPolicy::Action;
using Step = RetryPolicy::Step;

class RetryPolicyTest : public testing::Test {
 protected:
  static std::optional<replica::Leader> node(raft::RaftId id) {
    return replica::Leader{id, {}, id == kSelf};
  }
  static Failure lost(Code code, std::string why = "connection reset") {
    return {.why = {code, std::move(why)}, .lost_connection = true, .sent = code == Code::kUnknown};
  }
  static Failure answered(Code code, std::string why = "why") {
    return {.why = {code, std::move(why)}};
  }
  RetryPolicy policy(Repeat repeat, Nanos timeout = 30s, int attempts = 1) const {
    return {{.repeat = repeat, .timeout = timeout, .attempts = attempts}, {5s, 50ms}, start_};
  }

  const TimePoint start_{1h};
};

TEST_F(RetryPolicyTest, ALostConnectionIsReplacedAtOnceByANewOne) {
  for (const Repeat repeat : {Repeat::kWrite, Repeat::kRead, Repeat::kCommand, Repeat::kOnce}) {
    RetryPolicy policy = this->policy(repeat);
    EXPECT_FALSE(policy.begin(node(kSecond), start_).new_connection);
    const Step again = policy.failed(lost(Code::kUnavailable), node(kSecond), start_ + 1s);
    ASSERT_EQ(again.action, kSend);
    EXPECT_EQ(again.to.id, kSecond);
    EXPECT_TRUE(again.new_connection);
    EXPECT_EQ(again.timeout, 29s);
    EXPECT_NE(policy.failed(lost(Code::kUnavailable), node(kSecond), start_ + 1s).action, kSend);
  }
}

TEST_F(RetryPolicyTest, ClientsMayAskForMoreAttemptsOverKeptConnections) {
  RetryPolicy policy = this->policy(Repeat::kOnce, 30s, 3);
  (void)policy.begin(node(kSecond), start_);
  for (const bool is_new : {false, false, true}) {
    const Step again = policy.failed(lost(Code::kUnavailable), node(kSecond), start_);
    ASSERT_EQ(again.action, kSend);
    EXPECT_EQ(again.new_connection, is_new);
  }
  EXPECT_EQ(policy.sent(), 4);
  EXPECT_EQ(policy.failed(lost(Code::kUnavailable), node(kSecond), start_).action, kFail);
}

TEST_F(RetryPolicyTest, RequestThatMayHaveArrivedIsRepeatedOnlyIfHarmless) {
  for (const Repeat repeat : {Repeat::kWrite, Repeat::kRead}) {
    RetryPolicy policy = this->policy(repeat);
    (void)policy.begin(node(kSecond), start_);
    EXPECT_EQ(policy.failed(lost(Code::kUnknown), node(kSecond), start_).action, kSend);
  }
  for (const Repeat repeat : {Repeat::kCommand, Repeat::kOnce}) {
    RetryPolicy policy = this->policy(repeat);
    (void)policy.begin(node(kSecond), start_);
    const Step end = policy.failed(lost(Code::kUnknown), node(kThird), start_);
    EXPECT_EQ(end.action, kFail);
    EXPECT_EQ(end.why.text(), "connection reset");
  }
}

TEST_F(RetryPolicyTest, ACommandMovesOnToTheNextLeaderButAOneTimeRequestDoesNot) {
  for (const Repeat repeat : {Repeat::kCommand, Repeat::kOnce}) {
    RetryPolicy policy = this->policy(repeat);
    (void)policy.begin(node(kSecond), start_);
    const Step next = policy.failed(answered(Code::kNotLeader), node(kThird), start_);
    EXPECT_EQ(next.action, repeat == Repeat::kCommand ? kWait : kFail);
    EXPECT_EQ(next.delay, 0ns);
  }
}

TEST_F(RetryPolicyTest, OneTimeRequestFailsIfThisNodeLeads) {
  RetryPolicy policy = this->policy(Repeat::kOnce);
  EXPECT_EQ(policy.begin(node(kSelf), start_).action, kFail);
}

TEST_F(RetryPolicyTest, ACopyThatIsGivenUpIsNotRepeatedAtTheSameNode) {
  RetryPolicy policy = this->policy(Repeat::kWrite);
  (void)policy.begin(node(kSecond), start_);
  EXPECT_FALSE(policy.leader_changed(kSecond));
  EXPECT_TRUE(policy.leader_changed(kThird));
  const Step next = policy.failed(lost(Code::kUnknown), node(kThird), start_);
  EXPECT_EQ(next.action, kWait);
  EXPECT_EQ(next.delay, 0ns);
  EXPECT_EQ(policy.begin(node(kThird), start_).to.id, kThird);
  EXPECT_FALSE(policy.is_given_up());
}

TEST_F(RetryPolicyTest, ARequestWithoutTimeLeftIsNotRepeated) {
  RetryPolicy policy = this->policy(Repeat::kRead, 1s, 100);
  (void)policy.begin(node(kSecond), start_);
  EXPECT_EQ(policy.failed(lost(Code::kUnknown), node(kSecond), start_ + 1s).action, kFail);
}

TEST_F(RetryPolicyTest, AReadIsNotRepeatedForLongerThanItsClientWaits) {
  RetryPolicy policy({.repeat = Repeat::kRead, .timeout = 30s, .within = 2s}, {5s, 50ms}, start_);
  EXPECT_EQ(policy.begin(node(kSecond), start_).timeout, 30s);
  EXPECT_EQ(policy.failed(answered(Code::kUnavailable), node(kSecond), start_ + 500ms).delay, 50ms);
  // The rest of the two seconds, for one copy.
  EXPECT_EQ(policy.begin(node(kSecond), start_ + 500ms).timeout, 1500ms);
  EXPECT_EQ(policy.failed(lost(Code::kUnknown), node(kSecond), start_ + 1s).action, kWait);
  EXPECT_EQ(policy.failed(lost(Code::kUnknown), node(kSecond), start_ + 2s).action, kFail);
}

TEST_F(RetryPolicyTest, AReadIsNotRepeatedOnceItsClientHasGivenUp) {
  RetryPolicy policy({.repeat = Repeat::kRead, .timeout = 2h, .within = 1h}, {2h, 50ms}, start_);
  (void)policy.begin(node(kSecond), start_);
  EXPECT_EQ(policy.failed(lost(Code::kUnknown), node(kSecond), start_ + 1h).action, kFail);
}

TEST_F(RetryPolicyTest, AnUnknownOutcomeStaysUnknown) {
  RetryPolicy write = policy(Repeat::kWrite);
  (void)write.begin(node(kSecond), start_);
  EXPECT_FALSE(write.is_in_doubt());
  (void)write.failed(lost(Code::kUnknown, "connection reset"), node(kSecond), start_);
  EXPECT_TRUE(write.is_in_doubt());
  EXPECT_EQ(write.failed(answered(Code::kFull), node(kSecond), start_).why.text(),
            "connection reset");
  EXPECT_EQ(write.end({Code::kUnavailable, "the node stops"}).why.text(), "connection reset");
}

TEST(NextLeaderTest, GetsOnlyWhatIsCertainlyNotInTheLog) {
  EXPECT_TRUE(is_for_next_leader({Code::kNotLeader, "not leader"}, false));
  EXPECT_TRUE(is_for_next_leader({Code::kNoLeader, "leader not found"}, false));
  EXPECT_TRUE(is_for_next_leader({Code::kUnavailable, "transfer in progress"}, false));
  EXPECT_FALSE(is_for_next_leader({Code::kUnavailable, "timed out enqueuing"}, true));
  EXPECT_FALSE(is_for_next_leader({Code::kUnknown, "leadership lost"}, false));
}

}  // namespace
}  // namespace rqlite::forwarding
