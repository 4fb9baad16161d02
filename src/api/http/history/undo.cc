#include "api/http/history/undo.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "api/http/history/history_job.h"
#include "api/http/request_options.h"
#include "common/base/json_text.h"
#include "common/base/log.h"
#include "common/base/random.h"
#include "common/base/text.h"
#include "common/sql/scanner.h"
#include "services/history/range_summary.h"
#include "services/undo/live_store.h"
#include "services/undo/recorded_past.h"
#include "services/undo/undo.h"
#include "storage/replica/database.h"
#include "storage/replica/members/cluster_member.h"

namespace rqlite::http {
namespace {

struct UndoRequest {
  undo::Undo::Options options;
  std::optional<history::Author> author = std::nullopt;  // nullopt: all writes of the range
  bool applies = false;
  bool wants_script = false;
  bool inexact = false;
  bool pretty = false;
  command::User user;
  std::string sender;  // for the log
};

// Names with commas between them. One that has a comma stands in double quotes.
Status add_undo_names(std::string_view list, undo::Names& names) {
  while (true) {
    list = trimmed(list);
    const std::size_t quoted = list.starts_with('"') ? sql::Scanner(list).next().size() : 0;
    const std::size_t comma = list.find(',', quoted);
    const std::string_view name = trimmed(list.substr(0, comma));
    if (name.empty()) return invalid("table and copy need names, separated by commas");
    names.insert(to_lower(quoted > 0 ? sql::unquoted(name) : std::string(name)));
    if (comma == std::string_view::npos) return {};
    list.remove_prefix(comma + 1);
  }
}

Status read_undo_selection(const net::Parameters& parameters, UndoRequest& asked) {
  undo::Selection& selection = asked.options.selection;
  for (const std::string_view list : parameters.all("table")) {
    RETURN_IF_ERROR(add_undo_names(list, selection.tables));
  }
  for (const std::string_view list : parameters.all("copy")) {
    RETURN_IF_ERROR(add_undo_names(list, selection.copies));
  }
  for (const std::string_view name : parameters.all("user")) {
    if (asked.author) return invalid("an undo can select only one user");
    asked.author = {std::string(name)};
  }
  return {};
}

Result<UndoRequest> parse_undo(LocalNode& node, const net::Request& request) {
  constexpr std::string_view kPath = "/db/undo/";
  const net::Parameters& parameters = request.parameters;
  const Result<history::WriteRange> range = history::parse_range(request.path.substr(kPath.size()));
  if (!range.ok()) return range.error();
  const std::optional<std::uint64_t> skip = to_number(parameters.text("skip", "0"));
  if (!skip || *skip > INT64_MAX) return invalid("skip must be a number of conflicts");
  const std::string_view format = parameters.text("fmt", "json");
  if (format != "json" && format != "sql") return invalid("fmt must be json or sql");
  UndoRequest asked{.options = {.range = *range,
                                .skip = static_cast<std::int64_t>(*skip),
                                .random_number = random_from_system()},
                    .applies = request.method == "POST",
                    .wants_script = format == "sql",
                    .inexact = parameters.has("inexact"),
                    .pretty = parameters.has("pretty"),
                    .user = node.users().sender_of(request),
                    .sender = node.users().describe(request)};
  if (asked.applies && parameters.has("noleader") && !node.member().is_leader()) {
    return invalid(
        "only the leader can undo: make this node the leader, or get its script with fmt=sql");
  }
  asked.options.selection.whole_rows = parameters.has("whole_rows");
  RETURN_IF_ERROR(read_undo_selection(parameters, asked));
  if (parameters.has("mcp")) {
    if (!asked.author) return invalid("mcp needs user, which is empty for clients without a name");
    asked.author->is_tool = true;
  }
  return asked;
}

// After an error, the client sees an incomplete body, which has no COMMIT.
Status send_undo_script(undo::Undo& undo, net::Reply& reply) {
  const std::unique_ptr<net::BodyStream> body =
      reply.begin(net::Response::bare(200, "application/sql"));
  RETURN_IF_ERROR(undo.write_script([&body](std::string_view piece) {
    return body->write(piece) ? Status() : Status(Code::kUnavailable, "the client is gone");
  }));
  body->finish();
  return {};
}

// Adds whose writes the undo takes back.
void add_undone_writes(const history::RangeSummary& summary, undo::Report& report,
                       JsonMembers& json) {
  std::set<std::string> users;
  std::string groups;
  for (const history::RangeSummary::Group& each : summary.groups) {
    JsonMembers group;
    group.add("user", each.user);
    group.add_json("writes", std::to_string(each.writes));
    group.add_json("rows", std::to_string(each.rows));
    group.add("statement", each.statement);
    groups += (groups.empty() ? "" : ",") + group.to_json();
    users.insert(each.user.empty() ? "(no name)" : each.user);
  }
  json.add_json("write_count", std::to_string(summary.writes));
  json.add_json("writes", "[" + groups + "]");
  if (users.size() < 2) return;
  report.warnings.push_back(fmt::format(
      "The range has writes of several users: {}. Select a user to keep the writes of the others.",
      fmt::join(users, ", ")));
}

Status answer_undo(const UndoRequest& asked, const history::RangeSummary& summary, undo::Undo& undo,
                   net::Reply& reply) {
  Result<undo::Report> report = undo.prepare();
  if (!report.ok()) return report.error();
  if (asked.wants_script) return send_undo_script(undo, reply);
  const std::string name = undo::name_of(asked.options.range);
  JsonMembers json;
  const auto send = [&](int status) {
    reply.send(
        {status, net::kJsonType, {}, asked.pretty ? indent_json(json.to_json()) : json.to_json()});
    return Status();
  };
  if (asked.applies) {
    const Result<undo::Undo::Outcome> outcome = undo.apply();
    if (outcome.ok()) {
      if (outcome->index) {
        log("http", "{} has undone write {} with write {}", asked.sender, name, *outcome->index);
        json.add("write", std::to_string(*outcome->index));
      }
      json.add_json("restored", std::to_string(outcome->restored));
      json.add_json("skipped", std::to_string(outcome->skipped));
      report->add_to(json);
      return send(200);
    }
    const Status& why = outcome.error();
    if (why.code() == Code::kUnknown) {
      return {why.code(), why.text() + ". /db/history lists the undo if it is applied"};
    }
    const Status refusal = why.with_context("nothing was changed");
    if (why.code() != Code::kInvalid) return refusal;
    json.add("error", refusal.text());
  }
  json.add("write", name);
  add_undone_writes(summary, *report, json);
  report->add_to(json);
  return send(asked.applies ? 409 : 200);
}

Status run_undo(LocalNode& node, const UndoRequest& asked, history::Service::Context& job,
                net::Reply& reply) {
  undo::LiveStore live(*node.store(), asked.user, job, node.clock());
  if (asked.applies) RETURN_IF_ERROR(live.begin_writing());
  const auto past = undo::RecordedPast::open(job, asked.options.range, asked.author, asked.inexact,
                                             node.database().connection_settings());
  if (!past.ok()) return past.error();
  const Result<history::Catalog> catalog = job.catalog();
  if (!catalog.ok()) return catalog.error();
  const auto summary =
      history::summarize_range(*catalog, asked.options.range, asked.author, job.progress());
  if (!summary.ok()) return summary.error();
  RETURN_IF_ERROR(live.open_reader([&reply] { reply.cut_body(); }));
  {
    undo::Undo undo(asked.options, **past, live, job.progress());
    RETURN_IF_ERROR(answer_undo(asked, *summary, undo, reply));
  }
  if (!asked.applies) (*past)->keep_states();
  return {};
}

void undo_here(LocalNode& node, net::Request& request, const std::shared_ptr<net::Reply>& reply,
               const Attempt&) {
  const Result<UndoRequest> asked = parse_undo(node, request);
  if (!asked.ok()) return reply->send(history_failure(asked.error()));
  if (asked->applies && refuses_write(node, *reply)) return;
  run_history_job(node, request, reply,
                  fmt::format("{} {}", asked->applies ? "undo" : "preview undo",
                              undo::name_of(asked->options.range)),
                  [&node, asked, reply](history::Service::Context& job) {
                    Status status = run_undo(node, *asked, job, *reply);
                    if (status.code() != Code::kDiskFull) return status;
                    return Status(
                        status.code(),
                        fmt::format("{}. /db/backup?before={} needs less space", status.text(),
                                    asked->options.range.first.to_string()));
                  });
}

// A selection in the body would be ignored, and everything undone.
bool refuses_undo(LocalNode&, net::Request& request, net::Reply& reply) {
  if (request.body.empty()) return false;
  return refuse_with(net::Response::text(400, "an undo has no body: put its options in the URL"),
                     reply);
}

}  // namespace

Operation undo_operation() { return history_operation(undo_here, refuses_undo); }

}  // namespace rqlite::http
