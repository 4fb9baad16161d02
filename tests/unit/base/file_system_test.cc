#include "common/base/file_system.h"

#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>

#include "fakes/temporary_folder.h"

namespace rqlite {
namespace {

class PosixFileSystemTest : public ::testing::Test {
 protected:
  FileSystem& files_ = posix_file_system();
  const TemporaryFolder temporary_{"file-system"};
  const std::string root_ = temporary_.path();
};

TEST_F(PosixFileSystemTest, WritesAndReadsBack) {
  auto file = files_.open(root_ + "/a", FileSystem::Open::kCreateOrTruncate);
  ASSERT_TRUE(file.ok());
  // More parts than one system call accepts, some of them empty.
  const Bytes part = "abc";
  std::vector<iovec> parts;
  for (int i = 0; i < 3000; i++) {
    parts.push_back({const_cast<char*>(part.data()), static_cast<std::size_t>(i % 4)});
  }
  ASSERT_TRUE((*file)->write(5, parts).ok());
  ASSERT_TRUE((*file)->sync_data().ok());
  EXPECT_EQ(*(*file)->size(), 5u + 750 * 6);
  Bytes read(10000, '?');
  EXPECT_EQ(*(*file)->read(5, read.data(), read.size()), 750u * 6);
  EXPECT_EQ(read.substr(0, 12), "aababcaababc");
}

TEST_F(PosixFileSystemTest, TellsWhatIsMissing) {
  auto missing = files_.open(root_ + "/nope", FileSystem::Open::kExisting);
  ASSERT_FALSE(missing.ok());
  EXPECT_EQ(missing.error(),
            Status(Code::kFailed, "open " + root_ + "/nope: no such file or directory"));
  EXPECT_FALSE(*files_.exists(root_ + "/nope"));
  EXPECT_TRUE(files_.remove(root_ + "/nope").ok());
}

TEST_F(PosixFileSystemTest, AStampTellsAFileFromItsSuccessor) {
  ASSERT_TRUE(files_.replace_file(root_ + "/a", "one").ok());
  const FileStamp first = *files_.stamp(root_ + "/a");
  EXPECT_EQ(first.size, 3u);
  EXPECT_EQ(*files_.stamp(root_ + "/a"), first);
  // The same size, and the same modification time, as after a copy that preserves it.
  ASSERT_TRUE(files_.replace_file(root_ + "/b", "two").ok());
  std::filesystem::last_write_time(root_ + "/b", std::filesystem::last_write_time(root_ + "/a"));
  ASSERT_TRUE(files_.rename(root_ + "/b", root_ + "/a").ok());
  const FileStamp second = *files_.stamp(root_ + "/a");
  EXPECT_EQ(second.modified, first.modified);
  EXPECT_NE(second, first);
  std::filesystem::create_symlink(root_ + "/a", root_ + "/link");
  EXPECT_EQ(*files_.stamp(root_ + "/link"), second);
  EXPECT_EQ(files_.stamp(root_ + "/nope").status(),
            Status(Code::kFailed, "stat " + root_ + "/nope: no such file or directory"));
}

TEST_F(PosixFileSystemTest, TellsFilesFromDirectories) {
  using Kind = FileSystem::Kind;
  ASSERT_TRUE(files_.replace_file(root_ + "/file", "").ok());
  std::filesystem::create_symlink(root_ + "/file", root_ + "/link");
  std::filesystem::create_symlink(root_ + "/nothing", root_ + "/dangling");
  ASSERT_EQ(mkfifo((root_ + "/pipe").c_str(), 0600), 0);
  EXPECT_EQ(*files_.kind(root_), Kind::kDirectory);
  EXPECT_EQ(*files_.kind(root_ + "/file"), Kind::kFile);
  EXPECT_EQ(*files_.kind(root_ + "/link"), Kind::kFile);
  EXPECT_EQ(*files_.kind(root_ + "/dangling"), Kind::kNothing);
  EXPECT_EQ(*files_.kind(root_ + "/file/in"), Kind::kNothing);
  EXPECT_EQ(*files_.kind(root_ + "/pipe"), Kind::kOther);
}

TEST_F(PosixFileSystemTest, RemovesADirectoryWithAllThatIsInIt) {
  ASSERT_TRUE(files_.make_directories(root_ + "/x/y").ok());
  ASSERT_TRUE(files_.replace_file(root_ + "/x/y/a", "one").ok());
  ASSERT_TRUE(files_.replace_file(root_ + "/kept", "").ok());
  std::filesystem::create_symlink(root_ + "/kept", root_ + "/x/link");
  EXPECT_TRUE(files_.remove_all(root_ + "/x").ok());
  EXPECT_TRUE(files_.remove_all(root_ + "/x").ok());
  EXPECT_EQ(*files_.list(root_), std::vector<std::string>{"kept"});
  EXPECT_TRUE(files_.remove_all(root_ + "/kept").ok());
  EXPECT_FALSE(*files_.exists(root_ + "/kept"));
}

TEST_F(PosixFileSystemTest, ListsRenamesAndReplaces) {
  ASSERT_TRUE(files_.make_directories(root_ + "/x/y").ok());
  ASSERT_TRUE(files_.make_directories(root_ + "/x/y").ok());
  ASSERT_TRUE(files_.replace_file(root_ + "/x/b", "one").ok());
  ASSERT_TRUE(files_.replace_file(root_ + "/x/b", "two").ok());
  ASSERT_TRUE(files_.rename(root_ + "/x/b", root_ + "/x/a").ok());
  EXPECT_EQ(*files_.list(root_ + "/x"), (std::vector<std::string>{"a", "y"}));
  EXPECT_EQ(*files_.read_file(root_ + "/x/a"), "two");
  EXPECT_GT(*files_.free_bytes(root_), 0u);
}

TEST_F(PosixFileSystemTest, ReservesRoom) {
  auto file = files_.open(root_ + "/big", FileSystem::Open::kCreateOrTruncate);
  ASSERT_TRUE(file.ok());
  ASSERT_TRUE((*file)->reserve(1 << 20).ok());
  EXPECT_EQ(*(*file)->size(), 1u << 20);
  ASSERT_TRUE((*file)->truncate(10).ok());
  EXPECT_EQ(*(*file)->size(), 10u);
}

TEST_F(PosixFileSystemTest, FreesALargeFileInPieces) {
  auto file = files_.open(root_ + "/big", FileSystem::Open::kCreateOrTruncate);
  ASSERT_TRUE((*file)->truncate(20 << 20).ok());
  std::vector<std::uint64_t> sizes;
  free_in_pieces(**file, [&] {
    sizes.push_back(*(*file)->size());
    return sizes.size() < 3;
  });
  ASSERT_EQ(sizes.size(), 3u);
  EXPECT_EQ(sizes[0], 20u << 20);
  EXPECT_GT(sizes[1], sizes[2]);
  EXPECT_EQ(*(*file)->size(), sizes[2]) << "told to stop";
  free_in_pieces(**file, [] { return true; });
  EXPECT_EQ(*(*file)->size(), 0u);
}

TEST_F(PosixFileSystemTest, AFileInTheWayIsAnError) {
  ASSERT_TRUE(files_.replace_file(root_ + "/file", "x").ok());
  EXPECT_EQ(files_.make_directories(root_ + "/file/sub").code(), Code::kFailed);
}

namespace fs = std::filesystem;

// The permissions in octal digits.
std::string mode_of(const fs::path& path) {
  const auto bits = static_cast<unsigned>(fs::status(path).permissions()) & 0777;
  return {static_cast<char>('0' + (bits >> 6)), static_cast<char>('0' + (bits >> 3 & 7)),
          static_cast<char>('0' + (bits & 7))};
}

TEST_F(PosixFileSystemTest, OnlyNewFilesInThePrivateDirectoryArePrivate) {
  const mode_t mask = ::umask(022);
  keep_private(root_ + "/data");
  for (const char* folder : {"/data/raft", "/database"}) {
    ASSERT_TRUE(files_.make_directories(root_ + folder).ok());
    ASSERT_TRUE(files_.replace_file(root_ + folder + "/file", "x").ok());
  }
  keep_private("");
  ::umask(mask);
  EXPECT_EQ(mode_of(root_ + "/data"), "700");
  EXPECT_EQ(mode_of(root_ + "/data/raft"), "700");
  EXPECT_EQ(mode_of(root_ + "/data/raft/file"), "600");
  EXPECT_EQ(mode_of(root_ + "/database"), "755");
  EXPECT_EQ(mode_of(root_ + "/database/file"), "644");
}

TEST_F(PosixFileSystemTest, ExistingFilesBecomePrivateUnlessTheyAreNotOurs) {
  const std::string elsewhere = root_ + "/elsewhere";
  const std::string data = root_ + "/data";
  ASSERT_TRUE(files_.make_directories(data + "/ours/deep").ok());
  ASSERT_TRUE(files_.make_directories(data + "/theirs").ok());
  for (const std::string& file :
       {elsewhere, data + "/ours/deep/file", data + "/theirs/file", data + "/program"}) {
    ASSERT_TRUE(files_.replace_file(file, "x").ok());
    fs::permissions(file, static_cast<fs::perms>(0755));
  }
  fs::create_symlink(elsewhere, data + "/ours/link");
  EXPECT_EQ(make_private(data, [](const std::string& name) { return name == "ours"; }), Status());
  EXPECT_EQ(mode_of(data), "700");
  EXPECT_EQ(mode_of(data + "/ours/deep"), "700");
  EXPECT_EQ(mode_of(data + "/ours/deep/file"), "700");
  for (const std::string& file : {elsewhere, data + "/theirs/file", data + "/program"}) {
    EXPECT_EQ(mode_of(file), "755");
  }
  EXPECT_EQ(make_private(root_ + "/none", [](const std::string&) { return true; }),
            Status(Code::kFailed, "read " + root_ + "/none: no such file or directory"));
}

}  // namespace
}  // namespace rqlite
