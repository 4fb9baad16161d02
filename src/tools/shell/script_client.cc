#include "tools/shell/script_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/base/json_text.h"
#include "common/base/text.h"
#include "common/sql/control.h"
#include "common/sql/outline.h"
#include "common/sql/pragma.h"
#include "tools/shell/history_client.h"
#include "tools/shell/statement_traits.h"

namespace rqlite::shell {
namespace {

constexpr int kStatusOk = 200;
constexpr int kStatusUnauthorized = 401;
constexpr int kStatusNotFound = 404;
constexpr int kStatusConflict = 409;
constexpr int kStatusNotCommitted = 422;

constexpr std::string_view kLostSession = "-- lost";
constexpr std::string_view kWouldWrite = "attempt to change database via query operation";

Result<output::SqlResponse> parse_results(Result<curl::Response> response) {
  if (!response.ok()) return response.error();
  if (response->status != kStatusOk) return refusal(response->status, response->body);
  const std::string start = response->body.substr(0, 200);
  Result<output::SqlResponse> parsed = output::SqlResponse::parse(std::move(response->body));
  if (parsed.ok()) return parsed;
  return Status(Code::kFailed, "unexpected server response: " + without_line_end(start));
}

// A strong read, one that fails, and a setting have an index, too.
bool may_change_data(const ScriptClient::Texts& statements) {
  return !std::ranges::all_of(statements, [](std::string_view each) {
    return sql::only_selects(each) || sql::foreign_keys_set_by(each).has_value();
  });
}

// 0 if there is none. No string in the JSON can have these quotes.
std::uint64_t raft_index_of(const Result<curl::Response>& response) {
  constexpr std::string_view kName = R"(,"raft_index":)";
  const std::size_t at = response.ok() ? response->body.rfind(kName) : std::string::npos;
  if (at == std::string::npos) return 0;
  const std::string_view rest = std::string_view(response->body).substr(at + kName.size());
  return to_number(rest.substr(0, rest.find_first_of(",}"))).value_or(0);
}

// Calls `send` with the request. Its rows go to `on_rows`, if there is one, while they arrive.
template <typename Send>
Result<curl::Response> send_for_rows(curl::Request request, output::RowStream::OnRows on_rows,
                                     const Send& send) {
  if (!on_rows) return send(std::move(request));
  output::RowStream rows(std::move(on_rows));
  request.on_piece = [&rows](BytesView piece) { return rows.add(piece); };
  Result<curl::Response> response = send(std::move(request));
  if (response.ok()) response->body += rows.take_rest();
  return response;
}

Result<curl::Response> send_statements(NodeClient& node, curl::Request statements,
                                       output::RowStream::OnRows on_rows) {
  return send_for_rows(std::move(statements), std::move(on_rows), [&node](curl::Request request) {
    return node.send_statements(std::move(request));
  });
}

}  // namespace

Status refusal(int status, std::string_view why) {
  return {Code::kFailed, fmt::format("server responded with {}: {}", status_text(status), why)};
}

Status past_is_read_only() {
  return invalid("the past is read-only: .at now returns to the present");
}

Result<output::SqlResponse> results_in(Result<curl::Response> response) {
  Result<output::SqlResponse> parsed = parse_results(std::move(response));
  if (parsed.ok() && !parsed->error.empty()) return Status(Code::kFailed, parsed->error);
  return parsed;
}

void ScriptClient::note_write(const Result<curl::Response>& response) {
  constexpr std::size_t kKeptMax = 1000;
  own_writes_.insert(raft_index_of(response));
  if (own_writes_.size() > kKeptMax) own_writes_.erase(own_writes_.begin());
}

curl::Request ScriptClient::request_to(std::string url, const Texts& texts) const {
  add_to_query(url, "verbatim=&raft_index=");
  if (settings_.timer) add_to_query(url, "timings=");
  // Only as lists of bytes can BLOBs be told from texts.
  if (settings_.style.mode == output::Mode::kInsert ||
      settings_.style.mode == output::Mode::kQuote) {
    add_to_query(url, "blob_array=");
  }
  curl::Request request{.method = "POST", .url = std::move(url), .body = "["};
  for (const std::string_view each : texts) {
    if (request.body.size() > 1) request.body += ',';
    append_json_string(request.body, each);
  }
  request.body += ']';
  return request;
}

curl::Request ScriptClient::request_for(Bytes statements) const {
  if (!has_state())
    return {.method = "POST", .url = "db/execute?raft_index=", .body = std::move(statements)};
  Bytes body = "[";
  append_json_string(body, session_);
  body.append(",").append(statements, 1);
  return {.method = "POST", .url = "db/script?session=&last=&raft_index=", .body = std::move(body)};
}

curl::Request ScriptClient::dry_run_of(Texts statements) const {
  statements.insert(statements.begin(), session_);
  return request_to("db/dry-run?script=&session=&bail=&last=", statements);
}

output::RowStream::OnRows ScriptClient::taker_for(const Texts& statements) const {
  return statements.size() == 1 && sql::only_selects(statements.front()) ? taker_of_rows_()
                                                                         : nullptr;
}

Result<curl::Response> ScriptClient::send_with_session(const std::string& url, Texts statements,
                                                       output::RowStream::OnRows on_rows) {
  statements.insert(statements.begin(), session_);
  Result<curl::Response> response =
      send_statements(node_, request_to(url, statements), std::move(on_rows));
  const int status = response.ok() ? response->status : 0;
  if (status == kStatusUnauthorized) {
    why_no_sessions_ = "the user needs the permissions query and execute";
  } else if (status == kStatusNotFound) {
    why_no_sessions_ = "the node needs to run rqlite++";
  }
  return response;
}

ScriptClient::Response ScriptClient::keep_session(Response response) {
  if (!response.ok() || response->session.empty()) return response;
  session_ = response->session == kLostSession ? "" : response->session;
  return response;
}

ScriptClient::Response ScriptClient::run(const Texts& statements, Mode mode) {
  std::string url =
      mode == Mode::kOneByOne ? "db/script?session=&bail=" : "db/script?session=&atomic=";
  if (mode == Mode::kAtomicAndLast) url += "&last=";
  Result<curl::Response> sent = send_with_session(url, statements, taker_for(statements));
  if (may_change_data(statements)) note_write(sent);
  Response response = parse_results(std::move(sent));
  const bool has_failed_whole = response.ok() && !response->error.empty() && !response->is_undone;
  if (has_failed_whole) return Status(Code::kFailed, response->error);
  return keep_session(std::move(response));
}

Result<std::vector<std::string>> ScriptClient::ask(const Texts& queries, const Texts& before) {
  std::size_t first = 0;  // the result of the first query
  const auto asked = [&]() -> Response {
    if (is_in_transaction()) {
      return results_in(node_.send_once(request_to("db/transaction/" + transaction_, queries)));
    }
    if (why_no_sessions_.empty()) {
      Texts texts = before;
      texts.insert(texts.end(), queries.begin(), queries.end());
      // An error is the only way to undo an atomic request.
      if (!before.empty()) texts.emplace_back("SELECT RAISE(IGNORE)");
      // The next request goes on from the session so far.
      Response response =
          before.empty()
              ? results_in(send_with_session("db/script?session=&last=", texts))
              : parse_results(send_with_session("db/script?session=&last=&atomic=", texts));
      if (response.ok() && !before.empty()) {
        if (!response->is_undone) return Status(Code::kFailed, response->error);
        if (response->results.size() == texts.size()) response->results.pop_back();
      }
      if (why_no_sessions_.empty()) {
        first = before.size();
        return response;
      }
    }
    return results_in(node_.send(request_to("db/query", queries)));
  };
  const Response response = asked();
  if (!response.ok()) return response.error();
  std::vector<std::string> values;
  for (std::size_t i = first; i < response->results.size(); i++) {
    const output::SqlResult& result = response->results[i];
    if (!result.error.empty()) return Status(Code::kFailed, result.error);
    for (std::size_t row = 0; row < result.rows(); row++) {
      values.emplace_back(result.row(row)[0].text);
    }
  }
  return values;
}

Status ScriptClient::begin() {
  Result<curl::Response> sent = send_with_session("db/transaction?session=&interactive=", {});
  view_index_ = raft_index_of(sent);
  const Response response = results_in(std::move(sent));
  if (response.ok()) transaction_ = response->transaction;
  return response.status();
}

ScriptClient::Response ScriptClient::add(std::string_view statement) { return call("", statement); }

ScriptClient::Response ScriptClient::commit(std::string_view statement) {
  return keep_session(call("/commit", statement));
}

ScriptClient::Response ScriptClient::call(const std::string& action, std::string_view statement) {
  curl::Request request = request_to("db/transaction/" + transaction_ + action,
                                     statement.empty() ? Texts() : Texts{statement});
  // Another host would run the statement a second time.
  const auto hosts = statement.empty() ? NodeClient::Hosts::kAny : NodeClient::Hosts::kCurrent;
  Result<curl::Response> response = action == "/commit"
                                        ? node_.send_statements(std::move(request), hosts)
                                    : statement.empty() ? node_.send(std::move(request))
                                                        : node_.send_once(std::move(request));
  if (!response.ok()) return response.error();
  // A commit without changes has the index of its view, which is another client's write.
  const bool is_new = raft_index_of(response) != view_index_;
  view_index_ = raft_index_of(response);
  if (action == "/commit" && is_new) note_write(response);
  if (!statement.empty() && may_change_data({statement})) own_writes_.insert(0);
  const int status = response->status;
  const bool tells_state = status == kStatusOk || status == kStatusNotFound ||
                           status == kStatusConflict || status == kStatusNotCommitted;
  Response parsed = output::SqlResponse::parse(response->body);
  if (!parsed.ok()) return refusal(response->status, response->body);
  if (!tells_state) return Status(Code::kFailed, parsed->error);
  transaction_ = parsed->transaction;
  return parsed;
}

void ScriptClient::keep_counters() {
  const Result<std::vector<std::string>> counters =
      ask({"SELECT last_insert_rowid() || ' ' || changes()"});
  if (!counters.ok() || counters->size() != 1) return;
  const std::string_view first_line = std::string_view(session_).substr(0, session_.find('\n'));
  const std::string rest = session_.empty() ? " default" : session_.substr(first_line.rfind(' '));
  session_ = "-- session " + counters->front() + rest;
}

void ScriptClient::roll_back() {
  if (!is_in_transaction()) return;
  // If this fails, the transaction expires.
  (void)call("/rollback", "");
  transaction_.clear();
}

ScriptClient::Response ScriptClient::run_at(const PastTarget& target, std::string_view statement) {
  // The node would accept some of these, but their effect would end with the request.
  if (sql::control_of(statement) != sql::Control::kNone || protects_rows(statement))
    return past_is_read_only();
  Response response = results_in(send_for_rows(
      request_to("db/query", {statement}), taker_for({statement}), [&](curl::Request request) {
        return read_past(node_, target, std::move(request), "query");
      }));
  const auto writes = [](const output::SqlResult& each) { return each.error == kWouldWrite; };
  if (response.ok() && std::ranges::any_of(response->results, writes)) return past_is_read_only();
  return response;
}

ScriptClient::Response ScriptClient::run_plainly(const Texts& statements, bool is_transaction) {
  // In rqlite, only /db/execute undoes everything after any error. It returns no rows.
  const char* const url = is_transaction          ? "db/execute?transaction="
                          : settings_.forcewrites ? "db/execute"
                                                  : "db/request";
  const auto send_to = [&](const std::string& path) {
    return send_statements(node_, request_to(path, statements), taker_for(statements));
  };
  Result<curl::Response> response = send_to(url);
  if (may_change_data(statements)) note_write(response);
  if (response.ok() && response->status == kStatusUnauthorized && !settings_.forcewrites) {
    Response read = results_in(send_to(is_transaction ? "db/query?transaction=" : "db/query"));
    const auto writes = [](const output::SqlResult& each) { return each.error == kWouldWrite; };
    if (read.ok() ? std::ranges::none_of(read->results, writes) : !may_change_data(statements))
      return read;
  }
  return results_in(std::move(response));
}

}  // namespace rqlite::shell
