#include "storage/snapshot/wal_shrinker.h"

#include <gtest/gtest.h>

namespace rqlite::snapshot {
namespace {

using namespace std::chrono_literals;

class WalShrinkerTest : public ::testing::Test {
 protected:
  WalShrinkerTest() { shrinker_.set_file_bytes(10'000); }

  std::optional<std::uint64_t> cut_after(Nanos time) {
    now_ += time;
    return shrinker_.cut(now_, wal_, [this] { return free_bytes_; });
  }

  WalShrinker shrinker_{{.bytes_kept = 1000, .piece_bytes = 3200}};
  TimePoint now_{1h};
  WalShrinker::Wal wal_;
  std::uint64_t free_bytes_ = 1'000'000;
};

TEST_F(WalShrinkerTest, CutsPieceByPieceDownToWhatIsKept) {
  EXPECT_EQ(cut_after(0ms), 6800u);
  EXPECT_EQ(shrinker_.due(), now_ + 50ms);
  EXPECT_EQ(cut_after(49ms), std::nullopt);
  EXPECT_EQ(cut_after(1ms), 3600u);
  EXPECT_EQ(cut_after(50ms), 1000u);
  EXPECT_EQ(cut_after(50ms), std::nullopt);
  EXPECT_EQ(shrinker_.due(), TimePoint::max());
}

TEST_F(WalShrinkerTest, NeverCutsFramesThatAreInUse) {
  wal_.used_bytes = 9000;
  EXPECT_EQ(cut_after(0ms), 9000u);
  wal_.used_bytes = 12'000;
  EXPECT_EQ(cut_after(50ms), std::nullopt);
}

TEST_F(WalShrinkerTest, PiecesAreSmallUntilASecondAfterTheLastWrite) {
  wal_.commits++;
  EXPECT_EQ(cut_after(0ms), 9900u);
  EXPECT_EQ(cut_after(950ms), 9800u);
  EXPECT_EQ(cut_after(50ms), 6600u);
}

TEST_F(WalShrinkerTest, PiecesStayLargeIfTheDiskNeedsTheSpace) {
  wal_.commits++;
  free_bytes_ = 8000;
  EXPECT_EQ(cut_after(0ms), 6800u);
}

TEST_F(WalShrinkerTest, NearlyFullDiskKeepsLess) {
  constexpr std::uint64_t kMebi = 1 << 20;
  WalShrinker shrinker({.bytes_kept = 24 * kMebi, .piece_bytes = 100 * kMebi});
  shrinker.set_file_bytes(20 * kMebi);
  EXPECT_EQ(shrinker.cut(now_, wal_, [] { return 1000 * kMebi; }), std::nullopt);
  EXPECT_EQ(shrinker.cut(now_ + 1s, wal_, [] { return 16 * kMebi; }), 2 * kMebi);
}

}  // namespace
}  // namespace rqlite::snapshot
