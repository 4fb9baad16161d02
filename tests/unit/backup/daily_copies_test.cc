#include "services/backup/daily_copies.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "backup/fake_storage.h"
#include "fakes/captured_log.h"
#include "fakes/fake_clock.h"
#include "fakes/sim_file_system.h"
#include "services/backup/object_names.h"

namespace rqlite::backup {
namespace {

using namespace std::chrono_literals;

class DailyCopiesTest : public ::testing::Test {
 protected:
  DailyCopiesTest() {
    clock_.set_wall(*parse_time("2026-07-05T12:00:00Z"));
    storage_.clock = &clock_;
  }

  // Offers a backup with this content after `time`. Returns the contents of both copies.
  std::string offer(DailyCopies& copies, Nanos time, const std::string& content) {
    clock_.advance(time);
    const auto file = files_.open("/backup", FileSystem::Open::kCreateOrTruncate);
    EXPECT_TRUE((*file)->write(0, content).ok());
    if (copies.is_due()) copies.store(**file, {7, "c"});
    std::string both;
    for (const auto& [name, bytes] : storage_.objects) both += bytes;
    return both;
  }
  std::string offer(Nanos time, const std::string& content) {
    return offer(copies_, time, content);
  }

  CapturedLog log_;
  SimFileSystem files_;
  FakeClock clock_;
  FakeStorage storage_;
  DailyCopies copies_{storage_, "p/db.gz", clock_};
};

TEST_F(DailyCopiesTest, ReplacesTheOlderCopyOnceADay) {
  EXPECT_EQ(offer(0h, "a"), "a");
  EXPECT_EQ(offer(23h, "b"), "a");
  EXPECT_EQ(offer(1h, "c"), "ac");
  EXPECT_EQ(offer(24h, "d"), "dc");
  EXPECT_EQ(offer(1000h, "e"), "de");
  EXPECT_THAT(storage_.names(), ::testing::ElementsAre("p/daily-1_db.gz", "p/daily-2_db.gz"));
}

TEST_F(DailyCopiesTest, NextLeaderKeepsTheRhythm) {
  offer(0h, "a");
  DailyCopies next(storage_, "p/db.gz", clock_);
  EXPECT_EQ(offer(next, 23h, "b"), "a");
  EXPECT_EQ(offer(next, 1h, "c"), "ac");
}

TEST_F(DailyCopiesTest, CopyIsTriedAgainSoonOnlyAfterATemporaryError) {
  storage_.failure = {Code::kUnavailable, "503"};
  offer(0h, "a");
  EXPECT_TRUE(copies_.is_due());
  storage_.failure = {Code::kFailed, "403"};
  offer(0h, "a");
  EXPECT_FALSE(copies_.is_due());
  storage_.failure = {};
  EXPECT_EQ(offer(24h, "b"), "b");
}

TEST_F(DailyCopiesTest, LeavesSpaceForTheNextBackup) {
  storage_.free_bytes = 5;
  EXPECT_EQ(offer(0h, "abc"), "");
  EXPECT_EQ(offer(24h, "ab"), "ab");
}

}  // namespace
}  // namespace rqlite::backup
