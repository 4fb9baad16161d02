#include "api/monitoring/reading.h"

#include <gtest/gtest.h>

#include <array>
#include <utility>

namespace rqlite::monitoring {
namespace {

Reading of_metrics() {
  MetricsText text;
  text.gauge("rqlite_queue_spool_bytes", "Used size of the spool.", 7);
  text.counter("rqlite_other_total", "Not sampled.", 1);
  text.gauge("rqlite_peer_lag_entries", "Lag.");
  text.sample(3, R"(node="a b")");
  static constexpr std::array kBounds = {1.0};
  Histogram seconds(kBounds);
  seconds.add(0.5);
  text.histogram("rqlite_read_seconds", "Latency.", seconds);
  Reading reading;
  reading.add_metrics(std::move(text).take());
  return reading;
}

TEST(ReadingTest, HasTheSelectedSeriesWithoutBuckets) {
  const Sample sample = of_metrics().sample({});
  EXPECT_EQ(sample.sections.size(), 2U);
  EXPECT_EQ(sample.sections.at("queue.metrics"), R"({"rqlite_queue_spool_bytes":7})");
  EXPECT_EQ(sample.sections.at("metrics"),
            R"({"rqlite_peer_lag_entries{node=\"a b\"}":3,"rqlite_read_seconds_count":1,)"
            R"("rqlite_read_seconds_sum":0.5})");
}

TEST(ReadingTest, DescribesASeriesAsItsMetricDoes) {
  JsonTree about = of_metrics().metadata();
  EXPECT_EQ(about["queue.metrics"]["rqlite_queue_spool_bytes"].to_json(),
            R"({"description":"Used size of the spool.","type":"gauge","unit":"By"})");
  EXPECT_EQ(about["metrics"]["rqlite_read_seconds_sum"].to_json(),
            R"({"description":"Latency.","type":"counter","unit":"s"})");
}

TEST(ReadingTest, KnowsTheKindAndUnitOfACounter) {
  Reading reading;
  reading.add_counters({{"store.files", {{"wal_size", 1}}}, {"http", {{"queries", 2}}}});
  JsonTree about = reading.metadata();
  EXPECT_EQ(about["store.files"]["wal_size"].at("type").to_json(), R"("gauge")");
  EXPECT_EQ(about["store.files"]["wal_size"].at("unit").to_json(), R"("By")");
  EXPECT_EQ(about["http"]["queries"].at("type").to_json(), R"("counter")");
}

}  // namespace
}  // namespace rqlite::monitoring
