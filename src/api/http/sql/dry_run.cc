#include "api/http/sql/dry_run.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "api/http/request_options.h"
#include "api/http/routing/read_level.h"
#include "api/http/sql/changes.h"
#include "api/http/sql/query.h"
#include "api/http/sql/sql_request.h"
#include "common/net/watch_client.h"
#include "services/transactions/transactions.h"
#include "storage/replica/database.h"

namespace rqlite::http {
namespace {

using transactions::DryRunReply;

// The statements as the real run would have them, but without an idempotency key.
Result<requests::Statements> parse_dry_run(const LocalNode& node, net::Request& request,
                                           command::RequestFlags flags) {
  flags.unified = true;
  SqlRoute route{.may_write = false};
  if (request.parameters.has("script")) {
    route.texts = read_as_script(request.parameters, flags);
    flags.is_of_tool = is_tool_call(request);
  }
  return parse_statements(node, request, flags, route);
}

net::Response dry_run_response(const LocalNode& node, const DryRunReply& outcome,
                               const RequestOptions& options, const std::string& served_by) {
  results::ResultsJson::Envelope envelope = options.envelope();
  envelope.error = outcome.result.error;
  envelope.is_undone = outcome.result.is_undone();
  add_changes(node, outcome.changes, envelope);
  if (options.raft_index) envelope.raft_index = outcome.index.value();
  if (auto text =
          format_if_it_fits(node.memory().bytes_left(), options.format, outcome.result, envelope)) {
    return results_response(*std::move(text), served_by);
  }
  return refused(options, {Code::kTooLarge,
                           "the results of the dry run do not fit into the memory that this node "
                           "has left (-request-memory)"});
}

void run_on_branch(LocalNode& node, transactions::DryRunCall call, const RequestOptions& options,
                   const std::string& served_by, const std::shared_ptr<net::Reply>& reply,
                   OnRejected on_rejected) {
  reply->stop_switch().connect();
  call.is_wanted = [reply, gone = net::watch_client(*reply)] {
    return !gone.stop_requested() && !reply->stop_switch().is_on();
  };
  node.transactions().host().dry_run(
      std::move(call), [&node, reply, options, on_rejected = std::move(on_rejected),
                        &served_by](Result<DryRunReply> outcome) {
        if (reply->stop_switch().is_on()) {
          return reply->send(failed_request(options, "the dry run was stopped by an operator"));
        }
        if (!outcome.ok()) {
          const Code code = outcome.error().code();
          const bool is_final =
              code == Code::kTooLarge || code == Code::kDeadline || code == Code::kFull;
          if (on_rejected && !is_final) return on_rejected(outcome.error());
          return reply->send(refused(options, outcome.error()));
        }
        const bool is_large = outcome->result.is_large();
        auto respond = [&node, reply, options, &served_by, outcome = *std::move(outcome)] {
          reply->send(dry_run_response(node, outcome, options, served_by));
        };
        is_large ? reply->post_long(std::move(respond)) : reply->post(std::move(respond));
      });
}

void dry_run_here(LocalNode& node, net::Request& request, std::shared_ptr<net::Reply> reply,
                  Attempt attempt) {
  const net::Parameters& parameters = request.parameters;
  const RequestOptions options(parameters, node.counters());
  Result<requests::Statements> parsed = parse_dry_run(node, request, options.flags);
  if (auto refusal = check_statements(node, options, parsed, {})) {
    return reply->send(*std::move(refusal));
  }
  const auto call = std::make_shared<transactions::DryRunCall>(transactions::DryRunCall{
      .request = std::move(parsed->encoded),
      .user = node.users().user_of(request),
      // A write always meets the leader's data, and a strong read would add a log entry.
      .level = std::clamp(level_of(parameters, node.member()), execution::Level::kWeak,
                          execution::Level::kLinearizable),
      .timeout = parameters.duration("db_timeout", {})});
  const auto run = [&node, &served_by = node.served_by(request), call, options, reply,
                    on_rejected = std::move(attempt.on_rejected)](bool only_reads) {
    if (!only_reads)
      return run_on_branch(node, std::move(*call), options, served_by, reply, on_rejected);
    answer_dry_query(node,
                     {.request = std::move(call->request),
                      .level = call->level,
                      .qualify_columns = options.flags.qualify_columns,
                      .timeout = call->timeout},
                     {options, reply, served_by, on_rejected});
  };
  // A reading connection could not restore the session of a script.
  if (parameters.has("script")) return run(false);
  node.database().find_out_if_reads(call->request, [reply, run](bool only_reads) {
    reply->post([run, only_reads] { run(only_reads); });
  });
}

bool refuses_dry_run(LocalNode& node, net::Request& request, net::Reply& reply) {
  return !node.is_open() &&
         refuse_with(not_open_yet(RequestOptions(request.parameters, node.counters())), reply);
}

}  // namespace

Operation dry_run_operation() {
  return {.refuses = refuses_dry_run, .run = dry_run_here, .proxy_options = read_proxy_options};
}

}  // namespace rqlite::http
