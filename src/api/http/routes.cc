#include "api/http/routes.h"

#include <array>
#include <utility>

#include "api/http/activity.h"
#include "api/http/admin/backup.h"
#include "api/http/admin/load.h"
#include "api/http/admin/member_commands.h"
#include "api/http/admin/membership.h"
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
#include "api/http/sql/dry_run.h"
#include "api/http/sql/execute.h"
#include "api/http/sql/query.h"
#include "api/http/sql/transaction.h"
#include "api/http/sql/watch.h"
#include "common/base/text.h"

namespace rqlite::http {
namespace {

using Body = Traits::Body;

bool is_post(const net::Request& request) { return request.method == "POST"; }
bool asks_for_the_queue(const net::Request& request) { return request.parameters.has("queue"); }
bool asks_for_this_node(const net::Request& request) { return request.parameters.has("noleader"); }

constexpr Traits kOfExecute{Body::kListOrText, true, true, "Execute"};
constexpr Traits kOfQueued{Body::kListOrText, true, true, "Execute", false, asks_for_the_queue};
constexpr Traits kOfQuery{.body = Body::kListOrText, .name = "query", .reads = true};
constexpr Traits kOfPastQuery{
    .body = Body::kListOrText, .name = "query", .reads = true, .takes = asks_for_the_past};
constexpr Traits kOfPastBackup{.name = "backup", .reads = true, .takes = asks_for_the_past};
constexpr Traits kOfLocalBackup{.name = "backup", .reads = true, .takes = asks_for_this_node};
constexpr Traits kOfErasure{
    .takes = [](const net::Request& request) { return request.method == "DELETE"; }};
constexpr Traits kOfUndo{.takes = is_post};
constexpr Traits kOfRequest{Body::kList, true, true, "Request", true};
constexpr Traits kOfTransaction{.body = Body::kList, .may_write = true, .reads = true};
constexpr Traits kOfLibsql{.body = Body::kHrana, .may_write = true, .reads = true};
constexpr Traits kOfFirstLibsqlApi{
    .body = Body::kHrana, .may_write = true, .reads = true, .takes = is_post};
constexpr Traits kOfWebSocket{.reads = true, .takes = net::WebSockets::is_handshake};
constexpr Traits kOfRows{Body::kRows, true, true};
constexpr Traits kOfLoad{Body::kFile, true, true, "load"};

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
       delegated(execute_queued), kOfQueued},
      {"/db/execute", true, "POST", or_limited({kExecute}), net::kJsonType, Counter::kExecutions,
       routed(kWrite, execute_operation()), kOfExecute},
      {"/db/query", true, "GET POST", {kQuery, kHistory}, net::kJsonType, Counter::kQueries,
       routed(kReadyLeader, past_query_operation()), kOfPastQuery},
      {"/db/query", true, "GET POST", or_limited({kQuery}), net::kJsonType, Counter::kQueries,
       routed(kByLevel, query_operation()), kOfQuery},
      {"/db/watch", false, "GET POST", or_limited({kQuery}), net::kJsonType, {},
       local(watch_query), {.body = Body::kListOrText, .reads = true, .sends_events = true}},
      {"/db/request", true, "POST", or_limited({kQuery, kExecute}), net::kJsonType,
       Counter::kRequests,
       routed(kByStatements, unified_operation()), kOfRequest},
      {"/db/script", false, "POST", or_limited({kQuery, kExecute}), net::kJsonType,
       Counter::kRequests,
       routed(kByStatements, unified_operation()), kOfRequest},
      {"/db/dry-run", false, "POST", or_limited({kQuery, kExecute}), net::kJsonType, {},
       routed(kRead, dry_run_operation()), {.body = Body::kList, .may_write = true, .reads = true}},
      {"/db/cancel", false, "POST", or_limited({kExecute}), net::kJsonType, {},
       routed(kOnce, cancel_by_key_operation())},
      {"/db/rows/", true, "POST", or_limited({kExecute}), net::kJsonType, Counter::kExecutions,
       delegated(insert_rows), kOfRows},
      {"/db/transaction", false, "POST", or_limited({kQuery, kExecute}), net::kJsonType, {},
       delegated(transaction), kOfTransaction},
      {"/db/transaction/", true, "POST DELETE", or_limited({kQuery, kExecute}), net::kJsonType, {},
       delegated(transaction), kOfTransaction},
      {"/db/queue", false, "GET", {kExecute}, net::kJsonType, {},
       delegated(queue_state)},
      {"/db/queue/failed", false, "GET POST DELETE", {kQuery, kExecute}, {}, {},
       delegated(dead_letters)},
      {"/db/history", false, "DELETE", {kHistory, kLoad}, {}, {},
       routed(kReadyLeader, erase_history_operation()), kOfErasure},
      {"/db/history", false, "GET", {kHistory}, {}, {},
       routed(kReadyLeader, list_history_operation()), {.reads = true}},
      {"/db/history/jobs", false, "GET", {kHistory}, {}, {},
       routed(kReadyLeader, list_jobs_operation())},
      {"/db/history/jobs/", true, "DELETE", {kHistory}, {}, {},
       routed(kReadyLeader, cancel_job_operation())},
      {"/db/undo/", true, "POST", {kHistory, kExecute}, {}, {},
       routed(kReadyLeader, undo_operation()), kOfUndo},
      {"/db/undo/", true, "GET", {kHistory}, {}, {},
       routed(kReadyLeader, undo_operation())},
      {"/db/backup", true, "GET", {kBackup, kHistory}, {}, Counter::kBackups,
       routed(kReadyLeader, past_backup_operation()), kOfPastBackup},
      {"/db/backup", true, "GET", {kBackup}, {}, Counter::kBackups,
       local(local_backup), kOfLocalBackup},
      {"/db/backup", true, "GET", {kBackup}, {}, Counter::kBackups,
       routed(kRead, backup_operation()), {.name = "backup", .reads = true}},
      {"/db/load", true, "POST", {kLoad}, {}, Counter::kLoads,
       routed(kOnce, load_operation()), kOfLoad},
      {"/db/sql", true, "GET POST", or_limited({kQuery}), net::kJsonType, Counter::kSqlAnalyze,
       local(analyze_sql), {Body::kList}},
      {"/boot", false, "POST", {kLoad}, {}, Counter::kBoot,
       local(boot), {Body::kFile}},
      {"/snapshot", false, "POST", {kSnapshot}, {}, Counter::kUserSnapshots,
       local(snapshot)},
      {"/reap", false, "POST", {kSnapshot}, {}, Counter::kUserReaps,
       local(reap)},
      {"/remove", true, "DELETE", {kRemove}, {}, {},
       routed(kCommand, remove_operation()), {.name = "remove node", .fails_in_json = true}},
      {"/promote", false, "POST", {kPromote}, {}, {},
       routed(kCommand, role_operation(true)), {.name = "promote", .fails_in_json = true}},
      {"/demote", false, "POST", {kDemote}, {}, {},
       routed(kCommand, role_operation(false)), {.name = "demote", .fails_in_json = true}},
      {"/status", true, "GET", {kStatus}, net::kJsonType, Counter::kStatus,
       local(status)},
      {"/metrics", false, "GET", {kStatus}, {}, {},
       local(metrics)},
      {"/nodes", true, "GET", {kStatus}, net::kJsonType, {},
       local(nodes)},
      {"/leader", false, "POST", {kLeaderOps}, net::kJsonType, {},
       routed(kOnce, step_down_operation()),
       {.name = "stepdown", .takes = is_post, .fails_in_json = true}},
      {"/leader", false, "GET", {kLeaderOps}, net::kJsonType, {},
       local(show_leader)},
      {"/scrub", false, "POST", {kLeaderOps}, net::kJsonType, {},
       routed(kOnce, scrub_operation())},
      {"/slow-query", false, "GET POST", {kLeaderOps}, net::kJsonType, {},
       local(slow_query)},
      {"/activity", false, "POST", {kLeaderOps}, net::kJsonType, {},
       routed(kOnce, cancel_by_name_operation()), {.takes = stops_a_write}},
      {"/activity", false, "GET POST", {kLeaderOps}, net::kJsonType, {},
       local(activity)},
      {"/readyz", true, "GET", {kReady}, {}, Counter::kReadyz,
       local(readiness)},
      {"/licenses", false, "GET", {kStatus}, net::kTextType, {},
       local(licenses)},
      {"/debug/vars", false, {}, {kStatus}, net::kJsonType, {},
       local(debug_vars)},
      {"/debug/pprof", true, {}, {kStatus}, {}, {},
       local(profile)},
      {kMcpPath, false, "POST", or_limited({kQuery}), {}, {},
       delegated(serve_mcp)},
      {"/v1/execute", false, "POST", or_limited({kQuery}), {}, {},
       delegated(libsql), kOfLibsql},
      {"/v1/batch", false, "POST", or_limited({kQuery}), {}, {},
       delegated(libsql), kOfLibsql},
      {"/v2/pipeline", false, "POST", or_limited({kQuery}), {}, {},
       delegated(libsql), kOfLibsql},
      {"/v3/pipeline", false, "POST", or_limited({kQuery}), {}, {},
       delegated(libsql), kOfLibsql},
      {"/v3/cursor", false, "POST", or_limited({kQuery}), {}, {},
       delegated(libsql), kOfLibsql},
      {"/v2", false, "GET", {}, {}, {},
       local(libsql_probe)},
      {"/v3", false, "GET", {}, {}, {},
       local(libsql_probe)},
      {"/health", false, "GET", {}, {}, {},
       local(libsql_probe)},
      {"/version", false, "GET", {}, {}, {},
       local(libsql_version)},
      {"/dump", false, "GET", {kBackup}, {}, Counter::kBackups,
       delegated(libsql_dump), {.reads = true}},
      {"/", false, "POST", or_limited({kQuery}), {}, {},
       delegated(libsql), kOfFirstLibsqlApi},
      {"/", false, "GET", {}, {}, {},
       delegated(libsql_socket), kOfWebSocket},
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
