#include "api/http/queue/rows.h"

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "api/http/queue/queued_write.h"
#include "api/http/queue/rows_body.h"
#include "api/http/request_options.h"
#include "api/http/routing/pending_request.h"
#include "api/http/routing/route_parameters.h"
#include "common/base/json_text.h"
#include "common/base/text.h"
#include "services/queue/write_queue.h"
#include "storage/replica/database.h"
#include "storage/replica/members/cluster_member.h"

namespace rqlite::http {
namespace {

std::string_view table_in_path(const net::Request& request) {
  constexpr std::string_view kPrefix = "/db/rows/";
  return std::string_view(request.path).substr(kPrefix.size());
}

// A sender that meant to send rows must not take the success of an empty batch for its own.
std::optional<net::Response> refusal_of_missing_body(const net::Request& request) {
  if (!trimmed(request.body, kJsonBlanks).empty()) return std::nullopt;
  // The route has dropped the parameters that it does not take.
  Result<net::Parameters> sent = net::Parameters::parse(request.raw_query);
  for (const auto& [name, value] : sent->pairs()) {
    if (request.parameters.has(name) || is_harmless(name) ||
        is_one_of(name, {"queue", "db_timeout"}))
      continue;
    return net::Response::text(400,
                               "the body is empty, and the parameter " + json_string(name) +
                                   " is unknown: send rows as JSON in the body, not in the URL");
  }
  return std::nullopt;
}

// Empty if the body has no rows.
Result<Bytes> encode_rows(const LocalNode& node, net::Request& request, command::RequestFlags flags,
                          command::UserView sender) {
  RowsTarget target{.table = table_in_path(request)};
  if (request.parameters.has("column")) target.column = request.parameters.text("column", "");
  if (flags.spreads_keys) {
    if (target.column) return invalid("column cannot be combined with extra");
    target.column = request.parameters.text("extra", "");
  }
  const Result<std::string> key = idempotency_key(request);
  if (!key.ok()) return key.error();
  Result<requests::Statements> parsed =
      parse_rows(std::move(request.body), target, flags, *key, sender);
  if (!parsed.ok()) return parsed.error();
  if (const std::string why = node.refusal(*parsed); !why.empty()) return invalid(why);
  return parsed->count == 0 ? Bytes() : std::move(parsed->encoded);
}

void queue_rows(LocalNode& node, net::Request& request, std::shared_ptr<net::Reply> reply) {
  RequestOptions options(request.parameters, node);
  options.flags.transaction |= node.options().queue_requests_are_atomic;
  const command::User sender = node.users().sender_of(request);
  // An agent can only repeat its whole batch. But `transaction` is part of what a key stands for.
  if (node.queue()->are_dead_letters_full_for(sender.name) &&
      request.headers->values("Idempotency-Key").empty()) {
    queue::impose_transaction(options.flags);
  }
  node.counters().add(Counter::kQueuedExecutions);
  Result<Bytes> encoded = encode_rows(node, request, options.flags, sender.view());
  if (!encoded.ok()) {
    const Status& why = encoded.error();
    return reply->send(net::Response::text(why.code() == Code::kTooLarge ? 413 : 400, why.text()));
  }
  queue_request(node, request.parameters, options, std::move(*encoded), ClientReads::kStatusOnly,
                std::move(reply));
}

void queue_if_table_exists(LocalNode& node, net::Request request,
                           std::shared_ptr<net::Reply> reply) {
  node.database().on_reader([&node, kept = make_pending(node, std::move(request), reply),
                             reply](const Result<execution::ReaderPool::Reader>& reader) {
    if (!reader.ok()) return reply->send(retry_later(reader.error().text()));
    const std::string table(table_in_path(kept->request()));
    sqlite::Error error = reader->connection().refresh_schema();
    if (error.ok() && !reader->connection().ordinary_columns(table, error).empty()) {
      return reply->post([&node, kept, reply] { queue_rows(node, kept->request(), reply); });
    }
    if (!error.ok()) return reply->send(retry_later(error.text));
    reply->send(net::Response::text(
        400, "no such table: " + table +
                 ". The path ends with the name of the table, without a schema or a slash"));
  });
}

}  // namespace

void insert_rows(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply) {
  if (!node.is_open()) return reply->send(not_open_yet());
  if (refuses_write(node, *reply) || refuses_reader(node, request, *reply)) return;
  if (auto refusal = refusal_of_missing_body(request)) return reply->send(*std::move(refusal));
  // Other tables may be created later. These are mistakes in the URL, which no resend would
  // correct.
  const std::string_view table = table_in_path(request);
  if (table.find('/') != std::string_view::npos || starts_ignoring_case(table, "main.")) {
    return queue_if_table_exists(node, std::move(request), std::move(reply));
  }
  queue_rows(node, request, std::move(reply));
}

}  // namespace rqlite::http
