#include "services/history/main_checksum.h"

#include <gtest/gtest.h>

#include "common/base/random.h"
#include "fakes/sim_file_system.h"

namespace rqlite::history {
namespace {

class MainChecksumTest : public testing::Test {
 protected:
  static constexpr std::uint64_t kPageBytes = 512;

  void SetUp() override {
    ASSERT_TRUE(files_.make_directories("/data").ok());
    main_ = std::move(*files_.open("/data/db", FileSystem::Open::kCreateOrTruncate));
    ASSERT_TRUE(main_->truncate(20 * kPageBytes).ok());
    sum_.restart(20, std::nullopt);
  }
  void add(std::size_t pages) {
    const PageSum::Piece piece = sum_.next(pages);
    sum_.add(piece, *sum_pages(*main_, kPageBytes, piece.numbers));
  }
  // Changes some pages and the size, as a checkpoint does.
  void change() {
    sqlite::WalPages changes{{}, static_cast<std::uint32_t>(1 + random_.below(40))};
    for (int i = 0; i < 5; i++) {
      changes.numbers.push_back(static_cast<std::uint32_t>(1 + random_.below(40)));
    }
    ASSERT_TRUE(sum_.remove(changes, *main_, kPageBytes).ok());
    for (const std::uint32_t number : changes.numbers) {
      ASSERT_TRUE(main_->write((number - 1) * kPageBytes, std::to_string(random_.next())).ok());
    }
    ASSERT_TRUE(main_->truncate(changes.last_kept * kPageBytes).ok());
  }
  MainChecksum checksum() { return {1, *main_->size(), kPageBytes, sum_.sum().value(), 0}; }
  bool matches(const MainChecksum& checksum, std::chrono::seconds modified) {
    FileStamp stamp;
    stamp.size = *main_->size();
    stamp.modified = WallTime(modified);
    return *checksum.matches(*main_, stamp);
  }

  SimFileSystem files_;
  std::unique_ptr<File> main_;
  Random random_{1};
  PageSum sum_;
};

TEST_F(MainChecksumTest, SumFollowsChangesThatInterruptIt) {
  for (int round = 0; round < 500; round++) {
    for (std::uint64_t left = 1 + random_.below(2); left > 0; left--) change();
    EXPECT_FALSE(sum_.sum());
    sum_.settle(*main_->size() / kPageBytes);
    add(random_.below(20));
    if (sum_.sum()) {
      ASSERT_TRUE(matches(checksum(), std::chrono::seconds(1))) << round;
    }
  }
}

TEST_F(MainChecksumTest, RefusesAPieceThatWasReadDuringAChange) {
  const PageSum::Piece piece = sum_.next(5);
  change();
  sum_.settle(*main_->size() / kPageBytes);
  EXPECT_FALSE(sum_.wants(piece));
}

TEST_F(MainChecksumTest, ReadsTheFileOnlyIfItsTimeHasChanged) {
  add(20);
  ASSERT_TRUE(main_->write(7 * kPageBytes, "x").ok());
  EXPECT_TRUE(matches(checksum(), std::chrono::seconds(0)));
  EXPECT_FALSE(matches(checksum(), std::chrono::seconds(1)));
}

TEST_F(MainChecksumTest, TornChecksumIsNone) {
  add(20);
  Bytes bytes = checksum().encode();
  EXPECT_EQ(MainChecksum::decode(bytes).value().sum, sum_.sum());
  EXPECT_FALSE(MainChecksum::decode(BytesView(bytes).substr(1)));
  bytes[3] ^= 1;
  EXPECT_FALSE(MainChecksum::decode(bytes));
}

}  // namespace
}  // namespace rqlite::history
