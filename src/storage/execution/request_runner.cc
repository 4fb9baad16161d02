#include "storage/execution/request_runner.h"

#include <algorithm>
#include <utility>

#include "common/base/log.h"
#include "common/sql/pragma.h"
#include "common/sql/shape.h"
#include "storage/execution/error_budget.h"
#include "storage/execution/replay.h"
#include "storage/execution/tool_scope.h"
#include "storage/execution/user_scope.h"
#include "storage/sqlite/text/sql_text.h"

namespace rqlite::execution {

using command::RequestReader;
using command::RequestResult;
using sqlite::Error;
using sqlite::Fault;

namespace {

// SQLite's text for a commit with foreign key violations.
constexpr const char* kForeignKeyFailed = "FOREIGN KEY constraint failed";
constexpr const char* kConflict = "others have changed what the transaction saw";
constexpr const char* kSessionTooLarge =
    "nothing is changed: the temporary tables are too large to be kept between two requests";
constexpr const char* kSettingDenied =
    "not authorized: a limited user cannot set PRAGMA foreign_keys";
constexpr const char* kMalformed = "a request in the log is malformed";
// At most, because a request may end early, and empty texts have no results.
constexpr std::size_t kResultsReserved = 4096;

// The steps that a replayed request gets. Other writes may have added rows since it ran on its
// branch. The floor is some seconds.
std::uint64_t steps_for_replay(std::uint64_t branch_steps) {
  constexpr std::uint64_t kFactor = 8;
  constexpr std::uint64_t kFloor = 1'000'000'000;
  return kFactor * std::min(branch_steps, UINT64_MAX / (2 * kFactor)) + kFloor;
}

// PRAGMA foreign_keys outlives its request only as a statement of its own, not inside a longer text
// such as a dump.
bool is_lone_pragma(BytesView sql) {
  const sql::Shape shape = sql::shape_of(sql);
  return shape.single && shape.first == sql::Keyword::kPragma;
}

command::StatementResult& add_result(RequestResult& result) {
  std::vector<command::StatementResult>& all = result.statements;
  // Another processor has used this memory last, for an earlier response. Without the prefetch, a
  // twentieth of a bulk request's time goes to waiting for it.
  constexpr std::size_t kAhead = 4;
  if (all.size() + kAhead < all.capacity()) {
    const command::StatementResult* const later = all.data() + all.size() + kAhead;
    __builtin_prefetch(later, /*for writing*/ 1);
    __builtin_prefetch(&later->codes, 1);
  }
  return all.emplace_back();
}

void tell_of_excess(BytesView sql, const std::string& error) {
  constexpr std::size_t kBytesMax = 300;
  log("store", "a write is not stored: {}: {}", error, one_line(sql, kBytesMax));
}

// The commit of a native request has a result of its own if it fails.
void add_failed_commit(RequestResult& result, std::string error, sqlite::ErrorCodes codes) {
  command::StatementResult& commit = result.statements.emplace_back();
  commit.error = std::move(error);
  commit.codes = codes;
}

// Sets the result of a statement that timed out before this entry was proposed.
void set_timeout_error(sqlite::Connection& connection, const RequestReader& reader,
                       command::StatementResult& result) {
  Error ignored;
  // Without the cache, which differs between members.
  const StatementKind kind = kind_of_first(connection, nullptr, reader.sql(), ignored);
  const bool read = reader.flags().unified && kind == StatementKind::kRead;
  const bool queries = read || kind == StatementKind::kReturningWrite;
  result.error = queries ? "query timeout" : "execute timeout";
  if (read) result.rows = std::make_unique<command::Rows>();
}

// Whether the last statement would have had another effect outside of its group: there, it would
// have changed nothing when it failed, or its commit would have failed.
bool needs_own_commit(sqlite::Connection& connection, StatementRunner& runner) {
  return runner.take_half_done() ||
         (connection.has_deferred_violations() && connection.foreign_keys());
}

}  // namespace

struct RequestRunner::Run {
  // Precondition: begin_request() has set the budget.
  Run(const RequestRunner& runner, Placement placement, RequestReader& from, RequestResult& to)
      : reader(from),
        result(to),
        rules(rules_for(from.flags(), runner.writer_.level(), runner.purpose_, placement)),
        errors(runner.writer_.connection().meter().budget(), from.statements().size()) {}

  RequestReader& reader;
  RequestResult& result;
  const RequestRules rules;
  ErrorBudget errors;
  bool has_failed = false;  // an atomic request must then be rolled back
};

bool RequestRunner::is_groupable(BytesView request) {
  RequestReader reader(request);
  if (reader.flags().script || !reader.session().setup.empty()) return false;
  if (reader.flags().fills_shadow_tables) return false;
  const UserScope user(writer_.connection(), writer_.cache(), reader.user());
  while (reader.next_text()) {
    const sqlite::StatementCache::Entry* entry = writer_.cache().find(reader.sql());
    const sql::Shape shape = entry != nullptr ? entry->shape : sql::shape_of(reader.sql());
    if (!sqlite::is_groupable(shape)) return false;
    // After a schema change, later requests of the group would be planned differently than on a
    // member that has just started.
    if (shape.first == sql::Keyword::kDefinition) return false;
    if (entry != nullptr && entry->writes_virtual_table) return false;
  }
  return true;
}

RequestRunner::Outcome RequestRunner::in_trouble(Fault fault, const std::string& text) {
  trouble_ = sqlite::status_of({fault, text}, "apply");
  return Outcome::kTrouble;
}

// Runs one of the server's own transaction statements.
RequestRunner::Outcome RequestRunner::control(const char* sql) {
  const Error error = writer_.connection().execute_prepared(sql);
  if (error.ok()) return Outcome::kDone;
  return in_trouble(error.fault == Fault::kStatement ? Fault::kStorage : error.fault, error.text);
}

RequestRunner::Outcome RequestRunner::roll_back_if_open() {
  return writer_.connection().is_autocommit() ? Outcome::kDone : control("ROLLBACK");
}

Status RequestRunner::run_alone(BytesView request, RequestResult& result) {
  RequestReader reader(request);
  if (!reader.flags().is_of_tool) return run_uncounted(std::move(reader), result);
  sqlite::ChangeCounts counts;
  return run_and_count(request, counts, result);
}

Status RequestRunner::run_and_count(BytesView request, sqlite::ChangeCounts& counts,
                                    RequestResult& result) {
  sqlite::Connection& connection = writer_.connection();
  const std::int64_t schema_version = connection.schema_version();
  connection.count_changes(&counts);
  const Status status = run_uncounted(RequestReader(request), result);
  connection.count_changes(nullptr);
  RETURN_IF_ERROR(status);
  auto report = std::make_unique<sqlite::ChangeReport>();
  // VACUUM and ANALYZE change the version, too.
  report->schema_changed = !schema_log_.empty() && connection.schema_version() != schema_version;
  const Error error = sqlite::report_changes(connection, counts, *report);
  // A client's table may hide one that the report reads. That must not stop a member.
  if (error.fault != Fault::kStatement) RETURN_IF_ERROR(sqlite::status_of(error, "apply"));
  result.changes = std::move(report);
  return {};
}

Status RequestRunner::run_uncounted(RequestReader reader, RequestResult& result) {
  CHECK(writer_.connection().is_autocommit());
  if (!begin_request(reader, result)) return {};
  const UserScope user(writer_.connection(), writer_.cache(), reader.user());
  const ToolScope tool(writer_.connection(), writer_.cache(), reader.flags());
  stored_ = StoredStatements(writer_.connection().commits());
  Run run(*this, Placement::kAlone, reader, result);
  const bool fills_shadow_tables = reader.flags().fills_shadow_tables;
  if (fills_shadow_tables) writer_.connection().allow_shadow_writes(true);
  Outcome outcome = run_setup_and_statements(run);
  if (fills_shadow_tables) writer_.connection().allow_shadow_writes(false);
  if (outcome == Outcome::kDone) outcome = close_alone(reader, result);
  CHECK(outcome != Outcome::kUngroup);
  writer_.count_changes();
  return outcome == Outcome::kDone ? Status() : trouble_;
}

Status RequestRunner::end_request(BytesView request, const Writer::Mark& mark,
                                  RequestResult& result) {
  const RequestReader reader(request);
  const command::RequestFlags flags = reader.flags();
  if (has_changed_too_many_rows()) {
    result = {};
    fail_request(result, writer_.connection().meter().excess().text);
    if (!flags.script) return writer_.put_back(mark);
  } else if (flags.is_all_or_nothing && result.failed_everywhere()) {
    if (result.error.empty()) result.error = kUndone;
  } else if (flags.keeps_session && result.session == command::kLostSession) {
    fail_request(result, kSessionTooLarge);
  } else if (flags.keeps_session && !result.statements.empty() &&
             result.statements.back().codes == sqlite::kCommitRefusedError) {
    // Its rollback has restored neither counters nor settings, and the client will try again.
    fail_request(result, result.statements.back().error);
  } else {
    return writer_.end_request();
  }
  result.changes = nullptr;
  result.session = command::to_text(reader.session());
  return writer_.put_back(mark);
}

RequestRunner::Outcome RequestRunner::run_setup_and_statements(Run& run) {
  const RequestReader& reader = run.reader;
  RequestResult& result = run.result;
  sqlite::Connection& connection = writer_.connection();
  // Read the schema now. If SQLite did it later, between two of the client's statements and on this
  // node only, that would reset PRAGMA defer_foreign_keys.
  if (const Error error = connection.refresh_schema(); !error.ok()) {
    return in_trouble(error.fault == Fault::kStatement ? Fault::kStorage : error.fault, error.text);
  }
  if (!reader.session().setup.empty()) {
    const Error error = connection.run_setup(reader.session().setup);
    if (!error.ok() && error.fault != Fault::kStatement) return in_trouble(error.fault, error.text);
    result.error = error.text;
    if (!error.ok()) return Outcome::kDone;
  }
  if (!run.rules.is_atomic) return run_statements(run);

  Outcome outcome = control("BEGIN");
  if (outcome == Outcome::kDone) outcome = run_statements(run);
  if (outcome != Outcome::kDone) return outcome;
  // If the request has ended its transaction itself, it has gone on without one.
  if (run.has_failed) return roll_back_if_open();
  const Error committed = connection.commit();
  if (committed.fault == Fault::kStatement) {
    // A foreign key violation, or the request ended the transaction itself.
    if (reader.flags().native) {
      add_failed_commit(result, committed.text, committed.codes);
    } else {
      fail_alone(reader, result, committed.text);
    }
    outcome = roll_back_if_open();
  } else if (!committed.ok()) {
    outcome = in_trouble(committed.fault, committed.text);
  }
  return outcome;
}

RequestRunner::Outcome RequestRunner::close_alone(const RequestReader& reader,
                                                  RequestResult& result) {
  if (!writer_.connection().is_autocommit()) {
    if (Outcome outcome = control("ROLLBACK"); outcome != Outcome::kDone) return outcome;
    // If a text failed inside its own transaction, its error is the better message.
    const bool told = (result.statements.size() == 1 && !result.statements.front().error.empty()) ||
                      result.statements.size() > reader.runs_max() ||
                      writer_.connection().meter().exceeded() != sqlite::Meter::Limit::kNone;
    if (!told) fail_alone(reader, result, kLeftOpen);
  }
  if (reader.flags().script && result.error.empty()) {
    const Error error = writer_.save_own_session(result.session);
    if (!error.ok()) return in_trouble(error.fault, error.text);
  }
  return Outcome::kDone;
}

Error RequestRunner::note_commits(std::size_t texts, StoredStatements::Text last) {
  if (!writer_.connection().is_autocommit()) return {};
  stored_.reach(texts, last, writer_.connection().commits());
  return writer_.compact_wal();
}

void RequestRunner::fail_alone(const RequestReader& reader, RequestResult& result,
                               std::string error) {
  if (command::errors_name_stored_part(writer_.level()) && !reader.flags().is_all_or_nothing) {
    error += stored_.to_text();
  }
  fail_request(result, std::move(error));
  if (!stored_.empty()) result.is_rolled_back = false;
}

void RequestRunner::fail_request(RequestResult& result, std::string error) const {
  result.statements.clear();
  result.error = std::move(error);
  result.is_rolled_back = command::reports_rollbacks(writer_.level());
}

bool RequestRunner::begin_request(const RequestReader& reader, RequestResult& result) {
  schema_log_.clear();
  // The counters of the shared session would show a limited user the keys of other users' rows.
  if (reader.flags().has_own_session() || reader.user().is_limited()) {
    writer_.begin_own_session(reader.session(), reader.flags());
  }
  sqlite::Budget budget = writer_.budget_for(reader.statements().size());
  if (const std::optional<std::uint64_t> on_branch = reader.branch_steps()) {
    const std::uint64_t steps = steps_for_replay(*on_branch);
    budget.steps = budget.steps == 0 ? steps : std::min(budget.steps, steps);
  }
  writer_.begin_request(budget, reader.moment().unix_milliseconds);
  if (!reader.user().is_limited()) return true;
  const bool foreign_keys = writer_.connection().foreign_keys();
  if (foreign_keys == writer_.shared_foreign_keys()) return true;
  if (foreign_keys && command::allows_harmless_statements(writer_.level())) return true;
  result.error = kSettingDenied;
  return false;
}

bool RequestRunner::has_changed_too_many_rows() const {
  return writer_.connection().meter().exceeded() == sqlite::Meter::Limit::kRows;
}

bool RequestRunner::must_skip(const RequestReader& reader, std::size_t result) const {
  return result >= reader.runs_max() ||
         (excess_ && excess_->request == reader.statements().data() && result >= excess_->result);
}

bool RequestRunner::is_interrupted_at(std::size_t statement) {
  writer_.running().reach(statement);
  return writer_.running().is_interrupted() || (expired_ && expired_());
}

RequestRunner::Outcome RequestRunner::run_in_group(BytesView request, RequestResult& result) {
  RequestReader reader(request);
  Outcome outcome = Outcome::kDone;
  if (begin_request(reader, result)) {
    const UserScope user(writer_.connection(), writer_.cache(), reader.user());
    Run run(*this, Placement::kInGroup, reader, result);
    outcome = run.rules.is_atomic ? run_atomic_in_group(run) : run_statements(run);
  }
  writer_.count_changes();
  writer_.end_own_session();
  // Only a request that runs alone can be undone as a whole.
  return outcome == Outcome::kDone && has_changed_too_many_rows() ? Outcome::kUngroup : outcome;
}

RequestRunner::Outcome RequestRunner::run_atomic_in_group(Run& run) {
  if (Outcome outcome = control("SAVEPOINT request"); outcome != Outcome::kDone) return outcome;
  Outcome outcome = run_statements(run);
  if (outcome != Outcome::kDone) return outcome;
  if (!run.has_failed && writer_.connection().has_deferred_violations()) {
    if (run.reader.flags().native) {
      add_failed_commit(run.result, kForeignKeyFailed, sqlite::kForeignKeyError);
    } else {
      fail_request(run.result, kForeignKeyFailed);
    }
    run.has_failed = true;
  }
  if (run.has_failed) {
    writer_.note_rollback();
    outcome = control("ROLLBACK TO request");
  }
  if (outcome == Outcome::kDone) outcome = control("RELEASE request");
  return outcome;
}

StatementRunner RequestRunner::new_runner(const Run& run, StatementRunner::Between between) {
  // The statements of a transaction have been counted on its branch.
  const bool counts = purpose_ == Purpose::kApply && !run.reader.flags().replayed;
  uncounted_.clear();
  const StatementRunner::Options options{
      .slow_log = run.rules.logs_slow_statements ? writer_.slow_log() : SlowLog(),
      .schema_log = &schema_log_,
      .branch_rows_bytes_max = branch_rows_bytes_max_,
      .skips_copies = run.rules.skips_copies,
      .hides_times = purpose_ == Purpose::kHistory,
      .completes_vacuums = command::completes_vacuums(writer_.level()),
      .level = writer_.level(),
      .attempts = counts ? &attempts_ : &uncounted_};
  return {writer_.connection(), writer_.cache(), writer_.clock(), options, std::move(between)};
}

// The loop runs once for each row of a bulk write, so only its rare cases are calls.
RequestRunner::Outcome RequestRunner::run_statements(Run& run) {
  using enum StoredStatements::Text;
  RequestReader& reader = run.reader;
  const RequestRules& rules = run.rules;
  const command::RequestFlags flags = reader.flags();
  if (flags.replayed) return replay_statements(run);
  sqlite::Connection& connection = writer_.connection();
  std::size_t texts = 0;  // before the current one; an empty text has no result
  StatementRunner::Between between;
  if (!rules.in_group) between = [&] { return note_commits(texts, kGoesOn); };
  StatementRunner runner = new_runner(run, std::move(between));
  run.result.statements.reserve(reader.count_up_to(kResultsReserved));
  const char* last_run = nullptr;  // a request that repeats a text has it once
  for (; reader.next(); texts++) {
    // A text of whitespace and comments has an empty result.
    if (reader.sql().empty()) continue;
    const std::size_t number = run.result.statements.size();
    command::StatementResult& each = add_result(run.result);
    if (must_skip(reader, number)) {
      skip_statement(run);
      if (rules.skip_ends_request) break;
      continue;
    }
    if (is_interrupted_at(texts)) return in_trouble(Fault::kInterrupt, "interrupted");

    const bool had_foreign_keys = !rules.in_group && connection.foreign_keys();
    const bool in_own_transaction = flags.script && !rules.is_atomic && !connection.is_autocommit();
    const bool is_same_text = std::exchange(last_run, reader.sql().data()) == reader.sql().data();
    const Fault fault = runner.run(reader.sql(), reader.parameters(), flags, each, is_same_text);
    if (fault != Fault::kNone) return in_trouble(fault, each.error);
    if (branch_rows_bytes_max_ && runner.had_too_many_rows()) {
      trouble_ = {Code::kTooLarge, each.error};
      return Outcome::kTrouble;
    }
    if (has_changed_too_many_rows()) {
      run.has_failed = true;
      return rules.in_group ? Outcome::kUngroup : Outcome::kDone;
    }
    if (!each.error.empty() || each.rows) {
      run.errors.charge(each);
      runner.count_result(each);
    }
    const bool is_error = !each.error.empty() && !(each.is_local && rules.ignores_local_errors);
    if (is_error && handle_error(run, runner) == Outcome::kUngroup) return Outcome::kUngroup;

    if (rules.in_group) {
      if (must_ungroup(runner)) return Outcome::kUngroup;
      if (rules.imitates_autocommit && needs_own_commit(connection, runner))
        return Outcome::kUngroup;
    } else if (is_error && flags.script &&
               ends_script(flags, each.codes, each.error, in_own_transaction)) {
      if (roll_back_if_open() != Outcome::kDone) return Outcome::kTrouble;
      break;
    } else {
      if (connection.foreign_keys() != had_foreign_keys && is_lone_pragma(reader.sql())) {
        writer_.keep_foreign_keys();
      }
      if (sql::foreign_keys_set_by(reader.sql()).has_value()) writer_.note_foreign_keys_pragma();
      const Error error = note_commits(texts, each.error.empty() ? kEnded : kFailed);
      if (!error.ok()) return in_trouble(error.fault, error.text);
    }
    if (rules.is_atomic && run.has_failed) break;
  }
  run.result.has_partial_statement = rules.reports_partial_statement && runner.has_failed_midway();
  runner.time_repeats();
  return reader.ok() ? Outcome::kDone : in_trouble(Fault::kStorage, kMalformed);
}

void RequestRunner::skip_statement(Run& run) {
  run.has_failed = true;
  command::StatementResult& result = run.result.statements.back();
  if (run.result.statements.size() > run.reader.runs_max()) {
    return set_timeout_error(writer_.connection(), run.reader, result);
  }
  result.error = excess_->error;
  run.errors.charge(result);
  writer_.abort_request();
}

RequestRunner::Outcome RequestRunner::handle_error(Run& run, StatementRunner& runner) {
  const RequestRules& rules = run.rules;
  const std::size_t number = run.result.statements.size() - 1;
  command::StatementResult& result = run.result.statements.back();
  const sqlite::Meter& meter = writer_.connection().meter();
  if (meter.exceeded() != sqlite::Meter::Limit::kNone) {
    // A virtual table does a part of its work at the commit, which a group puts off.
    if (rules.in_group && runner.take_virtual_table_written()) return Outcome::kUngroup;
    result = {.error = meter.excess().text};
    if (rules.logs_exceeded_budget && !writer_.defers_request()) {
      tell_of_excess(run.reader.sql(), result.error);
    }
    excess_ = {run.reader.statements().data(), number, result.error};
    writer_.abort_request();
  } else if (rules.skips_after_forced_rollback && runner.limit_ended_transaction(result)) {
    excess_ = {run.reader.statements().data(), number + 1, result.error};
  }
  if (rules.compile_error_ends_transaction || !runner.failed_to_compile()) run.has_failed = true;
  return Outcome::kDone;
}

RequestRunner::Outcome RequestRunner::replay_statements(Run& run) {
  RequestReader& reader = run.reader;
  const auto refuse = [&](std::string error, std::optional<std::uint64_t> conflict) {
    run.result.error = std::move(error);
    run.result.conflict = conflict;
    run.has_failed = true;
    return Outcome::kDone;
  };
  if (reader.runs_max() != UINT64_MAX) return refuse("execute timeout", std::nullopt);
  // No entry came between the branch's view and this one, so reads would see the same again.
  const bool is_unchanged = writer_.index() == reader.moment().index + 1;
  StatementRunner runner = new_runner(run);
  TransactionRunner transaction(writer_, runner, reader.moment());
  std::uint64_t number = 0;
  for (; reader.next(); number++) {
    if (is_unchanged && reader.trace().only_reads) continue;
    if (is_interrupted_at(number)) return in_trouble(Fault::kInterrupt, "interrupted");
    command::StatementResult each;
    const Fault fault = transaction.run_again(reader, number, each);
    if (fault != Fault::kNone) return in_trouble(fault, each.error);
    if (run.rules.in_group && must_ungroup(runner)) return Outcome::kUngroup;
    if (const sqlite::Meter& meter = writer_.connection().meter();
        meter.exceeded() != sqlite::Meter::Limit::kNone) {
      const bool has_become_slow =
          meter.exceeded() == sqlite::Meter::Limit::kSteps &&
          meter.budget().steps > reader.branch_steps().value_or(UINT64_MAX);
      return has_become_slow ? refuse(kConflict, number)
                             : refuse(meter.excess().text, std::nullopt);
    }
    if (!transaction.agrees(reader, each)) return refuse(kConflict, number);
  }
  runner.time_repeats();
  if (!reader.ok()) return in_trouble(Fault::kStorage, kMalformed);
  if (writer_.connection().has_deferred_violations()) return refuse(kConflict, number);
  return Outcome::kDone;
}

bool RequestRunner::must_ungroup(StatementRunner& runner) {
  // OR ROLLBACK and RAISE(ROLLBACK) end the transaction. A temporary table changes the session, and
  // new statistics change other requests' plans. A virtual table can see where transactions end.
  const sqlite::Connection& connection = writer_.connection();
  return connection.is_autocommit() || connection.session_changed() ||
         connection.authorizer().schema_changed() || runner.take_virtual_table_written();
}

}  // namespace rqlite::execution
