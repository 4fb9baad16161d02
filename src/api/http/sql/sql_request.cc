#include "api/http/sql/sql_request.h"

#include <string>
#include <utility>

#include "api/http/sql/statements_body.h"
#include "common/base/text_encoding.h"

namespace rqlite::http {

Result<requests::Statements> parse_statements(const LocalNode& node, net::Request& request,
                                              command::RequestFlags flags, const SqlRoute& route) {
  const command::User sender = node.users().sender_of(request);
  if (request.method == "GET") {
    return StatementsParser::of_text(request.parameters.text("q", ""), flags, {}, route.texts,
                                     sender.view());
  }
  const Result<std::string> key = route.may_write ? idempotency_key(request) : std::string();
  if (!key.ok()) return key.error();
  if (route.takes_text && has_text_body(request)) {
    RETURN_IF_ERROR(decode_text(request.body));
    return StatementsParser::of_text(request.body, flags, *key, requests::Texts::kToRun,
                                     sender.view());
  }
  // A parser keeps its buffers for the next body, which must not be large ones.
  constexpr std::size_t kReusedBytesMax = 1 << 20;
  if (request.body.size() > kReusedBytesMax) {
    return StatementsParser().parse_json(request.body, flags, *key, route.texts, sender.view());
  }
  thread_local StatementsParser parser;
  return parser.parse_json(request.body, flags, *key, route.texts, sender.view());
}

requests::Texts read_as_script(const net::Parameters& parameters, command::RequestFlags& flags) {
  flags.script = true;
  if (!parameters.has("session")) return requests::Texts::kToRun;
  flags.keeps_session = !parameters.has("last");
  return requests::Texts::kAfterSession;
}

std::optional<net::Response> check_statements(LocalNode& node, const RequestOptions& options,
                                              const Result<requests::Statements>& parsed,
                                              const SqlRoute& route) {
  if (!parsed.ok()) return net::Response::text(400, parsed.error().text());
  if (route.counter) node.counters().add(*route.counter, parsed->count);
  if (parsed->count == 0) return net::Response::text(400, "no statements");
  if (options.is_csv && parsed->count > 1)
    return net::Response::text(400, "CSV has the result of one statement: send each by itself");
  const std::string why = route.may_write ? node.refusal(*parsed) : parsed->forbidden;
  if (why.empty()) return std::nullopt;
  net::Response response = failed_request(options, why);
  return route.may_write ? with_outcome(std::move(response), command::Effect::kNotRun) : response;
}

std::optional<Bytes> accept_statements(LocalNode& node, net::Request& request,
                                       const RequestOptions& options, const SqlRoute& route,
                                       net::Reply& reply) {
  Result<requests::Statements> parsed = parse_statements(node, request, options.flags, route);
  std::optional<net::Response> refusal = check_statements(node, options, parsed, route);
  if (!refusal && !node.is_open()) refusal = not_open_yet(options);
  if (!refusal) return std::move(parsed->encoded);
  reply.send(*std::move(refusal));
  return std::nullopt;
}

std::optional<Bytes> peek_at_statements(LocalNode& node, net::Request& request,
                                        command::RequestFlags flags, const SqlRoute& route) {
  Result<requests::Statements> parsed = parse_statements(node, request, flags, route);
  if (!parsed.ok() || !node.refusal(*parsed).empty()) return std::nullopt;
  return parsed->count == 0 ? Bytes() : std::move(parsed->encoded);
}

ProxyOptions read_proxy_options(LocalNode& node, const net::Request& request) {
  const RequestOptions options(request.parameters, node.counters());
  return {.on_failure = [options](const Status& why) { return refused(options, why); },
          .redirect_type = net::kJsonType,
          .ends_with_client = true};
}

ProxyOptions write_proxy_options(LocalNode& node, const net::Request& request) {
  const RequestOptions options(request.parameters, node.counters());
  return {.on_failure =
              [options](const Status& why) { return refused_write(options, as_outcome(why)); },
          .redirect_type = net::kJsonType,
          .ends_with_client = node.users().sender_of(request).may_only_read()};
}

}  // namespace rqlite::http
