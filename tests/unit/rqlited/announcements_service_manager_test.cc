#include <gtest/gtest.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <string>

#include "rqlited/start/announcements.h"

namespace rqlite::rqlited {
namespace {

// A service manager that listens at `path`, which begins with a zero byte if it is abstract.
class Manager {
 public:
  explicit Manager(const std::string& path) : descriptor_(::socket(AF_UNIX, SOCK_DGRAM, 0)) {
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    std::copy(path.begin(), path.end(), address.sun_path);
    const auto length = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + path.size());
    EXPECT_EQ(::bind(descriptor_, reinterpret_cast<const sockaddr*>(&address), length), 0);
  }
  ~Manager() { ::close(descriptor_); }

  // The next message; empty: none.
  std::string heard() const {
    char text[100];
    const ssize_t got = ::recv(descriptor_, text, sizeof text, MSG_DONTWAIT);
    return got < 0 ? "" : std::string(text, static_cast<std::size_t>(got));
  }

 private:
  const int descriptor_;
};

const std::string kName = "rqlited-test-" + std::to_string(::getpid());

TEST(ServiceManagerTest, HearsTheStateAtAPath) {
  const std::string path = ::testing::TempDir() + kName;
  const Manager manager(path);
  EXPECT_TRUE(notify_service_manager(path, "READY=1"));
  EXPECT_EQ(manager.heard(), "READY=1");
  ::unlink(path.c_str());
}

TEST(ServiceManagerTest, HearsTheStateAtAnAbstractAddress) {
  const Manager manager(std::string(1, '\0') + kName);
  EXPECT_TRUE(notify_service_manager("@" + kName, "STOPPING=1"));
  EXPECT_EQ(manager.heard(), "STOPPING=1");
}

TEST(ServiceManagerTest, MissingServiceManagerIsIgnored) {
  EXPECT_FALSE(notify_service_manager("", "READY=1"));
  EXPECT_FALSE(notify_service_manager("relative", "READY=1"));
  EXPECT_FALSE(notify_service_manager("/no/such/socket", "READY=1"));
  EXPECT_FALSE(notify_service_manager("/" + std::string(200, 'x'), "READY=1"));
}

}  // namespace
}  // namespace rqlite::rqlited
