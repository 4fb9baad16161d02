#include "common/base/file_size_limit.h"

#include <gtest/gtest.h>
#include <sys/resource.h>

#include <filesystem>

#include "fakes/temporary_folder.h"

namespace rqlite {
namespace {

TEST(FileSizeLimitTest, FindsNoneWhereFilesCanGrowEnoughAndLeavesNoFile) {
  const TemporaryFolder folder("size-limit");
  EXPECT_EQ(file_size_limit(folder.path(), 1 << 30), UINT64_MAX);
  EXPECT_TRUE(std::filesystem::is_empty(folder.path()));
}

TEST(FileSizeLimitTest, FindsThatOfTheProcessWithoutASignal) {
  const TemporaryFolder folder("size-limit");
  rlimit before{};
  ASSERT_EQ(::getrlimit(RLIMIT_FSIZE, &before), 0);
  const rlimit lower{.rlim_cur = 500 << 20, .rlim_max = before.rlim_max};
  ASSERT_EQ(::setrlimit(RLIMIT_FSIZE, &lower), 0);
  const std::uint64_t found = file_size_limit(folder.path(), 1 << 30);
  ASSERT_EQ(::setrlimit(RLIMIT_FSIZE, &before), 0);
  EXPECT_EQ(found, 500 << 20);
}

}  // namespace
}  // namespace rqlite
