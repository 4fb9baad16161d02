#include "tools/bench/latencies.h"

#include <gtest/gtest.h>

#include <limits>

namespace rqlite::bench {
namespace {

using namespace std::chrono_literals;

TEST(LatenciesTest, NoTimesHaveNoQuantiles) {
  const Latencies none;
  EXPECT_EQ(none.count(), 0);
  EXPECT_EQ(none.quantile(500), 0ns);
  EXPECT_EQ(none.quantile(1000), 0ns);
}

TEST(LatenciesTest, AQuantileIsTheTimeThatSoManyDoNotExceed) {
  Latencies latencies;
  for (int i = 1; i <= 1000; i++) latencies.add(Nanos(i));
  EXPECT_EQ(latencies.quantile(500), 500ns);
  EXPECT_EQ(latencies.quantile(999), 999ns);
  EXPECT_EQ(latencies.quantile(1000), 1000ns);
  EXPECT_EQ(latencies.count(), 1000);
  EXPECT_EQ(latencies.sum(), 500500ns);
  EXPECT_EQ(latencies.max(), 1000ns);
}

TEST(LatenciesTest, OneTimeIsEveryQuantile) {
  Latencies latencies;
  latencies.add(123456789ns);
  for (const int per_mille : {1, 500, 1000}) EXPECT_EQ(latencies.quantile(per_mille), 123456789ns);
}

TEST(LatenciesTest, RoundsUpByLessThanAThousandth) {
  for (std::int64_t time = 1; time < std::numeric_limits<std::int64_t>::max() / 3; time *= 3) {
    Latencies latencies;
    latencies.add(Nanos(time));
    latencies.add(Nanos::max() / 2);
    const std::int64_t median = latencies.quantile(500).count();
    EXPECT_GE(median, time);
    EXPECT_LE(median - time, time / 1000);
  }
}

TEST(LatenciesTest, HoldsTheLongestTime) {
  Latencies latencies;
  latencies.add(Nanos::max());
  EXPECT_EQ(latencies.quantile(500), Nanos::max());
}

TEST(LatenciesTest, AddsThoseOfOthers) {
  Latencies some;
  Latencies others;
  some.add(1ns);
  others.add(2ns);
  others.add(3ns);
  some.add(others);
  EXPECT_EQ(some.count(), 3);
  EXPECT_EQ(some.sum(), 6ns);
  EXPECT_EQ(some.max(), 3ns);
  EXPECT_EQ(some.quantile(500), 2ns);
}

}  // namespace
}  // namespace rqlite::bench
