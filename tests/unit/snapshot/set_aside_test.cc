#include "storage/snapshot/set_aside.h"

#include <gtest/gtest.h>

#include <array>

#include "fakes/sim_file_system.h"

namespace rqlite::snapshot {
namespace {

// Closing a descriptor of the database would release SQLite's locks.
TEST(SetAsideTest, FileIsNotReadWhenItIsAboutToReplaceTheDatabase) {
  SimFileSystem files;
  const DatabaseFiles paths("/data");
  ASSERT_TRUE(files.make_directories(paths.set_aside()).ok());
  const sqlite::Extensions no_extensions;
  SetAside aside(files, paths, nullptr, no_extensions);
  ASSERT_TRUE(aside.write(9, 0, "a part").ok());
  std::array<char, 6> read{};
  EXPECT_EQ(*aside.read(9, 0, read.data(), read.size()), read.size());
  aside.leaves(9);
  EXPECT_EQ(aside.read(9, 0, read.data(), read.size()).status().code(), Code::kUnavailable);
}

}  // namespace
}  // namespace rqlite::snapshot
