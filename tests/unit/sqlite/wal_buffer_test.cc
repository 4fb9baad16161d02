#include "storage/sqlite/files/wal_buffer.h"

#include <gtest/gtest.h>

#include <cerrno>
#include <string>

#include "fakes/seeds.h"
#include "fakes/sim_file_system.h"

namespace rqlite::sqlite {
namespace {

// The file has "head", and the buffer is on for 100 bytes after it.
class WalBufferTest : public ::testing::Test, private FileWatcher {
 protected:
  WalBufferTest() {
    EXPECT_TRUE(files_.make_directories("/data").ok());
    buffer_.open(*files_.open("/data/wal", FileSystem::Open::kCreateOrTruncate), *this);
    EXPECT_TRUE(buffer_.write(0, "head").ok());
    buffer_.begin(4, 100);
    heard_bytes_ = 0;
  }

  // Both without the reserved space.
  Bytes read(std::uint64_t offset, std::size_t size) {
    Bytes bytes(size, '?');
    bytes.resize(*buffer_.read(offset, bytes.data(), size));
    return bytes.substr(0, bytes.find('\0'));
  }
  Bytes in_file() {
    const Bytes content = *files_.read_file("/data/wal");
    return content.substr(0, content.find('\0'));
  }

  SimFileSystem files_;
  WalBuffer buffer_;
  std::uint64_t heard_bytes_ = 0;

 private:
  void before_write(DatabaseFile, std::uint64_t, std::uint64_t size) override {
    heard_bytes_ += size;
  }
  void before_truncate(DatabaseFile, std::uint64_t) override {}
};

TEST_F(WalBufferTest, OnlyAFlushWritesTheFile) {
  ASSERT_TRUE(buffer_.write(4, " old tail").ok());
  ASSERT_TRUE(buffer_.write(5, "new").ok());
  buffer_.forget_after(8);
  EXPECT_EQ(read(2, 50), "ad new");
  EXPECT_EQ(in_file(), "head");
  EXPECT_EQ(heard_bytes_, 0U);
  ASSERT_TRUE(buffer_.flush().ok());
  EXPECT_FALSE(buffer_.is_on());
  EXPECT_EQ(in_file(), "head new");
  EXPECT_EQ(heard_bytes_, 4U);
}

TEST_F(WalBufferTest, HidesNoOldBytesOfTheFileBeyondItsEnd) {
  ASSERT_TRUE(buffer_.write(4, " old tail").ok());
  ASSERT_TRUE(buffer_.flush().ok());
  buffer_.begin(4, 100);
  ASSERT_TRUE(buffer_.write(4, " new").ok());
  EXPECT_EQ(read(0, 50), "head new tail");
  EXPECT_EQ(read(9, 4), "tail");
}

TEST_F(WalBufferTest, WriteBeyondItsSizeFlushesIt) {
  ASSERT_TRUE(buffer_.write(4, Bytes(100, 'a')).ok());
  EXPECT_TRUE(buffer_.is_on());
  ASSERT_TRUE(buffer_.write(104, "b").ok());
  EXPECT_FALSE(buffer_.is_on());
  EXPECT_EQ(in_file(), "head" + Bytes(100, 'a') + "b");
}

TEST_F(WalBufferTest, FailedFlushKeepsTheBytesInMemory) {
  ASSERT_TRUE(buffer_.write(4, " and tail").ok());
  files_.fail_after(0, ENOSPC);
  EXPECT_EQ(buffer_.sync_data().code(), Code::kDiskFull);
  EXPECT_EQ(read(0, 50), "head and tail");
  ASSERT_TRUE(buffer_.sync_data().ok());
  EXPECT_EQ(in_file(), "head and tail");
}

TEST_F(WalBufferTest, FlushNeedsNoFreeSpace) {
  ASSERT_TRUE(buffer_.write(4, " and tail").ok());
  files_.set_capacity(files_.used_bytes());
  ASSERT_TRUE(buffer_.flush().ok());
  EXPECT_EQ(in_file(), "head and tail");
}

TEST_F(WalBufferTest, FullDiskFailsTheWriteThatMeetsIt) {
  files_.set_capacity(files_.used_bytes());
  EXPECT_EQ(buffer_.write(4, " and tail").code(), Code::kDiskFull);
  EXPECT_EQ(buffer_.take_lack(), WalBuffer::Lack::kDiskSpace);
  EXPECT_EQ(buffer_.take_lack(), WalBuffer::Lack::kNothing);
}

TEST_F(WalBufferTest, ReadsWhatAPlainFileWouldHave) {
  for (const std::uint64_t seed : seeds(20)) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Random random(seed);
    ASSERT_TRUE(buffer_.truncate(0).ok());
    Bytes plain;
    for (int step = 0; step < 300; step++) {
      const std::size_t at =
          plain.size() - random.below(std::min<std::size_t>(plain.size(), 30) + 1);
      if (!buffer_.is_on() && random.chance(0.3)) buffer_.begin(plain.size(), random.below(200));
      if (random.chance(0.05)) {
        ASSERT_TRUE(buffer_.flush().ok());
      } else if (random.chance(0.1)) {
        plain.resize(at);
        ASSERT_TRUE(buffer_.truncate(at).ok());
      } else {
        const Bytes bytes(1 + random.below(40), static_cast<char>('a' + step % 26));
        plain.replace(at, bytes.size(), bytes);
        ASSERT_TRUE(buffer_.write(at, bytes).ok());
      }
      const std::size_t from = random.below(plain.size() + 1);
      ASSERT_EQ(read(from, plain.size() - from), plain.substr(from));
    }
  }
}

}  // namespace
}  // namespace rqlite::sqlite
