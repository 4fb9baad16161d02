#include "api/otlp/protocol.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

namespace rqlite::otlp {
namespace {

using ::testing::HasSubstr;

// tests/blackbox/monitoring/test_otlp.py has a collector decode the messages.
TEST(OtlpProtocolTest, ACallIsAPostWithAPrefixAndAMessage) {
  const Metric metric{.name = std::string(300, 'm'), .unit = "By"};
  const curl::Request call = export_request("host:4317", true, {metric}, {"one", "10", {}}, {});
  EXPECT_EQ(call.method, "POST");
  EXPECT_EQ(call.url,
            "https://host:4317/opentelemetry.proto.collector.metrics.v1.MetricsService/Export");
  EXPECT_EQ(call.headers,
            (curl::Headers{{"content-type", "application/grpc"}, {"te", "trailers"}}));
  const std::size_t size = call.body.size() - 5;
  ASSERT_GT(size, 300u);
  ASSERT_LT(size, 1u << 16);
  EXPECT_EQ(call.body.substr(0, 5),
            std::string(3, '\0') + static_cast<char>(size >> 8) + static_cast<char>(size & 0xff));
  EXPECT_THAT(call.body, HasSubstr(metric.name));
  EXPECT_TRUE(export_request("host:1", false, {}, {}, {}).url.starts_with("http://host:1/"));
}

// The text of the outcome; empty: success.
std::string outcome(int status, curl::Headers headers, Bytes body = {}) {
  return outcome_of({status, std::move(headers), std::move(body), {}}).text();
}

TEST(OtlpProtocolTest, TheOutcomeIsInTheTrailers) {
  const Bytes empty(5, '\0');
  EXPECT_EQ(outcome(200, {{"grpc-status", "0"}}, empty), "");
  EXPECT_EQ(outcome(200, {{"grpc-status", "0"}}), "");
  EXPECT_EQ(outcome(200, {{"grpc-status", "8"}, {"grpc-message", "no quota"}}),
            "it responded with gRPC status 8: no quota");
  EXPECT_EQ(outcome(200, {{"grpc-status", "13"}}), "it responded with gRPC status 13");
}

TEST(OtlpProtocolTest, OtherServersAreNoCollectors) {
  EXPECT_EQ(outcome(404, {}), "it responded with status 404");
  EXPECT_EQ(outcome(200, {}, "<html>"), "its response is not one of gRPC");
}

TEST(OtlpProtocolTest, ACollectorCanRejectAPart) {
  const auto accepted = [](const Bytes& message) {
    return outcome(200, {{"grpc-status", "0"}}, Bytes(4, '\0') + "x" + message);
  };
  EXPECT_EQ(accepted("\x0a\x06\x08\x03\x12\x02no"), "it rejected 3 metrics: no");
  EXPECT_EQ(accepted("\x0a\x04\x12\x02hm"), "") << "a remark about accepted metrics";
  EXPECT_EQ(accepted("\x0a\x06\x08\x03"), "its response is corrupt");
}

}  // namespace
}  // namespace rqlite::otlp
