#include "api/http/admin/samples.h"

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/http/request_options.h"
#include "common/base/date_time.h"
#include "common/base/duration.h"
#include "common/base/text.h"
#include "common/json/dates.h"
#include "storage/replica/members/cluster_member.h"

namespace rqlite::http {
namespace {

using monitoring::Samples;
using monitoring::SampleWindow;

// The samples that `at` or `since` select, or all.
Result<Samples> select_samples(const SampleWindow& window, const net::Parameters& parameters) {
  const bool has_at = parameters.has("at");
  if (has_at && parameters.has("since")) return invalid("at and since are mutually exclusive");
  if (!has_at && !parameters.has("since")) return window.since();
  const std::string name = has_at ? "at" : "since";
  const std::optional<WallTime> time = parse_date_time(parameters.text(name, ""));
  if (!time) return invalid(name + " must be an RFC3339 timestamp");
  return has_at ? window.at(*time) : window.since(*time);
}

net::Response samples_response(LocalNode& node, const net::Parameters& parameters) {
  const Result<Samples> samples = select_samples(node.samples(), parameters);
  if (!samples.ok()) return net::Response::text(400, samples.error().text());
  if (samples->empty() && parameters.has("at")) {
    return net::Response::text(404, "no retained sample at or before the requested time");
  }
  std::vector<std::string_view> sections;
  for (std::string_view rest = parameters.text("key", ""); !rest.empty();) {
    sections.push_back(take_until(rest, ','));
  }
  json::JsonTree head;
  head["cdc_enabled"] = node.options().captures_changes;
  head["collection_interval"] = format_duration(SampleWindow::kInterval);
  head["id"] = node.member().node_id();
  head["start_time"] = json::date_of_time(node.started_at());
  head["time"] = json::date_of_time(node.clock().wall_now());
  Bytes json = head.to_json();
  json.insert(json.size() - 1, R"(,"values":)" + monitoring::to_json(*samples, sections));
  net::Response response = json_response(std::move(json), parameters.has("pretty"));
  response.headers.emplace_back("Cache-Control", "no-store");
  return response;
}

}  // namespace

void metrics_samples(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply) {
  reply->send(node.is_open() ? samples_response(node, request.parameters) : not_open_yet());
}

}  // namespace rqlite::http
