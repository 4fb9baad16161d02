#include "storage/snapshot/wal_watch.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "fakes/captured_log.h"
#include "fakes/sim_file_system.h"

namespace rqlite::snapshot {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

TEST(WalWatchTest, WarnsOfAnotherProgramAtEachQuarterOfTheLimit) {
  SimFileSystem files;
  const DatabaseFiles paths("/data");
  ASSERT_TRUE(files.make_directories("/data").ok());
  ASSERT_TRUE(files.make_directories("/proc/20").ok());
  ASSERT_TRUE(files.replace_file(paths.shm(), "").ok());
  const std::string inode = std::to_string(files.stamp(paths.shm())->inode);
  ASSERT_TRUE(files.replace_file("/proc/20/comm", "sqlite3\n").ok());
  const auto set_reader = [&](const std::string& locks) {
    ASSERT_TRUE(files.replace_file("/proc/locks", locks).ok());
  };
  const auto set_size = [&](std::size_t size) {
    ASSERT_TRUE(files.replace_file(paths.wal(), Bytes(size, 'x')).ok());
  };
  set_reader("1: POSIX  ADVISORY  READ 20 fe:01:" + inode + " 124 124\n");

  CapturedLog log;
  WalWatch watch(files, paths);
  std::uint64_t blocked = 0;
  set_size(999);
  watch.look(++blocked, 4000);
  EXPECT_THAT(log.lines(), IsEmpty());
  set_size(1000);
  watch.look(blocked, 4000);
  EXPECT_THAT(log.lines(), IsEmpty()) << "no snapshot was blocked";
  watch.look(++blocked, 4000);
  EXPECT_THAT(log.lines(), ElementsAre(HasSubstr("sqlite3 (process 20)")));
  set_size(1999);
  watch.look(++blocked, 4000);
  EXPECT_THAT(log.lines(), IsEmpty());
  set_size(2000);
  watch.look(++blocked, 4000);
  EXPECT_THAT(log.lines(), ElementsAre(HasSubstr("/data/db.sqlite-wal has grown to 2.0 kB")));
  set_reader("");
  set_size(4000);
  watch.look(++blocked, 4000);
  EXPECT_THAT(log.lines(), IsEmpty()) << "the node's own reads are no reason";
}

}  // namespace
}  // namespace rqlite::snapshot
