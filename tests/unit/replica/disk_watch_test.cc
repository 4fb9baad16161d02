#include "storage/replica/propose/disk_watch.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>

#include "fakes/fake_clock.h"

namespace rqlite::replica {
namespace {

TEST(DiskWatchTest, FollowerNeedsSpaceForTheWalAndForJournalsThatAreGone) {
  const auto fits = [](std::uint64_t journal_bytes, std::uint64_t wal_growth) {
    FakeClock clock;
    Resources leader{.free_bytes = 1000, .later_wal_bytes = 50};
    DiskWatch watch([&] { return leader; }, clock, {.follower_free_bytes = 100});
    EXPECT_TRUE(watch.has_free_space());
    leader.free_bytes -= journal_bytes + wal_growth;
    leader.later_wal_bytes += wal_growth;
    clock.advance(std::chrono::seconds(1));
    EXPECT_TRUE(watch.has_free_space());
    leader.free_bytes += journal_bytes;
    return watch.check_fit({.wal_bytes = 50 + wal_growth}).ok();
  };
  EXPECT_TRUE(fits(0, 40));
  EXPECT_FALSE(fits(0, 60));
  EXPECT_TRUE(fits(40, 0));
  EXPECT_FALSE(fits(40, 20));
}

}  // namespace
}  // namespace rqlite::replica
