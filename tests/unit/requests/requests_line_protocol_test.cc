// A protocol beside HTTP, on the leader and on a follower.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <memory>
#include <string>
#include <thread>

#include "cluster/peer/peer_protocol.h"
#include "cluster/port/cluster.h"
#include "common/base/clock.h"
#include "common/base/file_system.h"
#include "common/net/client.h"
#include "fakes/fake_headers.h"
#include "fakes/fake_reply.h"
#include "fakes/temporary_folder.h"
#include "requests/line_protocol.h"
#include "storage/command/request.h"
#include "storage/replica/members/identity.h"
#include "storage/replica/store.h"
#include "storage/replica/store_options.h"
#include "storage/sqlite/maintenance.h"

namespace rqlite::requests {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;
using ::testing::StartsWith;

int connect_to(std::uint16_t port) {
  const int client = socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  address.sin_port = htons(port);
  return connect(client, reinterpret_cast<sockaddr*>(&address), sizeof address) == 0 ? client : -1;
}

std::uint16_t free_port() {
  const int listener = socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof address;
  auto* generic = reinterpret_cast<sockaddr*>(&address);
  CHECK(bind(listener, generic, size) == 0 && getsockname(listener, generic, &size) == 0);
  close(listener);
  return ntohs(address.sin_port);
}

class NoClientRequests final : public net::Handler {
  void handle(net::Request, std::shared_ptr<net::Reply> reply) override {
    reply->send(net::Response::bare(404));
  }
};

// A member with a store and a port for other members, in this process.
class Member {
 public:
  Member(const std::string& name, bool founds) {
    const snapshot::DatabaseFiles paths(folder_.path());
    CHECK(posix_file_system().make_directories(paths.raft()).ok());
    port::Cluster::Options options;
    options.raft_id = *replica::read_or_make_raft_id(posix_file_system(), paths);
    options.node_id = name;
    options.release = {.level_max = command::kLevelMax, .sqlite = sqlite::library_source()};
    options.port.host = "127.0.0.1";
    options.port.port = std::to_string(free_port());
    options.raft_address = "127.0.0.1:" + options.port.port;
    auto listening = port::Cluster::listen(options, no_clients_, clock_);
    CHECK(listening.ok());
    cluster_ = std::move(*listening);
    CHECK(cluster_->read_vote({}, posix_file_system(), paths.founding()).ok());

    replica::Store::Options store;
    store.directory = folder_.path();
    store.node_id = name;
    store.raft_address = options.raft_address;
    store.founds = founds;
    store.transport = &cluster_->transport();
    store.on_failure = [](const Status& why) { ADD_FAILURE() << why.text(); };
    store.on_status = [this](const raft::Core::Status&) { cluster_->on_status(); };
    store.on_members = [this](const std::string& id, const std::string& secret,
                              const replica::Membership& members) {
      cluster_->on_members(id, secret, members);
    };
    auto opened = replica::Store::open(std::move(store), posix_file_system(), clock_);
    CHECK(opened.ok());
    store_ = std::move(*opened);
    CHECK(cluster_->starts()
              .begin(posix_file_system(), paths.raft() + "/starts", store_->member().cluster_id(),
                     {1, {}})
              .ok());
    cluster_->open(*store_, 1);
    requests_ = std::make_unique<Requests>(store_->database(), store_->member(),
                                           cluster_->forwarder(), clock_);
    peer::Routes routes;
    requests_->add_routes(routes);
    cluster_->serve(std::move(routes));
    protocol_ = std::make_unique<LineProtocol>(*requests_);
  }
  ~Member() {
    protocol_.reset();
    cluster_->close();
    store_->close(0s);
    cluster_->join();
  }
  Member(const Member&) = delete;
  Member& operator=(const Member&) = delete;

  void let_in(Member& other) {
    other.cluster_->expect_cluster(store_->member().cluster_id(), false);
    const peer::JoinRequest request{.identity = other.cluster_->identity(),
                                    .raft_address = other.cluster_->options().raft_address,
                                    .cluster_id = {}};
    std::promise<membership::MembersService::Joined> joined;
    cluster_->members().join(request, [&](const auto& result) { joined.set_value(result); });
    const auto result = joined.get_future().get();
    ASSERT_NE(result.outcome, membership::MembersService::Joined::Decision::kRefused)
        << result.text;
  }
  // A new leader takes writes before it has applied its log, but no reads.
  void wait_until_it_leads() {
    while (!store_->database().may_write().ok() || !store_->member().is_ready())
      std::this_thread::yield();
  }
  [[nodiscard]] replica::Store& store() { return *store_; }
  [[nodiscard]] Requests& requests() { return *requests_; }
  [[nodiscard]] std::string pass() {
    const net::HeaderFields headers = cluster_->headers();
    return std::string(net::find_field(headers, peer::kClusterHeader).value_or(""));
  }

  // The response of the port for other members to a write that this member forwarded, with `pass`.
  net::ClientResponse forward(const std::string& sql, const std::string& pass) {
    const command::Origin origin{store_->member().raft_id().value(), 100, 1, 1};
    net::Call call{.address = cluster_->options().raft_address,
                   .method = "POST",
                   .target = std::string(peer::kRequestPath) + "?level=1",
                   .headers = {{std::string(peer::kClusterHeader), pass},
                               {std::string(peer::kOriginHeader), peer::to_text(origin)}}};
    command::RequestBuilder(call.body, {.unified = true}).begin_statement(sql);
    std::promise<net::CallResult> answered;
    net::Client client({});
    client.fetch(std::move(call), 1 << 20,
                 [&](net::CallResult result) { answered.set_value(std::move(result)); });
    const net::CallResult result = answered.get_future().get();
    client.close();
    CHECK(result.response.ok());
    return *result.response;
  }

  // The response to one line.
  std::string ask(const std::string& sql) {
    const int client = connect_to(protocol_->port());
    CHECK(client >= 0);
    CHECK(send(client, (sql + "\n").data(), sql.size() + 1, 0) > 0);
    std::string response;
    char piece[4096];
    while (!response.ends_with("\n\n")) {
      const ssize_t got = read(client, piece, sizeof piece);
      if (got <= 0) break;
      response.append(piece, static_cast<std::size_t>(got));
    }
    close(client);
    return response;
  }

 private:
  const SystemClock clock_;
  const TemporaryFolder folder_{"member"};
  NoClientRequests no_clients_;
  std::unique_ptr<port::Cluster> cluster_;
  std::unique_ptr<replica::Store> store_;
  std::unique_ptr<Requests> requests_;
  std::unique_ptr<LineProtocol> protocol_;
};

TEST(LineProtocolTest, AnyNodeAnswersReadsAndWrites) {
  Member leader("a", true);
  leader.wait_until_it_leads();
  EXPECT_EQ(leader.ask("CREATE TABLE t(a, b)"), "changed 0\n\n");
  EXPECT_EQ(leader.ask("INSERT INTO t VALUES(1, 'one'), (2, 'two')"), "changed 2\n\n");
  EXPECT_EQ(leader.ask("SELECT * FROM t"), "1|one\n2|two\n\n");

  Member follower("b", false);
  leader.let_in(follower);
  while (!follower.store().member().is_ready()) std::this_thread::yield();
  EXPECT_EQ(follower.ask("INSERT INTO t VALUES(3, 'three')"), "changed 1\n\n");
  EXPECT_EQ(follower.ask("SELECT count(*) FROM t"), "3\n\n");
  EXPECT_EQ(leader.ask("SELECT b FROM t WHERE a = 3"), "three\n\n");
  EXPECT_THAT(follower.ask("SELECT * FROM missing"), StartsWith("error: no such table"));
  EXPECT_THAT(follower.ask("ATTACH 'x' AS y"), HasSubstr("disallowed attach"));
}

TEST(LineProtocolTest, LeaderRefusesTwoRequestsInOneMessage) {
  Member leader("a", true);
  leader.wait_until_it_leads();
  Bytes batch;
  for (int i = 0; i < 2; i++) command::RequestBuilder(batch, {}).begin_statement("SELECT 1");
  FakeHeaders headers;
  headers.fields = {
      {std::string(peer::kOriginHeader),
       peer::to_text(command::Origin{.member = 1, .epoch = 1, .number = 1, .answered_below = 1})}};
  net::Request request;
  request.parameters = *net::Parameters::parse("level=1");
  request.headers = &headers;
  request.body = batch;
  const auto reply = std::make_shared<FakeReply>();
  peer::Routes routes;
  leader.requests().add_routes(routes);
  routes.find(peer::kRequestPath)->handle(request, reply);
  ASSERT_TRUE(reply->response_);
  EXPECT_THAT(reply->response_->body, HasSubstr("the request cannot be read"));
}

TEST(LineProtocolTest, LeaderAppliesARepeatedWriteOnce) {
  Member leader("a", true);
  leader.wait_until_it_leads();
  EXPECT_EQ(leader.ask("CREATE TABLE t(a)"), "changed 0\n\n");
  for (int copy = 0; copy < 2; copy++) {
    EXPECT_EQ(leader.forward("INSERT INTO t VALUES(1)", leader.pass()).status, 200);
  }
  EXPECT_EQ(leader.ask("SELECT count(*) FROM t"), "1\n\n");
}

TEST(LineProtocolTest, LeaderRefusesAWriteWithoutTheSecret) {
  Member leader("a", true);
  leader.wait_until_it_leads();
  EXPECT_THAT(leader.forward("CREATE TABLE t(a)", leader.store().member().cluster_id()).body,
              HasSubstr("does not show the secret"));
  EXPECT_EQ(leader.ask("SELECT count(*) FROM sqlite_schema"), "0\n\n");
}

}  // namespace
}  // namespace rqlite::requests
