#include "services/history/eraser.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>

#include "fakes/fake_clock.h"
#include "fakes/sim_file_system.h"

namespace rqlite::history {
namespace {

class EraserTest : public ::testing::Test {
 protected:
  EraserTest() {
    EXPECT_TRUE(files_.make_directories("/data").ok());
    restart();
  }

  void restart() {
    Eraser::Options options{.done_file = "/data/erased", .places = {}};
    for (const std::string name : {"wal", "log"}) {
      options.places.push_back({name, "/data", [this, name](std::uint64_t index, const auto&) {
                                  attempts_ += name + std::to_string(index) + " ";
                                  return name == busy_ ? Status(Code::kUnavailable, "busy")
                                                       : Status();
                                }});
    }
    eraser_.emplace(std::move(options), files_, clock_);
  }
  bool erase(std::uint64_t index) {
    eraser_->follow(index);
    return eraser_->work();
  }

  SimFileSystem files_;
  FakeClock clock_;
  std::string busy_;
  std::string attempts_;
  std::optional<Eraser> eraser_;
};

TEST_F(EraserTest, RepeatsOnlyThePlaceThatHasFailed) {
  busy_ = "log";
  EXPECT_FALSE(erase(7));
  EXPECT_EQ(eraser_->state_of(7).text(), "log: busy");
  busy_.clear();
  EXPECT_TRUE(eraser_->work());
  EXPECT_TRUE(eraser_->state_of(7).ok());
  EXPECT_EQ(attempts_, "wal7 log7 log7 ");
}

TEST_F(EraserTest, LaterErasureBeginsWithTheFirstPlace) {
  busy_ = "log";
  EXPECT_FALSE(erase(7));
  EXPECT_FALSE(erase(9));
  EXPECT_EQ(attempts_, "wal7 log7 wal9 log9 ");
}

TEST_F(EraserTest, StartRepeatsOnlyAnErasureThatWasNotComplete) {
  EXPECT_TRUE(erase(0));
  busy_ = "log";
  EXPECT_FALSE(erase(7));
  busy_.clear();
  for (int i = 0; i < 2; i++) {
    restart();
    EXPECT_TRUE(erase(7));
  }
  EXPECT_EQ(attempts_, "wal7 log7 wal7 log7 ");
}

}  // namespace
}  // namespace rqlite::history
