#include "api/hrana/exchange.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "api/hrana/pipeline.h"
#include "api/hrana/result_json.h"
#include "common/base/json_text.h"
#include "common/sql/outline.h"
#include "common/sql/statements.h"

namespace rqlite::hrana {
namespace {

using ForeignKeys = Endpoint::ForeignKeys;

constexpr std::size_t kUsualResponseBytes = 768;

// Returns nullopt unless all steps run, each is one SELECT with its own text, and the stream needs
// no Stream::check_setting().
std::optional<CursorRead> as_cursor_read(const Client& client, const std::vector<Step>& steps,
                                         const StreamState& state) {
  if (client.sender.is_limited() && state.session.foreign_keys == false) return std::nullopt;
  if (steps.empty() || state.mode != StreamState::Mode::kAutocommit) return std::nullopt;
  CursorRead read;
  std::vector<Stream::Statement> statements;
  for (const auto& [statement, condition] : steps) {
    const bool runs = condition.kind == Condition::Kind::kIsAutocommit ||
                      (condition.kind == Condition::Kind::kAnd && condition.operands.empty());
    if (!runs || !statement.text.sql || statement.text.id) return std::nullopt;
    sql::StatementReader reader(*statement.text.sql);
    const auto only = reader.next();
    if (!only || reader.next() || sql::verb_of(only->text) != sql::Verb::kSelect)
      return std::nullopt;
    statements.push_back({only->text, statement.arguments});
    read.wants_rows.push_back(statement.wants_rows);
    if (statements.back().lacks_value()) return std::nullopt;
  }
  read.request = encode(client, statements, state.session, {}).encoded;
  read.baton = baton_of(state);
  return read;
}

// A client that closes its stream after each statement keeps PRAGMA foreign_keys in its URL.
std::string next_base_url(const Exchange& exchange, const Outcome& outcome) {
  const std::optional<bool> is_on = outcome.state.session.foreign_keys;
  if (exchange.base_url.empty()) return "";
  if (exchange.foreign_keys == ForeignKeys::kRedirected && is_on == true) return exchange.base_url;
  if (exchange.foreign_keys == ForeignKeys::kDefault && is_on == false) {
    return exchange.base_url + std::string(Endpoint::kRedirect);
  }
  return "";
}

// The first step and the last are BEGIN and COMMIT.
net::Response response_to_statements(const std::vector<StepResult>& steps, std::size_t text_bytes) {
  const auto failed =
      std::ranges::find_if(steps, [](const StepResult& each) { return each.error.has_value(); });
  if (failed != steps.end()) return response_of({400, *failed->error}, Form::kStatements);
  Bytes json = "[";
  json.reserve(text_bytes);
  for (std::size_t i = 1; i + 1 < steps.size(); i++) {
    json += i == 1 ? R"({"results":)" : R"(,{"results":)";
    append_plain_result(json, steps[i]);
    json += '}';
  }
  return {200, kHranaType, {}, std::move(json) + ']'};
}

net::Response response_to(const Exchange& exchange, const Outcome& outcome) {
  const Form form = exchange.form;
  if (outcome.failure) return response_of(*outcome.failure, form);
  if (form == Form::kStatements)
    return response_to_statements(outcome.results.front().steps, outcome.text_bytes);
  const std::string baton = outcome.is_closed ? "" : baton_of(outcome.state);
  Bytes json = "{";
  json.reserve(baton.size() + std::max(outcome.text_bytes, kUsualResponseBytes));
  if (form == Form::kExecute || form == Form::kBatch) {
    const RequestResult& only = outcome.results.front();
    if (only.error) return response_of({400, *only.error});
    append_content(json, only, "");
    return {200, kHranaType, {}, std::move(json) + '}'};
  }
  append_stream_fields(json, baton, next_base_url(exchange, outcome));
  if (form == Form::kCursor) {
    json += "}\n";
    append_entries(json, outcome.results.front().steps);
    return {200, kHranaType, {}, std::move(json)};
  }
  json += R"(,"results":[)";
  for (const RequestResult& each : outcome.results) {
    if (json.back() != '[') json += ',';
    json += each.error ? R"({"type":"error","error":)" : R"({"type":"ok","response":)";
    each.error ? append_error(json, *each.error) : append_response(json, each);
    json += '}';
  }
  return {200, kHranaType, {}, std::move(json) + "]}"};
}

}  // namespace

void answer(std::shared_ptr<Database> database, Client client, Exchange exchange,
            std::function<void(net::Response)> respond) {
  Result<Pipeline> pipeline = parse(exchange.body, exchange.form);
  Bytes().swap(exchange.body);
  if (!pipeline.ok()) {
    return respond(response_of({400, protocol_error(pipeline.error().text())}, exchange.form));
  }
  std::optional<StreamState> state = pipeline->baton ? state_in(*pipeline->baton) : StreamState();
  if (!state) return respond(response_of({400, {"the baton is not valid", "BATON_INVALID"}}));
  if (!pipeline->baton) state->session.foreign_keys = database->first_foreign_keys();
  if (exchange.foreign_keys == ForeignKeys::kOff ||
      (exchange.foreign_keys == ForeignKeys::kRedirected && !pipeline->baton)) {
    state->session.foreign_keys = false;
  }
  if (exchange.form == Form::kCursor) {
    std::optional<CursorRead> read =
        as_cursor_read(client, pipeline->requests.front().steps, *state);
    if (read && database->stream(*std::move(read))) return;
  }
  if (exchange.form == Form::kExecute || exchange.form == Form::kBatch) {
    client.pragma_scope = PragmaScope::kRequest;
  } else if (!exchange.base_url.empty()) {
    client.pragma_scope = PragmaScope::kClient;
  } else if (exchange.keeps_continued_stream && pipeline->baton) {
    client.pragma_scope = PragmaScope::kStream;
  }
  run(std::move(database), std::move(client), *std::move(state), std::move(pipeline->requests),
      [exchange = std::move(exchange), respond = std::move(respond)](const Outcome& outcome) {
        respond(response_to(exchange, outcome));
      });
}

net::Response response_of(const Failure& failure, Form form) {
  Bytes json = "{";
  append_error_fields(json, failure.error);
  json += R"(,"error":)";
  // Without this field, the client for Go shows no message. With a string, it ignores the code.
  if (form == Form::kStatements) {
    append_json_string(json, failure.error.message);
  } else {
    json += "true";
  }
  return {failure.status, kHranaType, {}, std::move(json) + '}'};
}

}  // namespace rqlite::hrana
