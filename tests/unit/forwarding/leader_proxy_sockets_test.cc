// Retries at one leader, over real connections.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "cluster/forwarding/leader_proxy.h"
#include "cluster/forwarding/relay.h"
#include "fakes/fake_clock.h"
#include "fakes/fake_headers.h"
#include "forwarding/client_reply.h"
#include "net/raw_peer.h"
#include "peer/raft_ids.h"

namespace rqlite::forwarding {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;
using ::testing::StartsWith;

// One node leads, and no other is looked for after a failure.
class LeaderProxySocketsTest : public ::testing::Test, private LeaderProxy::Dependencies {
 protected:
  LeaderProxySocketsTest() {
    original_.method = "POST";
    original_.path = "/db/execute";
    original_.headers = &headers_;
  }
  ~LeaderProxySocketsTest() override {
    client_.close();
    relay_.join();
  }

  // Forwards the request, and returns the client's side.
  std::shared_ptr<ClientReply> begin(const std::string& address) {
    address_ = address;
    auto reply = std::make_shared<ClientReply>();
    proxy_.forward(RequestKind::kExecute, terms_,
                   std::make_unique<HttpRequest>(
                       relay_, HttpRequest::Parts{.request = original_,
                                                  .body = nullptr,
                                                  .reply = reply,
                                                  .run_here = nullptr,
                                                  .on_failure = [](const Status& why) {
                                                    return net::Response::text(599, why.text());
                                                  }}));
    return reply;
  }
  net::Response forward(const std::string& address) { return begin(address)->take(); }
  [[nodiscard]] int retries() const { return static_cast<int>(counters_.retries.sum()); }

  FakeHeaders headers_;
  net::Request original_;
  RetryPolicy::Terms terms_{.repeat = Repeat::kOnce};
  FakeClock clock_;
  Counters counters_;
  raft::RaftId leader_ = kSecond;

 private:
  std::optional<replica::Leader> leader() override {
    return replica::Leader{leader_, {"", address_, true}, false};
  }

  std::string address_;
  dedup::OriginNumbers numbers_{kSelf, 7};

 protected:
  LeaderProxy proxy_{*this, client_, numbers_, counters_, clock_, {.retry = {.patience = 0s}}};
  net::Client client_{net::Client::Options()};
  Relay relay_{client_, [] { return net::HeaderFields(); }, 1};
};

constexpr const char* kOk = "HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\ndone";

TEST_F(LeaderProxySocketsTest, ANodeThatCannotBeReachedIsTriedAgainOverANewConnection) {
  const net::Response response = forward("127.0.0.1:1");
  EXPECT_EQ(response.status, 599);
  EXPECT_THAT(response.body, HasSubstr("127.0.0.1:1"));
  EXPECT_EQ(retries(), 1);
  EXPECT_EQ(client_.report()[0].fresh, 1u);
}

TEST_F(LeaderProxySocketsTest, ClientsMayAskForMoreAttempts) {
  terms_.attempts = 4;
  EXPECT_EQ(forward("127.0.0.1:1").status, 599);
  EXPECT_EQ(retries(), 4);
  EXPECT_EQ(client_.report()[0].dials, 5u);
  EXPECT_EQ(client_.report()[0].fresh, 1u);
}

TEST_F(LeaderProxySocketsTest, ARequestThatMayHaveArrivedIsNotSentAgain) {
  const net::RawPeer peer;
  terms_.attempts = 4;
  const auto reply = begin(peer.address());
  {
    const net::RawConnection connection = peer.accept();
    EXPECT_THAT(connection.read_until("\r\n\r\n"),
                StartsWith("POST /peer/2/forward/db/execute HTTP/1.1\r\n"));
  }
  EXPECT_EQ(reply->take().status, 599);
  EXPECT_EQ(retries(), 0);
}

TEST_F(LeaderProxySocketsTest, ReadThatMayHaveArrivedIsSentAgain) {
  const net::RawPeer peer;
  terms_.repeat = Repeat::kRead;
  const auto reply = begin(peer.address());
  {
    const net::RawConnection connection = peer.accept();
    (void)connection.read_until("\r\n\r\n");
  }
  const net::RawConnection again = peer.accept();
  (void)again.read_until("\r\n\r\n");
  again.send(kOk);
  EXPECT_EQ(reply->take().body, "done");
  EXPECT_EQ(retries(), 1);
}

TEST_F(LeaderProxySocketsTest, ANodeThatHasRestartedIsReachedAtOnce) {
  const net::RawPeer peer;
  auto reply = begin(peer.address());
  {
    const net::RawConnection connection = peer.accept();
    (void)connection.read_until("\r\n\r\n");
    connection.send(kOk);
    EXPECT_EQ(reply->take().body, "done");
  }
  // The kept connection is dead, and nothing was sent over it.
  reply = begin(peer.address());
  const net::RawConnection fresh = peer.accept();
  (void)fresh.read_until("\r\n\r\n");
  fresh.send(kOk);
  EXPECT_EQ(reply->take().body, "done");
}

TEST_F(LeaderProxySocketsTest, ASilentNodeCostsTheTimeout) {
  const net::RawPeer peer;
  terms_.timeout = 1ms;
  const net::Response response = forward(peer.address());
  EXPECT_EQ(response.status, 599);
  EXPECT_THAT(response.body, HasSubstr("i/o timeout"));
  EXPECT_EQ(retries(), 0);
}

TEST_F(LeaderProxySocketsTest, ARepetitionHasOnlyTheTimeThatIsLeft) {
  const net::RawPeer peer;
  terms_.timeout = 1h + 20ms;
  terms_.repeat = Repeat::kRead;
  const auto reply = begin(peer.address());
  {
    const net::RawConnection connection = peer.accept();
    (void)connection.read_until("\r\n\r\n");
    clock_.advance(1h);
  }
  const net::RawConnection silent = peer.accept();
  EXPECT_THAT(reply->take().body, HasSubstr("i/o timeout"));
  EXPECT_EQ(retries(), 1);
}

TEST_F(LeaderProxySocketsTest, ARequestWhoseClientHasGivenUpIsNotSentAgain) {
  const net::RawPeer peer;
  terms_.timeout = 2h;
  terms_.within = 1h;
  terms_.repeat = Repeat::kRead;
  const auto reply = begin(peer.address());
  {
    const net::RawConnection connection = peer.accept();
    (void)connection.read_until("\r\n\r\n");
    clock_.advance(1h);
  }
  EXPECT_EQ(reply->take().status, 599);
  EXPECT_EQ(retries(), 0);
}

TEST_F(LeaderProxySocketsTest, ARequestToAnOldLeaderIsNotSentAgain) {
  const net::RawPeer peer;
  terms_.repeat = Repeat::kRead;
  terms_.attempts = 100;
  const auto reply = begin(peer.address());
  const net::RawConnection connection = peer.accept();
  (void)connection.read_until("\r\n\r\n");
  leader_ = kThird;
  proxy_.leader_changed();
  EXPECT_EQ(reply->take().status, 599);
  EXPECT_EQ(retries(), 0);
}

}  // namespace
}  // namespace rqlite::forwarding
