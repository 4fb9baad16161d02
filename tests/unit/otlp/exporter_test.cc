#include "api/otlp/exporter.h"

#include <arpa/inet.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <chrono>
#include <string>

#include "fakes/captured_log.h"
#include "fakes/fake_clock.h"

namespace rqlite::otlp {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::StartsWith;

// Accepts connections and never responds.
class SilentCollector {
 public:
  SilentCollector() {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    auto* const any = reinterpret_cast<sockaddr*>(&address);
    socklen_t size = sizeof address;
    EXPECT_EQ(::bind(socket_, any, size), 0);
    EXPECT_EQ(::listen(socket_, 2), 0);
    EXPECT_EQ(::getsockname(socket_, any, &size), 0);
    endpoint_ = "127.0.0.1:" + std::to_string(ntohs(address.sin_port));
  }
  ~SilentCollector() {
    ::close(connection_);
    ::close(socket_);
  }
  SilentCollector(const SilentCollector&) = delete;
  SilentCollector& operator=(const SilentCollector&) = delete;

  [[nodiscard]] const std::string& endpoint() const { return endpoint_; }
  void await_connection() { connection_ = ::accept(socket_, nullptr, nullptr); }

 private:
  const int socket_ = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  int connection_ = -1;
  std::string endpoint_;
};

TEST(OtlpExporterTest, StopDoesNotWaitForHangingCollector) {
  CapturedLog log;
  SilentCollector collector;
  FakeClock clock;
  int reads = 0;
  Exporter exporter(
      {.endpoint = collector.endpoint(),
       .interval = 1min,
       .uses_tls = false,
       .sender = {"one", "10", clock.wall_now()},
       .last_timeout = 10ms},
      [&] {
        reads++;
        return CounterMaps();
      },
      clock);
  clock.await_sleeper(clock.now() + 1min);
  clock.advance(1min);
  collector.await_connection();

  const auto began = std::chrono::steady_clock::now();
  exporter.stop();
  EXPECT_EQ(reads, 2);
  exporter.send_last();
  EXPECT_LT(std::chrono::steady_clock::now() - began, 5s) << "half of the usual timeout";
  EXPECT_THAT(log.lines(),
              ElementsAre("sending metrics to " + collector.endpoint() + " every 1m0s",
                          StartsWith("cannot send metrics to " + collector.endpoint() + ": ")));
}

}  // namespace
}  // namespace rqlite::otlp
