#include "api/monitoring/disk_usage.h"

#include <gtest/gtest.h>

#include <deque>
#include <functional>

#include "fakes/fake_clock.h"

namespace rqlite::monitoring {
namespace {

// Each reading finds a WAL of one more byte.
class DiskMeterTest : public ::testing::Test, private Executor {
 protected:
  void refresh(bool with_details = false) {
    meter_.refresh(with_details, [this] { answered_++; });
  }
  void run_next() {
    ASSERT_FALSE(posted_.empty());
    std::move_only_function<void()> work = std::move(posted_.front());
    posted_.pop_front();
    work();
  }

  FakeClock clock_;
  std::deque<std::move_only_function<void()>> posted_;
  std::move_only_function<void()> while_reading_;
  std::uint64_t readings_ = 0;
  int answered_ = 0;
  DiskMeter meter_{[this](bool with_details) { return read(with_details); }, *this, clock_};

 private:
  void post(std::move_only_function<void()> work) override { posted_.push_back(std::move(work)); }
  DiskUsage read(bool with_details) {
    if (while_reading_) std::exchange(while_reading_, {})();
    DiskUsage usage;
    usage.wal_bytes = ++readings_;
    if (with_details) usage.details = DiskUsage::Details{};
    return usage;
  }
};

TEST_F(DiskMeterTest, WaitingRequestsShareAReading) {
  refresh(/*with_details=*/true);
  refresh();
  run_next();
  EXPECT_EQ(answered_, 2);
  EXPECT_TRUE(posted_.empty());
  refresh();
  run_next();
  EXPECT_EQ(meter_.last().wal_bytes, 2u);
  EXPECT_TRUE(meter_.last().details.has_value());
}

TEST_F(DiskMeterTest, RequestDuringAReadingWaitsForTheNext) {
  while_reading_ = [this] { refresh(); };
  refresh();
  run_next();
  EXPECT_EQ(answered_, 1);
  run_next();
  EXPECT_EQ(answered_, 2);
}

TEST_F(DiskMeterTest, NobodyWaitsForAReadingThatHangs) {
  refresh();
  run_next();
  while_reading_ = [this] {
    clock_.advance(DiskMeter::kPatience);
    refresh();
    EXPECT_EQ(answered_, 2);
    EXPECT_EQ(meter_.last().wal_bytes, 1u);
  };
  refresh();
  run_next();
  EXPECT_TRUE(posted_.empty());
}

}  // namespace
}  // namespace rqlite::monitoring
