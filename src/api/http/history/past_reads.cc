#include "api/http/history/past_reads.h"

#include <fmt/format.h>

#include <functional>
#include <utility>

#include "api/http/admin/backup.h"
#include "api/http/history/history_job.h"
#include "api/http/sql/query.h"
#include "services/history/awaiting.h"
#include "storage/replica/database.h"
#include "storage/replica/members/cluster_member.h"
#include "storage/sqlite/connection.h"

namespace rqlite::http {
namespace {

// Sends the response, or returns an error. A cancellation ends the connection's statements.
using PastRead =
    std::move_only_function<Status(history::PastState&, sqlite::Connection&, history::Progress&)>;

// Whether this node leads, and has applied all writes that had their time stamp before the call.
bool has_caught_up(LocalNode& node, history::Progress& progress) {
  if (!node.member().is_leader() || !progress.update("waiting for earlier writes", 0, 0).ok()) {
    return false;
  }
  const auto applied = history::await_value<Status>(progress, node.clock(), [&node](auto then) {
    node.database().write({}, replica::on_done(then));
  });
  return applied && applied->ok();
}

// A time after the last write in history means the present. Only the leader can make sure that it
// lacks no earlier write.
Result<history::Point> resolve_here(LocalNode& node, history::Service::Context& context,
                                    const history::Target& target) {
  if (!std::holds_alternative<WallTime>(target.when)) return context.resolve(target);
  // First, because a later catalog could have writes that resolve() has not seen.
  const Result<history::Catalog> catalog = context.catalog();
  if (!catalog.ok()) return catalog.error();
  Result<history::Point> point = context.resolve(target);
  if (!point.ok() || point->index <= catalog->last()) return point;
  if (has_caught_up(node, context.progress())) return context.resolve(target);
  return invalid(
      fmt::format("this node has no write after that time, and may be behind the leader: "
                  "its last state is at={}",
                  catalog->last()));
}

Status read_past_state(LocalNode& node, history::Service::Context& context,
                       const history::Target& target, bool inexact, PastRead& read) {
  const Result<history::Point> point = resolve_here(node, context, target);
  if (!point.ok()) return point.error();
  const Result<history::PastState*> state = context.open_to_read(*point, inexact);
  if (!state.ok()) return state.error();
  const auto opened = (*state)->open_reader(node.database().connection_settings());
  if (!opened.ok()) return opened.error();
  sqlite::Connection& connection = **opened;
  connection.set_time_zone(node.database().time_zone_of_reads());
  history::Progress& progress = context.progress();
  const history::Progress::Interruptible ends(
      progress, [&connection] { connection.end("the job was cancelled"); });
  RETURN_IF_ERROR(progress.update("reading", 0, 0));
  return read(**state, connection, progress);
}

void run_past_read(LocalNode& node, const net::Request& request,
                   const std::shared_ptr<net::Reply>& reply, std::string_view kind, PastRead read) {
  const net::Parameters& parameters = request.parameters;
  const bool is_before = parameters.has("before");
  if (is_before && parameters.has("at")) {
    return reply->send(net::Response::text(400, "give either 'at' or 'before', not both"));
  }
  const std::string_view name = is_before ? "before" : "at";
  const std::string_view text = parameters.text(name, "");
  const Result<history::Target> target =
      history::parse_target(text, is_before, node.clock().wall_now());
  if (!target.ok()) return reply->send(history_failure(target.error().with_context(name)));
  run_history_job(node, request, reply, fmt::format("{} {} {}", kind, name, text),
                  [&node, target = *target, inexact = parameters.has("inexact"),
                   read = std::move(read)](history::Service::Context& context) mutable {
                    return read_past_state(node, context, target, inexact, read);
                  });
}

void past_query_here(LocalNode& node, net::Request& request,
                     const std::shared_ptr<net::Reply>& reply, const Attempt&) {
  QueryOfCopy query = accept_query_of_copy(node, request, reply);
  if (!query) return;
  run_past_read(
      node, request, reply, "query",
      [query = std::move(query)](history::PastState&, sqlite::Connection& connection,
                                 history::Progress&) mutable { return query(connection); });
}

void past_backup_here(LocalNode& node, net::Request& request,
                      const std::shared_ptr<net::Reply>& reply, const Attempt&) {
  BackupOfCopy send = accept_backup_of_copy(node, request, reply);
  if (!send) return;
  run_past_read(node, request, reply, "backup",
                [send = std::move(send)](history::PastState& state, sqlite::Connection& connection,
                                         history::Progress& progress) mutable {
                  return send(state.file(), connection,
                              [&progress](std::uint64_t done, std::uint64_t total) {
                                return progress.update("sending the backup", done, total);
                              });
                });
}

}  // namespace

bool asks_for_the_past(const net::Request& request) {
  return request.parameters.has("at") || request.parameters.has("before");
}

Operation past_query_operation() { return history_operation(past_query_here, refuses_query); }

Operation past_backup_operation() { return history_operation(past_backup_here); }

}  // namespace rqlite::http
