#include "storage/snapshot/pace.h"

#include <gtest/gtest.h>

#include <algorithm>

namespace rqlite::snapshot {
namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t kMebibyte = 1 << 20;

class PaceTest : public ::testing::Test {
 protected:
  // A run beside a client that writes 100 KiB whenever it may. Returns the MiB that it has written.
  double run(std::uint64_t mebibytes, std::uint64_t spare_mebibytes, Nanos takes) {
    pace_.begin_run(now_, mebibytes * kMebibyte, spare_mebibytes * kMebibyte);
    const TimePoint end = now_ + takes;
    std::uint64_t written = 0;
    while (now_ < end) {
      const TimePoint resume = pace_.note_written(now_, written += 100 << 10, false);
      longest_pause_ = std::max(longest_pause_, resume - now_);
      now_ = std::max(now_, resume);
    }
    now_ = end;
    return static_cast<double>(written) / kMebibyte;
  }

  Pace pace_;
  TimePoint now_{1s};
  Nanos longest_pause_{0};
};

TEST_F(PaceTest, WritesAddTheSpareBytesOrHalfOfWhatARunMoves) {
  (void)run(20, 100, 1s);
  EXPECT_NEAR(run(20, 100, 1s), 100, 1);
  EXPECT_FALSE(pace_.is_outrun(100 * kMebibyte));
  EXPECT_NEAR(run(80, 0, 4s), 40, 1);
  EXPECT_FALSE(pace_.is_outrun(41 * kMebibyte));
  EXPECT_TRUE(pace_.is_outrun(60 * kMebibyte));
}

TEST_F(PaceTest, RunThatTakesLongerThanExpectedNeverStopsWrites) {
  EXPECT_NEAR(run(200, 0, 15s), 400, 4);
  EXPECT_LT(longest_pause_, 20ms);
}

TEST_F(PaceTest, LargeBatchCostsOneShortPauseUnlessTheWalIsTooLarge) {
  pace_.begin_run(now_, 1000 * kMebibyte, 0);
  EXPECT_EQ(pace_.note_written(now_, 1000 * kMebibyte, false), now_ + Pace::kPauseMax);
  now_ += Pace::kPauseMax;
  EXPECT_LT(pace_.note_written(now_, 1000 * kMebibyte + 4096, false), now_ + 1ms);
  EXPECT_GT(pace_.note_written(now_, 2000 * kMebibyte, true), now_ + 5s);
}

}  // namespace
}  // namespace rqlite::snapshot
