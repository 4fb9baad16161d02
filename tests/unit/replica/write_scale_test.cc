#include "storage/replica/apply/write_scale.h"

#include <gtest/gtest.h>

namespace rqlite::replica {
namespace {

using namespace std::chrono_literals;

class WriteScaleTest : public ::testing::Test {
 protected:
  using Sizes = WriteScale::Sizes;
  static constexpr WriteScale::Batch kScattered{4 << 20, 80 << 20, 200ms};

  // The sizes after ten seconds with one such batch in each period.
  Sizes after(const WriteScale::Batch& batch) {
    for (int i = 0; i < 50; i++) {
      scale_.note(batch);
      scale_.update(now_ += WriteScale::kPeriod);
    }
    return scale_.sizes();
  }

  std::uint64_t headroom_ = UINT64_MAX;
  TimePoint now_;
  WriteScale scale_{[this] { return headroom_; }};
};

TEST_F(WriteScaleTest, GrowsWithScatteredWritesAndShrinksAfterwards) {
  EXPECT_EQ(after(kScattered), (Sizes{8 << 20, 512 << 20}));
  EXPECT_EQ(after({}), Sizes());
}

TEST_F(WriteScaleTest, IgnoresAppendsLargeStatementsAndLightLoad) {
  EXPECT_EQ(after({40 << 20, 80 << 20, 200ms}), Sizes());
  EXPECT_EQ(after({5000, 1 << 30, 200ms}), Sizes());
  EXPECT_EQ(after({30 << 10, 1 << 20, 5ms}), Sizes());
}

TEST_F(WriteScaleTest, StaysWithinTheHeadroom) {
  headroom_ = 1 << 30;
  EXPECT_EQ(after(kScattered), (Sizes{1 << 20, 64 << 20}));
}

TEST_F(WriteScaleTest, SlowStatementsGetSmallBatches) {
  EXPECT_NEAR(static_cast<double>(after({4 << 20, 80 << 20, 2s}).batch_bytes), 1 << 20, 1);
}

}  // namespace
}  // namespace rqlite::replica
