// Whole nodes in this process, on real files and ports. The sanitizers give these tests their
// force.
#include "rqlited/node.h"

#include <arpa/inet.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstddef>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "common/base/check.h"
#include "fakes/temporary_folder.h"
#include "rqlited/flags/options.h"
#include "storage/snapshot/database_files.h"

namespace rqlite::rqlited {
namespace {

using ::testing::HasSubstr;

// A port of this test, which refuses all connections and which no server can bind.
class ClosedPort {
 public:
  ClosedPort() : socket_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof address;
    auto* const generic = reinterpret_cast<sockaddr*>(&address);
    CHECK(::bind(socket_, generic, size) == 0 && ::getsockname(socket_, generic, &size) == 0);
    address_ = "127.0.0.1:" + std::to_string(ntohs(address.sin_port));
  }
  ~ClosedPort() { ::close(socket_); }
  ClosedPort(const ClosedPort&) = delete;
  ClosedPort& operator=(const ClosedPort&) = delete;

  [[nodiscard]] const std::string& address() const { return address_; }

 private:
  const int socket_;
  std::string address_;
};

bool is_never_wanted() { return false; }

class NodeTest : public ::testing::Test {
 protected:
  // The options of a node with every service on.
  Options options(const std::vector<std::string>& more = {}) {
    const std::string backups = R"({"type": "file", "interval": "1h", "timestamp": true, )"
                                R"("history": "1s", "sub": {"dir": ")" +
                                path("backups") + R"(", "name": "db"}})";
    std::vector<std::string> arguments{
        "-node-id=n1",
        "-http-addr=127.0.0.1:0",
        "-raft-addr=127.0.0.2:0",
        "-raft-heartbeat-timeout=100ms",
        "-raft-election-timeout=100ms",
        "-raft-leader-lease-timeout=100ms",
        "-auth=" + write("users.json", R"([{"username": "*", "perms": ["all"]}])"),
        "-auto-backup=" + write("backups.json", backups),
        "-cdc-config=http://" + closed_.address(),
        "-otlp-endpoint=" + closed_.address(),
        "-otlp-insecure",
        "-history=1h"};
    arguments.insert(arguments.end(), more.begin(), more.end());
    arguments.push_back(path("data"));
    const CommandLine line = parse_command_line(arguments, "");
    EXPECT_TRUE(line.run) << line.output;
    return line.options;
  }

  [[nodiscard]] std::string path(const std::string& name) const {
    return folder_.path() + "/" + name;
  }
  std::string write(const std::string& name, const std::string& content) {
    std::ofstream(path(name)) << content;
    return path(name);
  }

  void expect_failure(const std::vector<std::string>& arguments, const std::string& text) {
    Node node(options(arguments));
    EXPECT_THAT(node.start(is_never_wanted).text(), HasSubstr(text));
    EXPECT_TRUE(node.stop(false));
  }

  TemporaryFolder folder_{"node"};
  ClosedPort closed_;
};

// Each node also proves that the one before has released the data directory.
TEST_F(NodeTest, StopsAfterAnyStepOfItsStart) {
  const std::size_t all = Node(options()).steps_of_start(is_never_wanted).size();
  for (std::size_t count = 0; count <= all; count++) {
    Node node(options());
    const std::vector<Node::Step> steps = node.steps_of_start(is_never_wanted);
    for (std::size_t i = 0; i < count; i++) {
      ASSERT_EQ(steps[i]().text(), "") << "step " << i << " of " << count;
    }
    EXPECT_TRUE(node.stop(true)) << count;
  }
}

TEST_F(NodeTest, DestructorStopsANodeThatRuns) {
  for (int start = 0; start < 2; start++) {
    EXPECT_EQ(Node(options()).start(is_never_wanted).text(), "");
  }
}

TEST_F(NodeTest, StopsAfterAStepThatFailsHalfway) {
  expect_failure({"-auth-jwt-key-file=" + write("key", "no key")}, "-auth-jwt-key-file");
  expect_failure({"-raft-addr=" + closed_.address()}, "failed to listen");
  expect_failure({"-http-addr=" + closed_.address()}, "failed to start HTTP server");
  expect_failure({"-auto-restore=" + write("restore.json", "{")}, "auto-restore");
  expect_failure({"-join=" + closed_.address(), "-join-attempts=1"}, "failed to join cluster");
  const std::string numbers = snapshot::DatabaseFiles(path("data")).queue_numbers();
  std::filesystem::remove(numbers);
  std::filesystem::create_directory(numbers);
  expect_failure({}, "failed to open store");
}

}  // namespace
}  // namespace rqlite::rqlited
