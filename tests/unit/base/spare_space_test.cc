#include "common/base/spare_space.h"

#include <gtest/gtest.h>

namespace rqlite {
namespace {

// Has three parts of a tebibyte each.
class SpareSpaceTest : public testing::Test, protected SpareSpace {
 protected:
  static constexpr std::uint64_t kPartBytes = std::uint64_t{1} << 40U;
  static constexpr const char* kFullDisk = "/dev/full";

  void TearDown() override { set_spare_space(nullptr, {}); }
  std::uint64_t spare_bytes() override { return parts_ * kPartBytes; }
  bool release() override {
    if (parts_ == 0) return false;
    parts_--;
    return true;
  }
  static Code write_with(FileSystem& files) {
    return (*files.open(kFullDisk, FileSystem::Open::kExisting))->write(0, "x").code();
  }

  std::uint64_t parts_ = 3;
};

TEST_F(SpareSpaceTest, CountsAsFreeExceptForItsOwner) {
  set_spare_space(this, kFullDisk);
  EXPECT_GE(*posix_file_system().free_bytes(kFullDisk),
            *posix_file_system_without_spare_space().free_bytes(kFullDisk) + 2 * kPartBytes);
}

TEST_F(SpareSpaceTest, WriteFailsOnlyWhenAllOfItIsReleased) {
  set_spare_space(this, kFullDisk);
  EXPECT_EQ(write_with(posix_file_system_without_spare_space()), Code::kDiskFull);
  EXPECT_EQ(parts_, 3U);
  EXPECT_EQ(write_with(posix_file_system()), Code::kDiskFull);
  EXPECT_EQ(parts_, 0U);
}

TEST_F(SpareSpaceTest, StaysIfAnotherDiskIsFull) {
  set_spare_space(this, "/proc");
  EXPECT_EQ(spare_bytes_at(kFullDisk), 0U);
  EXPECT_EQ(write_with(posix_file_system()), Code::kDiskFull);
  EXPECT_EQ(parts_, 3U);
}

}  // namespace
}  // namespace rqlite
