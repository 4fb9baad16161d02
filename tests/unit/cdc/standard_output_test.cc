#include "services/cdc/standard_output.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <string>
#include <thread>

namespace rqlite::cdc {
namespace {

class StandardOutputTest : public ::testing::Test {
 protected:
  StandardOutputTest() { EXPECT_EQ(::pipe(ends_), 0); }
  ~StandardOutputTest() override {
    ::close(ends_[0]);
    ::close(ends_[1]);
  }
  std::string read(std::size_t bytes) {
    std::string text(bytes, '\0');
    std::size_t at = 0;
    while (at < bytes) {
      const ssize_t got = ::read(ends_[0], &text[at], bytes - at);
      if (got <= 0) break;
      at += static_cast<std::size_t>(got);
    }
    text.resize(at);
    return text;
  }

  int ends_[2] = {};
};

TEST_F(StandardOutputTest, EachRequestIsALine) {
  StandardOutput output(ends_[1]);
  const Bytes large(300'000, 'x');  // more than the pipe holds
  std::thread sender([&] {
    EXPECT_TRUE(output.send("{}").ok());
    EXPECT_TRUE(output.send(large).ok());
  });
  EXPECT_EQ(read(3 + large.size() + 1), "{}\n" + large + "\n");
  sender.join();
}

TEST_F(StandardOutputTest, AStopDoesNotWaitForTheReader) {
  StandardOutput output(ends_[1]);
  Status sent;
  std::thread sender([&] { sent = output.send(Bytes(300'000, 'x')); });
  EXPECT_EQ(read(1), "x");  // it has begun
  output.cancel();
  sender.join();
  EXPECT_EQ(sent.code(), Code::kUnavailable);
}

TEST_F(StandardOutputTest, ReportsAFullDisk) {
  const int full = ::open("/dev/full", O_WRONLY);
  StandardOutput output(full);
  EXPECT_EQ(output.send("{}").code(), Code::kDiskFull);
  ::close(full);
}

}  // namespace
}  // namespace rqlite::cdc
