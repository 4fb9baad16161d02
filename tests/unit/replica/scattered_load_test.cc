#include "storage/replica/apply/scattered_load.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>

namespace rqlite::replica {
namespace {

using namespace std::chrono_literals;

// Whether ten seconds of such rounds are a heavy load, after a pause.
bool is_heavy(std::size_t entry_bytes, std::uint64_t wal_bytes, Nanos every, Nanos pause = 0s) {
  ScatteredLoad load;
  TimePoint now(1h);
  for (const TimePoint end = now + 10s; now < end; now += every)
    load.note_round(entry_bytes, wal_bytes, now);
  return load.is_heavy(now + pause);
}

TEST(ScatteredLoadTest, OutlastsASnapshotButNotItsLoad) {
  EXPECT_TRUE(is_heavy(4 << 20, 60 << 20, 1s, 3s));
  EXPECT_FALSE(is_heavy(4 << 20, 60 << 20, 1s, 5s));
}

TEST(ScatteredLoadTest, IgnoresOtherLoads) {
  EXPECT_FALSE(is_heavy(16 << 20, 40 << 20, 500ms)) << "appended rows";
  EXPECT_FALSE(is_heavy(100, 500 << 20, 1s)) << "large statements";
  EXPECT_FALSE(is_heavy(30'000, 1 << 20, 20ms)) << "small commits";
  EXPECT_FALSE(is_heavy(200'000, 8 << 20, 1s)) << "few commits";
}

}  // namespace
}  // namespace rqlite::replica
