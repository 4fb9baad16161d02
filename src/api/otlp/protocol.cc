#include "api/otlp/protocol.h"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <protozero/pbf_reader.hpp>
#include <protozero/pbf_writer.hpp>
#include <string_view>

namespace rqlite::otlp {
namespace {

using protozero::pbf_wire_type;
using protozero::pbf_writer;

// The fields of OTLP's protobuf messages, below the name of their message.
enum Field : protozero::pbf_tag_type {
  // ExportMetricsServiceRequest
  kResourceMetrics = 1,
  // ResourceMetrics
  kResource = 1,
  kScopeMetrics = 2,
  // Resource
  kAttribute = 1,
  // KeyValue
  kKey = 1,
  kValue = 2,
  // AnyValue
  kText = 1,
  // ScopeMetrics
  kMetric = 2,
  // Metric
  kName = 1,
  kUnit = 3,
  kGauge = 5,
  kSum = 7,
  // Gauge and Sum
  kDataPoint = 1,
  kTemporality = 2,
  kIsMonotonic = 3,
  // NumberDataPoint
  kStartTime = 2,
  kTime = 3,
  kInteger = 6,
  // ExportMetricsServiceResponse
  kPartialSuccess = 1,
  // ExportMetricsPartialSuccess
  kRejected = 1,
  kWhy = 2,
};

constexpr std::int32_t kCumulative = 2;  // a value of kTemporality

// gRPC puts these before each message: 0, because it is not compressed, and the length.
constexpr std::size_t kPrefixBytes = 5;

Bytes with_prefix(BytesView message) {
  Bytes bytes(1, '\0');
  for (int shift = 24; shift >= 0; shift -= 8) {
    bytes += static_cast<char>(message.size() >> shift & 0xff);
  }
  return bytes += message;
}

std::uint64_t nanoseconds_of(WallTime time) {
  return static_cast<std::uint64_t>(
      std::chrono::duration_cast<std::chrono::nanoseconds>(time.time_since_epoch()).count());
}

void add_attribute(pbf_writer& resource, const std::string& key, const std::string& value) {
  pbf_writer attribute(resource, kAttribute);
  attribute.add_string(kKey, key);
  pbf_writer(attribute, kValue).add_string(kText, value);
}

std::map<std::string, std::string> attributes_of(const Sender& sender) {
  std::map<std::string, std::string> attributes(sender.attributes.begin(), sender.attributes.end());
  attributes["service.name"] = "rqlite";
  attributes["service.version"] = sender.version;
  attributes["service.instance.id"] = sender.node_id;
  if (!sender.database.empty()) attributes["service.namespace"] = sender.database;
  return attributes;
}

void add_metric(pbf_writer& scope, const Metric& metric, WallTime started_at, WallTime now) {
  pbf_writer to(scope, kMetric);
  to.add_string(kName, metric.name);
  if (!metric.unit.empty()) to.add_string(kUnit, metric.unit.data(), metric.unit.size());
  pbf_writer data(to, metric.is_gauge ? kGauge : kSum);
  {
    pbf_writer point(data, kDataPoint);
    if (!metric.is_gauge) point.add_fixed64(kStartTime, nanoseconds_of(started_at));
    point.add_fixed64(kTime, nanoseconds_of(now));
    point.add_sfixed64(kInteger, static_cast<std::int64_t>(metric.value));
  }
  if (metric.is_gauge) return;
  data.add_enum(kTemporality, kCumulative);
  data.add_bool(kIsMonotonic, true);
}

Bytes encode(const std::vector<Metric>& metrics, const Sender& sender, WallTime now) {
  Bytes message;
  pbf_writer request(message);
  pbf_writer all(request, kResourceMetrics);
  {
    pbf_writer resource(all, kResource);
    for (const auto& [key, value] : attributes_of(sender)) add_attribute(resource, key, value);
  }
  {
    pbf_writer scope(all, kScopeMetrics);
    for (const Metric& metric : metrics) add_metric(scope, metric, sender.started_at, now);
  }
  all.commit();
  return message;
}

// A collector can accept a part of the metrics, and says so in its message.
Status check_rejected(BytesView body) {
  if (body.size() <= kPrefixBytes) return {};
  try {
    protozero::pbf_reader response(body.data() + kPrefixBytes, body.size() - kPrefixBytes);
    if (!response.next(kPartialSuccess, pbf_wire_type::length_delimited)) return {};
    protozero::pbf_reader partial = response.get_message();
    std::int64_t rejected = 0;
    std::string why;
    while (partial.next()) {
      if (partial.tag() == kRejected && partial.has_wire_type(pbf_wire_type::varint)) {
        rejected = partial.get_int64();
      } else if (partial.tag() == kWhy && partial.has_wire_type(pbf_wire_type::length_delimited)) {
        why = partial.get_string();
      } else {
        partial.skip();
      }
    }
    if (rejected == 0) return {};
    return {Code::kUnavailable, "it rejected " + std::to_string(rejected) + " metrics: " + why};
  } catch (const protozero::exception&) {
    return {Code::kUnavailable, "its response is corrupt"};
  }
}

}  // namespace

curl::Request export_request(const std::string& address, bool uses_tls,
                             const std::vector<Metric>& metrics, const Sender& sender,
                             WallTime now) {
  return {.method = "POST",
          .url = (uses_tls ? "https://" : "http://") + address +
                 "/opentelemetry.proto.collector.metrics.v1.MetricsService/Export",
          .headers = {{"content-type", "application/grpc"}, {"te", "trailers"}},
          .body = with_prefix(encode(metrics, sender, now))};
}

Status outcome_of(const curl::Response& response) {
  if (response.status != 200) {
    return {Code::kUnavailable, "it responded with status " + std::to_string(response.status)};
  }
  const std::optional<std::string_view> code = response.header("grpc-status");
  if (!code) return {Code::kUnavailable, "its response is not one of gRPC"};
  if (*code == "0") return check_rejected(response.body);
  std::string text = "it responded with gRPC status " + std::string(*code);
  // Percent signs and what is not ASCII stay encoded: the log can have the message as it is.
  if (const auto message = response.header("grpc-message")) text.append(": ").append(*message);
  return {Code::kUnavailable, std::move(text)};
}

}  // namespace rqlite::otlp
