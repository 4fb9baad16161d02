#include "api/otlp/metrics.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace rqlite::otlp {
namespace {

// "name unit kind value", for a counter that is 7.
std::string described(const std::string& part, const std::string& counter) {
  const std::vector<Metric> metrics = metrics_of({{part, {{counter, 7}}}});
  EXPECT_EQ(metrics.size(), 1u);
  const Metric& metric = metrics.front();
  return metric.name + " [" + std::string(metric.unit) + "] " +
         (metric.is_gauge ? "gauge " : "sum ") + std::to_string(metric.value);
}

TEST(OtlpMetricsTest, CountersAreSums) {
  EXPECT_EQ(described("http", "executions"), "rqlite.http.executions [] sum 7");
  EXPECT_EQ(described("uploader", "total_upload_bytes"),
            "rqlite.uploader.total_upload_bytes [By] sum 7");
  EXPECT_EQ(described("cluster", "reap_wals"), "rqlite.cluster.reap_wals [] sum 7");
}

TEST(OtlpMetricsTest, CurrentAndLastValuesAreGauges) {
  EXPECT_EQ(described("cdc.service", "fifo_size"), "rqlite.cdc.service.fifo_size [] gauge 7");
  EXPECT_EQ(described("uploader", "last_upload_bytes"),
            "rqlite.uploader.last_upload_bytes [By] gauge 7");
  EXPECT_EQ(described("store", "snapshot_sync_duration"),
            "rqlite.store.snapshot_sync_duration [ms] gauge 7");
  EXPECT_EQ(described("db", "open_duration_ms"), "rqlite.db.open_duration_ms [ms] gauge 7");
  EXPECT_EQ(described("store", "fsm_apply_duration_us"),
            "rqlite.store.fsm_apply_duration_us [us] gauge 7");
  EXPECT_EQ(described("db.wal", "compact_frames_ratio"),
            "rqlite.db.wal.compact_frames_ratio [1] gauge 7");
  EXPECT_EQ(described("db.wal", "compact_frames_input"),
            "rqlite.db.wal.compact_frames_input [] gauge 7");
  EXPECT_EQ(described("snapshot", "reap_wals"), "rqlite.snapshot.reap_wals [] gauge 7");
}

TEST(OtlpMetricsTest, SizesOfFilesAreInBytes) {
  EXPECT_EQ(described("snapshot", "persist_size"), "rqlite.snapshot.persist_size [By] gauge 7");
  EXPECT_EQ(described("db", "precompact_wal_size"), "rqlite.db.precompact_wal_size [By] gauge 7");
  EXPECT_EQ(described("db", "compacted_wal_size"), "rqlite.db.compacted_wal_size [By] gauge 7");
}

}  // namespace
}  // namespace rqlite::otlp
