#include "api/http/admin/optimize.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "api/http/request_options.h"
#include "common/base/text.h"
#include "common/json/json_tree.h"
#include "storage/replica/maintenance.h"
#include "storage/replica/members/cluster_member.h"

namespace rqlite::http {
namespace {

Result<int> analysis_limit_of(const net::Request& request) {
  if (!request.parameters.has("limit")) return replica::kAnalysisLimit;
  const auto limit = to_number<std::int64_t>(request.parameters.text("limit", ""));
  if (!limit) return invalid("limit is not a valid integer");
  if (*limit < 0 || !std::in_range<int>(*limit)) {
    return invalid("invalid analysis limit: " + std::to_string(*limit));
  }
  return static_cast<int>(*limit);
}

bool refuses_analysis(LocalNode& node, net::Request& request, net::Reply& reply) {
  const Result<int> limit = analysis_limit_of(request);
  return limit.ok() ? refuses_write(node, reply)
                    : refuse_with(net::Response::text(400, limit.error().text()), reply);
}

net::Response failed_analysis(const Status& why) {
  return net::Response::text(why.code() == Code::kNoLeader ? 503 : 500, as_outcome(why).text());
}

void analyze_here(LocalNode& node, const net::Request& request, std::shared_ptr<net::Reply> reply,
                  const Attempt& attempt) {
  if (!node.is_open()) return reply->send(not_open_yet());
  if (!node.member().has_leader()) return reply->send(leader_not_found(node.counters()));
  const auto answer = [reply, attempt,
                       served_by = node.served_by(request)](const Result<std::size_t>& tables) {
    if (!tables.ok() && attempt.on_rejected) return attempt.on_rejected(tables.error());
    if (!tables.ok()) return reply->send(failed_analysis(tables.error()));
    json::JsonTree body;
    body["tables_optimized"] = std::uint64_t{*tables};
    reply->send(results_response(body.to_json() + "\n", served_by));
  };
  replica::optimize(*node.store(), *analysis_limit_of(request), answer);
}

ProxyOptions analysis_proxy_options(LocalNode&, const net::Request&) {
  return {.on_failure = failed_analysis, .redirect_type = net::kJsonType};
}

}  // namespace

Operation optimize_operation() {
  return {
      .refuses = refuses_analysis, .run = analyze_here, .proxy_options = analysis_proxy_options};
}

}  // namespace rqlite::http
