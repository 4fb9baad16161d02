#include "api/http/sql/transaction.h"

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "api/http/request_options.h"
#include "api/http/routing/parameter.h"
#include "api/http/routing/read_level.h"
#include "api/http/sql/query.h"
#include "api/http/sql/sql_request.h"
#include "common/base/text.h"
#include "common/net/watch_client.h"
#include "services/transactions/transactions.h"

namespace rqlite::http {
namespace {

using transactions::Call;
using transactions::State;

// What the method and the path ask for; nullopt if the path is none of the above.
std::optional<Call> call_at(const net::Request& request) {
  constexpr std::string_view kPrefix = "/db/transaction/";
  if (!request.path.starts_with(kPrefix)) return Call();
  const std::string_view rest = std::string_view(request.path).substr(kPrefix.size());
  Call call{.name = std::string(rest.substr(0, rest.find('/')))};
  const std::string_view action = rest.substr(call.name.size());
  const bool deletes = request.method == "DELETE";
  if (deletes ? action.empty() : action == "/rollback") {
    call.end = Call::End::kRollBack;
  } else if (!deletes && action == "/commit") {
    call.end = Call::End::kCommit;
  } else if (!action.empty()) {
    return std::nullopt;
  }
  return call.name.empty() ? std::nullopt : std::optional(std::move(call));
}

// Adds what the parameters, the headers and the body say.
Status read_call(LocalNode& node, net::Request& request, Call& call) {
  const net::Parameters& parameters = request.parameters;
  call.user = node.users().user_of(request);
  call.sender = node.users().sender_of(request);
  if (call.end == Call::End::kRollBack) return {};
  if (call.name.empty()) {
    call.begin = {.level = level_of(parameters, node.member()),
                  .reads_only = parameters.has("read_only"),
                  .script = parameters.has("session"),
                  .is_interactive = parameters.has("interactive"),
                  .is_immediate = parameters.has("immediate")};
  }
  call.timeout = parameters.duration("db_timeout", {});
  Result<std::string> key = idempotency_key(request);
  if (!key.ok()) return key.error();
  if (call.end == Call::End::kCommit) call.key = std::move(*key);
  if (trimmed(request.body, " \t\r\n").empty()) return {};
  command::RequestFlags flags = flags_of(parameters);
  flags.unified = true;
  Result<requests::Statements> parsed = parse_statements(
      node, request, flags,
      // The key belongs to the commit, not to these statements.
      {.may_write = false,
       .texts = call.begin.script ? requests::Texts::kAfterSession : requests::Texts::kToRun});
  if (!parsed.ok()) return parsed.error();
  if (std::string why = node.refusal(*parsed); !why.empty()) {
    return invalid(std::move(why));
  }
  if (call.begin.script) {
    call.begin.session = command::RequestReader(command::first_request(parsed->encoded)).session();
  }
  node.counters().add(Counter::kRequestStatements, parsed->count);
  if (parsed->count > 0) call.request = std::move(parsed->encoded);
  return {};
}

int status_of(const transactions::Reply& reply, Call::End wanted) {
  switch (reply.state) {
    case State::kOpen:
      return wanted == Call::End::kCommit ? 422 : 200;
    case State::kCommitted:
      return 200;
    case State::kRolledBack:
      return wanted == Call::End::kRollBack ? 200 : 422;
    case State::kConflict:
      return 409;
    case State::kGone:
      return 404;
    case State::kUnknown:
      return 504;
  }
  return 500;
}

net::Response transaction_error(const RequestOptions& options, int status, const std::string& why) {
  net::Response response = failed_request(options, why);
  response.status = status;
  if (status == 503) response.headers.emplace_back("Retry-After", "1");
  return response;
}

net::Response response_to(Call::End wanted, const Result<transactions::Reply>& reply,
                          const RequestOptions& options, const RequestMemory& memory) {
  if (!reply.ok()) {
    const Code code = reply.error().code();
    const int status = code == Code::kInvalid ? 400 : code == Code::kUnknown ? 504 : 503;
    return transaction_error(options, status, reply.error().text());
  }
  const int status = status_of(*reply, wanted);
  if (wanted == Call::End::kCommit && reply->state == State::kGone &&
      reply->stored == transactions::Stored::kUnknown) {
    // Only the client knows whether this is its first commit, after which it can safely begin
    // again.
    return transaction_error(
        options, status,
        reply->why + ". If a commit was sent before this one, its outcome is unknown");
  }
  if (!reply->why.empty()) return transaction_error(options, status, reply->why);
  results::ResultsJson::Envelope envelope = options.envelope();
  envelope.transaction = reply->name;
  envelope.session = reply->result.session;
  if (options.raft_index) envelope.raft_index = reply->index.value();
  if (status == 422 && reply->state == State::kRolledBack) {
    envelope.error = "a statement has rolled the transaction back";
  } else if (status == 422) {
    const std::string& error = reply->result.error;
    envelope.error = "not committed: " + (error.empty() ? "a statement has failed" : error);
  }
  // The client must learn the name of its transaction, even if the results do not fit.
  std::optional<Bytes> text = format_if_it_fits(memory.bytes_left(), options.format, reply->result,
                                                envelope, /*keeps_results=*/true);
  if (!text) {
    if (envelope.error.empty()) envelope.error = why_no_results(reply->result);
    results::ResultsJson none(options.format);
    none.keep_results();
    text = std::move(none).finish(envelope);
  }
  net::Response response = net::Response::json(*std::move(text));
  response.status = status;
  note_key(response, reply->result);
  return response;
}

}  // namespace

void transaction(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply) {
  std::optional<Call> call = call_at(request);
  if (!call) return reply->send(net::Response::bare(404));
  const RequestOptions options(request.parameters, node.counters());
  if (!node.is_open()) return reply->send(not_open_yet(options));
  if (refuses_write(node, *reply)) return;
  if (const Status read = read_call(node, request, *call); !read.ok()) {
    return reply->send(transaction_error(options, 400, read.text()));
  }
  const Call::End wanted = call->end;
  // A watched client that only stops sending loses its response, so that of a write is not watched.
  if (call->begin.is_immediate || call->only_reads()) call->client_gone = net::watch_client(*reply);
  const std::stop_token gone = call->client_gone;
  node.transactions().call(
      *std::move(call),
      [&node, reply, options, wanted](Result<transactions::Reply> outcome) {
        // Not on the thread that has applied the entry.
        const bool is_large = outcome.ok() && outcome->result.is_large();
        auto respond = [&node, reply, options, wanted, outcome = std::move(outcome)]() mutable {
          reply->send(response_to(wanted, outcome, options, node.memory()));
        };
        is_large ? reply->post_long(std::move(respond)) : reply->post(std::move(respond));
      },
      gone);
}

}  // namespace rqlite::http
