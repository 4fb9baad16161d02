#include "api/http/history/history.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/http/history/history_job.h"
#include "api/http/request_options.h"
#include "api/monitoring/writers.h"
#include "common/base/date_time.h"
#include "common/base/log.h"
#include "common/base/text.h"
#include "common/json/json_tree.h"
#include "services/history/listing.h"
#include "storage/replica/members/cluster_member.h"
#include "storage/sqlite/error.h"

namespace rqlite::http {

using json::JsonTree;

namespace {

constexpr std::uint64_t kListedWritesMax = 1000;

Result<std::uint64_t> parse_history_count(std::string_view text) {
  if (const std::optional<std::uint64_t> number = to_number(text)) return *number;
  return invalid("must be a whole number that is not negative");
}

Result<history::Filter> history_filter_of(const net::Parameters& parameters, WallTime now) {
  const auto read_parameter = [&parameters](std::string_view name, auto parse, auto& to) -> Status {
    if (!parameters.has(name)) return {};
    const auto value = parse(parameters.text(name, ""));
    if (!value.ok()) return value.error().with_context(name);
    to = *value;
    return {};
  };
  const auto parse_time = [now](std::string_view text) { return history::parse_time(text, now); };
  history::Filter filter{.shows_all = parameters.has("all"),
                         .hides_jobs = parameters.has("nojobs")};
  if (parameters.has("table")) filter.table = parameters.text("table", "");
  if (parameters.has("user")) filter.author = {std::string(parameters.text("user", ""))};
  RETURN_IF_ERROR(read_parameter("since", parse_time, filter.since));
  RETURN_IF_ERROR(read_parameter("until", parse_time, filter.until));
  RETURN_IF_ERROR(read_parameter("from", history::parse_write, filter.from));
  RETURN_IF_ERROR(read_parameter("min_rows", parse_history_count, filter.min_rows));
  RETURN_IF_ERROR(read_parameter("limit", parse_history_count, filter.limit));
  if (filter.limit == 0) return invalid("limit: must be at least 1");
  filter.limit = std::min(filter.limit, kListedWritesMax);
  return filter;
}

JsonTree listed_write(const history::Write& write) {
  JsonTree tree = JsonTree::record();
  tree["write"] = write.id.to_string();
  tree["time"] = format_unix_milliseconds(write.unix_milliseconds);
  tree["user"] = write.user;
  tree["rows"] = write.rows;
  tree["tables"] = monitoring::list_of(write.tables);
  std::vector<JsonTree> statements;
  std::vector<JsonTree> parameters;
  bool has_parameters = false;
  for (const history::Write::Statement& statement : write.statements) {
    statements.push_back(statement.sql);
    parameters.push_back(monitoring::list_of(statement.parameters));
    has_parameters = has_parameters || !statement.parameters.empty();
  }
  tree["statements"] = JsonTree::array(std::move(statements));
  if (has_parameters) tree["parameters"] = JsonTree::array(std::move(parameters));
  if (write.error != 0) tree["error"] = sqlite::error_name(write.error);
  if (!write.message.empty()) tree["message"] = write.message;
  if (write.is_truncated) tree["truncated"] = true;
  if (write.is_load) tree["load"] = true;
  return tree;
}

Result<JsonTree> listed_page(history::Service::Context& context, const history::Filter& filter,
                             bool has_other_members) {
  const Result<history::Catalog> catalog = context.catalog();
  if (!catalog.ok()) return catalog.error();
  const Result<history::Page> page = history::list_writes(*catalog, filter, context.progress());
  if (!page.ok()) return page.error();
  std::vector<JsonTree> writes;
  writes.reserve(page->writes.size());
  for (const history::Write& write : page->writes) writes.push_back(listed_write(write));
  JsonTree tree = JsonTree::record();
  tree["writes"] = JsonTree::array(std::move(writes));
  if (const auto& next = page->next) tree["next"] = next->to_string();
  if (has_other_members && page->last_missing > 0) {
    tree["complete_after"] = std::to_string(page->last_missing);
  }
  tree["oldest"] = format_unix_milliseconds(catalog->intervals.front().base.unix_milliseconds);
  return tree;
}

void list_history_here(LocalNode& node, net::Request& request,
                       const std::shared_ptr<net::Reply>& reply, const Attempt&) {
  const Result<history::Filter> filter =
      history_filter_of(request.parameters, node.clock().wall_now());
  if (!filter.ok()) return reply->send(history_failure(filter.error()));
  run_history_job(
      node, request, reply, "list",
      [reply, filter = *filter, has_others = node.member().membership().entries().size() > 1,
       pretty = request.parameters.has("pretty")](history::Service::Context& context) {
        const Result<JsonTree> page = listed_page(context, filter, has_others);
        if (page.ok()) reply->send(json_response(page->to_json(), pretty));
        return page.status();
      },
      history::Jobs::Lane::kLists);
}

void list_jobs_here(LocalNode& node, net::Request& request,
                    const std::shared_ptr<net::Reply>& reply, const Attempt&) {
  std::vector<JsonTree> jobs;
  for (const history::Jobs::Report& job : node.history().jobs().list()) {
    JsonTree& tree = jobs.emplace_back(JsonTree::record());
    tree["id"] = job.id;
    tree["job"] = job.description;
    tree["user"] = job.user;
    tree["phase"] = job.progress.phase;
    tree["done"] = job.progress.done;
    tree["total"] = job.progress.total;
    tree["seconds"] = std::chrono::duration<double>(job.age).count();
  }
  JsonTree tree;
  tree["jobs"] = JsonTree::array(std::move(jobs));
  reply->send(json_response(tree.to_json(), request.parameters.has("pretty")));
}

void cancel_job_here(LocalNode& node, net::Request& request,
                     const std::shared_ptr<net::Reply>& reply, const Attempt&) {
  constexpr std::string_view kPrefix = "/db/history/jobs/";
  const std::optional<std::uint64_t> id = to_number(request.path.substr(kPrefix.size()));
  if (!id || !node.history().jobs().cancel(*id)) {
    return reply->send(net::Response::text(404, "no job with this id runs"));
  }
  log("http", "{} has cancelled history job {}", node.users().describe(request), *id);
  reply->send(net::Response::json("{}"));
}

}  // namespace

Operation list_history_operation() { return history_operation(list_history_here); }

Operation list_jobs_operation() { return history_operation(list_jobs_here); }

Operation cancel_job_operation() { return history_operation(cancel_job_here); }

}  // namespace rqlite::http
