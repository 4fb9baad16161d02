#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "services/requests/statements.h"

namespace rqlite::requests {
namespace {

using ::testing::HasSubstr;

std::string refusal_of(const std::vector<std::string>& texts, const std::string& copies,
                       const std::string& data_directory = {}) {
  StatementsWriter writer({});
  for (const std::string& sql : texts) writer.begin_statement(sql);
  return refusal(writer.finish(), copies, data_directory);
}

TEST(RefusalTest, VacuumIntoWritesOnlyToTheFolderOfTheOperator) {
  EXPECT_EQ(refusal_of({"VACUUM INTO '/copies/a b.sqlite'"}, "/copies"), "");
  for (const char* path : {"/copies", "/copies/", "/copies/.", "/copies/..", "/copies/../a",
                           "/copies/a/b", "/copies2/a", "/a", "a", "file:/copies/a", ""}) {
    EXPECT_THAT(refusal_of({"VACUUM INTO '" + std::string(path) + "'"}, "/copies"),
                HasSubstr("name the file as '/copies/NAME'"))
        << path;
  }
  EXPECT_NE(refusal_of({"VACUUM INTO '/copies/a'; VACUUM INTO '/b'"}, "/copies"), "");
}

TEST(RefusalTest, WithoutAFolderTheFlagIsNamed) {
  EXPECT_THAT(refusal_of({"VACUUM INTO '/a'"}, ""), HasSubstr("-vacuum-into-dir"));
  EXPECT_EQ(refusal_of({"VACUUM"}, ""), "");
  EXPECT_EQ(refusal_of({"ATTACH 'a' AS b; VACUUM INTO '/a'"}, ""), "disallowed attach");
}

TEST(RefusalTest, EachStatementOfAListCounts) {
  const std::vector<std::string> texts = {"VACUUM INTO '/copies/a'", "SELECT 1", "VACUUM INTO ?"};
  EXPECT_THAT(refusal_of(texts, "/copies"), HasSubstr("not as an expression or a parameter"));
  EXPECT_EQ(refusal_of({"SELECT 1"}, ""), "");
}

// Without a folder of the operator.
class BackupPathTest : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_NE(mkdtemp(home_.data()), nullptr);
    std::filesystem::create_directories(home_ + "/data/raft");
    std::filesystem::create_directories(home_ + "/data2");
  }
  void TearDown() override { std::filesystem::remove_all(home_); }

  std::string refusal_at(const std::string& path) {
    return refusal_of({"VACUUM INTO '" + path + "'"}, "", home_ + "/data");
  }

  std::string home_ = ::testing::TempDir() + "backup-path-XXXXXX";
};

TEST_F(BackupPathTest, NameMustBeThatOfABackup) {
  for (const char* name : {"/a.db", "/a.sqlite", "/a.sqlite3", "/a.bak", "/data2/a.backup",
                           "/data/../a.db", "/only-on-other-members/a.db"}) {
    EXPECT_EQ(refusal_at(home_ + name), "") << name;
  }
  for (const char* name : {"/authorized_keys", "/a.db/", "/a.db/.", "/a.db-wal", "/a.db.sh"}) {
    EXPECT_THAT(refusal_at(home_ + name), HasSubstr("must end in .db")) << name;
  }
  EXPECT_THAT(refusal_at("file:" + home_ + "/authorized_keys?.db"), HasSubstr("URI"));
  EXPECT_THAT(refusal_of({"VACUUM INTO 'a.db' || '.sh'"}, "", home_), HasSubstr("plain text"));
  EXPECT_NE(refusal_of({"VACUUM INTO '/a.db'; VACUUM INTO '/a'"}, "", home_ + "/data"), "");
  EXPECT_NE(refusal_of({"VACUUM INTO '/a.db'"}, "/copies", home_ + "/data"), "");
}

TEST_F(BackupPathTest, NoWayLeadsIntoTheDataDirectory) {
  std::filesystem::create_directory_symlink(home_ + "/data/raft", home_ + "/link");
  std::filesystem::create_directory_symlink(home_ + "/data2", home_ + "/data/raft/log");
  for (const char* name : {"/data/a.db", "/data/raft/a.db", "/data2/../data/a.db", "/link/a.db",
                           "/link/../a.db", "/data/raft/log/a.db", "/data2/a.db"}) {
    EXPECT_THAT(refusal_at(home_ + name), HasSubstr("in the data directory")) << name;
  }
  EXPECT_NE(refusal_at(home_ + "/missing/../data/a.db"), "");
}

TEST_F(BackupPathTest, RelativePathBeginsAtTheWorkingDirectory) {
  const std::filesystem::path before = std::filesystem::current_path();
  std::filesystem::current_path(home_ + "/data");
  EXPECT_THAT(refusal_at("a.db"), HasSubstr("in the data directory"));
  EXPECT_EQ(refusal_at("../a.db"), "");
  std::filesystem::current_path(before);
}

TEST_F(BackupPathTest, LinksAndEmptyFilesAreNotWritten) {
  std::filesystem::create_symlink(home_ + "/authorized_keys", home_ + "/link.db");
  EXPECT_THAT(refusal_at(home_ + "/link.db"), HasSubstr("symbolic link"));
  std::ofstream(home_ + "/empty.db").close();
  EXPECT_THAT(refusal_at(home_ + "/empty.db"), HasSubstr("exists"));
}

}  // namespace
}  // namespace rqlite::requests
