#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "fakes/sim_file_system.h"
#include "rqlited/start/start_checks.h"

namespace rqlite::rqlited {
namespace {

using ::testing::HasSubstr;

TEST(ForeignDataTest, ADirectoryOfRqliteIsRefusedWithTheWayToMigrate) {
  for (const char* name : {"raft.db", "rsnapshots"}) {
    SimFileSystem files;
    ASSERT_TRUE(files.make_directories("/data/raft").ok());
    ASSERT_TRUE(refuse_data_of_rqlite(files, snapshot::DatabaseFiles("/data")).ok());
    ASSERT_TRUE(files.replace_file(std::string("/data/") + name, "x").ok());
    const Status refused = refuse_data_of_rqlite(files, snapshot::DatabaseFiles("/data"));
    EXPECT_THAT(refused.text(), HasSubstr(std::string("/data/") + name + " is data of rqlite"));
    EXPECT_THAT(refused.text(), HasSubstr("/db/backup"));
  }
}

TEST(ForeignDataTest, OurOwnMayHaveSuchAFileBesideIt) {
  SimFileSystem files;
  ASSERT_TRUE(files.make_directories("/data/raft").ok());
  ASSERT_TRUE(files.replace_file("/data/raft.db", "x").ok());
  ASSERT_TRUE(files.replace_file("/data/raft/snapshot", "x").ok());
  EXPECT_TRUE(refuse_data_of_rqlite(files, snapshot::DatabaseFiles("/data")).ok());
}

}  // namespace
}  // namespace rqlite::rqlited
