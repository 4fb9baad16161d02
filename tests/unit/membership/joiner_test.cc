#include "cluster/membership/joiner.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "fakes/fake_clock.h"
#include "fakes/fake_sleeper.h"
#include "peer/peer_stand_in.h"

namespace rqlite::membership {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;
using ::testing::SizeIs;
using JoinOutcome = Joiner::Result::Kind;

// Answers with the responses in order, then repeats the last one.
peer::PeerStandIn::Answer answers(std::vector<net::Response> responses) {
  auto left = std::make_shared<std::vector<net::Response>>(std::move(responses));
  return [left](const peer::PeerStandIn::Asked&, const std::shared_ptr<net::Reply>& reply) {
    reply->send(left->front());
    if (left->size() > 1) left->erase(left->begin());
  };
}

net::Response replies(int status, std::string text = "") {
  return {status, net::kTextType, {}, std::move(text)};
}

net::Response removed(const std::string& cluster) {
  net::Response response = replies(410, "removed");
  response.headers.emplace_back(peer::kClusterHeader, cluster);
  return response;
}

class JoinerTest : public ::testing::Test {
 protected:
  JoinerTest() {
    options_.stop_is_wanted = [this] { return stop_.load(); };
  }
  ~JoinerTest() override { client_.close(); }

  Joiner joiner() {
    return Joiner(client_, sleeper_, options_, [this] {
      made_++;
      return peer::JoinRequest{{raft::RaftId(7), "seven"}, "host:7", false, cluster_};
    });
  }
  Joiner::Result ask(const peer::PeerStandIn& peer) { return joiner().ask(peer.address()); }

  std::atomic<bool> stop_ = false;
  std::atomic<int> made_ = 0;
  std::string cluster_;  // its present or former cluster
  Joiner::Options options_;
  FakeClock clock_;
  FakeSleeper sleeper_{clock_};
  net::Client client_{net::Client::Options()};
};

// One address.

TEST_F(JoinerTest, SendsIdentityAndCredentials) {
  peer::PeerStandIn peer(answers({replies(200)}));
  options_.login = {{"Authorization", "Basic abc"}};
  const Joiner::Result result = ask(peer);
  EXPECT_EQ(result.outcome, JoinOutcome::kJoined);
  EXPECT_EQ(result.address, peer.address());
  ASSERT_THAT(peer.asked(), SizeIs(1));
  const peer::PeerStandIn::Asked asked = peer.asked()[0];
  EXPECT_EQ(asked.method + " " + asked.target, "POST /peer/2/join");
  EXPECT_EQ(asked.header("Authorization"), "Basic abc");
  const auto request = peer::decode_join_request(asked.body);
  ASSERT_TRUE(request.has_value());
  EXPECT_EQ(request->identity.node_id, "seven");
  EXPECT_FALSE(request->wants_vote);
}

TEST_F(JoinerTest, RepeatsUpdatedRequestUntilCaughtUp) {
  const peer::PeerStandIn peer(answers({replies(202), replies(202), replies(200)}));
  EXPECT_EQ(ask(peer).outcome, JoinOutcome::kJoined);
  EXPECT_EQ(made_, 3);
}

TEST_F(JoinerTest, RepeatedRequestIsMarkedAsRepetition) {
  peer::PeerStandIn peer(answers({replies(202), replies(202), replies(200)}));
  EXPECT_EQ(ask(peer).outcome, JoinOutcome::kJoined);
  std::vector<bool> again;
  for (const auto& each : peer.asked())
    again.push_back(peer::decode_join_request(each.body)->asks_again);
  EXPECT_EQ(again, (std::vector{false, true, true}));
}

TEST_F(JoinerTest, ReportsClusterThatAcceptsIt) {
  std::vector<std::string> heard;
  options_.heard_of = [&heard](const std::string& id, bool lets_in) {
    heard.push_back(id + (lets_in ? " lets in" : ""));
  };
  net::Response wait = replies(202);
  wait.headers.emplace_back(peer::kClusterHeader, "theirs");
  net::Response none = replies(421);
  none.headers.emplace_back(peer::kClusterHeader, "theirs");
  const peer::PeerStandIn peer(answers({wait, none}));
  EXPECT_EQ(ask(peer).outcome, JoinOutcome::kFailed);
  EXPECT_EQ(heard, (std::vector<std::string>{"theirs lets in", "theirs"}));
}

TEST_F(JoinerTest, FollowsRedirectToLeader) {
  peer::PeerStandIn leader(answers({replies(200)}));
  peer::PeerStandIn follower(answers({replies(421, leader.address())}));
  const Joiner::Result result = ask(follower);
  EXPECT_EQ(result.outcome, JoinOutcome::kJoined);
  EXPECT_EQ(result.address, follower.address());
  EXPECT_THAT(leader.asked(), SizeIs(1));
}

TEST_F(JoinerTest, FollowsAtMostTenRedirects) {
  peer::PeerStandIn peer;
  peer.answer(answers({replies(421, peer.address())}));
  const Joiner::Result result = ask(peer);
  EXPECT_EQ(result.outcome, JoinOutcome::kFailed);
  EXPECT_EQ(result.text, "max redirects exceeded");
  EXPECT_THAT(peer.asked(), SizeIs(10));
}

TEST_F(JoinerTest, AcceptanceResetsRedirectCount) {
  peer::PeerStandIn peer;
  std::vector<net::Response> responses(9, replies(421, peer.address()));
  responses.push_back(replies(202));
  responses.insert(responses.end(), 9, replies(421, peer.address()));
  responses.push_back(replies(200));
  peer.answer(answers(std::move(responses)));
  EXPECT_EQ(ask(peer).outcome, JoinOutcome::kJoined);
  EXPECT_GT(sleeper_.elapsed(), 0s);
}

TEST_F(JoinerTest, FailsWithoutLeader) {
  const peer::PeerStandIn peer(answers({replies(421)}));
  EXPECT_EQ(ask(peer).outcome, JoinOutcome::kFailed);
  EXPECT_EQ(ask(peer).text, "no leader");
}

TEST_F(JoinerTest, ReturnsReasonOfRefusal) {
  const peer::PeerStandIn refusing(answers({replies(409, "node ID seven is in use")}));
  EXPECT_EQ(ask(refusing).outcome, JoinOutcome::kFailed);
  EXPECT_EQ(ask(refusing).text, "node ID seven is in use");
  const peer::PeerStandIn closed(answers({replies(503, "store not open")}));
  EXPECT_EQ(ask(closed).text, "store not open");
  const peer::PeerStandIn polite(answers({replies(503, "store not open\n")}));
  EXPECT_EQ(ask(polite).text, "store not open");
  const peer::PeerStandIn strict(answers({replies(401, "unauthorized")}));
  EXPECT_EQ(ask(strict).text, "unauthorized (did you forget to set -join-as?)");
}

TEST_F(JoinerTest, RemovedNodeIsTold) {
  const peer::PeerStandIn peer(answers({removed("mine")}));
  cluster_ = "mine";
  EXPECT_EQ(ask(peer).outcome, JoinOutcome::kRemoved);
  EXPECT_EQ(ask(peer).text, "removed");
}

TEST_F(JoinerTest, OnlyItsOwnClusterCanRemoveANode) {
  const peer::PeerStandIn peer(answers({removed("another"), replies(410, "removed"), removed("")}));
  cluster_ = "mine";
  for (int i = 0; i < 2; i++) EXPECT_EQ(ask(peer).text, "another cluster says: removed");
  cluster_ = "";
  EXPECT_EQ(ask(peer).outcome, JoinOutcome::kFailed);
}

TEST_F(JoinerTest, NodeWithoutDataCanBeRemoved) {
  const peer::PeerStandIn peer(answers({replies(202), removed("mine")}));
  EXPECT_EQ(ask(peer).outcome, JoinOutcome::kRemoved);
}

TEST_F(JoinerTest, UnreachableAddressIsNamed) {
  const Joiner::Result result = joiner().ask("127.0.0.1:1");
  EXPECT_EQ(result.outcome, JoinOutcome::kFailed);
  EXPECT_THAT(result.text, HasSubstr("127.0.0.1:1"));
}

TEST_F(JoinerTest, UnresponsiveNodeFailsAtTimeout) {
  const peer::PeerStandIn peer;  // never answers
  options_.timeout = 1ms;
  EXPECT_EQ(ask(peer).outcome, JoinOutcome::kFailed);
}

// Rounds.

TEST_F(JoinerTest, RoundAsksNodesInOrderUntilOneAccepts) {
  peer::PeerStandIn first(answers({replies(503, "store not open")}));
  peer::PeerStandIn second(answers({replies(200)}));
  peer::PeerStandIn third(answers({replies(200)}));
  const Joiner::Result result =
      joiner().join_once({first.address(), second.address(), third.address()});
  EXPECT_EQ(result.outcome, JoinOutcome::kJoined);
  EXPECT_EQ(result.address, second.address());
  EXPECT_THAT(first.asked(), SizeIs(1));
  EXPECT_THAT(third.asked(), SizeIs(0));
}

TEST_F(JoinerTest, NumberOfRoundsIsLimited) {
  peer::PeerStandIn peer(answers({replies(421)}));
  options_.attempts = 3;
  const Joiner::Result result = joiner().join({peer.address()});
  EXPECT_EQ(result.outcome, JoinOutcome::kFailed);
  EXPECT_EQ(result.text, "failed to join cluster");
  EXPECT_THAT(peer.asked(), SizeIs(3));
  EXPECT_EQ(sleeper_.elapsed(), 2 * options_.interval);
}

TEST_F(JoinerTest, LaterRoundCanSucceed) {
  peer::PeerStandIn peer(answers({replies(421), replies(421), replies(200)}));
  EXPECT_EQ(joiner().join({peer.address()}).outcome, JoinOutcome::kJoined);
  EXPECT_THAT(peer.asked(), SizeIs(3));
}

TEST_F(JoinerTest, RemovalEndsRounds) {
  peer::PeerStandIn peer(answers({removed("mine")}));
  cluster_ = "mine";
  EXPECT_EQ(joiner().join({peer.address(), peer.address()}).outcome, JoinOutcome::kRemoved);
  EXPECT_THAT(peer.asked(), SizeIs(1));
}

TEST_F(JoinerTest, MemberOfClusterWithLeaderIsDone) {
  peer::PeerStandIn peer(answers({replies(421)}));
  int asked = 0;
  options_.takes_part = [&asked] { return ++asked == 3; };
  EXPECT_EQ(joiner().join({"127.0.0.1:1", peer.address()}).outcome, JoinOutcome::kJoined);
  EXPECT_THAT(peer.asked(), SizeIs(1));
  EXPECT_EQ(sleeper_.elapsed(), options_.interval);
}

TEST_F(JoinerTest, MemberAcceptsItsRemoval) {
  const peer::PeerStandIn peer(answers({removed("mine")}));
  cluster_ = "mine";
  options_.takes_part = [] { return true; };
  EXPECT_EQ(joiner().join({peer.address()}).outcome, JoinOutcome::kRemoved);
}

// Stopping.

TEST_F(JoinerTest, StopCancelsWaitForNextRound) {
  peer::PeerStandIn peer;
  peer.answer([this](const peer::PeerStandIn::Asked&, const std::shared_ptr<net::Reply>& reply) {
    stop_ = true;
    reply->send(replies(421));
  });
  options_.interval = 1h;
  const Joiner::Result result = joiner().join({peer.address()});
  EXPECT_EQ(result.outcome, JoinOutcome::kStopped);
  EXPECT_EQ(result.text, "join operation canceled");
}

TEST_F(JoinerTest, StopCancelsWaitForCatchingUp) {
  peer::PeerStandIn peer;
  peer.answer([this](const peer::PeerStandIn::Asked&, const std::shared_ptr<net::Reply>& reply) {
    stop_ = true;
    reply->send(replies(202));
  });
  EXPECT_EQ(ask(peer).outcome, JoinOutcome::kStopped);
}

TEST_F(JoinerTest, WakeUpForStopEndsRounds) {
  peer::PeerStandIn peer(answers({replies(421)}));
  sleeper_.stop_at(options_.interval);
  EXPECT_EQ(joiner().join({peer.address()}).outcome, JoinOutcome::kStopped);
  EXPECT_THAT(peer.asked(), SizeIs(1));
}

}  // namespace
}  // namespace rqlite::membership
