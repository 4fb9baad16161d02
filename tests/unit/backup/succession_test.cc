#include "services/backup/succession.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cerrno>

#include "fakes/sim_file_system.h"

namespace rqlite::backup {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

// The database was last changed by entry 7, and has seen entry 9.
Claim claim() {
  return {.cluster = "mine", .changed = 7, .seen = 9, .origins = {}, .replaces = {}};
}

Stored stored_as(Version version, std::string mark = "tag") {
  return {.version = std::move(version), .mark = std::move(mark)};
}

TEST(SuccessionTest, AClusterReplacesItsOwnOlderBackups) {
  EXPECT_TRUE(may_replace(stored_as({7, "mine"}), claim()).ok());
  EXPECT_TRUE(may_replace(stored_as({9, "mine"}), claim()).ok());
  EXPECT_THAT(may_replace(stored_as({10, "mine"}), claim()).text(),
              HasSubstr("everything up to entry 10, this node up to 9"));
}

TEST(SuccessionTest, ABackupWithoutAClusterMayBeFollowedButNotReplaced) {
  for (const std::uint64_t index : {0, 9}) {
    EXPECT_TRUE(may_follow({index, ""}, claim()).ok());
    EXPECT_THAT(may_replace(stored_as({index, ""}), claim()).text(), HasSubstr("names no cluster"));
  }
  EXPECT_FALSE(may_follow({10, ""}, claim()).ok()) << "the node has an empty or an old database";
  Claim allowed = claim();
  allowed.replaces = "9";
  allowed.origins = {origin_of(stored_as({0, ""}))};
  EXPECT_FALSE(may_replace(stored_as({0, ""}, "another object"), allowed).ok());
  EXPECT_TRUE(may_replace(stored_as({9, ""}), allowed).ok());
  EXPECT_TRUE(may_replace(stored_as({0, ""}), allowed).ok()) << "the cluster began with this file";
  EXPECT_FALSE(may_replace(stored_as({8, ""}), allowed).ok());
}

TEST(SuccessionTest, OnlyTheOperatorLetsADatabaseContinueBackupsOfAnotherName) {
  Claim staging = claim();
  staging.database = "staging";
  staging.origins = {{5, "other"}};
  EXPECT_TRUE(check_name({5, "other"}, staging).ok()) << "an earlier release has stored it";
  EXPECT_TRUE(check_name({5, "other", {}, "staging"}, staging).ok());
  for (const char* cluster : {"other", "mine"}) {
    EXPECT_THAT(check_name({5, cluster, {}, "shop"}, staging).text(),
                HasSubstr(R"("replaces": "shop")"));
  }
  EXPECT_THAT(check_name({5, "loaded", {}, "shop"}, staging).text(),
              HasSubstr(R"("replaces": "loaded")"));
  staging.replaces = "loaded";
  EXPECT_TRUE(check_name({5, "loaded", {}, "shop"}, staging).ok());
  staging.replaces = "shop";
  EXPECT_TRUE(check_name({5, "mine", {}, "shop"}, staging).ok());
}

TEST(SuccessionTest, RecoveredClusterContinuesOnlyTheEntriesThatItHas) {
  Claim recovered = claim();
  recovered.origins = {{0, "old"}};
  recovered.recovered_from = {{6, "old"}};
  EXPECT_EQ(continued_state({50, "old"}, recovered), (Version{6, "old"}));
  recovered.replaces = "old";
  EXPECT_EQ(continued_state({50, "old"}, recovered), (Version{UINT64_MAX, "old"}));
}

TEST(SuccessionTest, BackupOfOtherClusterIsKept) {
  EXPECT_THAT(may_replace(stored_as({1, "other"}), claim()).text(),
              HasSubstr("of another cluster, other"));
}

TEST(SuccessionTest, ARestoredClusterReplacesOnlyTheBackupThatWasThere) {
  Claim restored = claim();
  restored.origins = {{500, "other"}, {600, ""}};
  EXPECT_TRUE(may_replace(stored_as({500, "other"}), restored).ok());
  EXPECT_TRUE(may_replace(stored_as({600, ""}), restored).ok());
  EXPECT_FALSE(may_replace(stored_as({501, "other"}), restored).ok())
      << "the other cluster is alive";
}

TEST(SuccessionTest, ARecoveredClusterReplacesAllOfTheFormerOne) {
  Claim recovered = claim();
  recovered.origins = {{0, "former"}};
  EXPECT_TRUE(may_replace(stored_as({501, "former"}), recovered).ok());
  EXPECT_FALSE(may_replace(stored_as({1, "other"}), recovered).ok());
}

TEST(SuccessionTest, OperatorCanAllowReplacement) {
  Claim allowed = claim();
  allowed.replaces = "other";
  EXPECT_TRUE(may_replace(stored_as({10, "other"}), allowed).ok());
  EXPECT_FALSE(may_replace(stored_as({10, "third"}), allowed).ok());
  allowed.replaces = "10";
  EXPECT_TRUE(may_replace(stored_as({10, "mine"}), allowed).ok());
  EXPECT_FALSE(may_replace(stored_as({11, "mine"}), allowed).ok());
  EXPECT_FALSE(may_replace(stored_as({10, "other"}), allowed).ok());
}

TEST(SuccessionTest, ABackupMayHaveAllThatTheDatabaseHas) {
  EXPECT_FALSE(has_all({6, "mine"}, claim()));
  EXPECT_TRUE(has_all({7, "mine"}, claim()));
  EXPECT_TRUE(has_all({9, "mine"}, claim()));
  EXPECT_FALSE(has_all({10, "mine"}, claim())) << "it is newer";
  EXPECT_FALSE(has_all({7, "other"}, claim()));
  EXPECT_FALSE(has_all({7, ""}, claim()));
}

TEST(OriginsTest, SurviveARestart) {
  SimFileSystem files;
  EXPECT_THAT(read_versions(files, "/origins"), IsEmpty());
  EXPECT_TRUE(add_origin(files, "/origins", {42, "a"}).ok());
  EXPECT_TRUE(add_origin(files, "/origins", {0, "b"}).ok());
  EXPECT_TRUE(add_origin(files, "/origins", {7, ""}).ok());
  EXPECT_TRUE(add_origin(files, "/origins", {0, "b"}).ok());
  EXPECT_THAT(read_versions(files, "/origins"),
              ElementsAre(Version{42, "a"}, Version{0, "b"}, Version{7, ""}));
  files.fail_after(0, EIO);
  EXPECT_FALSE(add_origin(files, "/origins", {8, ""}).ok());
}

TEST(OriginsTest, DamagedFileYieldsNoOrigins) {
  SimFileSystem files;
  EXPECT_TRUE(files.replace_file("/origins", "\nx y\n-1 c\n").ok());
  EXPECT_THAT(read_versions(files, "/origins"), IsEmpty());
}

}  // namespace
}  // namespace rqlite::backup
