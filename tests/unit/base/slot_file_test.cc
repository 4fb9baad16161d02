#include "common/base/slot_file.h"

#include <gtest/gtest.h>

#include <chrono>
#include <filesystem>

#include "base/failing_sync_disk.h"
#include "fakes/seeds.h"
#include "fakes/sim_file_system.h"
#include "fakes/temporary_folder.h"

namespace rqlite {
namespace {

constexpr const char* kPath = "/data/slot";

class SlotFileTest : public ::testing::Test {
 protected:
  SlotFileTest() { EXPECT_TRUE(files_.make_directories("/data").ok()); }

  Bytes value() {
    Result<SlotFile> file = SlotFile::open(files_, kPath, "initial");
    return file.ok() ? file->value() : file.error().text();
  }

  SimFileSystem files_;
};

TEST_F(SlotFileTest, IsMadeWithItsInitialValue) {
  EXPECT_EQ(value(), "initial");
  EXPECT_EQ(value(), "initial");
}

TEST_F(SlotFileTest, KeepsTheLastValue) {
  {
    Result<SlotFile> file = SlotFile::open(files_, kPath, "initial");
    ASSERT_TRUE(file.ok());
    for (const char* next : {"one", "two", ""}) ASSERT_TRUE(file->replace(next).ok());
    EXPECT_EQ(file->value(), "");
  }
  EXPECT_EQ(value(), "");
}

TEST_F(SlotFileTest, GrowsWithItsValue) {
  // With the header, the second one still fits the slots of a new file.
  for (const std::size_t size : {1, 65'512, 65'513, 200'000, 1'000'000, 5}) {
    {
      Result<SlotFile> file = SlotFile::open(files_, kPath, "initial");
      ASSERT_TRUE(file.ok());
      ASSERT_TRUE(file->replace(Bytes(size, 'x')).ok());
      ASSERT_TRUE(file->replace(Bytes(size, 'y')).ok());
    }
    EXPECT_EQ(value(), Bytes(size, 'y'));
  }
  EXPECT_EQ(files_.read_file(kPath)->size(), 2u << 20);
}

TEST_F(SlotFileTest, IsMadeForALargeValue) {
  const Bytes large(100'000, 'x');
  ASSERT_TRUE(SlotFile::open(files_, kPath, large).ok());
  EXPECT_EQ(value(), large);
}

TEST_F(SlotFileTest, ValueThatIsReadAfterAFailedSyncSurvivesAPowerCut) {
  FailingSyncDisk disk(files_);
  for (const char* next : {"in one slot", "in the other"}) {
    Result<SlotFile> file = SlotFile::open(disk, kPath, "initial");
    ASSERT_TRUE(file.ok());
    disk.fail_next_sync();
    ASSERT_FALSE(file->replace(next).ok());
    ASSERT_EQ(SlotFile::open(disk, kPath, "initial")->value(), next);
    disk.lose_power();
    EXPECT_EQ(value(), next);
  }
}

// The time of the snapshot record is that of the last snapshot.
TEST_F(SlotFileTest, OpeningKeepsTheModificationTime) {
  const TemporaryFolder folder("slot");
  const std::string path = folder.path() + "/slot";
  ASSERT_TRUE(SlotFile::open(posix_file_system(), path, "initial").ok());
  const auto earlier = std::filesystem::last_write_time(path) - std::chrono::hours(1);
  std::filesystem::last_write_time(path, earlier);
  ASSERT_TRUE(SlotFile::open(posix_file_system(), path, "initial").ok());
  EXPECT_TRUE(std::filesystem::last_write_time(path) == earlier);
}

// After any power cut, the file has one of the last two values.
TEST_F(SlotFileTest, SurvivesAPowerCutAtEveryStep) {
  for (const std::uint64_t seed : seeds(400)) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Random random(seed);
    SimFileSystem files;
    ASSERT_TRUE(files.make_directories("/data").ok());
    Bytes acknowledged;  // empty: not created yet
    Bytes attempted = "0";
    files.freeze_after(random.below(40));
    if (Result<SlotFile> file = SlotFile::open(files, kPath, attempted); file.ok()) {
      acknowledged = attempted;
      for (int i = 1; i < 30; i++) {
        const std::uint64_t size = random.below(10) == 0 ? 200'000 : 3000;
        attempted = Bytes(static_cast<std::size_t>(random.below(size)), static_cast<char>('a' + i));
        if (!file->replace(attempted).ok()) break;
        acknowledged = attempted;
      }
    }
    files.crash(SimFileSystem::Crash::kPower, random);
    Result<SlotFile> file = SlotFile::open(files, kPath, "fresh");
    ASSERT_TRUE(file.ok()) << file.error().text();
    if (acknowledged.empty()) continue;
    EXPECT_TRUE(file->value() == acknowledged || file->value() == attempted);
  }
}

// A value that was read must be durable, even if the process that wrote it died before syncing it.
TEST_F(SlotFileTest, AValueThatWasReadSurvivesAPowerCut) {
  for (const std::uint64_t seed : seeds(400)) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Random random(seed);
    SimFileSystem files;
    ASSERT_TRUE(files.make_directories("/data").ok());
    files.freeze_after(random.below(8));
    if (Result<SlotFile> file = SlotFile::open(files, kPath, "one"); file.ok()) {
      (void)file->replace("two");
    }
    files.crash(SimFileSystem::Crash::kProcess, random);
    Bytes seen;
    {
      Result<SlotFile> file = SlotFile::open(files, kPath, "three");
      ASSERT_TRUE(file.ok());
      seen = file->value();
    }
    files.crash(SimFileSystem::Crash::kPower, random);
    Result<SlotFile> file = SlotFile::open(files, kPath, "four");
    ASSERT_TRUE(file.ok());
    EXPECT_EQ(file->value(), seen);
  }
}

TEST_F(SlotFileTest, DamagedCopyIsNamedIfOtherIsIntact) {
  {
    Result<SlotFile> file = SlotFile::open(files_, kPath, "one");
    ASSERT_TRUE(file.ok());
    EXPECT_EQ(file->damaged_at(), std::nullopt);  // the other slot was never written
    ASSERT_TRUE(file->replace("two").ok());
  }
  {
    auto file = files_.open(kPath, FileSystem::Open::kExisting);
    ASSERT_TRUE(file.ok());
    ASSERT_TRUE((*file)->write(20, "x").ok());
  }
  Result<SlotFile> file = SlotFile::open(files_, kPath, "fresh");
  ASSERT_TRUE(file.ok());
  EXPECT_EQ(file->value(), "one");
  EXPECT_EQ(file->damaged_at(), 0U);
}

TEST_F(SlotFileTest, TwoDamagedCopiesAreAnError) {
  EXPECT_EQ(value(), "initial");
  {
    auto file = files_.open(kPath, FileSystem::Open::kExisting);
    ASSERT_TRUE(file.ok());
    ASSERT_TRUE((*file)->write(0, Bytes(128 * 1024, '\x55')).ok());
  }
  EXPECT_EQ(value(), "/data/slot is corrupt: neither of its copies is intact");
}

}  // namespace
}  // namespace rqlite
