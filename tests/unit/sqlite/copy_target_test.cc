#include "storage/sqlite/files/copy_target.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>

namespace rqlite::sqlite {
namespace {

using ::testing::HasSubstr;

class CopyTargetTest : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_NE(mkdtemp(home_.data()), nullptr);
    std::filesystem::create_directories(home_ + "/data/raft");
    std::filesystem::create_directories(home_ + "/copies");
    std::ofstream(home_ + "/data/db.sqlite").close();
  }
  void TearDown() override { std::filesystem::remove_all(home_); }

  [[nodiscard]] std::string refusal_at(const std::string& name) const {
    return prepare_copy("VACUUM INTO '" + home_ + name + "'", home_ + "/data/db.sqlite").text();
  }

  std::string home_ = ::testing::TempDir() + "copy-target-XXXXXX";
};

TEST_F(CopyTargetTest, NoWayLeadsIntoTheDataDirectory) {
  std::filesystem::create_directory_symlink(home_ + "/data/raft", home_ + "/link");
  std::filesystem::create_directory_symlink(home_ + "/copies", home_ + "/data/raft/log");
  for (const char* name : {"/data/a.db", "/data/raft/a.db", "/copies/../data/a.db", "/link/a.db",
                           "/link/../a.db", "/data/raft/log/a.db", "/copies/a.db"}) {
    EXPECT_THAT(refusal_at(name), HasSubstr("in the data directory")) << name;
    EXPECT_FALSE(std::filesystem::exists(home_ + name)) << name;
  }
  EXPECT_NE(refusal_at("/missing/../data/a.db"), "");
}

TEST_F(CopyTargetTest, LinksAndFilesWithContentAreNotWritten) {
  std::filesystem::create_symlink(home_ + "/other", home_ + "/link.db");
  EXPECT_THAT(refusal_at("/link.db"), HasSubstr("symbolic link"));
  std::ofstream(home_ + "/full.db") << "content";
  EXPECT_THAT(refusal_at("/full.db"), HasSubstr("exists"));
}

TEST_F(CopyTargetTest, CopyIsPrivateUnlessItsFolderAdmitsOnlyAGroup) {
  using std::filesystem::perms;
  for (const auto& [folder, file] :
       {std::pair(perms(0755), perms(0600)), {perms(0750), perms(0640)}}) {
    std::filesystem::permissions(home_ + "/copies", folder);
    ASSERT_EQ(refusal_at("/copies/a"), "");
    EXPECT_EQ(std::filesystem::status(home_ + "/copies/a").permissions(), file);
    std::filesystem::remove(home_ + "/copies/a");
  }
}

}  // namespace
}  // namespace rqlite::sqlite
