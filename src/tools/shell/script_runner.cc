#include "tools/shell/script_runner.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/base/text.h"
#include "common/sql/pragma.h"
#include "common/sql/shape.h"
#include "common/sql/statements.h"
#include "common/sql/table_statements.h"
#include "storage/sqlite/error.h"
#include "storage/sqlite/text/missing_extension.h"
#include "storage/sqlite/text/sql_text.h"
#include "tools/output/sql_literal.h"
#include "tools/shell/statement_traits.h"

namespace rqlite::shell {
namespace {

using Mode = ScriptClient::Mode;
using sql::Control;

// Beyond this size of the session, units share a request, up to the next two limits.
constexpr std::size_t kSmallSessionBytes = 4 << 10;
constexpr std::size_t kSharingStatementsMax = 2000;
constexpr std::size_t kSharingBytesMax = 4 << 20;

constexpr const char* kRolledBack = "the transaction was rolled back";
constexpr const char* kReliedOn = "later statements may rely on what has failed";

bool differs_in_sqlite3(const output::SqlResult& result) {
  return sqlite::is_server_error(result.code) || sqlite::lacks_extension(result.error);
}

bool has_error(const output::SqlResult& result) { return !result.error.empty(); }

Status unexpected_length(std::size_t results) {
  return {Code::kFailed, fmt::format("unexpected results length: {}", results)};
}

}  // namespace

bool ScriptRunner::Statement::is_frame() const {
  return is_in_transaction && (control == Control::kBegin || control == Control::kBeginReadOnly ||
                               control == Control::kCommit || control == Control::kRollback);
}

bool ScriptRunner::Statement::is_change() const {
  return control == Control::kNone && !is_dispensable(sql);
}

void ScriptRunner::refuse(std::string_view sql, const Place& place, const Status& why) {
  catch_up();
  if (is_stopped_) return;
  listener_.on_error(why, place);
  const bool matters =
      nesting_.is_open() || protects_rows(sql) || sql::control_of(sql) != Control::kNone;
  if (matters) {
    fail_line(place, /*as_in_sqlite3=*/false);
    return fail_script(place, Stop::kAtOnce);
  }
  note_failure(sql, place);
}

void ScriptRunner::fail_script(const Place& place, Stop when) {
  if (place.is_typed) return;
  if (when == Stop::kAtOnce) return stop_at(place, kReliedOn);
  failure_ = place;
}

void ScriptRunner::note_failure(std::string_view sql, const Place& place) {
  if (is_dispensable(sql)) return;
  fail_line(place, /*as_in_sqlite3=*/false);
  fail_script(place, Stop::kBeforeNextChange);
}

void ScriptRunner::note_failure(const Statement& statement) {
  note_failure(statement.sql, statement.place);
  if (statement.is_in_transaction && statement.is_change()) has_lost_transaction_ = true;
}

void ScriptRunner::note_failed_copy(std::string_view sql, const Place& place) {
  if (!place.is_typed) guard_.note_failure(sql);
}

Status ScriptRunner::check_drop(const sql::TableName& table, const Peek& peek) {
  std::optional<std::string> peeked;
  const DropGuard::Peek ahead = [&]() -> std::string_view {
    return peeked ? *peeked : peeked.emplace(peek());
  };
  // Asking repeats the statements that wait, so it must be rare in a long transaction.
  if (!waiting_.empty() && !guard_.may_rebuild(table, ahead())) return {};
  // The held units and the transaction so far. No undo would remove a copy.
  ScriptClient::Texts before;
  std::optional<bool> foreign_keys;
  for (const Statement& each : waiting_) {
    if (sql::first_keyword(each.sql) != sql::Keyword::kVacuumInto) before.push_back(each.sql);
    const std::optional<bool> set = sql::foreign_keys_set_by(each.sql);
    if (set && !each.is_in_transaction) foreign_keys = set;
  }
  const DropGuard::Ask ask = [&](const std::vector<std::string>& queries) {
    return client_.ask({queries.begin(), queries.end()}, before);
  };
  RETURN_IF_ERROR(guard_.check_copy(table, ask, ahead));
  const Result<std::vector<std::string>> now = client_.ask({"PRAGMA foreign_keys"});
  if (!foreign_keys.value_or(!now.ok() || *now != std::vector<std::string>{"0"})) return {};
  Status status = guard_.check_rebuild(table, ask, ahead);
  const std::string& why = client_.why_no_sessions();
  if (why.empty()) return status;
  // Without sessions, the shell may be unable to ask.
  return status.code() == Code::kInvalid ? invalid(status.text() + ". For that, " + why) : Status();
}

bool ScriptRunner::may_go_on(bool changes_data) {
  if (!is_stopped_ && failure_ && changes_data) {
    stop_at(*std::exchange(failure_, std::nullopt), kReliedOn);
  }
  return !is_stopped_;
}

void ScriptRunner::add(std::string sql, const Place& place, const Peek& peek) {
  // A script follows what a person has begun, so nobody sees its errors before more runs.
  for (std::size_t i = 0; !place.is_typed && i < waiting_.size() && waiting_[i].place.is_typed;
       i++) {
    waiting_[i].place.is_typed = false;
  }
  if (!may_go_on(failure_ && !is_dispensable(sql)) || skips(sql, place)) return;
  if (settings_.at) return run_at(*settings_.at, sql, place);
  const std::optional<sql::TableName> dropped = sql::table_dropped_by(sql);
  if (dropped && !skips_transaction_) {
    send_whole_units();
    if (!may_go_on(/*changes_data=*/true) || skips(sql, place)) return;
    const Status status = check_drop(*dropped, peek);
    if (!status.ok()) return stop_at(place, status.text());
  }
  guard_.note(sql);
  const bool was_open = nesting_.is_open();
  const Control control = nesting_.add(sql);
  Statement statement{std::move(sql), place, control, was_open || nesting_.is_open(),
                      !nesting_.is_open()};
  if (client_.is_in_transaction() || skips_transaction_) return run_in_transaction(statement);
  whole_bytes_ += statement.sql.size();
  if (statement.ends_unit) {
    whole_ = waiting_.size() + 1;
    has_awaited_statement_ = false;
  } else if (!has_awaited_statement_ && !statement.is_frame()) {
    has_awaited_statement_ = place.is_typed || may_return_rows(statement.sql);
  }
  drops_table_ = drops_table_ || dropped;
  waiting_.push_back(std::move(statement));
  if (client_.session_bytes() <= kSmallSessionBytes || whole_ >= kSharingStatementsMax ||
      whole_bytes_ >= kSharingBytesMax) {
    send_whole_units();
  }
  if (!nesting_.is_open() && std::exchange(drops_table_, false) && holds_units_) try_held_units();
}

void ScriptRunner::run_at(const PastTarget& target, std::string_view sql, const Place& place) {
  const ScriptClient::Response response = client_.run_at(target, sql);
  if (!response.ok()) {
    listener_.on_error(response.error(), place);
    fail_line(place, /*as_in_sqlite3=*/false);
    return fail_script(place, Stop::kAtOnce);
  }
  for (const output::SqlResult& result : response->results) {
    listener_.on_result(result, place);
    if (!has_error(result)) continue;
    fail_line(place, /*as_in_sqlite3=*/true);
    note_failure(sql, place);  // a write to a table that did not exist yet
  }
}

std::size_t ScriptRunner::end_of_unit(std::size_t index) const {
  while (!waiting_[index].ends_unit) index++;
  return index + 1;
}

bool ScriptRunner::has_change(std::size_t begin, std::size_t end) const {
  for (std::size_t i = begin; i < end; i++) {
    if (waiting_[i].is_change()) return true;
  }
  return false;
}

void ScriptRunner::note_rollback(std::size_t begin, std::size_t failed, std::size_t end) {
  listener_.on_error(invalid(kRolledBack), {});
  // sqlite3 would have skipped an end on the same line, and so stayed in the transaction.
  if (failed + 1 < end && waiting_[failed].place.group == waiting_[end - 1].place.group) {
    fail_script(waiting_[failed].place, Stop::kBeforeNextChange);
  }
  // SQLite would have kept the other statements of the transaction.
  const bool commits = waiting_[end - 1].control != Control::kRollback;
  for (std::size_t i = begin; i < end; i++) {
    const Statement& each = waiting_[i];
    if (sets_up_session(each.sql) || (commits && i != failed && each.is_change())) {
      fail_script(waiting_[failed].place, Stop::kBeforeNextChange);
    }
  }
}

bool ScriptRunner::needs_session() const {
  if (!settings_.forcewrites || client_.has_state()) return true;
  return std::ranges::any_of(waiting_,
                             [](const Statement& each) { return sets_up_session(each.sql); });
}

ScriptClient::Texts ScriptRunner::first_texts(std::size_t count) const {
  ScriptClient::Texts texts;
  for (std::size_t i = 0; i < count; i++) texts.push_back(waiting_[i].sql);
  return texts;
}

void ScriptRunner::drop_first(std::size_t count) {
  waiting_.erase(waiting_.begin(), waiting_.begin() + static_cast<std::ptrdiff_t>(count));
  whole_ -= count;
  whole_bytes_ = 0;
}

void ScriptRunner::send_whole_units() {
  while (whole_ > 0 && !holds_units_ && may_go_on(failure_ && has_change(0, whole_))) {
    const bool is_plain = !client_.why_no_sessions().empty() || !needs_session();
    drop_first(is_plain ? send_plainly() : send());
    while (!waiting_.empty() && skips(waiting_.front().sql, waiting_.front().place)) {
      if (waiting_.front().is_in_transaction) return stop();
      waiting_.pop_front();
      whole_--;
    }
  }
}

bool ScriptRunner::skips(std::string_view sql, const Place& place) {
  // The rest of a script's failed transaction is skipped anyway, up to its end.
  if (!failed_line_ || failed_line_->group != place.group ||
      (skips_transaction_ && !place.is_typed)) {
    return false;
  }
  if (!std::exchange(failed_line_->is_reported, true)) listener_.on_rest_of_line_skipped(place);
  note_failed_copy(sql, place);
  const bool matters = sql::control_of(sql) != Control::kNone ||
                       (!failed_line_->as_in_sqlite3 && !is_dispensable(sql));
  if (matters && !is_stopped_) fail_script(place, Stop::kAtOnce);
  return true;
}

std::size_t ScriptRunner::next_request_size() const {
  for (std::size_t begin = 0, i = 0; i < whole_; i++) {
    if (may_be_refused(waiting_[i].sql)) return begin > 0 ? begin : end_of_unit(i);
    if (waiting_[i].ends_unit) begin = i + 1;
    // A read of what differs between members cannot end a request by its error.
    if (settings_.bail && may_return_rows(waiting_[i].sql)) return end_of_unit(i);
  }
  return whole_;
}

const Place& ScriptRunner::place_of_refusal(std::size_t count) const {
  const auto end = waiting_.begin() + static_cast<std::ptrdiff_t>(count);
  const auto cause = std::ranges::find_if(waiting_.begin(), end, may_be_refused, &Statement::sql);
  return (cause != end ? *cause : waiting_.front()).place;
}

void ScriptRunner::on_refused_request(const Status& why, std::size_t count) {
  const auto begin = waiting_.begin();
  const auto end = begin + static_cast<std::ptrdiff_t>(count);
  const bool has_cause = std::ranges::any_of(begin, end, may_be_refused, &Statement::sql);
  const Place& place = place_of_refusal(count);
  listener_.on_error(why, place);
  // Without a cause, the request may have run, and changed the session.
  const bool matters = std::ranges::any_of(begin, end, protects_rows, &Statement::sql) ||
                       (!has_cause && client_.has_setup()) || count > end_of_unit(0);
  if (matters) {
    fail_line(place, /*as_in_sqlite3=*/false);
    return fail_script(place, Stop::kAtOnce);
  }
  for (auto each = begin; each != end; ++each) note_failure(each->sql, place);
  if (begin->is_in_transaction && has_change(0, count)) has_lost_transaction_ = true;
}

std::size_t ScriptRunner::send() {
  const std::size_t count = next_request_size();
  const ScriptClient::Response response = client_.run(first_texts(count), Mode::kOneByOne);
  if (!client_.why_no_sessions().empty() && !client_.has_state()) return 0;
  if (!response.ok()) {
    on_refused_request(response.error(), count);
    return count;
  }
  const std::vector<output::SqlResult>& results = response->results;
  const bool was_too_large = response->is_undone;
  if (was_too_large && waiting_.front().place.is_typed) {
    on_refused_request(invalid(response->error), count);
    return count;
  }
  if (was_too_large) {
    holds_units_ = true;
    tried_ = 0;
    tries_ = 0;
    return 0;
  }
  if (results.size() > count ||
      (results.size() < count && std::ranges::none_of(results, has_error))) {
    listener_.on_error(unexpected_length(results.size()), waiting_.front().place);
    return count;
  }
  return show(*response, count, /*is_atomic=*/false);
}

void ScriptRunner::send_held_units(Mode mode) {
  send_whole_units();
  const bool is_last = mode == Mode::kAtomicAndLast;
  if (!holds_units_ || (whole_ == tried_ && !is_last) || !may_go_on(/*changes_data=*/true)) return;
  // No undo removes a copy, and since only some members may fail to make it, that ends no request.
  for (std::size_t i = 0; i < whole_; i++) {
    if (sql::first_keyword(waiting_[i].sql) != sql::Keyword::kVacuumInto) continue;
    if (!is_last) return;
    if (has_change(i + 1, whole_))
      return stop_at(waiting_[i].place, "no change may follow this VACUUM INTO");
  }
  const auto stop_in_doubt = [this] {
    stop_at(waiting_.front().place,
            fmt::format("this statement and the next {} were sent together, and either all or none "
                        "of them are stored. No later one has run",
                        whole_ - 1));
  };
  const ScriptClient::Response response = client_.run(first_texts(whole_), mode);
  if (!response.ok()) {
    // Only a statement that the server always refuses proves that nothing has run.
    const auto is_refused = [](const Statement& each) {
      return sqlite::forbidden(each.sql).has_value();
    };
    holds_units_ = std::any_of(waiting_.begin(),
                               waiting_.begin() + static_cast<std::ptrdiff_t>(whole_), is_refused);
    const bool may_be_stored = !holds_units_;
    listener_.on_error(response.error(), place_of_refusal(whole_));
    return may_be_stored ? stop_in_doubt() : stop();
  }
  const std::vector<output::SqlResult>& results = response->results;
  if (response->is_undone) {
    tried_ = whole_;
    tries_++;
    if (results.empty() && !is_last) return;
    if (results.empty() || results.size() > whole_) {
      listener_.on_error(invalid(response->error), waiting_.front().place);
    } else {
      listener_.on_result(results.back(), waiting_[results.size() - 1].place);
    }
    return stop();
  }
  holds_units_ = false;
  if (results.size() == whole_) return drop_first(show(*response, whole_, /*is_atomic=*/true));
  listener_.on_error(unexpected_length(results.size()), waiting_.front().place);
  stop_in_doubt();
}

void ScriptRunner::try_held_units() {
  constexpr int kFreeTries = 4;
  send_whole_units();
  if (tries_ < kFreeTries || whole_ >= 2 * tried_) send_held_units(Mode::kAtomic);
}

void ScriptRunner::stop() {
  is_stopped_ = true;
  if (!std::exchange(holds_units_, false)) return;
  listener_.on_error(
      invalid("nothing from this statement on is stored: the temporary tables are too large to be "
              "kept between two requests, so these statements can only run together"),
      waiting_.front().place);
}

std::size_t ScriptRunner::show(const output::SqlResponse& response, std::size_t count,
                               bool is_atomic) {
  const std::vector<output::SqlResult>& results = response.results;
  count = std::min(count, results.size());
  for (std::size_t i = 0, unit_begin = 0, unit_end = 0; i < count; i++) {
    if (i == unit_end) unit_begin = std::exchange(unit_end, end_of_unit(i));
    const Statement& statement = waiting_[i];
    const output::SqlResult& result = results[i];
    // Counts of changes that are not stored would mislead.
    const bool is_undone = waiting_[unit_end - 1].control == Control::kRollback;
    if (has_error(result) || result.is_table || !(is_undone || statement.is_frame())) {
      listener_.on_result(result, statement.place);
    }
    if (!has_error(result)) continue;
    note_failed_copy(statement.sql, statement.place);
    const bool is_copy = sql::first_keyword(statement.sql) == sql::Keyword::kVacuumInto;
    if (differs_in_sqlite3(result) || is_copy) note_failure(statement);
    // After an error that only some members may have, later statements have run, and must not run
    // again. A request without a session in its response has only read.
    if (is_atomic || (i + 1 < results.size() && !response.session.empty())) continue;
    fail_line(statement.place, !differs_in_sqlite3(result) && !statement.is_in_transaction);
    if (statement.is_in_transaction) note_rollback(unit_begin, i, unit_end);
    return unit_end;
  }
  return count;
}

std::size_t ScriptRunner::send_plainly() {
  const std::size_t end = end_of_unit(0);
  const Statement& first = waiting_.front();
  for (std::size_t i = 0; i < end; i++) {
    if (const Status status = check_plain(i, end); !status.ok()) {
      stop_at(waiting_[i].place, status.text());
      return end;
    }
  }
  std::vector<const Statement*> sent;
  ScriptClient::Texts texts;
  for (std::size_t i = 0; i < end; i++) {
    // A second BEGIN fails on the node.
    if (waiting_[i].is_frame() && (i == 0 || i + 1 == end)) continue;
    sent.push_back(&waiting_[i]);
    texts.push_back(waiting_[i].sql);
  }
  if (sent.empty() || (end > 1 && waiting_[end - 1].control == Control::kRollback)) return end;
  const ScriptClient::Response response = client_.run_plainly(texts, first.is_in_transaction);
  if (!response.ok()) {
    on_refused_request(response.error(), end);
    return end;
  }
  const std::vector<output::SqlResult>& results = response->results;
  const bool has_failed = !results.empty() && has_error(results.back());
  if (results.size() > sent.size() || (results.size() < sent.size() && !has_failed)) {
    listener_.on_error(unexpected_length(results.size()), first.place);
    return end;
  }
  for (std::size_t i = 0; i < results.size(); i++) listener_.on_result(results[i], sent[i]->place);
  if (!has_failed) return end;
  const Statement& failed = *sent[results.size() - 1];
  note_failed_copy(failed.sql, failed.place);
  // rqlite gives no codes on these routes.
  const bool differs = sqlite::lacks_extension(results.back().error);
  fail_line(failed.place, !differs && !first.is_in_transaction);
  if (differs) note_failure(failed);
  // A BEGIN has no result.
  if (first.is_in_transaction) note_rollback(0, results.size() - (first.is_frame() ? 0 : 1), end);
  return end;
}

Status ScriptRunner::check_plain(std::size_t index, std::size_t unit_end) {
  const Statement& statement = waiting_[index];
  const std::string& why = client_.why_no_sessions();
  if (sets_up_session(statement.sql)) {
    const std::optional<std::string> table = sql::temporary_object_of(statement.sql);
    for (std::size_t i = index + 1; table && i < unit_end; i++) {
      const std::optional<sql::TableName> dropped = sql::table_dropped_by(waiting_[i].sql);
      if (dropped && equal_ignoring_case(dropped->name, *table)) return {};
    }
    return invalid("the effect of this statement would end with its request. To keep it, " + why);
  }
  if (statement.is_in_transaction) return {};
  // With .forcewrites, the setting is one for the whole cluster.
  if (settings_.forcewrites || sql::foreign_keys_set_by(statement.sql).value_or(true)) return {};
  const Result<std::vector<std::string>> now = client_.ask({"PRAGMA foreign_keys"});
  const bool are_off = now.ok() && *now == std::vector<std::string>{"0"};
  return are_off ? Status() : invalid("foreign keys would stay on. To switch them off, " + why);
}

void ScriptRunner::catch_up_or_stop() {
  send_held_units(Mode::kAtomic);
  if (holds_units_) stop();
  catch_up();
}

void ScriptRunner::catch_up() {
  try_held_units();
  if (!has_awaited_statement_ || holds_units_ || !may_go_on(/*changes_data=*/true) ||
      !needs_session() || !client_.why_no_sessions().empty()) {
    return;
  }
  const Status begun = client_.begin();
  if (!begun.ok() && !client_.why_no_sessions().empty()) return;
  has_awaited_statement_ = transaction_writes_ = false;
  std::deque<Statement> statements = std::exchange(waiting_, {});
  if (!begun.ok()) {
    skips_transaction_ = true;
    fail_line(statements.back().place, /*as_in_sqlite3=*/false);
    listener_.on_error(begun, statements.front().place);
    listener_.on_error(invalid(kRolledBack), {});
    if (!statements.back().place.is_typed) fail_script(statements.front().place, Stop::kAtOnce);
    return;
  }
  if (statements.front().is_frame()) statements.pop_front();
  for (const Statement& each : statements) {
    if (!is_stopped_) run_in_transaction(each);
  }
}

void ScriptRunner::run_in_transaction(const Statement& statement) {
  const bool rolls_back = statement.control == Control::kRollback;
  if (skips_transaction_) {
    skips_transaction_ = !statement.ends_unit;
    // sqlite3 would have run a change, and skipped an end on the line of the error.
    const bool follows_error = failed_line_ && failed_line_->group == statement.place.group;
    if (statement.is_change() || follows_error) {
      fail_script(statement.place, Stop::kBeforeNextChange);
    }
    if (!statement.place.is_typed || rolls_back) return;
    fail_line(statement.place, /*as_in_sqlite3=*/false);
    return listener_.on_error(
        invalid(kRolledBack + std::string(skips_transaction_ ? ": end it with ROLLBACK" : "")), {});
  }
  if (rolls_back) {
    client_.keep_counters();
    client_.roll_back();
    if (pragmas_.empty()) return;
    ScriptClient::Texts texts{"BEGIN"};
    texts.insert(texts.end(), pragmas_.begin(), pragmas_.end());
    texts.emplace_back("ROLLBACK");
    const Status status = client_.run(texts, Mode::kOneByOne).status();
    pragmas_.clear();
    if (!status.ok()) stop_at(statement.place, status.text());
    return;
  }
  const std::string_view sql =
      statement.control == Control::kCommit ? std::string_view() : statement.sql;
  const ScriptClient::Response response =
      statement.ends_unit ? client_.commit(sql) : client_.add(sql);
  const bool is_whole_error = !response.ok() || !response->error.empty();
  bool has_failed = is_whole_error;
  for (std::size_t i = 0; response.ok() && i < response->results.size(); i++) {
    const output::SqlResult& result = response->results[i];
    has_failed = has_failed || has_error(result);
    listener_.on_result(result, statement.place);
    if (has_error(result) && differs_in_sqlite3(result)) note_failure(statement);
  }
  if (is_whole_error) {
    listener_.on_error(response.ok() ? invalid(response->error) : response.error(),
                       statement.place);
  }
  if (has_failed) {
    fail_line(statement.place, /*as_in_sqlite3=*/false);
    note_failed_copy(sql, statement.place);
  }
  if (!has_failed && sqlite::may_change_session(sql)) pragmas_.emplace_back(sql);
  transaction_writes_ = transaction_writes_ || (!has_failed && statement.is_change());
  if (has_failed && response.ok() && client_.is_in_transaction() && statement.place.is_typed) {
    if (statement.ends_unit) nesting_.add("BEGIN");  // the commit has left it open
    return;
  }
  if (has_failed) {
    // Without a response to its commit, it may be stored.
    const bool is_known = response.ok() || !statement.ends_unit;
    if (is_known && client_.is_in_transaction()) listener_.on_error(invalid(kRolledBack), {});
    client_.roll_back();
    // SQLite would have kept its other statements.
    if (transaction_writes_) fail_script(statement.place, Stop::kBeforeNextChange);
  }
  if (client_.is_in_transaction()) return;
  skips_transaction_ = !statement.ends_unit;
  pragmas_.clear();
  // Such as a conflict or a limit, which SQLite would not have had.
  if (is_whole_error) fail_script(statement.place, Stop::kAtOnce);
}

void ScriptRunner::end_script() {
  send_held_units(Mode::kAtomic);
  if (holds_units_) stop();
  has_abandoned_tables_ = !abandoned_tables().empty();
  forget_failure();
  guard_.forget_failures();
}

void ScriptRunner::run_rest() { send_held_units(Mode::kAtomicAndLast); }

void ScriptRunner::end() {
  run_rest();
  if (nesting_.is_open() && !skips_transaction_ && !is_stopped_) {
    listener_.on_error(invalid("the transaction has no COMMIT, so nothing of it was run"),
                       waiting_.empty() ? Place() : waiting_.front().place);
  }
  client_.roll_back();
}

std::string_view ScriptRunner::abandoned_tables() const {
  if (!is_stopped_ && !failure_ && !guard_.has_failed_copy() && !has_abandoned_tables_) return {};
  const std::string_view setup = client_.setup();
  return setup.find("INSERT") != std::string_view::npos ? setup : std::string_view();
}

void ScriptRunner::resume() {
  has_lost_transaction_ = false;  // a person has seen the error
  has_abandoned_tables_ = !abandoned_tables().empty();
  if (!std::exchange(is_stopped_, false)) return;
  if (nesting_.is_open() && !skips_transaction_) listener_.on_error(invalid(kRolledBack), {});
  client_.roll_back();
  nesting_ = {};
  waiting_.clear();
  pragmas_.clear();
  forget_failure();
  guard_.forget_failures();
  whole_ = 0;
  has_awaited_statement_ = skips_transaction_ = holds_units_ = false;
  is_stopped_ = false;  // the listener may have set it again
}

void ScriptRunner::stop_at(const Place& place, const std::string& why) {
  listener_.on_error(invalid(place.is_typed ? why : "the script stops here: " + why), place);
  stop();
}

Result<bool> ScriptRunner::is_temporary(const std::string& name) {
  if (!client_.has_setup()) return false;
  const std::string sql =
      "SELECT 1 FROM temp.sqlite_schema WHERE type IN ('table', 'view') AND "
      "name COLLATE NOCASE = " +
      output::text_literal(name);
  const Result<std::vector<std::string>> found = client_.ask({sql});
  if (!found.ok()) return found.error();
  return !found->empty();
}

}  // namespace rqlite::shell
