#include "storage/snapshot/outside_readers.h"

#include <gtest/gtest.h>

#include "fakes/sim_file_system.h"

namespace rqlite::snapshot {
namespace {

TEST(OutsideReadersTest, NamesOtherProcessesWithAReadLock) {
  SimFileSystem files;
  ASSERT_TRUE(files.make_directories("/proc/self").ok());
  ASSERT_TRUE(files.make_directories("/proc/20").ok());
  ASSERT_TRUE(files.make_directories("/data").ok());
  ASSERT_TRUE(files.replace_file("/data/shm", "").ok());
  EXPECT_EQ(outside_readers(files, "/data/shm"), "");
  const std::string shm = "fe:01:" + std::to_string(files.stamp("/data/shm")->inode);
  const std::string locks =
      "1: POSIX  ADVISORY  READ  10 " + shm + " 124 124\n" + "2: POSIX  ADVISORY  READ  20 " + shm +
      " 124 124\n" + "2: -> POSIX  ADVISORY  READ  25 " + shm + " 124 124\n" +
      "3: POSIX  ADVISORY  READ  30 " + shm + " 128 128\n" +
      "4: POSIX  ADVISORY  READ  40 fe:01:99999 124 124\n" + "5: POSIX  ADVISORY  WRITE 50 " + shm +
      " 120 120\n" + "6: FLOCK  ADVISORY  WRITE 60 " + shm + " 0 EOF\n" +
      "7: POSIX  ADVISORY  READ  70 " + shm + " 127 127\n";
  ASSERT_TRUE(files.replace_file("/proc/locks", locks).ok());
  ASSERT_TRUE(files.replace_file("/proc/self/stat", "10 (rqlited) S 1").ok());
  ASSERT_TRUE(files.replace_file("/proc/20/comm", "sqlite3\n").ok());
  EXPECT_EQ(outside_readers(files, "/data/shm"), "sqlite3 (process 20), a program (process 70)");
}

}  // namespace
}  // namespace rqlite::snapshot
