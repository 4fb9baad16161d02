#include "tools/shell/session.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "common/base/text.h"
#include "common/base/text_encoding.h"
#include "common/sql/statements.h"
#include "tools/shell/commands.h"
#include "tools/shell/history_client.h"

namespace rqlite::shell {
namespace {

constexpr int kUnauthorized = 401;
// With a part of a result so often, the node sees a client that is slow, but has not stalled.
constexpr std::chrono::seconds kWaitForReaderMax{2};
constexpr std::uint64_t kExitStatusMax = 255;
// How far the shell looks beyond a DROP TABLE.
constexpr std::size_t kPeekedBytes = 64 << 10;

// "1 row affected", "2 rows affected". Scripts know "0 row affected", also after CREATE TABLE.
std::string affected_text(const output::SqlResult& result, StatementKind kind, bool is_for_person) {
  if (is_for_person && kind != StatementKind::kCountsRows) return "OK";
  const bool is_one =
      result.rows_affected == "1" || (result.rows_affected == "0" && !is_for_person);
  return result.rows_affected + (is_one ? " row affected" : " rows affected");
}

// Takes rows until the user presses Ctrl-C.
class UntilInterrupted final : public output::TextSink {
 public:
  UntilInterrupted(output::TextSink& out, const Session& session) : out_(out), session_(session) {}

  void write(std::string_view text) override { out_.write(text); }
  [[nodiscard]] bool wants_more() const override {
    return !session_.is_interrupted() && out_.wants_more();
  }

 private:
  output::TextSink& out_;
  const Session& session_;
};

bool has_only_comments(std::string_view text) {
  return !is_command(trimmed(text)) && !sql::StatementReader(text).next();
}

}  // namespace

bool Session::run(std::string_view text, const Place& place, const Peek& peek) {
  if (trimmed(text).empty() && !place.is_typed) return true;
  is_interrupted_ = false;
  handles_interrupts_ = false;
  node_.resume();
  host_at_start_ = node_.host();
  const bool goes_on = trimmed(text).empty() || run_part(text, place, peek);
  if (!place.is_typed) return goes_on;
  if (!goes_on && !script_.is_stopped()) return false;
  script_.end_script();
  script_.catch_up();
  node_.resume();  // for a rollback after an interrupt
  script_.resume();
  flush_results();
  if (script_.owes_results()) console_.explain("COMMIT runs it");
  return true;
}

bool Session::run_part(std::string_view text, const Place& place, const Peek& peek) {
  if (is_hash_comment(text)) return true;
  const Place outer = std::exchange(place_, place);
  bool goes_on = true;
  if (is_command(trimmed(text))) {
    goes_on = run_command(trimmed(text));
  } else {
    run_statements(text, peek);
  }
  if (settings_.output_lines > 0 && !has_only_comments(text) && --settings_.output_lines == 0) {
    script_.catch_up_or_stop();
    flush_results();
    report(set_output(*this, ""));
  }
  flush_results();
  place_ = outer;
  return goes_on && !script_.is_stopped();
}

bool Session::refuse_ambiguous(const Place& place) {
  script_.catch_up();  // what waits came before it
  if (script_.is_stopped()) return false;
  on_error(
      invalid(fmt::format("{}: a line with only GO or / may end the statement or be a part of it. "
                          "Replace that line by a semicolon, or join it with the next one",
                          place.is_typed ? "the statement was not run" : "the script stops here")),
      place);
  if (!place.is_typed) script_.stop();
  return !script_.is_stopped();
}

bool Session::run_command(std::string_view line) {
  const Command* const command = find_command(line);
  if (command == nullptr) {
    script_.catch_up();  // what waits came before the failure
    report(unknown_command(line));
    if (is_data_command_of_sqlite3(line) || resembles_dry_run(line)) fail_script();
    return true;
  }
  const std::size_t blank = line.find_first_of(" \t");
  const std::string argument(blank == std::string_view::npos ? "" : line.substr(blank + 1));
  if (command->run == nullptr) {
    // As in sqlite3, a script reports a failure with `.exit 1`.
    const std::uint64_t status = to_number(trimmed(argument, " \t;")).value_or(0);
    if (status != 0 && files_open_ == 0) {
      exit_status_ = static_cast<int>(std::min(status, kExitStatusMax));
    } else if (status != 0) {
      script_.catch_up_or_stop();
      report(invalid("the script stops here: " + std::string(line)));
      script_.stop();
    }
    return false;
  }
  if (command->run != read_statements) {
    script_.catch_up_or_stop();
    if (!script_.may_go_on(/*changes_data=*/false)) return true;
  }
  Status status = check_argument(*command, argument);
  if (status.ok()) status = command->run(*this, argument);
  if (!status.ok()) script_.catch_up();
  report(status);
  if (!status.ok() && command->is_relied_on) fail_script();
  if (!status.ok() && command->stops_script && !place_.is_typed) script_.stop();
  return true;
}

void Session::flush_results() {
  const Status status = console_.flush_file();
  report(status);
  if (!status.ok()) fail_script();
}

void Session::fail_script() {
  script_.catch_up();  // what waits came before the failure
  script_.fail_script(place_, ScriptRunner::Stop::kBeforeNextChange);
}

void Session::run_statements(std::string_view text, const Peek& peek) {
  // SQLite would run the part before it.
  if (text.find('\0') != std::string_view::npos) {
    script_.catch_up();
    report(invalid("the statement has a NUL byte"));
    if (!place_.is_typed) script_.stop();
    return;
  }
  Place place = place_;
  place.group = ++groups_;
  std::size_t counted = 0;  // the text up to here is in `place`
  sql::StatementReader reader(text);
  std::optional<sql::StatementReader::Statement> next = reader.next();
  const auto peek_next = [&] {
    std::string ahead(text.substr(next->end, kPeekedBytes));
    if (peek && ahead.size() < kPeekedBytes) ahead += "\n" + peek(kPeekedBytes - ahead.size());
    return ahead;
  };
  const auto add = [&](std::string_view sql) {
    place.kind = kind_of(sql);
    if (const Status status = check_utf8(sql); !status.ok()) {
      return script_.refuse(sql, place, status.with_context("the statement is not UTF-8"));
    }
    script_.add(std::string(sql), place, peek_next);
  };
  // As in rqlite, a comment alone has a result.
  if (!next && files_open_ == 0 && settings_.output_lines == 0 && check_utf8(text).ok())
    add(trimmed(text));
  while (next) {
    place.line += std::ranges::count(text.substr(counted, next->begin - counted), '\n');
    counted = next->begin;
    add(trimmed(next->text));
    next = reader.next();
    if (!next) break;
    if (place.is_typed) script_.catch_up();
    flush_results();
  }
}

Status Session::check_may_write_file() {
  return script_.may_go_on(/*changes_data=*/true) ? Status() : invalid("the command was not run");
}

Status Session::check_may_change_data() {
  RETURN_IF_ERROR(check_may_write_file());
  if (!script_.is_in_transaction() && !settings_.at) return {};
  if (!place_.is_typed) script_.stop();
  if (settings_.at) return past_is_read_only();
  return invalid("this command cannot be a part of a transaction: run it before or after");
}

void Session::interrupt() {
  const bool is_first = !is_interrupted_.exchange(true);
  if (!is_first || !handles_interrupts_) node_.cancel();
}

void Session::on_error(const Status& error, const Place& place) {
  if (end_first_rows()) return report_incomplete_result(error.text(), place);
  console_.write_error(error.text());
  locate(place, error.text());
  if (error.code() == Code::kUnknown) {
    console_.explain("The node may have received the request, and may still execute it.");
  } else if (error.text() == refusal(401, "").text()) {
    console_.explain("Give a user who may do this, with -u or RQLITE_USER.");
  }
  fail(place);
}

void Session::on_rest_of_line_skipped(const Place& place) {
  if (place.is_typed) console_.explain("The rest of the line was not run.");
}

void Session::locate(const Place& place, std::string_view error) {
  // Programs that pipe statements into rqlite's shell expect nothing on standard error.
  const bool is_wanted = !place.is_piped || settings_.bail || settings_.exits_on_error ||
                         console_.results_are_for_terminal();
  if (place.file && is_wanted) console_.locate(*place.file, place.line, error);
  if (place.kind == StatementKind::kWritableSchema) {
    console_.advise(
        "statements cannot use PRAGMA writable_schema. To load a dump of sqlite3 that has "
        "full-text or R-tree tables, use .restore FILE");
  }
}

void Session::fail(const Place& place) {
  has_failed_ = true;
  // An error without a place belongs to the current input.
  const bool has_place = place.file || place.line != 0;
  if (settings_.bail && !(has_place ? place : place_).is_typed && !place.is_typed) script_.stop();
}

void Session::say(std::string_view text) {
  if (node_.host() == host_at_start_) console_.write(text);
}

Result<curl::Response> Session::request_any(curl::Request request, NodeClient::Limit limit) {
  Result<curl::Response> response = node_.send(std::move(request), limit);
  if (response.ok() && response->status == kUnauthorized) {
    return Status(Code::kFailed, "unauthorized");
  }
  return response;
}

Result<curl::Response> Session::request(curl::Request request) {
  Result<curl::Response> response = request_any(std::move(request));
  if (response.ok() && response->status / 100 != 2) {
    return refusal(response->status, trimmed(response->body));
  }
  return response;
}

Result<output::SqlResponse> Session::ask(curl::Request request, const std::string& failure) {
  Result<curl::Response> response =
      settings_.at ? read_past(node_, *settings_.at, std::move(request), "query")
                   : this->request(std::move(request));
  if (!response.ok()) return response.error();
  Result<output::SqlResponse> parsed = output::SqlResponse::parse(std::move(response->body));
  if (!parsed.ok()) return parsed;
  if (parsed->results.size() != 1) return Status(Code::kFailed, failure + parsed->error);
  if (const std::string& error = parsed->results.front().error; !error.empty()) {
    return Status(Code::kFailed, failure + error);
  }
  return parsed;
}

Result<output::SqlResponse> Session::query(const std::string& sql, const std::string& failure) {
  return ask({.url = "db/query?level=linearizable&q=" + percent_encode(sql)}, failure);
}

Status Session::run_query(std::string_view sql) {
  std::string url = "db/query?level=" + settings_.consistency + "&q=" + percent_encode(sql);
  if (settings_.timer) url += "&timings=";
  if (settings_.blobarray) url += "&blob_array=";
  const curl::Request request{.url = std::move(url)};
  const Result<output::SqlResponse> response = results_in(
      settings_.at ? read_past(node_, *settings_.at, request, "query") : node_.send(request));
  if (!response.ok()) return response.error();
  const std::vector<output::SqlResult>& results = response->results;
  if (results.size() != 1) {
    return Status(Code::kFailed, fmt::format("unexpected results length: {}", results.size()));
  }
  if (!results.front().error.empty()) return Status(Code::kFailed, results.front().error);
  on_result(results.front(), place_);
  return {};
}

void Session::show(const output::SqlResult& table, output::Part part) {
  output::TableStyle style = settings_.style;
  style.is_for_terminal = console_.results_are_for_terminal();
  console_.write_rows([&](output::TextSink& sink) {
    UntilInterrupted rows(sink, *this);
    write_table(table, style, rows, part);
  });
}

output::RowStream::OnRows Session::taker_of_rows() {
  // A pager gets a result as a whole.
  if (!output::can_write_in_parts(settings_.style.mode) || console_.results_are_for_terminal())
    return nullptr;
  return [this](const output::SqlResult& rows) {
    const bool is_first = !first_rows_;
    if (is_first) first_rows_.emplace(console_.results(), kWaitForReaderMax);
    write_table(rows, settings_.style, *first_rows_, {.is_first = is_first, .is_last = false});
    first_rows_->flush();
    // The shell reports the cause when it flushes the results.
    return first_rows_->wants_more() ? Status() : Status(Code::kFailed, "the output has ended");
  };
}

bool Session::end_first_rows() {
  const bool had_rows = first_rows_.has_value();
  first_rows_.reset();
  return had_rows;
}

void Session::report_incomplete_result(const std::string& why, const Place& place) {
  // Among the rows, the error would pass for one of them.
  if (console_.results().wants_more())
    console_.write_error_aside("the result is incomplete: " + why);
  fail(place);
}

void Session::on_result(const output::SqlResult& result, const Place& place) {
  const bool is_first = !end_first_rows();
  if (!is_first && !result.error.empty()) return report_incomplete_result(result.error, place);
  output::TextSink& out = console_.results();
  if (!result.error.empty()) {
    // In a file, the error would pass for a row, and the user would not see it.
    if (console_.results_are_for_file()) {
      console_.write_error_aside(result.error);
    } else {
      out.write("Error: " + result.error + "\n");
    }
    locate(place, result.error);
    return fail(place);
  }
  if (result.is_table) {
    show(result, {.is_first = is_first});
    if (is_interrupted()) return report({Code::kFailed, "interrupted"});
    if (settings_.timer) out.write(fmt::format("Run Time: {:.6f} seconds\n", result.seconds));
    return;
  }
  std::string text = affected_text(result, place.kind, console_.results_are_for_terminal());
  if (settings_.timer) text += fmt::format(" ({:.6f} sec)", result.seconds);
  text += '\n';
  if (settings_.changes) text += "last insert ID: " + result.last_insert_id + "\n";
  out.write(text);
}

}  // namespace rqlite::shell
