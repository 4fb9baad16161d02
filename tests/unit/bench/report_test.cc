#include "tools/bench/report.h"

#include <gtest/gtest.h>

namespace rqlite::bench {
namespace {

using namespace std::chrono_literals;

// Two requests of three statements each.
class ReportTest : public ::testing::Test {
 protected:
  ReportTest() {
    options_.copies = 3;
    measured_.latencies.add(400us);
    measured_.latencies.add(1ms + 250us);
    measured_.duration = 1ms + 650us;
  }

  Options options_;
  Measurement measured_;
};

TEST_F(ReportTest, HasTheLinesThatScriptsRead) {
  EXPECT_EQ(opening(options_), "Test target: http://localhost:4001/db/execute\n");
  EXPECT_EQ(progress_line(10, 16130142ns), "10 requests completed in 16.130142ms\n");
  EXPECT_EQ(closing(options_, measured_, std::nullopt),
            "Total duration: 1.65ms\nRequests/sec: 1212.12\nStatements/sec: 3636.36\n");
  EXPECT_EQ(failure(options_, "failed to run test: x"), "failed to run test: x\n");
}

TEST_F(ReportTest, QueuedWritesHaveMoreLines) {
  options_.is_queued = true;
  EXPECT_EQ(opening(options_),
            "using queued write tester\nTest target: http://localhost:4001/db/execute\n");
  EXPECT_EQ(closing(options_, measured_, 672446ns),
            "Queued tester wait request took 672.446µs\n"
            "Total duration: 1.65ms\nRequests/sec: 1212.12\nStatements/sec: 3636.36\n");
}

TEST_F(ReportTest, LatenciesFollowIfWanted) {
  options_.shows_latencies = true;
  EXPECT_EQ(closing(options_, measured_, std::nullopt),
            "Total duration: 1.65ms\nRequests/sec: 1212.12\nStatements/sec: 3636.36\n"
            "Latency p50: 400µs\nLatency p90: 1.25ms\nLatency p99: 1.25ms\n"
            "Latency p99.9: 1.25ms\nLatency max: 1.25ms\n");
}

TEST_F(ReportTest, NoRequestsHaveARateOfZero) {
  EXPECT_EQ(closing(options_, {}, std::nullopt),
            "Total duration: 0s\nRequests/sec: 0.00\nStatements/sec: 0.00\n");
}

TEST_F(ReportTest, JsonIsOneObject) {
  options_.json = true;
  EXPECT_EQ(opening(options_), "");
  EXPECT_EQ(closing(options_, measured_, 2ms),
            R"({"target":"http://localhost:4001/db/execute","connections":1,"requests":2,)"
            R"("statements":6,"duration_s":0.001650,"queue_wait_s":0.002000,)"
            R"("requests_per_s":1212.12,"statements_per_s":3636.36,)"
            R"("latency_ms":{"p50":0.400,"p90":1.250,"p99":1.250,"p99.9":1.250,"max":1.250}})"
            "\n");
  EXPECT_EQ(failure(options_, "failed \"x\""), "{\"error\":\"failed \\\"x\\\"\"}\n");
}

}  // namespace
}  // namespace rqlite::bench
