#include "cluster/forwarding/relay.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <deque>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "cluster/peer/peer_protocol.h"
#include "fakes/fake_clock.h"
#include "fakes/fake_headers.h"
#include "forwarding/client_reply.h"
#include "net/raw_peer.h"
#include "peer/peer_stand_in.h"

namespace rqlite::forwarding {
namespace {

using namespace std::chrono_literals;
using ::testing::SizeIs;
using ::testing::StartsWith;

// The request that the copies belong to. Its client hears of a failure as status 599.
class FakeRequest final : public RelayedRequest {
 public:
  explicit FakeRequest(std::shared_ptr<net::Reply> reply) : reply_(std::move(reply)) {}

  void failed(const Failure& failure) override {
    failure_ = failure;
    reply_->send(net::Response::text(599, failure.why.text()));
  }
  bool is_in_doubt() override { return is_in_doubt_; }
  Permit take_permit() override {
    permits_taken_++;
    return std::exchange(permit_, nullptr);
  }

  const std::shared_ptr<net::Reply> reply_;
  Failure failure_;  // valid once the client has its response
  std::atomic<bool> is_in_doubt_ = false;
  std::atomic<int> permits_taken_ = 0;
  Permit permit_;
};

class RelayTest : public ::testing::Test {
 protected:
  RelayTest() {
    original_.method = "POST";
    original_.path = "/db/execute";
    original_.headers = &headers_;
  }
  ~RelayTest() override {
    client_.close();
    relay_.join();
  }

  // Sends the request, and returns the client's side.
  std::shared_ptr<ClientReply> begin(const std::string& address, bool pauses = false) {
    auto reply = std::make_shared<ClientReply>();
    reply->pause(pauses);
    const bool is_in_doubt = request_ && request_->is_in_doubt_;
    request_ = std::make_shared<FakeRequest>(reply);
    request_->is_in_doubt_ = is_in_doubt;
    handle_ = relay_.send(address, original_, body_, {origin_, timeout_}, reply, request_);
    return reply;
  }
  net::Response send(const std::string& address) { return begin(address)->take(); }
  static std::string field(const net::Response& response, std::string_view name) {
    for (const auto& [key, value] : response.headers) {
      if (key == name) return value;
    }
    return "";
  }

  FakeHeaders headers_;
  net::Request original_;
  std::optional<command::Origin> origin_;
  std::shared_ptr<net::BodySource> body_;
  Nanos timeout_ = 30s;
  std::shared_ptr<FakeRequest> request_;  // the last one
  net::Client client_{net::Client::Options()};
  Relay relay_{client_, [] { return net::HeaderFields{{"Rqlite-Cluster", "the cluster"}}; }, 1};
  net::CallHandle handle_;
};

// Requests and responses.

TEST_F(RelayTest, ARequestArrivesUnchanged) {
  peer::PeerStandIn peer(
      [](const peer::PeerStandIn::Asked&, const std::shared_ptr<net::Reply>& reply) {
        reply->send(net::Response::json("{}"));
      });
  original_.path = "/db/ex ecute/\xc3\xa4?";
  original_.raw_query = "timings&q=%41+b";
  original_.body = "[\"SELECT 1\"]";
  headers_.fields = {{"Authorization", "Basic abc"}, {"Content-Type", "application/json"},
                     {"Idempotency-Key", "key"},     {"Accept", "a"},
                     {"Accept-Encoding", "gzip"},    {"Cookie", "secret"},
                     {"Connection", "close"},        {"Rqlite-Cluster", "another"}};
  origin_ = {.member = 1, .epoch = 2, .number = 3, .answered_below = 3};
  const net::Response response = send(peer.address());
  EXPECT_EQ(response.status, 200);
  ASSERT_THAT(peer.asked(), SizeIs(1));
  const peer::PeerStandIn::Asked asked = peer.asked()[0];
  EXPECT_EQ(asked.method, "POST");
  EXPECT_EQ(asked.target, "/peer/2/forward/db/ex ecute/\xc3\xa4??timings&q=%41+b");
  EXPECT_EQ(asked.body, "[\"SELECT 1\"]");
  EXPECT_EQ(asked.header("Authorization"), "Basic abc");
  EXPECT_EQ(asked.header("Content-Type"), "application/json");
  EXPECT_EQ(asked.header("Idempotency-Key"), "key");
  EXPECT_EQ(asked.header("Accept"), "a");
  EXPECT_EQ(asked.header("Accept-Encoding"), "gzip");
  EXPECT_EQ(asked.header("Cookie"), "");
  EXPECT_EQ(asked.header("Rqlite-Cluster"), "the cluster");
  EXPECT_EQ(asked.header("Rqlite-Origin"), peer::to_text(*origin_));
}

TEST_F(RelayTest, AResponseComesBackUnchanged) {
  const peer::PeerStandIn peer(
      [](const peer::PeerStandIn::Asked&, const std::shared_ptr<net::Reply>& reply) {
        net::Response response{401, net::kTextType, {}, "remote Execute not authorized"};
        response.headers.emplace_back("X-Rqlite-Served-By", "host:4002");
        response.headers.emplace_back("Retry-After", "1");
        response.headers.emplace_back("Set-Cookie", "no");
        reply->send(response);
      });
  const net::Response response = send(peer.address());
  EXPECT_EQ(response.status, 401);
  EXPECT_EQ(response.body, "remote Execute not authorized");
  EXPECT_EQ(field(response, "X-Rqlite-Served-By"), "host:4002");
  EXPECT_EQ(field(response, "Retry-After"), "1");
  EXPECT_EQ(field(response, "Content-Type"), net::kTextType);
  EXPECT_EQ(field(response, "Set-Cookie"), "");
}

TEST_F(RelayTest, ALargeResponseIsStreamed) {
  const Bytes large(3'000'000, 'x');
  const peer::PeerStandIn peer(
      [&large](const peer::PeerStandIn::Asked&, const std::shared_ptr<net::Reply>& reply) {
        reply->send(net::Response{200, net::kTextType, {}, large});
      });
  EXPECT_EQ(send(peer.address()).body, large);
}

// The length of a text backup is not known in advance, and it may be as large.
TEST_F(RelayTest, AClientMayTakeABackupOfAnyFormAsSlowlyAsItLikes) {
  const Bytes large(1'000'000, 'x');
  const std::string file = "Content-Length: 1000000\r\n\r\n" + large;
  const std::string text = "Transfer-Encoding: chunked\r\n\r\nf4240\r\n" + large + "\r\n0\r\n\r\n";
  for (const auto& [path, rest, is_patient] : {std::tuple("/db/backup", &file, true),
                                               {"/db/backup", &text, true},
                                               {"/db/query", &text, false}}) {
    original_.path = path;
    const net::RawPeer peer;
    const auto reply = begin(peer.address());
    const net::RawConnection connection = peer.accept();
    (void)connection.read_until("\r\n\r\n");
    connection.send("HTTP/1.1 200 OK\r\n" + *rest);
    const net::Response response = reply->take();
    EXPECT_EQ(response.body, large);
    EXPECT_EQ(response.is_patient, is_patient) << path;
  }
}

TEST_F(RelayTest, ALargeResponseThatBreaksOffIsCutShort) {
  const net::RawPeer peer;
  const auto reply = begin(peer.address());
  {
    const net::RawConnection connection = peer.accept();
    (void)connection.read_until("\r\n\r\n");
    connection.send("HTTP/1.1 200 OK\r\nContent-Length: 9000000\r\n\r\n" + Bytes(1'000'000, 'x'));
  }
  EXPECT_EQ(reply->take().body, Bytes(1'000'000, 'x') + "<cut>");
}

// These tests have room for one.
TEST_F(RelayTest, FurtherLargeResponsesKeepThePermitsOfTheirRequests) {
  const Bytes large(3'000'000, 'x');
  const peer::PeerStandIn peer(
      [&large](const peer::PeerStandIn::Asked&, const std::shared_ptr<net::Reply>& reply) {
        reply->send(net::Response{200, net::kTextType, {}, large});
      });
  std::vector<std::shared_ptr<ClientReply>> slow;
  std::vector<std::shared_ptr<FakeRequest>> requests;
  for (int i = 0; i < 2; i++) {
    slow.push_back(begin(peer.address(), true));
    slow.back()->wait_until_begun();
    requests.push_back(request_);
  }
  for (const auto& each : slow) {
    each->pause(false);
    EXPECT_EQ(each->take().body, large);
  }
  EXPECT_EQ(requests[0]->permits_taken_ + requests[1]->permits_taken_, 1);
}

TEST_F(RelayTest, AFailureOfTheOtherNodeIsNoResponse) {
  peer::PeerStandIn peer(
      [](const peer::PeerStandIn::Asked&, const std::shared_ptr<net::Reply>& reply) {
        reply->send(peer::failure({Code::kInvalid, "this node is of another cluster"}));
      });
  const net::Response response = send(peer.address());
  EXPECT_EQ(response.status, 599);
  EXPECT_EQ(response.body,
            "another node answers at the leader's address: this node is of another cluster\n");
  EXPECT_THAT(peer.asked(), SizeIs(1));
}

TEST_F(RelayTest, ARefusalIsNoResponseToACopyThatMayHaveBeenExecuted) {
  peer::PeerStandIn peer(
      [](const peer::PeerStandIn::Asked& asked, const std::shared_ptr<net::Reply>& reply) {
        const int status = asked.body == "refused" ? 503 : asked.body == "wrong" ? 400 : 200;
        reply->send(net::Response::text(status, asked.body));
      });
  original_.body = "refused";
  EXPECT_EQ(send(peer.address()).status, 503);
  request_->is_in_doubt_ = true;
  const net::Response response = send(peer.address());
  EXPECT_EQ(response.status, 599);
  EXPECT_EQ(response.body, "refused\n");
  EXPECT_EQ(request_->failure_.why.code(), Code::kUnavailable);
  original_.body = "done";
  EXPECT_EQ(send(peer.address()).status, 200);
  original_.body = "wrong";  // the same for every copy
  EXPECT_EQ(send(peer.address()).status, 400);
}

TEST_F(RelayTest, AHandleMayOutliveTheCall) {
  peer::PeerStandIn peer(
      [](const peer::PeerStandIn::Asked&, const std::shared_ptr<net::Reply>& reply) {
        reply->send(net::Response::bare(204));
      });
  EXPECT_EQ(send(peer.address()).status, 204);
  handle_.give_up();
  EXPECT_THAT(peer.asked(), SizeIs(1));
}

// Requests with an unknown outcome.

constexpr std::size_t kMuch = 100 << 20;  // more than fits into a socket's buffers

// Supplies this many bytes.
class Source final : public net::BodySource {
 public:
  explicit Source(std::size_t size) : left_(size) {}
  void next(Then then) override {
    const std::size_t size = std::min<std::size_t>(left_, 64 << 10);
    left_ -= size;
    then(Bytes(size, 'x'));
  }

 private:
  std::size_t left_;
};

TEST_F(RelayTest, AnIncompleteRequestIsNotExecuted) {
  const net::RawPeer peer;
  for (const bool comes_in_pieces : {true, false}) {
    original_.body = comes_in_pieces ? Bytes() : Bytes(kMuch, 'x');
    body_ = comes_in_pieces ? std::make_shared<Source>(kMuch) : nullptr;
    const auto reply = begin(peer.address());
    net::RawConnection connection = peer.accept();
    (void)connection.read_until("\r\n\r\n");
    connection.reset();
    EXPECT_THAT(reply->take().body, StartsWith("not all of the request was sent: "));
    EXPECT_EQ(request_->failure_.why.code(), Code::kUnavailable);
    EXPECT_TRUE(request_->failure_.lost_connection);
    EXPECT_TRUE(request_->failure_.sent);
  }
}

TEST_F(RelayTest, TheOutcomeOfACompleteRequestIsUnknown) {
  const net::RawPeer peer;
  for (const bool comes_in_pieces : {true, false}) {
    original_.body = comes_in_pieces ? "" : "[0\r\n\r\n";
    body_ = comes_in_pieces ? std::make_shared<Source>(100'000) : nullptr;
    const auto reply = begin(peer.address());
    net::RawConnection connection = peer.accept();
    (void)connection.read_until("0\r\n\r\n");
    connection.close();
    EXPECT_THAT(reply->take().body, StartsWith("read tcp "));
    EXPECT_EQ(request_->failure_.why.code(), Code::kUnknown);
    EXPECT_TRUE(request_->failure_.lost_connection);
    EXPECT_TRUE(request_->failure_.sent);
  }
}

TEST_F(RelayTest, ARequestThatNoNodeAcceptsIsNotExecuted) {
  (void)send("127.0.0.1:1");
  EXPECT_FALSE(request_->failure_.sent);
  EXPECT_EQ(request_->failure_.why.code(), Code::kUnavailable);
}

TEST_F(RelayTest, RelayTimeoutIsNotReportedAsStatementTimeout) {
  const net::RawPeer peer;
  timeout_ = 50ms;
  (void)send(peer.address());
  EXPECT_EQ(request_->failure_.why.code(), Code::kUnknown);
  original_.body = Bytes(kMuch, 'x');
  EXPECT_THAT(send(peer.address()).body, StartsWith("not all of the request was sent: "));
  EXPECT_EQ(request_->failure_.why.code(), Code::kUnavailable);
}

// Its first copy may be in the log, and only the origin keeps it from being applied twice.
TEST_F(RelayTest, WriteThatRunsHereAfterAllKeepsItsOrigin) {
  const command::Origin origin{.member = 3, .epoch = 7, .number = 5, .answered_below = 2};
  std::string ran_as;
  const auto run_here = [&](const net::Request&, const std::shared_ptr<net::Reply>&,
                            const std::optional<command::Origin>& as,
                            const ClientRequest::OnFailure&) {
    if (as) ran_as = peer::to_text(*as);
  };
  HttpRequest request(relay_, {original_, nullptr, std::make_shared<ClientReply>(), run_here, {}});
  request.run_here(origin, [](const Status&) {});
  EXPECT_EQ(ran_as, peer::to_text(origin));
}

}  // namespace
}  // namespace rqlite::forwarding
