#include "services/backup/directory_storage.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cerrno>

#include "fakes/fake_clock.h"
#include "fakes/fake_sleeper.h"
#include "fakes/sim_file_system.h"

namespace rqlite::backup {
namespace {

using ::testing::ElementsAre;

class DirectoryStorageTest : public ::testing::Test {
 protected:
  DirectoryStorageTest() {
    clock_.set_wall(WallTime(std::chrono::milliseconds(1751749200123)));
    EXPECT_TRUE(files_.make_directories("/srv").ok());
  }

  Status put(const std::string& name, BytesView content, const Version& version = {42, "c"}) {
    auto file = files_.open("/content", FileSystem::Open::kCreateOrTruncate);
    EXPECT_TRUE((*file)->write(0, content).ok());
    return storage_.put(name, **file, version, *storage_.find(name));
  }

  SimFileSystem files_;
  FakeClock clock_;
  FakeSleeper sleeper_{clock_};
  DirectoryStorage storage_{{"/srv/backups", "db"}, {files_, clock_, sleeper_, "n1"}};
};

TEST_F(DirectoryStorageTest, CreatesItsDirectoryButNotThatOfAMissingDisk) {
  EXPECT_TRUE(storage_.prepare().ok());
  EXPECT_THAT(*storage_.list(), ElementsAre());
  DirectoryStorage unmounted({"/mnt/disk/backups", "db"}, {files_, clock_, sleeper_, "n1"});
  EXPECT_EQ(unmounted.prepare().text(), "the directory /mnt/disk is missing: is its disk mounted?");
  EXPECT_EQ(
      unmounted.put("db", **files_.open("/x", FileSystem::Open::kCreateOrTruncate), {}, {}).text(),
      "the directory /mnt/disk is missing: is its disk mounted?");
  EXPECT_FALSE(unmounted.list().ok());
  EXPECT_FALSE(*files_.exists("/mnt"));
}

TEST_F(DirectoryStorageTest, StoresAFileAndDescribesIt) {
  const Bytes large((3 << 20) + 5, 'x');
  ASSERT_TRUE(put("db", large).ok());
  EXPECT_EQ(*files_.read_file("/srv/backups/db"), large);
  EXPECT_THAT(
      *files_.read_file("/srv/backups/METADATA.json"),
      ::testing::StartsWith(
          R"({"id":"42","timestamp":1751749200123,"name":"/srv/backups/db","cluster":"c",)"));
  EXPECT_THAT(*storage_.list(), ElementsAre(".db.json", "METADATA.json", "db"));
  EXPECT_EQ((*storage_.find("db"))->version, (Version{42, "c"}));
}

TEST_F(DirectoryStorageTest, RestoresBackup) {
  ASSERT_TRUE(put("db", "content").ok());
  Bytes got;
  const auto take = [&](BytesView piece) {
    got += piece;
    clock_.advance(std::chrono::seconds(1));
    return Status();
  };
  EXPECT_TRUE(storage_.get("db", take, Nanos::zero()).ok());
  EXPECT_EQ(got, "content");
  EXPECT_FALSE(storage_.get("none", take, Nanos::zero()).ok());
  ASSERT_TRUE(put("db", Bytes(3 << 20, 'x')).ok());
  EXPECT_EQ(storage_.get("db", take, std::chrono::seconds(1)).code(), Code::kDeadline);
}

TEST_F(DirectoryStorageTest, NoticesThatTheBackupWasDeleted) {
  ASSERT_TRUE(put("db", "content").ok());
  ASSERT_TRUE(files_.remove("/srv/backups/db").ok());
  EXPECT_EQ(*storage_.find("db"), std::nullopt);
  ASSERT_TRUE(put("db", "again").ok());
}

TEST_F(DirectoryStorageTest, KnowsWhoseEachBackupIs) {
  ASSERT_TRUE(put("a", "content", {1, "first"}).ok());
  ASSERT_TRUE(put("b", "content", {2, "second"}).ok());
  EXPECT_EQ((*storage_.find("a"))->version, (Version{1, "first"}));
  ASSERT_TRUE(files_.replace_file("/srv/backups/METADATA.json", "{").ok());
  EXPECT_EQ((*storage_.find("b"))->version, (Version{2, "second"}));
  ASSERT_TRUE(storage_.remove("a").ok());
  EXPECT_THAT(*storage_.list(), ElementsAre(".b.json", "METADATA.json", "b"));
}

TEST_F(DirectoryStorageTest, BelievesWhatAnEarlierReleaseHasWrittenSince) {
  ASSERT_TRUE(put("db", "content").ok());
  ASSERT_TRUE(files_.replace_file("/srv/backups/db", "later content").ok());
  ASSERT_TRUE(files_
                  .replace_file("/srv/backups/METADATA.json",
                                R"({"id":"50","name":"/elsewhere/db","cluster":"d"})")
                  .ok());
  EXPECT_EQ((*storage_.find("db"))->version, (Version{50, "d"}));
}

TEST_F(DirectoryStorageTest, BackupWithoutADescriptionIsOfNoCluster) {
  ASSERT_TRUE(put("db", "content").ok());
  for (const BytesView content : {BytesView("SQLite format 3..."), kGzipHead}) {
    ASSERT_TRUE(files_.replace_file("/srv/backups/other", content).ok());
    const Stored found = storage_.find("other")->value_or(Stored{.version = {1, "?"}, .mark = {}});
    EXPECT_EQ(found.version, Version());
    EXPECT_FALSE(found.is_stray);
  }
}

TEST_F(DirectoryStorageTest, FileThatIsNoBackupGetsAnotherName) {
  ASSERT_TRUE(storage_.prepare().ok());
  ASSERT_TRUE(files_.replace_file("/srv/backups/db", "notes").ok());
  EXPECT_TRUE((*storage_.find("db"))->is_stray);
  ASSERT_TRUE(put("db", "content").ok());
  EXPECT_EQ(*files_.read_file("/srv/backups/20250705210000_db.unknown"), "notes");
  EXPECT_FALSE((*storage_.find("db"))->is_stray);
}

TEST_F(DirectoryStorageTest, AFailureLeavesNoNewBackupWithoutItsOwner) {
  // The first two operations write the content to upload.
  for (std::uint64_t i = 2;; i++) {
    const std::string name = std::to_string(i);
    files_.fail_after(i, EIO);
    if (put(name, "new").ok()) break;
    const std::optional<Stored> left = *storage_.find(name);
    EXPECT_TRUE(!left || left->version.cluster == "c") << i;
  }
}

TEST_F(DirectoryStorageTest, AFailureLeavesAWholeBackup) {
  ASSERT_TRUE(put("db", "old").ok());
  const std::uint64_t before = files_.operations();
  ASSERT_TRUE(put("db", "old").ok());
  const std::uint64_t steps = files_.operations() - before;
  // The first two write the content to upload.
  for (std::uint64_t i = 2; i < steps; i++) {
    files_.fail_after(i, EIO);
    EXPECT_FALSE(put("db", "new").ok()) << i;
    const Bytes left = *files_.read_file("/srv/backups/db");
    EXPECT_TRUE(left == "old" || left == "new") << i << ": " << left;
  }
}

TEST_F(DirectoryStorageTest, NewerBackupOfOtherNodeIsKept) {
  ASSERT_TRUE(put("db", "old").ok());
  const std::optional<Stored> old = *storage_.find("db");
  ASSERT_TRUE(put("db", "newer", {43, "c"}).ok());
  auto file = files_.open("/content", FileSystem::Open::kCreateOrTruncate);
  EXPECT_EQ(storage_.put("db", **file, {42, "c"}, old).text(),
            "another node has stored a backup there meanwhile");
  EXPECT_EQ(*files_.read_file("/srv/backups/db"), "newer");
  EXPECT_THAT(*storage_.list(), ElementsAre(".db.json", "METADATA.json", "db"));
}

TEST_F(DirectoryStorageTest, BackupThatSomeoneHasCopiedHereIsNeverOverwritten) {
  const Bytes theirs = "SQLite format 3, theirs";
  ASSERT_TRUE(put("db", theirs, {42, "other"}).ok());
  const Bytes description = *files_.read_file("/srv/backups/.db.json");
  ASSERT_TRUE(put("db", "SQLite format 3, own").ok());
  ASSERT_TRUE(files_.replace_file("/srv/backups/db", theirs).ok());
  ASSERT_TRUE(put("db", "SQLite format 3, next").ok());
  EXPECT_EQ(*files_.read_file("/srv/backups/20250705210000_db.unknown"), theirs);

  ASSERT_TRUE(files_.replace_file("/srv/backups/db", theirs).ok());
  ASSERT_TRUE(files_.replace_file("/srv/backups/.db.json", description).ok());
  EXPECT_EQ(storage_.find("db")->value_or(Stored()).version.cluster, "other");
}

TEST_F(DirectoryStorageTest, NeedsRoom) {
  files_.set_capacity(files_.used_bytes() + 15);
  EXPECT_EQ(put("db", "0123456789").text(), "there is no free space for 10 B in /srv/backups");
}

TEST_F(DirectoryStorageTest, EndsWhenTheNodeStops) {
  sleeper_.stop_at(Nanos::zero());
  EXPECT_EQ(put("db", "x").text(), "the node stops");
  EXPECT_THAT(*storage_.list(), ElementsAre());
}

}  // namespace
}  // namespace rqlite::backup
