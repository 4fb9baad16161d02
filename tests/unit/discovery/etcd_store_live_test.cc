// Tests the store with a real etcd, which scripts/setup installs.

#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>
#include <memory>
#include <string>

#include "cluster/discovery/config.h"
#include "cluster/discovery/kv_discovery.h"
#include "common/base/file_system.h"
#include "common/base/thread.h"
#include "common/net/client.h"
#include "discovery/daemon.h"
#include "fakes/temporary_folder.h"

namespace rqlite::discovery {
namespace {

class EtcdLiveTest : public testing::Test {
 protected:
  void SetUp() override {
    const std::string etcd = Daemon::find({"/usr/bin/etcd", "/usr/sbin/etcd"});
    if (etcd.empty()) GTEST_SKIP() << "etcd is not installed: scripts/setup test installs it";
    address_ = "127.0.0.1:" + std::to_string(free_port());
    const std::string client = "http://" + address_;
    const std::string peer = "http://127.0.0.1:" + std::to_string(free_port());
    std::vector<std::string> command{etcd,
                                     "--data-dir",
                                     directory_ + "/data",
                                     "--listen-client-urls",
                                     client,
                                     "--advertise-client-urls",
                                     client,
                                     "--listen-peer-urls",
                                     peer,
                                     "--initial-advertise-peer-urls",
                                     peer,
                                     "--initial-cluster",
                                     "default=" + peer};
    for (std::string& flag : more_flags()) command.push_back(std::move(flag));
    server_ = std::make_unique<Daemon>(command);
    access_ = open("");
    view_ = access_->view(stop_.get_token());
    ASSERT_TRUE(server_->await([this] { return store().get("none").ok(); }));
  }
  void TearDown() override { server_.reset(); }

  // More flags for the server.
  virtual std::vector<std::string> more_flags() { return {}; }

  std::unique_ptr<StoreAccess> open(const std::string& more) {
    const std::string config = R"({"endpoints":["127.0.0.1:1",")" + address_ + "\"]" + more + "}";
    return *StoreAccess::open(DiscoMode::kEtcd, config, process_environment(), posix_file_system());
  }
  KeyValueStore& store() { return view_->store(); }
  // Sends an administrative request.
  Bytes post(const std::string& path, const std::string& body, const std::string& token = "") {
    net::Call call;
    call.address = address_;
    call.method = "POST";
    call.target = path;
    call.body = body;
    if (!token.empty()) call.headers.emplace_back("Authorization", token);
    const net::CallResult result = client_.fetch(call, 1 << 20);
    if (!result.response.ok()) {
      ADD_FAILURE() << path << ": " << result.response.error().text();
      return {};
    }
    EXPECT_EQ(result.response->status, 200) << path << ": " << result.response->body;
    return result.response->body;
  }
  void let_only_users_in() {
    post("/v3/auth/user/add", R"({"name":"root","password":"secret"})");
    post("/v3/auth/user/grant", R"({"user":"root","role":"root"})");
    post("/v3/auth/enable", "{}");
  }
  // A token for root, the administrator once authentication is on.
  std::string token() {
    std::string token;
    const Bytes answer = post("/v3/auth/authenticate", R"({"name":"root","password":"secret"})");
    EXPECT_TRUE(ConfigObject::parse(answer)->read("token", token).ok());
    return token;
  }

  SystemClock clock_;
  const TemporaryFolder temporary_{"etcd"};
  const std::string directory_ = temporary_.path();
  std::string address_;
  std::unique_ptr<Daemon> server_;
  std::stop_source stop_;
  std::unique_ptr<StoreAccess> access_;
  std::unique_ptr<StoreAccess::View> view_;
  net::Client client_{{}};
};

TEST_F(EtcdLiveTest, StoresAndReturnsValues) {
  EXPECT_EQ(*store().get("rqlite/leader"), std::nullopt);
  EXPECT_TRUE(*store().create_if_absent("rqlite/leader", R"({"id":"1"})"));
  EXPECT_FALSE(*store().create_if_absent("rqlite/leader", "other"));
  EXPECT_EQ(*store().get("rqlite/leader"), R"({"id":"1"})");
  EXPECT_TRUE(store().put("rqlite/leader", "new").ok());
  EXPECT_EQ(*store().get("rqlite/leader"), "new");
  EXPECT_EQ(*store().get("other/leader"), std::nullopt);
}

TEST_F(EtcdLiveTest, ConcurrentCreationsHaveOneWinner) {
  std::atomic<int> winners = 0;
  {
    std::vector<Thread> threads;
    for (int i = 0; i < 8; i++) {
      threads.emplace_back("creator", [&, i] {
        const auto view = access_->view(stop_.get_token());
        const Result<bool> won = view->store().create_if_absent("race", std::to_string(i));
        if (won.ok() && *won) winners++;
      });
    }
  }
  EXPECT_EQ(winners, 1);
}

TEST_F(EtcdLiveTest, ValidUserIsAccepted) {
  let_only_users_in();
  EXPECT_FALSE(store().put("k", "v").ok());

  const auto access = open(R"(,"username":"root","password":"secret")");
  const auto view = access->view(stop_.get_token());
  const Status status = view->store().put("k", "v");
  EXPECT_TRUE(status.ok()) << status.text();
  EXPECT_EQ(*view->store().get("k"), "v");

  const auto wrong = open(R"(,"username":"root","password":"guess")");
  const std::string error = wrong->view(stop_.get_token())->store().put("k", "v").text();
  EXPECT_NE(error.find("authentication of root: "), std::string::npos) << error;
}

// A JWT is valid only until any user changes.
class EtcdWithJwtTest : public EtcdLiveTest {
 protected:
  std::vector<std::string> more_flags() override {
    const std::string key = directory_ + "/key";
    std::ofstream(key) << "a secret of the server";
    return {"--auth-token", "jwt,priv-key=" + key + ",sign-method=HS256"};
  }
};

TEST_F(EtcdWithJwtTest, ValidUserIsAcceptedAfterChangesOfOtherUsers) {
  const auto access = open(R"(,"username":"root","password":"secret")");
  const auto view = access->view(stop_.get_token());
  const auto expect_good = [&](const char* when) {
    const Status status = view->store().put("k", when);
    EXPECT_TRUE(status.ok()) << when << ": " << status.text();
  };
  expect_good("authentication is off");
  let_only_users_in();
  expect_good("it was turned on");
  post("/v3/auth/user/add", R"({"name":"another","password":"x"})", token());
  expect_good("another user came");
  post("/v3/auth/disable", "{}", token());
  expect_good("it was turned off");
}

}  // namespace
}  // namespace rqlite::discovery
