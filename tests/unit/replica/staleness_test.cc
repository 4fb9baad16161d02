#include "storage/replica/reads/staleness.h"

#include <gtest/gtest.h>

#include "fakes/fake_clock.h"

namespace rqlite::replica {
namespace {

using namespace std::chrono_literals;

// A follower that hears its leader every 100 ms.
class StalenessTest : public ::testing::Test {
 protected:
  StalenessTest() { hears(10s); }

  void hears(Nanos time) {
    for (Nanos passed = 0s; passed < time; passed += 100ms) {
      clock_.advance(100ms);
      staleness_.heard(raft::Index(commit_), raft::Index(applied_), clock_.now());
    }
  }
  void hears_nothing(Nanos time) { clock_.advance(time); }
  bool exceeds(Nanos age) { return staleness_.exceeds(age, raft::Index(applied_), clock_.now()); }

  FakeClock clock_;
  std::uint64_t commit_ = 5;
  std::uint64_t applied_ = 5;
  Staleness staleness_;
};

TEST_F(StalenessTest, DataIsFreshWhileEverythingIsApplied) {
  EXPECT_FALSE(exceeds(1ns));
  hears(1h);
  EXPECT_FALSE(exceeds(1ns));
}

TEST_F(StalenessTest, LogStallsOnlyIfItLacksEntriesAndDoesNotGrow) {
  const auto is_stalled_after = [this](Nanos time, std::uint64_t stored, std::uint64_t commit) {
    staleness_.heard_of_log(raft::Index(stored), raft::Index(commit), clock_.now());
    clock_.advance(time);
    return staleness_.is_log_stalled(clock_.now());
  };
  EXPECT_FALSE(is_stalled_after(1h, 5, 5));
  for (std::uint64_t stored = 5; stored < 10; stored++)
    EXPECT_FALSE(is_stalled_after(1500ms, stored, 100));
  EXPECT_TRUE(is_stalled_after(1s, 9, 101));
  EXPECT_FALSE(is_stalled_after(1s, 10, 101));
}

TEST_F(StalenessTest, DataIsAsOldAsTheFirstUnappliedEntryIsKnown) {
  commit_ = 6;
  hears(1s);
  commit_ = 7;
  hears(1s);
  EXPECT_TRUE(exceeds(1500ms));
  EXPECT_FALSE(exceeds(2s));
  applied_ = 6;
  EXPECT_TRUE(exceeds(500ms));
  EXPECT_FALSE(exceeds(1s));
  applied_ = 7;
  EXPECT_FALSE(exceeds(1ns));
}

TEST_F(StalenessTest, FollowerThatIsAlwaysALittleBehindIsOnlyThatOld) {
  commit_ = 100;
  for (int i = 0; i < 10000; i++) {
    commit_++;
    applied_ = commit_ - 10;
    hears(100ms);
    ASSERT_FALSE(exceeds(1s)) << i;
  }
  EXPECT_TRUE(exceeds(800ms));
}

TEST_F(StalenessTest, FollowerThatIsFarBehindIsFreshOnceItHasCaughtUp) {
  for (std::size_t i = 0; i < 2 * Staleness::kMomentsMax; i++) {
    commit_++;
    hears(100ms);
  }
  EXPECT_TRUE(exceeds(2 * Staleness::kMomentsMax * 99ms));
  applied_ = commit_ - 1;
  hears(100ms);
  commit_++;
  hears(100ms);
  applied_ = commit_ - 1;
  EXPECT_FALSE(exceeds(1s));
}

TEST_F(StalenessTest, EntriesThatArriveAfterASilenceAreAsOldAsTheSilence) {
  hears_nothing(60s);
  hears(100ms);
  EXPECT_TRUE(exceeds(50s));  // it may lack entries that it has not heard of yet
  EXPECT_FALSE(exceeds(61s));
  commit_ = 9;
  hears(1s);
  EXPECT_TRUE(exceeds(60s));
  EXPECT_FALSE(exceeds(62s));
  applied_ = 9;
  EXPECT_FALSE(exceeds(1ns));
}

TEST_F(StalenessTest, DataOfANodeThatHasJustStartedIsOldUntilItHasCaughtUp) {
  Staleness started;
  started.heard(raft::Index(9), raft::Index(5), clock_.now());
  EXPECT_TRUE(started.exceeds(24h, raft::Index(5), clock_.now()));
  clock_.advance(900ms);
  started.heard(raft::Index(9), raft::Index(8), clock_.now());
  EXPECT_TRUE(started.exceeds(24h, raft::Index(8), clock_.now()));
  EXPECT_FALSE(started.exceeds(24h, raft::Index(9), clock_.now()));
}

}  // namespace
}  // namespace rqlite::replica
