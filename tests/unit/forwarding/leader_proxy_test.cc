#include <string>
#include <utility>
#include <vector>

#include "forwarding/leader_proxy_fixture.h"

namespace rqlite::forwarding {
namespace {

using namespace std::chrono_literals;

TEST_F(LeaderProxyTest, TheLeaderAnswers) {
  deps_.leads(kSecond);
  const auto reply = write("a");
  EXPECT_EQ(deps_.sent_.back().to, kSecond);
  EXPECT_EQ(deps_.sent_.back().body, "a");
  deps_.answer("done");
  EXPECT_EQ(text_of(*reply), "done");
  EXPECT_EQ(numbers_.kept(), 0u);
}

TEST_F(LeaderProxyTest, AWriteKeepsItsOriginUntilItIsAnswered) {
  deps_.leads(kSecond);
  const auto first = write("a");
  const auto second = write("b");
  ASSERT_EQ(deps_.sent_.size(), 2u);
  EXPECT_EQ(deps_.sent_[0].origin,
            (command::Origin{.member = 1, .epoch = 7, .number = 1, .answered_below = 1}));
  EXPECT_EQ(deps_.sent_[1].origin->number, 2u);
  EXPECT_EQ(numbers_.kept(), 2u);
  deps_.answer("b done");
  EXPECT_EQ(numbers_.kept(), 2u);  // the first one has no answer yet
}

TEST_F(LeaderProxyTest, ALostWriteIsSentAgainWithTheSameOrigin) {
  deps_.leads(kSecond);
  const auto reply = write("a");
  const std::optional<command::Origin> origin = deps_.sent_.back().origin;
  deps_.fail(Code::kUnknown);
  EXPECT_EQ(text_of(*reply), "no answer");
  EXPECT_EQ(deps_.run_next(), 50ms);
  ASSERT_EQ(deps_.sent_.size(), 2u);
  EXPECT_EQ(deps_.sent_.back().origin, origin);
  EXPECT_EQ(deps_.sent_.back().body, "a");
  deps_.answer("done");
  EXPECT_EQ(text_of(*reply), "done");
  EXPECT_EQ(numbers_.kept(), 0u);
}

TEST_F(LeaderProxyTest, ANewLeaderIsAskedAtOnce) {
  deps_.leads(kSecond);
  const auto reply = write("a");
  deps_.leads(kThird);
  deps_.fail(Code::kNotLeader);
  EXPECT_EQ(deps_.run_next(), 0ns);
  EXPECT_EQ(deps_.sent_.back().to, kThird);
}

TEST_F(LeaderProxyTest, ACallToAnOldLeaderIsGivenUp) {
  deps_.leads(kSecond);
  const auto reply = write("a");
  proxy_.leader_changed();  // still the same leader
  EXPECT_FALSE(deps_.sent_[0].is_given_up);
  deps_.no_node_leads();
  proxy_.leader_changed();  // it may be elected again
  EXPECT_FALSE(deps_.sent_[0].is_given_up);
  deps_.leads(kThird);
  proxy_.leader_changed();
  EXPECT_TRUE(deps_.sent_[0].is_given_up);
}

// The change was announced before this request was in flight.
TEST_F(LeaderProxyTest, CallBeingSentDuringLeaderChangeIsGivenUp) {
  deps_.leads(kSecond);
  (void)write("a");
  deps_.fail(Code::kUnknown);
  deps_.during_send_ = [this] {
    deps_.leads(kThird);
    proxy_.leader_changed();
  };
  deps_.run_next();
  EXPECT_EQ(deps_.sent_.back().to, kSecond);
  EXPECT_TRUE(deps_.sent_.back().is_given_up);
}

TEST_F(LeaderProxyTest, ThisNodeWritesIfItLeads) {
  deps_.leads(kSecond);
  const auto reply = write("a");
  const std::optional<command::Origin> origin = deps_.sent_.back().origin;
  deps_.leads(kSelf);
  deps_.fail(Code::kUnknown);
  deps_.run_next();
  ASSERT_EQ(here_.size(), 1u);
  EXPECT_EQ(here_[0].origin, origin);
  EXPECT_EQ(here_[0].body, "a");
  // It moves on when this node does not lead any more.
  deps_.leads(kThird);
  here_[0].on_rejected({Code::kNotLeader, "not leader"});
  deps_.run_next();
  EXPECT_EQ(deps_.sent_.back().to, kThird);
  EXPECT_EQ(deps_.sent_.back().body, "a");
}

TEST_F(LeaderProxyTest, ARequestWaitsForALeaderForALimitedTime) {
  deps_.leads(kSecond);
  const auto reply = write("a");
  deps_.no_node_leads();
  deps_.fail(Code::kUnavailable, "connection refused");
  clock_.advance(4s);
  EXPECT_EQ(deps_.run_next(), 50ms);
  EXPECT_EQ(text_of(*reply), "no answer");
  clock_.advance(1s);
  deps_.run_next();
  EXPECT_EQ(text_of(*reply), "leader not found\n");
  EXPECT_TRUE(deps_.waiting_.empty());
  EXPECT_EQ(numbers_.kept(), 0u);
}

TEST_F(LeaderProxyTest, AWriteThatMayBeStoredIsNotReportedAsRefused) {
  deps_.leads(kSecond);
  const auto reply = write("a");
  deps_.fail(Code::kUnknown, "connection reset");
  deps_.run_next();
  deps_.fail(Code::kFull, "the queue is full");  // the second copy was refused
  EXPECT_EQ(text_of(*reply), "connection reset\n");
}

TEST_F(LeaderProxyTest, RetriedWriteThatMayBeStoredIsNotReportedAsRefused) {
  deps_.leads(kSecond);
  const auto reply = write("a");
  deps_.lose_connection(Code::kUnknown, "connection reset");
  ASSERT_EQ(deps_.sent_.size(), 2u);
  deps_.fail(Code::kUnavailable, "connection refused");
  clock_.advance(5s);
  deps_.run_next();
  deps_.fail(Code::kUnavailable, "connection refused");
  EXPECT_EQ(text_of(*reply), "connection reset\n");
}

TEST_F(LeaderProxyTest, AWriteIsInDoubtOnceItsOutcomeIsUnknown) {
  deps_.leads(kSecond);
  const auto reply = write("a");
  EXPECT_FALSE(deps_.sent_.back().request->is_in_doubt());
  deps_.fail(Code::kUnavailable, "connection refused");
  deps_.run_next();
  EXPECT_FALSE(deps_.sent_.back().request->is_in_doubt());
  deps_.fail(Code::kUnknown, "connection reset");
  deps_.run_next();
  EXPECT_TRUE(deps_.sent_.back().request->is_in_doubt());
}

TEST_F(LeaderProxyTest, AWriteIsTriedForTwiceItsTimeoutAtOneLeader) {
  deps_.leads(kSecond);
  const auto reply = write("a", 1s);
  for (int i = 0; i < 2; i++) {
    EXPECT_EQ(text_of(*reply), "no answer");
    EXPECT_EQ(deps_.sent_.back().timeout, 1s);
    clock_.advance(1s);
    deps_.lose_connection(Code::kUnknown, "i/o timeout");
    if (i == 0) deps_.run_next();
  }
  EXPECT_EQ(text_of(*reply), "i/o timeout\n");
  EXPECT_TRUE(deps_.waiting_.empty());
}

TEST_F(LeaderProxyTest, ARefusedWriteIsNotSentAgain) {
  deps_.leads(kSecond);
  const auto reply = write("a");
  deps_.fail(Code::kDiskFull, "disk is full");
  EXPECT_EQ(text_of(*reply), "disk is full\n");
  EXPECT_TRUE(deps_.waiting_.empty());
}

TEST_F(LeaderProxyTest, WriteRefusedByFullDiskIsSentToNextLeader) {
  deps_.leads(kSecond);
  const auto reply = write("a");
  deps_.leads(kThird);
  deps_.fail(Code::kDiskFull, "disk is full");
  EXPECT_EQ(deps_.run_next(), 0ns);
  EXPECT_EQ(deps_.sent_.back().to, kThird);
  deps_.answer("done");
  EXPECT_EQ(text_of(*reply), "done");
}

TEST_F(LeaderProxyTest, TheOutcomeOfAWriteInTheLogOfAFullDiskMayBecomeKnown) {
  deps_.leads(kSecond);
  const auto reply = write("a");
  deps_.fail(Code::kUnknown, "disk is full: the write is in the log");
  deps_.run_next();
  deps_.fail(Code::kDiskFull, "disk is full");
  EXPECT_EQ(deps_.run_next(), 50ms);
  deps_.answer("done");
  EXPECT_EQ(text_of(*reply), "done");
}

TEST_F(LeaderProxyTest, AReadHasNoOrigin) {
  deps_.leads(kSecond);
  const auto reply = read();
  EXPECT_EQ(deps_.sent_.back().origin, std::nullopt);
  EXPECT_EQ(numbers_.kept(), 0u);
  deps_.answer("rows");
  EXPECT_EQ(text_of(*reply), "rows");
}

TEST_F(LeaderProxyTest, ACommandGoesToTheNextLeader) {
  deps_.leads(kSecond);
  const auto reply = remove_node();
  deps_.leads(kThird);
  proxy_.leader_changed();
  EXPECT_FALSE(deps_.sent_.back().is_given_up);
  deps_.fail(Code::kNotLeader);
  EXPECT_EQ(deps_.run_next(), 0ms);
  EXPECT_EQ(deps_.sent_.back().to, kThird);
  deps_.answer("done");
  EXPECT_EQ(text_of(*reply), "done");
}

TEST_F(LeaderProxyTest, ACommandWithAnUnknownOutcomeIsNotRepeated) {
  deps_.leads(kSecond);
  const auto reply = remove_node();
  deps_.leads(kThird);
  deps_.fail(Code::kUnknown, "connection reset");
  EXPECT_TRUE(deps_.waiting_.empty());
  EXPECT_EQ(text_of(*reply), "connection reset\n");
}

// Waiting for a leader.

TEST_F(LeaderProxyTest, KnownLeaderNeedsNoWait) {
  std::vector<bool> told;
  deps_.leads(kSecond);
  proxy_.await_leader([&](bool is_there) { told.push_back(is_there); });
  EXPECT_EQ(told, std::vector{true});
}

TEST_F(LeaderProxyTest, CallersWaitingForLeaderAreToldInOrder) {
  deps_.leads(kSecond);
  proxy_.leader_changed();
  deps_.no_node_leads();
  std::vector<int> told;
  for (int i = 0; i < 3; i++) {
    proxy_.await_leader([&told, i](bool is_there) { told.push_back(is_there ? i : -i); });
  }
  proxy_.leader_changed();
  EXPECT_TRUE(told.empty());
  deps_.leads(kThird);
  proxy_.leader_changed();
  EXPECT_EQ(told, (std::vector{0, 1, 2}));
  while (!deps_.waiting_.empty()) deps_.run_next();
  EXPECT_EQ(told.size(), 3U);
}

TEST_F(LeaderProxyTest, TheWaitForALeaderIsLimited) {
  deps_.leads(kSecond);
  proxy_.leader_changed();
  deps_.no_node_leads();
  proxy_.leader_changed();
  clock_.advance(2s);
  std::vector<bool> told;
  proxy_.await_leader([&](bool is_there) { told.push_back(is_there); });
  EXPECT_EQ(deps_.run_next(), 3s);
  EXPECT_EQ(told, std::vector{false});
  clock_.advance(3s);
  proxy_.await_leader([&](bool is_there) { told.push_back(is_there); });
  EXPECT_EQ(told, (std::vector{false, false}));
  deps_.leads(kThird);
  proxy_.leader_changed();
  EXPECT_EQ(told.size(), 2U);
}

TEST_F(LeaderProxyTest, StoppingNodeDoesNotWaitForLeader) {
  deps_.leads(kSecond);
  proxy_.leader_changed();
  deps_.no_node_leads();
  deps_.is_open_ = false;
  std::vector<bool> told;
  proxy_.await_leader([&](bool is_there) { told.push_back(is_there); });
  EXPECT_EQ(told, std::vector{false});
}

TEST_F(LeaderProxyTest, AReadGoesToTheNextLeader) {
  deps_.leads(kSecond);
  const auto reply = read();
  deps_.no_node_leads();
  deps_.fail(Code::kUnknown, "connection reset");
  EXPECT_EQ(deps_.run_next(), 50ms);
  deps_.leads(kThird);
  EXPECT_EQ(deps_.run_next(), 50ms);
  EXPECT_EQ(deps_.sent_.back().to, kThird);
  EXPECT_EQ(deps_.sent_.back().body, "q");
  deps_.answer("rows");
  EXPECT_EQ(text_of(*reply), "rows");
}

TEST_F(LeaderProxyTest, ThisNodeReadsIfItLeads) {
  deps_.leads(kSecond);
  const auto reply = read();
  deps_.leads(kSelf);
  deps_.fail(Code::kUnavailable);
  deps_.run_next();
  ASSERT_EQ(here_.size(), 1u);
  EXPECT_EQ(here_[0].origin, std::nullopt);
  here_[0].reply->send(net::Response::json("rows"));
  EXPECT_EQ(text_of(*reply), "rows");
}

TEST_F(LeaderProxyTest, AReadAtAnOldLeaderIsGivenUp) {
  deps_.leads(kSecond);
  const auto reply = read();
  deps_.leads(kThird);
  proxy_.leader_changed();
  EXPECT_TRUE(deps_.sent_[0].is_given_up);
}

TEST_F(LeaderProxyTest, AReadIsNotRepeatedForLongerThanItsClientWaits) {
  deps_.leads(kSecond);
  const auto reply = read(2s);
  clock_.advance(500ms);
  deps_.fail(Code::kUnavailable, "connection refused");
  deps_.run_next();
  // The rest of the two seconds, over one connection.
  EXPECT_EQ(deps_.sent_.back().timeout, 1500ms);
  clock_.advance(1500ms);
  deps_.fail(Code::kUnknown, "i/o timeout");
  EXPECT_EQ(text_of(*reply), "i/o timeout\n");
  EXPECT_TRUE(deps_.waiting_.empty());
}

TEST_F(LeaderProxyTest, AReadIsRepeatedForALimitedTime) {
  deps_.leads(kSecond);
  const auto reply = read(30s);
  deps_.fail(Code::kUnavailable, "connection refused");
  clock_.advance(5s);
  deps_.run_next();
  EXPECT_EQ(deps_.sent_.back().timeout, 50ms);
  deps_.fail(Code::kUnavailable, "connection refused");
  EXPECT_EQ(text_of(*reply), "connection refused\n");
}

TEST_F(LeaderProxyTest, FailedReadReturnsLastError) {
  deps_.leads(kSecond);
  const auto reply = read();
  deps_.fail(Code::kUnknown, "connection reset");
  deps_.run_next();
  deps_.fail(Code::kDeadline, "context deadline exceeded");
  EXPECT_EQ(text_of(*reply), "context deadline exceeded\n");
}

TEST_F(LeaderProxyTest, ALeaderIsExpectedIfThereWasOneRecently) {
  EXPECT_TRUE(proxy_.expects_leader());  // the others may have one when this node starts
  clock_.advance(5s);
  EXPECT_FALSE(proxy_.expects_leader());
  deps_.leads(kSecond);
  proxy_.leader_changed();
  EXPECT_TRUE(proxy_.expects_leader());
  deps_.no_node_leads();
  proxy_.leader_changed();
  clock_.advance(4999ms);
  proxy_.leader_changed();  // an election failed: still the same loss
  EXPECT_TRUE(proxy_.expects_leader());
  clock_.advance(1ms);
  EXPECT_FALSE(proxy_.expects_leader());
  deps_.leads(kThird);
  EXPECT_TRUE(proxy_.expects_leader());
  deps_.no_node_leads();
  EXPECT_TRUE(proxy_.expects_leader());  // before leader_changed()
}

TEST_F(LeaderProxyTest, ForwardedRequestsAndRetriesAreCounted) {
  constexpr auto kWrites = RequestKind::kExecute;
  constexpr auto kReads = RequestKind::kQuery;
  const auto early = read();
  EXPECT_EQ(counters_.forwarded[kReads], 0u);
  deps_.leads(kSecond);
  deps_.run_next();
  EXPECT_EQ(counters_.forwarded[kReads], 1u);
  deps_.fail(Code::kUnknown);
  deps_.run_next();
  deps_.answer("rows");
  EXPECT_EQ(counters_.forwarded[kReads], 1u);
  EXPECT_EQ(counters_.retries[kReads], 1u);
  EXPECT_EQ(counters_.failed[kReads], 0u);
  const auto reply = write("a");
  deps_.fail(Code::kDiskFull);
  EXPECT_EQ(counters_.forwarded[kWrites], 1u);
  EXPECT_EQ(counters_.retries[kWrites], 0u);
  EXPECT_EQ(counters_.failed[kWrites], 1u);
}

TEST_F(LeaderProxyTest, StopReturnsReasonToClients) {
  deps_.leads(kSecond);
  const auto lost = write("a");
  deps_.fail(Code::kUnavailable);  // about to be retried
  const auto sent = write("b");
  proxy_.end_after(10s);
  auto end = std::move(deps_.waiting_.back());
  deps_.waiting_.pop_back();
  EXPECT_EQ(end.first, 10s);
  end.second();
  EXPECT_TRUE(deps_.sent_.back().is_given_up);
  deps_.fail(Code::kUnknown, "given up");
  EXPECT_EQ(text_of(*sent), "given up\n");
  deps_.run_next();
  EXPECT_EQ(text_of(*lost), "the node stops\n");
}

TEST_F(LeaderProxyTest, ClosedNodeAnswersAtOnce) {
  deps_.leads(kSecond);
  const auto reply = write("a");
  deps_.is_open_ = false;
  deps_.fail(Code::kUnavailable, "the client is closed");
  EXPECT_EQ(text_of(*reply), "the client is closed\n");
  EXPECT_EQ(numbers_.kept(), 0u);
}

}  // namespace
}  // namespace rqlite::forwarding
