#include "cluster/forwarding/leader_batch_sink.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/peer/peer_protocol.h"
#include "peer/peer_stand_in.h"
#include "peer/raft_ids.h"

namespace rqlite::forwarding {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;
using ::testing::StartsWith;

constexpr raft::RaftId kOtherNode(2);
constexpr raft::RaftId kNext(3);
constexpr std::string_view kNoLeader = "no leader: leader not found";

// This node's log, which accepts and records every write.
class FakeLog final : public LeaderBatchSink::Log {
 public:
  std::optional<replica::Leader> leader() override {
    std::optional<replica::Leader> leader = leader_;
    if (next_leader_) leader_ = std::exchange(next_leader_, std::nullopt);
    return leader;
  }
  std::optional<replica::Leader> heir() override { return heir_; }
  void pass_over(raft::RaftId heir) override { passed_over_.set_value(heir); }
  std::string pass() override { return "mine"; }
  raft::RaftId raft_id() override { return kSelf; }
  void write(Bytes batch, const command::StreamPlace& place,
             std::unique_ptr<replica::WriteCallback> callback) override {
    written_.push_back(batch + " " + std::to_string(place.epoch) + " " +
                       std::to_string(place.first));
    callback->applied(raft::Index(3), {});
  }
  void confirm(raft::Index index, std::unique_ptr<replica::WriteCallback> callback) override {
    callback->applied(index, {});
  }
  void listen(replica::BatchListener* listener) override { listener_ = listener; }

  std::optional<replica::Leader> leader_;
  std::optional<replica::Leader> heir_;
  std::promise<raft::RaftId> passed_over_;      // once
  std::optional<replica::Leader> next_leader_;  // after the next call of leader()
  std::vector<std::string> written_;
  replica::BatchListener* listener_ = nullptr;
};

// The result of a batch: "applied at 3, 1 results", or the code and text of a failure.
class ToldOfWrite final : public replica::WriteCallback {
 public:
  explicit ToldOfWrite(std::shared_ptr<std::promise<std::string>> to) : to_(std::move(to)) {}
  void applied(raft::Index index, std::vector<command::RequestResult> results) override {
    to_->set_value("applied at " + index.to_string() + ", " + std::to_string(results.size()) +
                   " results");
  }
  void failed(const Status& why) override {
    const auto name = [&] {
      switch (why.code()) {
        case Code::kNoLeader:
          return "no leader: ";
        case Code::kNotLeader:
          return "not leader: ";
        case Code::kUnavailable:
          return "unavailable: ";
        case Code::kUnknown:
          return "unknown: ";
        case Code::kDiskFull:
          return "disk full: ";
        default:
          return "another code: ";
      }
    };
    to_->set_value(name() + why.text());
  }

 private:
  const std::shared_ptr<std::promise<std::string>> to_;
};

class LeaderBatchSinkTest : public testing::Test {
 protected:
  ~LeaderBatchSinkTest() override { client_.close(); }

  void leads(const std::string& address) { log_.leader_ = {kOtherNode, {"other", address}, false}; }
  std::future<std::string> begin_write() {
    auto told = std::make_shared<std::promise<std::string>>();
    std::future<std::string> what = told->get_future();
    target_.write("batch", {kSelf.value(), 7, 42}, std::make_unique<ToldOfWrite>(told));
    return what;
  }
  // Blocks until there is a result.
  std::string write() { return begin_write().get(); }
  // Repeats that until there is a node to send it to.
  std::string write_to_heir() {
    while (true) {
      if (std::string told = write(); told != kNoLeader) return told;
    }
  }
  std::string confirm() {
    auto told = std::make_shared<std::promise<std::string>>();
    std::future<std::string> what = told->get_future();
    target_.confirm(raft::Index(5), std::make_unique<ToldOfWrite>(told));
    return what.get();
  }
  // The same with a leader that gives this response.
  std::string write_to(net::Response response) {
    peer::PeerStandIn peer(
        [&](const peer::PeerStandIn::Asked&, const std::shared_ptr<net::Reply>& reply) {
          reply->send(response);
        });
    leads(peer.address());
    return write();
  }

  FakeLog log_;
  net::Client client_{net::Client::Options()};
  LeaderBatchSink target_{log_, client_};
};

net::Response answers_with(Bytes body) { return {200, net::kTextType, {}, std::move(body)}; }

TEST_F(LeaderBatchSinkTest, BatchWithoutLeaderFails) {
  EXPECT_EQ(write(), "no leader: leader not found");
  EXPECT_THAT(log_.written_, IsEmpty());
}

TEST_F(LeaderBatchSinkTest, LeaderWritesBatchToOwnLog) {
  log_.leader_ = {kSelf, {"self", "nowhere"}, true};
  EXPECT_EQ(write(), "applied at 3, 0 results");
  EXPECT_THAT(log_.written_, testing::ElementsAre("batch 7 42"));
}

TEST_F(LeaderBatchSinkTest, ForwardedBatchNamesOriginAndPosition) {
  peer::BatchResults results;
  results.index = raft::Index(9);
  results.results.resize(2);
  peer::PeerStandIn peer(
      [&](const peer::PeerStandIn::Asked&, const std::shared_ptr<net::Reply>& reply) {
        reply->send(answers_with(encode(results)));
      });
  leads(peer.address());
  EXPECT_EQ(write(), "applied at 9, 2 results");
  ASSERT_THAT(peer.asked(), SizeIs(1));
  const peer::PeerStandIn::Asked asked = peer.asked()[0];
  EXPECT_EQ(asked.method + " " + asked.target,
            "POST /peer/2/batch?epoch=7&first=42&local_errors=1");
  EXPECT_EQ(asked.body, "batch");
  EXPECT_EQ(asked.header(peer::kClusterHeader), "mine");
  EXPECT_EQ(asked.header(peer::kFromHeader), peer::to_text(kSelf));
  EXPECT_EQ(asked.header(peer::kToHeader), peer::to_text(kOtherNode));
  EXPECT_THAT(log_.written_, IsEmpty());
}

TEST_F(LeaderBatchSinkTest, FailureOfLeaderIsReturned) {
  EXPECT_EQ(write_to(peer::failure({Code::kNotLeader, "not leader"})), "not leader: not leader");
  EXPECT_EQ(write_to(peer::failure({Code::kDiskFull, "no space"})), "disk full: no space");
  EXPECT_EQ(write_to(peer::failure({Code::kUnknown, "leadership lost"})),
            "unknown: leadership lost");
}

TEST_F(LeaderBatchSinkTest, FailureOfOtherNodeAtLeaderAddressIsRetried) {
  EXPECT_EQ(write_to(peer::failure({Code::kInvalid, "this node is of no cluster yet"})),
            "not leader: another node answers at the leader's address: this node is of no cluster "
            "yet");
}

// The next four differ in whether the batch may have been applied. The queue sends it again in any
// case, but one with an unknown outcome keeps its place until that is known.

TEST_F(LeaderBatchSinkTest, UnsentBatchIsUnavailable) {
  leads("127.0.0.1:1");
  EXPECT_THAT(write(), StartsWith("unavailable: "));
  EXPECT_THAT(write(), HasSubstr("127.0.0.1:1"));
}

TEST_F(LeaderBatchSinkTest, UnansweredBatchIsUnknown) {
  peer::PeerStandIn peer;
  peer.answer([this](const peer::PeerStandIn::Asked&, const std::shared_ptr<net::Reply>&) {
    client_.close();
  });
  leads(peer.address());
  EXPECT_THAT(write(), StartsWith("unknown: "));
}

TEST_F(LeaderBatchSinkTest, InvalidAnswerIsUnknown) {
  EXPECT_EQ(write_to(answers_with("\xff")), "unknown: the leader's answer cannot be read");
}

// For instance from a node that drops the request as it stops.
TEST_F(LeaderBatchSinkTest, AnswerWithoutReasonIsUnknown) {
  EXPECT_EQ(write_to({503, net::kTextType, {}, "shutting down"}),
            "unknown: unexpected answer 503 of another node: shutting down");
}

TEST_F(LeaderBatchSinkTest, LeaderIsAskedForAppliedIndex) {
  EXPECT_EQ(confirm(), "no leader: leader not found");
  log_.leader_ = {kSelf, {"self", "nowhere"}, true};
  EXPECT_EQ(confirm(), "applied at 5, 0 results");
  peer::PeerStandIn peer(
      [&](const peer::PeerStandIn::Asked&, const std::shared_ptr<net::Reply>& reply) {
        reply->send(answers_with(encode(peer::BatchResults{raft::Index(5), {}})));
      });
  leads(peer.address());
  EXPECT_EQ(confirm(), "applied at 5, 0 results");
  ASSERT_THAT(peer.asked(), SizeIs(1));
  const peer::PeerStandIn::Asked asked = peer.asked()[0];
  EXPECT_EQ(asked.method + " " + asked.target, "GET /peer/2/applied?index=5");
  EXPECT_EQ(asked.header(peer::kClusterHeader), "mine");
  EXPECT_EQ(asked.header(peer::kToHeader), peer::to_text(kOtherNode));
  peer.answer([](const peer::PeerStandIn::Asked&, const std::shared_ptr<net::Reply>& reply) {
    reply->send(peer::failure({Code::kUnavailable, "not yet"}));
  });
  EXPECT_EQ(confirm(), "unavailable: not yet");
}

TEST_F(LeaderBatchSinkTest, LeaderChangeCancelsCall) {
  peer::PeerStandIn silent;
  leads(silent.address());
  std::future<std::string> told = begin_write();
  silent.wait_until_asked(1);
  target_.leader_changed();  // the same leader
  log_.leader_.reset();
  target_.leader_changed();  // it may be elected again
  EXPECT_EQ(told.wait_for(0s), std::future_status::timeout);
  log_.leader_ = {kNext, {"next", "nowhere"}, false};
  target_.leader_changed();
  EXPECT_THAT(told.get(), StartsWith("unknown: "));
}

TEST_F(LeaderBatchSinkTest, LeaderChangeDuringSendCancelsCall) {
  peer::PeerStandIn silent;
  leads(silent.address());
  log_.next_leader_ = {kNext, {"next", "nowhere"}, false};
  EXPECT_THAT(write(), testing::AnyOf(StartsWith("unknown: "), StartsWith("unavailable: ")));
}

TEST_F(LeaderBatchSinkTest, NothingIsSentAfterClose) {
  peer::PeerStandIn peer;
  leads(peer.address());
  client_.close();
  EXPECT_THAT(write(), StartsWith("unavailable: "));
  EXPECT_THAT(peer.asked(), IsEmpty());
}

TEST_F(LeaderBatchSinkTest, OwnLogReportsAppliedBatches) {
  class Listener final : public replica::BatchListener {
    void on_stream_applied(std::uint64_t, std::uint64_t, raft::Index,
                           std::vector<command::RequestResult>) override {}
  } listener;
  target_.listen(&listener);
  EXPECT_EQ(log_.listener_, &listener);
  target_.listen(nullptr);
  EXPECT_EQ(log_.listener_, nullptr);
}

// After its removal.

TEST_F(LeaderBatchSinkTest, RemovedNodeSendsBatchToRemainingMember) {
  peer::PeerStandIn member;
  member.answer([](const peer::PeerStandIn::Asked&, const std::shared_ptr<net::Reply>& reply) {
    reply->send(answers_with(encode(peer::BatchResults{raft::Index(3), {}})));
  });
  EXPECT_EQ(write(), kNoLeader);
  log_.heir_ = {kOtherNode, {"other", member.address()}, false};
  EXPECT_EQ(write_to_heir(), "applied at 3, 0 results");
  EXPECT_EQ(write(), "applied at 3, 0 results");
  ASSERT_THAT(member.asked(), SizeIs(3));
  EXPECT_EQ(member.asked()[0].target, "/peer/2/applied?index=0");
}

// Whatever the answer, the batch has not been sent, and a stop can report that.
TEST_F(LeaderBatchSinkTest, BatchIsNotSentBeforeMemberIsKnownToLead) {
  peer::PeerStandIn silent;
  log_.heir_ = {kOtherNode, {"other", silent.address()}, false};
  EXPECT_EQ(write(), kNoLeader);
  silent.wait_until_asked(1);
  EXPECT_EQ(write(), kNoLeader);
  EXPECT_THAT(silent.asked(), SizeIs(1));
}

TEST_F(LeaderBatchSinkTest, MemberThatDoesNotLeadIsSkipped) {
  const peer::PeerStandIn member(
      [](const peer::PeerStandIn::Asked&, const std::shared_ptr<net::Reply>& reply) {
        reply->send(peer::failure({Code::kNotLeader, "not leader"}));
      });
  log_.heir_ = {kOtherNode, {"other", member.address()}, false};
  EXPECT_EQ(write(), kNoLeader);
  EXPECT_EQ(log_.passed_over_.get_future().get(), kOtherNode);
}

TEST_F(LeaderBatchSinkTest, LeaderThatRefusesIsNotSkipped) {
  peer::PeerStandIn member;
  member.answer(
      [](const peer::PeerStandIn::Asked& asked, const std::shared_ptr<net::Reply>& reply) {
        if (asked.method == "POST")
          return reply->send(peer::failure({Code::kUnavailable, "too early"}));
        reply->send(answers_with(encode(peer::BatchResults{raft::Index(0), {}})));
      });
  log_.heir_ = {kOtherNode, {"other", member.address()}, false};
  EXPECT_EQ(write_to_heir(), "unavailable: too early");
  // The sink asks again whether it still leads.
  EXPECT_EQ(write_to_heir(), "unavailable: too early");
  EXPECT_THAT(member.asked(), SizeIs(4));
  EXPECT_EQ(log_.passed_over_.get_future().wait_for(0s), std::future_status::timeout);
}

}  // namespace
}  // namespace rqlite::forwarding
