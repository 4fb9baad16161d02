// The bound on requests in flight to the leader.
#include <memory>
#include <string>
#include <vector>

#include "forwarding/leader_proxy_fixture.h"

namespace rqlite::forwarding {
namespace {

using namespace std::chrono_literals;

TEST_F(LeaderProxyTest, TheNumberOfRequestsInFlightIsLimited) {
  deps_.leads(kSecond);
  std::vector<std::shared_ptr<FakeReply>> replies;
  for (std::size_t i = 0; i <= kAtOnce; i++) replies.push_back(write("a"));
  EXPECT_EQ(deps_.sent_.size(), kAtOnce);
  deps_.answer("done");
  while (deps_.sent_.size() == kAtOnce) deps_.run_next();
  EXPECT_EQ(deps_.sent_.size(), kAtOnce + 1);
  EXPECT_EQ(text_of(*replies.back()), "no answer");
  deps_.answer("done");
  EXPECT_EQ(text_of(*replies.back()), "done");
}

TEST_F(LeaderProxyTest, ARequestThatWaitsTooLongForAPermitFails) {
  deps_.leads(kSecond);
  std::vector<std::shared_ptr<FakeReply>> replies;
  for (std::size_t i = 0; i <= kAtOnce; i++) replies.push_back(write("a"));
  clock_.advance(30s);
  deps_.run_next();
  EXPECT_EQ(text_of(*replies.back()), "too many requests are on their way to the leader\n");
  EXPECT_EQ(counters_.failed[RequestKind::kExecute], 0u);
}

TEST_F(LeaderProxyTest, TimeSpentWaitingForAPermitCounts) {
  deps_.leads(kSecond);
  std::vector<std::shared_ptr<FakeReply>> replies;
  for (std::size_t i = 0; i <= kAtOnce; i++) replies.push_back(read());
  EXPECT_EQ(deps_.sent_.back().timeout, 30s);
  clock_.advance(20s);
  deps_.answer("done");
  while (deps_.sent_.size() == kAtOnce) deps_.run_next();
  EXPECT_EQ(deps_.sent_.back().timeout, 10s);
}

TEST_F(LeaderProxyTest, AWriteAndItsOutcomeHaveTwiceTheTimeout) {
  deps_.leads(kSecond);
  const auto reply = write("a");
  clock_.advance(30s);
  deps_.fail(Code::kUnknown);
  deps_.run_next();
  clock_.advance(20s);
  deps_.fail(Code::kNotLeader);
  EXPECT_EQ(text_of(*reply), "why\n");
  const auto another = write("b");
  clock_.advance(28s);
  deps_.fail(Code::kUnavailable);
  clock_.advance(4s);
  deps_.run_next();
  EXPECT_EQ(deps_.sent_.back().timeout, 28s);
}

TEST_F(LeaderProxyTest, RequestsInFlightComeFirstAtTheNextLeader) {
  deps_.leads(kSecond);
  std::vector<std::shared_ptr<FakeReply>> replies;
  for (std::size_t i = 0; i <= kAtOnce; i++) replies.push_back(write("a"));
  deps_.no_node_leads();
  proxy_.leader_changed();
  deps_.fail(Code::kUnknown);
  deps_.leads(kThird);
  clock_.advance(1s);
  while (deps_.sent_.size() == kAtOnce) deps_.run_next();
  EXPECT_EQ(deps_.sent_.back().origin->number, kAtOnce);
  // The others may wait for it until their timeout.
  clock_.advance(20s);
  for (int i = 0; i < 10; i++) deps_.run_next();
  EXPECT_EQ(text_of(*replies.back()), "no answer");
  deps_.answer("done");
  while (deps_.sent_.size() == kAtOnce + 1) deps_.run_next();
  EXPECT_EQ(deps_.sent_.back().origin->number, kAtOnce + 1);
  EXPECT_EQ(deps_.sent_.back().timeout, 30s);
}

TEST_F(LeaderProxyTest, RequestWithoutLeaderNeedsNoPermit) {
  deps_.leads(kSecond);
  std::vector<std::shared_ptr<FakeReply>> replies;
  for (std::size_t i = 0; i <= kAtOnce; i++) replies.push_back(write("a"));
  deps_.no_node_leads();
  proxy_.leader_changed();
  replies.push_back(write("b"));
  clock_.advance(5s);
  while (!deps_.waiting_.empty()) deps_.run_next();
  EXPECT_EQ(text_of(*replies[kAtOnce]), "leader not found\n");
  EXPECT_EQ(text_of(*replies.back()), "leader not found\n");
  EXPECT_EQ(deps_.sent_.size(), kAtOnce);
}

TEST_F(LeaderProxyTest, EachLeaderGivesNewTimeToThoseWhoWaitForAPermit) {
  deps_.leads(kSecond);
  for (std::size_t i = 0; i < kAtOnce; i++) (void)write("a");
  const auto waits = write("b");
  for (const raft::RaftId next : {kThird, kSecond}) {
    deps_.no_node_leads();
    proxy_.leader_changed();
    deps_.leads(next);
    while (!deps_.waiting_.empty() && deps_.waiting_.front().first < 100ms) deps_.run_next();
    clock_.advance(6s);
  }
  EXPECT_EQ(text_of(*waits), "no answer");
}

TEST_F(LeaderProxyTest, StopReleasesRequestsWaitingForPermit) {
  deps_.leads(kSecond);
  for (std::size_t i = 0; i < kAtOnce; i++) (void)write("a");
  const auto waits = write("b");
  proxy_.end_after(10s);
  deps_.waiting_.back().second();
  EXPECT_EQ(text_of(*waits), "the node stops\n");
}

TEST_F(LeaderProxyTest, ReadsDelayNeitherWritesNorOperators) {
  deps_.leads(kSecond);
  std::vector<std::shared_ptr<FakeReply>> reads;
  for (std::size_t i = 0; i <= kAtOnce; i++) reads.push_back(read());
  EXPECT_EQ(deps_.sent_.size(), kAtOnce);
  const auto reply = write("a");
  EXPECT_EQ(deps_.sent_.back().body, "a");
  const auto removal = remove_node();
  EXPECT_EQ(deps_.sent_.back().body, "r");
}

}  // namespace
}  // namespace rqlite::forwarding
