#include "common/base/disk_space.h"

#include <gtest/gtest.h>

#include <cstdint>

#include "fakes/sim_file_system.h"

namespace rqlite {
namespace {

using Use = DiskSpace::Use;

TEST(DiskSpaceTest, UsesEndInTheirOrderBesideADatabaseOfAnySize) {
  for (std::uint64_t database = 1'000'000; database <= 1'000'000'000'000; database *= 10) {
    const std::uint64_t reserve = DiskSpace::reserve_for(database);
    std::uint64_t later = 0;
    for (const Use use : {Use::kLog, Use::kDelete, Use::kRows, Use::kHistory, Use::kRunningCopy,
                          Use::kBacklog, Use::kCopy, Use::kCatchUp}) {
      const std::uint64_t margin = DiskSpace::margin(use, reserve);
      EXPECT_GE(margin, later) << database;
      EXPECT_EQ(margin > reserve, use < Use::kRows) << database;
      later = margin;
    }
  }
}

TEST(DiskSpaceTest, UseTakesOnlyWhatExceedsItsMargin) {
  SimFileSystem files;
  files.set_capacity(DiskSpace::margin(Use::kHistory) + 1000);
  const DiskSpace disk(files, "/");
  EXPECT_EQ(disk.available(Use::kHistory), 1000U);
  EXPECT_TRUE(disk.fits(Use::kHistory, 1000));
  EXPECT_FALSE(disk.fits(Use::kHistory, 1001));
  EXPECT_EQ(disk.available(Use::kCopy), 0U);
  EXPECT_EQ(disk.may_take(Use::kCopy, 2'000'000, "a copy").text(),
            "a copy needs 270 MB of free disk space, and there are 67 MB");
}

TEST(DiskSpaceTest, ReserveGrowsOnlyOnTheDiskOfTheDatabase) {
  constexpr std::uint64_t kLarge = std::uint64_t{1} << 40;
  const DiskSpace disk(posix_file_system(), "/");
  const std::uint64_t device = posix_file_system().stamp("/")->device;
  DiskSpace::set_database(device, kLarge);
  EXPECT_EQ(disk.margin_of(Use::kRows), 1U << 30);
  DiskSpace::set_database(device + 1, kLarge);
  EXPECT_EQ(disk.margin_of(Use::kRows), DiskSpace::kReserveBytesMin);
  DiskSpace::set_database(device, 0);
}

TEST(DiskSpaceTest, UnknownFreeSpaceIsUnlimited) {
  EXPECT_TRUE(DiskSpace(posix_file_system(), "/no/such/folder").fits(Use::kCatchUp, 1 << 30));
}

}  // namespace
}  // namespace rqlite
