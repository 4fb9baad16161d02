#include "common/base/watched_files.h"

#include <gtest/gtest.h>

#include "fakes/fake_clock.h"
#include "fakes/sim_file_system.h"

namespace rqlite {
namespace {

using namespace std::chrono_literals;

class WatchedFilesTest : public ::testing::Test {
 protected:
  WatchedFilesTest() {
    put("/cert", "certificate 1");
    put("/key", "key 1");
    wait();
  }

  void put(const std::string& path, const std::string& content) {
    disk_.set_time(clock_.wall_now());
    ASSERT_TRUE(disk_.replace_file(path, content).ok());
  }
  // Changes the content of the same file.
  void overwrite(const std::string& path, const std::string& content) {
    overwrite(path, content, clock_.wall_now());
  }
  void overwrite(const std::string& path, const std::string& content, WallTime time) {
    disk_.set_time(time);
    auto file = disk_.open(path, FileSystem::Open::kExisting);
    ASSERT_TRUE((*file)->write(0, content).ok());
  }
  void wait() { clock_.advance(10s); }

  // Returns "certificate, key" if they are new, "-" if not, or the error.
  std::string read() {
    const auto texts = files_.read_if_new();
    if (!texts.ok()) return texts.error().text();
    return texts->has_value() ? (**texts)[0] + ", " + (**texts)[1] : "-";
  }

  SimFileSystem disk_;
  FakeClock clock_;
  WatchedFiles files_{disk_, clock_, {"/cert", "/key"}};
};

TEST_F(WatchedFilesTest, AreNewOnce) {
  EXPECT_EQ(read(), "certificate 1, key 1");
  EXPECT_EQ(read(), "-");
  EXPECT_EQ(read(), "-");
}

TEST_F(WatchedFilesTest, AreNewWhenEitherChanges) {
  EXPECT_EQ(read(), "certificate 1, key 1");
  put("/cert", "certificate 2");
  EXPECT_EQ(read(), "certificate 2, key 1");
  put("/key", "key 2");
  EXPECT_EQ(read(), "certificate 2, key 2");
  overwrite("/key", "key 3");
  EXPECT_EQ(read(), "certificate 2, key 3");
  EXPECT_EQ(read(), "-");
}

TEST_F(WatchedFilesTest, AreNotNewWhenTheyWereOnlyTouched) {
  EXPECT_EQ(read(), "certificate 1, key 1");
  wait();
  put("/cert", "certificate 1");
  EXPECT_EQ(read(), "-");
}

TEST_F(WatchedFilesTest, ChangeWithinOneTimestampIsFound) {
  put("/cert", "half a cer   ");
  EXPECT_EQ(read(), "half a cer   , key 1");
  overwrite("/cert", "certificate 2");
  EXPECT_EQ(read(), "certificate 2, key 1");
}

TEST_F(WatchedFilesTest, AnOldFileIsNotReadAgainAsLongAsItsStampStays) {
  EXPECT_EQ(read(), "certificate 1, key 1");
  const WallTime written = disk_.stamp("/cert")->changed;
  wait();
  // No real system gives a change an old stamp. This shows that only the stamp is checked.
  overwrite("/cert", "certificate !", written);
  EXPECT_EQ(read(), "-");
}

TEST_F(WatchedFilesTest, MissingFileIsAnErrorUntilItExists) {
  ASSERT_TRUE(disk_.remove("/key").ok());
  EXPECT_EQ(read(), "stat /key: no such file or directory");
  put("/key", "key 1");
  EXPECT_EQ(read(), "certificate 1, key 1");
  ASSERT_TRUE(disk_.remove("/cert").ok());
  EXPECT_EQ(read(), "stat /cert: no such file or directory");
  EXPECT_EQ(read(), "stat /cert: no such file or directory");
  put("/cert", "certificate 1");
  EXPECT_EQ(read(), "-");
}

TEST_F(WatchedFilesTest, OversizedFileIsNotRead) {
  put("/key", std::string(5 << 20, 'k'));
  EXPECT_EQ(read(), "/key is too large for what it should be: the limit is 4 MiB");
}

}  // namespace
}  // namespace rqlite
