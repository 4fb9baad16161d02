#include "api/http/routes.h"

#include <fmt/format.h>

#include <array>
#include <utility>

#include "api/http/activity.h"
#include "api/http/admin/backup.h"
#include "api/http/admin/load.h"
#include "api/http/admin/member_commands.h"
#include "api/http/admin/membership.h"
#include "api/http/admin/optimize.h"
#include "api/http/admin/samples.h"
#include "api/http/admin/status.h"
#include "api/http/console.h"
#include "api/http/history/history.h"
#include "api/http/history/past_reads.h"
#include "api/http/history/undo.h"
#include "api/http/libsql/libsql.h"
#include "api/http/libsql/libsql_socket.h"
#include "api/http/mcp/mcp.h"
#include "api/http/queue/dead_letters.h"
#include "api/http/queue/queue_state.h"
#include "api/http/queue/queued_write.h"
#include "api/http/queue/rows.h"
#include "api/http/sql/cancel.h"
#include "api/http/sql/csv_reply.h"
#include "api/http/sql/dry_run.h"
#include "api/http/sql/execute.h"
#include "api/http/sql/query.h"
#include "api/http/sql/transaction.h"
#include "api/http/sql/watch.h"
#include "common/base/json_text.h"
#include "common/base/text.h"

namespace rqlite::http {
namespace {

using Body = Traits::Body;

bool is_post(const net::Request& request) { return request.method == "POST"; }
bool is_delete(const net::Request& request) { return request.method == "DELETE"; }
bool rolls_back(const net::Request& request) {
  return is_delete(request) || request.path.ends_with("/rollback");
}
bool asks_for_a_script(const net::Request& request) { return request.parameters.has("script"); }
bool asks_for_the_queue(const net::Request& request) { return request.parameters.has("queue"); }
bool asks_for_this_node(const net::Request& request) { return request.parameters.has("noleader"); }

constexpr Traits kOfExecute{Body::kListOrText, true, true, "Execute"};
constexpr Traits kOfQueued{Body::kListOrText, true, true, "Execute", false, asks_for_the_queue};
constexpr Traits kOfQuery{
    .body = Body::kListOrText, .name = "query", .reads = true, .makes_csv = true};
constexpr Traits kOfPastQuery{.body = Body::kListOrText,
                              .name = "query",
                              .reads = true,
                              .takes = asks_for_the_past,
                              .makes_csv = true};
constexpr Traits kOfPastBackup{.name = "backup", .reads = true, .takes = asks_for_the_past};
constexpr Traits kOfLocalBackup{.name = "backup", .reads = true, .takes = asks_for_this_node};
constexpr Traits kOfDryRun{.body = Body::kList, .may_write = true, .reads = true};
constexpr Traits kOfScriptDryRun{
    .body = Body::kList, .may_write = true, .reads = true, .takes = asks_for_a_script};
constexpr Traits kOfUndo{.takes = is_post};
constexpr Traits kOfRequest{Body::kList, true, true, "Request", true};
constexpr Traits kOfTransaction{.body = Body::kList, .may_write = true, .reads = true};
constexpr Traits kOfLibsql{.body = Body::kHrana, .may_write = true, .reads = true};
constexpr Traits kOfFirstLibsqlApi{
    .body = Body::kHrana, .may_write = true, .reads = true, .takes = is_post};
constexpr Traits kOfWebSocket{.reads = true, .takes = net::WebSockets::is_handshake};
constexpr Traits kOfRows{Body::kRows, true, true};
constexpr Traits kOfLoad{Body::kFile, true, true, "load"};

// The parameters that several routes take.
constexpr std::string_view kForwarding = "timeout retries redirect";
constexpr std::string_view kResults =
    "associative blob_array verbatim timings errors pretty raft_index";
constexpr std::string_view kReads =
    "level freshness freshness_strict linearizable_timeout after db_timeout qualify_columns";
constexpr std::string_view kTransaction = "transaction atomic";
constexpr std::string_view kScript = "bail atomic session last";
constexpr std::string_view kLetters = "sequence_number from to user table error node";
constexpr std::string_view kUndo = "table user mcp copy skip whole_rows inexact noleader pretty";
// Those that protect a write, and those that protect a read.
constexpr std::string_view kWriteGuards = "transaction atomic bail read_only dry_run";
constexpr std::string_view kReadGuards =
    "level freshness freshness_strict after at before db_timeout";

RouteParameters takes(RouteParameters::Names names) { return RouteParameters(names); }

}  // namespace

void Route::run(LocalNode& node, const std::string& user, net::Request&& request,
                std::shared_ptr<net::Reply> reply) const {
  if (!path.starts_with("/db/") && traits.body != Body::kHrana) {
    return routing(node, std::move(request), std::move(reply));
  }
  const Activity::Head head(request, user, reply);
  routing(node, std::move(request), std::move(reply));
  node.activity().list_if_running(head);
}

Status Route::read_target(net::Request& request) const {
  if (is_prefix && !path.ends_with('/') && parameters.has_guards()) {
    const std::string_view rest = std::string_view(request.path).substr(path.size());
    if (!rest.empty() && rest != "/") {
      return invalid(fmt::format("the path {} is followed by {}. Parameters begin with a '?'", path,
                                 json_string(rest)));
    }
  }
  RETURN_IF_ERROR(parameters.read(request));
  return traits.makes_csv ? read_result_format(request) : Status();
}

bool Route::allows(std::string_view method) const {
  if (methods.empty()) return true;
  for (std::string_view rest = methods; !rest.empty();) {
    if (take_until(rest, ' ') == method) return true;
  }
  return false;
}

std::span<const Route> routes() {
  using enum auth::Permission;
  using enum Policy;
  using auth::or_limited;
  // clang-format off
  static const auto kRoutes = std::to_array<Route>({
      {"/db/execute", true, "POST", or_limited({kExecute}), net::kJsonType, Counter::kExecutions,
       delegated(execute_queued),
       takes({"queue wait results noleader timeout", kTransaction, kResults})
           .guards({"wait", kWriteGuards}),
       kOfQueued},
      {"/db/execute", true, "POST", or_limited({kExecute}), net::kJsonType, Counter::kExecutions,
       routed(kWrite, execute_operation()),
       takes({"db_timeout", kTransaction, kResults, kForwarding})
           .guards({"db_timeout", kWriteGuards}),
       kOfExecute},
      {"/db/query", true, "GET POST", {kQuery, kHistory}, net::kJsonType, Counter::kQueries,
       routed(kReadyLeader, past_query_operation()),
       takes({"q fmt at before inexact noleader", kTransaction, kReads, kResults, kForwarding})
           .guards({kTransaction, kReadGuards}),
       kOfPastQuery},
      {"/db/query", true, "GET POST", or_limited({kQuery}), net::kJsonType, Counter::kQueries,
       routed(kByLevel, query_operation()),
       takes({"q fmt at before inexact noleader", kTransaction, kReads, kResults, kForwarding})
           .guards({kTransaction, kReadGuards}),
       kOfQuery},
      {"/db/watch", false, "GET POST", or_limited({kQuery}), net::kJsonType, {},
       local(watch_query),
       takes({"q level after timeout db_timeout qualify_columns associative blob_array",
              "verbatim errors"})
           .guards({kReadGuards}),
       {.body = Body::kListOrText, .reads = true, .sends_events = true}},
      {"/db/request", true, "POST", or_limited({kQuery, kExecute}), net::kJsonType,
       Counter::kRequests,
       routed(kByStatements, unified_operation()),
       takes({kTransaction, kReads, kResults, kForwarding}).guards({kWriteGuards, kReadGuards}),
       kOfRequest},
      {"/db/script", false, "POST", or_limited({kQuery, kExecute}), net::kJsonType,
       Counter::kRequests,
       routed(kByStatements, unified_operation()),
       takes({kScript, kReads, kResults, kForwarding}).guards({kWriteGuards, kReadGuards}),
       kOfRequest},
      {"/db/dry-run", false, "POST", or_limited({kQuery, kExecute}), net::kJsonType, {},
       routed(kRead, dry_run_operation()),
       takes({"script level after db_timeout qualify_columns", kScript, kResults, kForwarding})
           .guards({"bail after at before", kTransaction}),
       kOfScriptDryRun},
      {"/db/dry-run", false, "POST", or_limited({kQuery, kExecute}), net::kJsonType, {},
       routed(kRead, dry_run_operation()),
       takes({"level after db_timeout qualify_columns", kTransaction, kResults, kForwarding})
           .guards({"script bail after at before", kTransaction}),
       kOfDryRun},
      {"/db/cancel", false, "POST", or_limited({kExecute}), net::kJsonType, {},
       routed(kOnce, cancel_by_key_operation()),
       takes({"key", kForwarding}).guards({"dry_run"})},
      {"/db/rows/", true, "POST", or_limited({kExecute}), net::kJsonType, Counter::kExecutions,
       delegated(insert_rows),
       takes({"column extra wait results noleader timeout timings errors pretty raft_index",
              kTransaction})
           .guards({"wait dry_run", kTransaction}),
       kOfRows},
      {"/db/transaction", false, "POST", or_limited({kQuery, kExecute}), net::kJsonType, {},
       delegated(transaction),
       takes({"level read_only session interactive immediate after timeout db_timeout",
              "qualify_columns", kResults})
           .guards({"transaction queue dry_run read_only immediate", kReadGuards}),
       kOfTransaction},
      {"/db/transaction/", true, "POST DELETE", or_limited({kQuery, kExecute}), net::kJsonType, {},
       delegated(transaction),
       takes({"timings errors pretty raft_index"}),
       {.takes = rolls_back}},
      {"/db/transaction/", true, "POST DELETE", or_limited({kQuery, kExecute}), net::kJsonType, {},
       delegated(transaction),
       takes({"db_timeout qualify_columns", kResults})
           .guards({"transaction queue dry_run read_only freshness db_timeout after at before"}),
       kOfTransaction},
      {"/db/queue", false, "GET", {kExecute}, net::kJsonType, {},
       delegated(queue_state),
       takes({"sequence_number node all wait timeout associative blob_array verbatim errors",
              "samples pretty"})
           .guards({"sequence_number node wait"})},
      {"/db/queue/failed", false, "POST", {kQuery, kExecute}, {}, {},
       delegated(dead_letters),
       takes({"all force timeout", kLetters}).and_no_others(),
       {.takes = is_post}},
      {"/db/queue/failed", false, "DELETE", {kQuery, kExecute}, {}, {},
       delegated(dead_letters),
       takes({kLetters}).and_no_others(),
       {.takes = is_delete}},
      {"/db/queue/failed", false, "GET", {kQuery, kExecute}, {}, {},
       delegated(dead_letters),
       takes({"limit count", kLetters}).guards({kLetters})},
      {"/db/history", false, "DELETE", {kHistory, kLoad}, {}, {},
       routed(kReadyLeader, erase_history_operation()),
       takes({kForwarding}).and_no_others(),
       {.takes = is_delete}},
      {"/db/history", false, "GET", {kHistory}, {}, {},
       routed(kReadyLeader, list_history_operation()),
       takes({"table user since until min_rows nojobs all limit from noleader after pretty",
              kForwarding})
           .guards({"table user since until min_rows after at before"}),
       {.reads = true}},
      {"/db/history/jobs", false, "GET", {kHistory}, {}, {},
       routed(kReadyLeader, list_jobs_operation()),
       takes({"noleader pretty", kForwarding})},
      {"/db/history/jobs/", true, "DELETE", {kHistory}, {}, {},
       routed(kReadyLeader, cancel_job_operation()),
       takes({"noleader", kForwarding}).guards({"dry_run"})},
      {"/db/undo/", true, "POST", {kHistory, kExecute}, {}, {},
       routed(kReadyLeader, undo_operation()),
       takes({kUndo, kForwarding}).and_no_others(),
       kOfUndo},
      {"/db/undo/", true, "GET", {kHistory}, {}, {},
       routed(kReadyLeader, undo_operation()),
       takes({"fmt", kUndo, kForwarding}).and_no_others()},
      {"/db/backup", true, "GET", {kBackup, kHistory}, {}, Counter::kBackups,
       routed(kReadyLeader, past_backup_operation()),
       takes({"fmt vacuum compress tables noleader after at before inexact", kForwarding})
           .guards({"tables after at before"}),
       kOfPastBackup},
      {"/db/backup", true, "GET", {kBackup}, {}, Counter::kBackups,
       local(local_backup),
       takes({"fmt vacuum compress tables noleader after at before inexact", kForwarding})
           .guards({"tables after at before"}),
       kOfLocalBackup},
      {"/db/backup", true, "GET", {kBackup}, {}, Counter::kBackups,
       routed(kRead, backup_operation()),
       takes({"fmt vacuum compress tables noleader after at before inexact", kForwarding})
           .guards({"tables after at before"}),
       {.name = "backup", .reads = true}},
      {"/db/load", true, "POST", {kLoad}, {}, Counter::kLoads,
       routed(kOnce, load_operation()),
       takes({"not_utf8 raft_index timings errors pretty", kForwarding})
           .guards({"tables", kWriteGuards}),
       kOfLoad},
      {"/db/optimize", false, "POST", {kOptimize}, {}, Counter::kUserOptimizes,
       routed(kOnce, optimize_operation()),
       takes({"limit", kForwarding}).guards({"limit dry_run"})},
      {"/db/sql", true, "GET POST", or_limited({kQuery}), net::kJsonType, Counter::kSqlAnalyze,
       local(analyze_sql),
       takes({"q split timings pretty"}),
       {Body::kList}},
      {"/boot", false, "POST", {kLoad}, {}, Counter::kBoot,
       local(boot),
       takes({}).guards({"tables dry_run"}),
       {Body::kFile}},
      {"/snapshot", false, "POST", {kSnapshot}, {}, Counter::kUserSnapshots,
       local(snapshot),
       takes({"trailing_logs"})},
      {"/reap", false, "POST", {kSnapshot}, {}, Counter::kUserReaps,
       local(reap)},
      {"/remove", true, "DELETE", {kRemove}, {}, {},
       routed(kCommand, remove_operation()),
       takes({kForwarding}).guards({"dry_run"}),
       {.name = "remove node", .fails_in_json = true}},
      {"/promote", false, "POST", {kPromote}, {}, {},
       routed(kCommand, role_operation(true)),
       takes({kForwarding}).guards({"dry_run"}),
       {.name = "promote", .fails_in_json = true}},
      {"/demote", false, "POST", {kDemote}, {}, {},
       routed(kCommand, role_operation(false)),
       takes({kForwarding}).guards({"dry_run"}),
       {.name = "demote", .fails_in_json = true}},
      {"/status", true, "GET", {kStatus}, net::kJsonType, Counter::kStatus,
       local(status),
       takes({"key pretty"})},
      {"/metrics", false, "GET", {kStatus}, {}, {},
       local(metrics)},
      {"/metrics/samples", false, "GET", {kStatus}, net::kJsonType, Counter::kMetricsSamples,
       local(metrics_samples),
       takes({"at since key pretty"})},
      {"/metrics/metadata", false, "GET", {kStatus}, net::kJsonType, Counter::kMetricsMetadata,
       local(metrics_metadata),
       takes({"pretty"})},
      {"/nodes", true, "GET", {kStatus}, net::kJsonType, {},
       local(nodes),
       takes({"nonvoters ver timeout pretty"})},
      {"/leader", false, "POST", {kLeaderOps}, net::kJsonType, {},
       routed(kOnce, step_down_operation()),
       takes({"wait", kForwarding}).guards({"wait dry_run"}),
       {.name = "stepdown", .takes = is_post, .fails_in_json = true}},
      {"/leader", false, "GET", {kLeaderOps}, net::kJsonType, {},
       local(show_leader),
       takes({"timeout pretty"})},
      {"/scrub", false, "POST", {kLeaderOps}, net::kJsonType, {},
       routed(kOnce, scrub_operation()),
       takes({"wait", kForwarding}).guards({"wait dry_run"})},
      {"/slow-query", false, "GET POST", {kLeaderOps}, net::kJsonType, {},
       local(slow_query),
       takes({"threshold"})},
      {"/activity", false, "POST", {kLeaderOps}, net::kJsonType, {},
       routed(kOnce, cancel_by_name_operation()),
       takes({"stop", kForwarding}),
       {.takes = stops_a_write}},
      {"/activity", false, "GET POST", {kLeaderOps}, net::kJsonType, {},
       local(activity),
       takes({"stop"})},
      {"/readyz", true, "GET", {kReady}, {}, Counter::kReadyz,
       local(readiness),
       takes({"noleader sync timeout"}).guards({"sync"})},
      {"/licenses", false, "GET", {kStatus}, net::kTextType, {},
       local(licenses)},
      {"/debug/vars", false, {}, {kStatus}, net::kJsonType, {},
       local(debug_vars),
       takes({"key"})},
      {"/debug/pprof", true, {}, {kStatus}, {}, {},
       local(profile)},
      {kMcpPath, false, "POST", or_limited({kQuery}), {}, {},
       delegated(serve_mcp)},
      {"/v1/execute", false, "POST", or_limited({kQuery}), {}, {},
       delegated(libsql),
       takes({"after timeout"}).guards({"level read_only dry_run after at before"}),
       kOfLibsql},
      {"/v1/batch", false, "POST", or_limited({kQuery}), {}, {},
       delegated(libsql),
       takes({"after timeout"}).guards({"level read_only dry_run after at before"}),
       kOfLibsql},
      {"/v2/pipeline", false, "POST", or_limited({kQuery}), {}, {},
       delegated(libsql),
       takes({"after timeout"}).guards({"level read_only dry_run after at before"}),
       kOfLibsql},
      {"/v3/pipeline", false, "POST", or_limited({kQuery}), {}, {},
       delegated(libsql),
       takes({"after timeout"}).guards({"level read_only dry_run after at before"}),
       kOfLibsql},
      {"/v3/cursor", false, "POST", or_limited({kQuery}), {}, {},
       delegated(libsql),
       takes({"after timeout"}).guards({"level read_only dry_run after at before"}),
       kOfLibsql},
      {"/v2", false, "GET", {}, {}, {},
       local(libsql_probe)},
      {"/v3", false, "GET", {}, {}, {},
       local(libsql_probe)},
      {"/health", false, "GET", {}, {}, {},
       local(libsql_probe)},
      {"/version", false, "GET", {}, {}, {},
       local(libsql_version)},
      {"/dump", false, "GET", {kBackup}, {}, Counter::kBackups,
       delegated(libsql_dump),
       takes({"preserve_row_ids after timeout"}).guards({"tables after at before"}),
       {.reads = true}},
      {"/", false, "POST", or_limited({kQuery}), {}, {},
       delegated(libsql),
       takes({"after timeout"}).guards({"level read_only dry_run after at before"}),
       kOfFirstLibsqlApi},
      {"/", false, "GET", {}, {}, {},
       delegated(libsql_socket),
       takes({}).guards({"level read_only dry_run after at before"}),
       kOfWebSocket},
      {"/", false, {}, {}, {}, {},
       local(root)},
      {"", false, {}, {}, {}, {},
       local(root)},
      {"/console", false, {}, {}, {}, {},
       local(console_root)},
      {"/console", true, "GET", {kUi}, {}, Counter::kUi,
       local(console)},
  });
  // clang-format on
  return kRoutes;
}

}  // namespace rqlite::http
