#include "storage/execution/statement_runner.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <new>
#include <utility>

#include "common/base/duration.h"
#include "common/base/file_system.h"
#include "common/base/log.h"
#include "common/base/text.h"
#include "common/sql/pragma.h"
#include "common/sql/shape.h"
#include "common/sql/statements.h"
#include "storage/execution/query_runner.h"
#include "storage/sqlite/allocation_guard.h"
#include "storage/sqlite/files/copy_target.h"

namespace rqlite::execution {

using command::Parameter;
using command::StatementResult;
using sqlite::Error;
using sqlite::Fault;
using sqlite::Statement;

namespace {

// A statement that blocks other writes for this long is logged.
constexpr std::chrono::seconds kSlow{1};
// So many repeats of a statement that takes less than this are timed together.
constexpr int kUntimedMax = 16;
constexpr std::chrono::microseconds kTiny{3};

void tell_of_slow(BytesView sql, std::chrono::nanoseconds took) {
  constexpr std::size_t kBytesMax = 200;
  log("store", "other writes waited {} for a statement: {}",
      format_duration(std::chrono::ceil<std::chrono::milliseconds>(took)),
      one_line(sql, kBytesMax));
}

// The type of a column without a declared one.
std::string type_of(const sqlite::ValueView& value) {
  switch (value.type) {
    case sqlite::ValueType::kNull:
      return "";
    case sqlite::ValueType::kInteger:
      return "integer";
    case sqlite::ValueType::kReal:
      return "real";
    case sqlite::ValueType::kText:
    case sqlite::ValueType::kBlob:
      return "text";
  }
  return "";
}

// Returns false if a branch gets no memory for the value. Many branches run at the same time, and
// only they have a guard: a member that applies an entry never fails here.
bool add_if_permitted(command::Rows& rows, const sqlite::ValueView& value) {
  const std::size_t bytes = rows.size_with(value);
  if (!sqlite::AllocationGuard::permits_rows(bytes, rows.allocation_for(value))) return false;
  if (rows.add(value)) return true;
  // Another thread has taken the memory since. A guard refuses this size, and so ends its branch.
  if (!sqlite::AllocationGuard::permits_rows(bytes, PTRDIFF_MAX)) return false;
  // The statement must not fail on this member alone.
  throw std::bad_alloc();
}

// Precondition: `pragma` is a PRAGMA.
bool is_incremental_vacuum(const Statement& pragma) {
  return equal_ignoring_case(sql::pragma_name(pragma.sql()), "incremental_vacuum");
}

// Runs such a statement, which frees one page with each step.
//
// Members with equal rows may have different numbers of free pages, so this work must not decide
// whether the request exceeds its budget. It is not counted. Instead it ends early, without an
// error, before the pages that it moves could fill the disk.
Statement::Step run_incremental_vacuum(sqlite::Connection& connection, Statement& pragma,
                                       Error& error) {
  using Step = Statement::Step;
  // The moved page, its parent, the pointer map and the free list.
  constexpr std::uint64_t kWrittenPerPage = 4;
  constexpr std::uint64_t kPageBytesMax = 65536;
  sqlite::Meter& meter = connection.meter();
  const sqlite::Meter::State before = meter.state();
  meter.start({});
  const Result<std::uint64_t> page_bytes = connection.page_bytes();
  const std::uint64_t disk_bytes =
      before.budget.disk_bytes == 0 ? UINT64_MAX : before.budget.disk_bytes;
  const std::uint64_t pages_max =
      disk_bytes / kWrittenPerPage / (page_bytes.ok() ? *page_bytes : kPageBytesMax);
  Step step = pragma.step(error);
  for (std::uint64_t pages = 1; step == Step::kRow && pages < pages_max; pages++)
    step = pragma.step(error);
  pragma.reset();
  meter.restore(before);
  return step;
}

// Collects the rows of a read in a unified request.
class RowsCollector final : public QuerySink {
 public:
  RowsCollector(command::Rows& rows, std::size_t bytes_max) : rows_(rows), bytes_max_(bytes_max) {}

  void begin(bool) override {}
  void columns(std::vector<std::string> names, std::vector<std::string> types) override {
    rows_.columns = std::move(names);
    rows_.types = std::move(types);
  }
  bool row(std::span<const sqlite::ValueView> values) override {
    for (const sqlite::ValueView& value : values) {
      lacks_memory_ = lacks_memory_ || !add_if_permitted(rows_, value);
    }
    rows_.count++;
    return !too_many();
  }
  void done(double) override {}
  void failed(std::string, sqlite::ErrorCodes) override {}
  void finished(const Status&, raft::Index) override {}

  [[nodiscard]] bool too_many() const { return lacks_memory_ || rows_.values.size() > bytes_max_; }

 private:
  command::Rows& rows_;
  const std::size_t bytes_max_;
  bool lacks_memory_ = false;
};

// A full disk is no fault of a statement. So only PRAGMA max_page_count has the same error.
void name_exhausted_ids(const sqlite::Connection& connection, Error& error) {
  if (error.fault == Fault::kStatement && error.text == "database or disk is full" &&
      !connection.authorizer().settings().has_set("max_page_count")) {
    error.text = "AUTOINCREMENT rowid exhausted";
  }
}

}  // namespace

void describe_columns(const Statement& statement, bool first_row, command::RequestFlags flags,
                      std::vector<std::string>& columns, std::vector<std::string>& types) {
  const int count = statement.column_count();
  columns.reserve(static_cast<std::size_t>(count));
  types.reserve(static_cast<std::size_t>(count));
  for (int i = 0; i < count; i++) {
    columns.push_back(flags.qualify_columns ? statement.qualified_column_name(i)
                                            : statement.column_name(i));
    std::string type = statement.declared_type(i);
    if (!flags.native) {
      type = type.empty() && first_row ? type_of(statement.column(i)) : to_lower(type);
    }
    types.push_back(std::move(type));
  }
}

StatementKind kind_of_first(sqlite::Connection& connection, sqlite::StatementCache* cache,
                            BytesView sql, Error& error) {
  sqlite::StatementCache::Entry* cached = cache == nullptr ? nullptr : cache->find(sql);
  const sql::Shape shape = cached != nullptr ? cached->shape : sql::shape_of(sql);
  auto kind_of = [&](const Statement& first) {
    if (!error.ok()) return StatementKind::kNone;
    // SQLite's test looks at the explained statement, but EXPLAIN itself never changes anything.
    if (!first.has_value() || shape.first == sql::Keyword::kExplain) return StatementKind::kRead;
    const bool has_columns = first.column_count() > 0;
    if (!first.is_read_only()) {
      return has_columns ? StatementKind::kReturningWrite : StatementKind::kWrite;
    }
    // SQLite's test also reports a DROP IF EXISTS without a target as a read.
    const bool reads = has_columns || (shape.first != sql::Keyword::kOther &&
                                       shape.first != sql::Keyword::kDefinition);
    return reads ? StatementKind::kRead : StatementKind::kWrite;
  };
  if (cached != nullptr && shape.single) {
    if (!cached->statement.has_value()) {
      std::string_view rest = cached->sql;
      cached->statement = connection.prepare(rest, true, error);
    }
    return kind_of(cached->statement);
  }
  std::string_view rest = sql;
  const Statement first = connection.prepare(rest, false, error);
  return kind_of(first);
}

Fault StatementRunner::run(BytesView sql, const std::vector<Parameter>& parameters,
                           const command::RequestFlags& flags, StatementResult& result,
                           bool is_same_text) {
  const bool is_repeat = !tiny_sql_.empty() && (is_same_text || sql == tiny_sql_);
  if (!is_repeat) time_repeats();
  if (!timed_until_) timed_until_ = clock_.now();
  flags_ = flags;
  ran_as_query_ = false;
  was_local_ = false;
  had_too_many_rows_ = false;
  was_in_transaction_ = !connection_.is_autocommit();
  has_changed_rows_ = false;
  cache_.forget_prepared_unless(connection_.compile_stamp());
  if (!is_same_text && !flags.unified && !flags.spreads_keys) last_cached_ = cache_.find(sql);
  Error error = flags.unified        ? run_unified(sql, parameters, result)
                : flags.spreads_keys ? run_spread(sql, parameters, result)
                                     : run_all(sql, last_cached_, parameters, result);
  Nanos took{};
  const bool times_each = flags.timings || options_.slow_log.is_on();
  if (++untimed_ == kUntimedMax || !is_repeat || times_each) {
    const int runs = untimed_;
    took = note_time(sql, runs, /*was_stopped=*/error.fault == Fault::kInterrupt);
    if (options_.slow_log.is_slow(took) && !options_.hides_times)
      options_.slow_log.add(kind(), sql, parameters, took);
    const bool is_tiny = took < runs * kTiny && !times_each;
    if (!is_tiny || !is_repeat) tiny_sql_ = is_tiny ? sql : BytesView();
  }
  if (!error.ok()) {
    const bool read = flags.unified && result.rows != nullptr;
    result = {.error = std::move(error.text), .error_line = result.error_line};
    result.codes = error.codes;
    result.is_local = was_local_ && ran_as_query_;
    if (read) result.rows = std::make_unique<command::Rows>();
    if (error.fault != Fault::kStatement && error.fault != Fault::kReadOnly) return error.fault;
  } else if (flags.timings) {
    result.seconds = std::chrono::duration<double>(took).count();
  }
  return Fault::kNone;
}

bool StatementRunner::limit_ended_transaction(const StatementResult& result) const {
  return (had_too_many_rows_ || result.codes == sqlite::kTooBigError) && was_in_transaction_ &&
         connection_.is_autocommit();
}

Nanos StatementRunner::note_time(BytesView sql, int runs, bool was_stopped) {
  const TimePoint now = clock_.now();
  const Nanos took = now - *std::exchange(timed_until_, now);
  untimed_ = 0;
  if (took >= kSlow && !is_on_branch() && !options_.hides_times) tell_of_slow(sql, took);
  if (!options_.hides_times)
    SlowestStatements::of_process().note({kind(), sql, took, was_stopped}, now, options_.attempts);
  if (sqlite::StatementCache::Entry* cached = cache_.find(sql)) {
    cached->length.note_run(took / runs);
  }
  return took;
}

void StatementRunner::time_repeats() {
  if (untimed_ > 0) (void)note_time(tiny_sql_, untimed_, /*was_stopped=*/false);
}

Error StatementRunner::run_unified(BytesView sql, const std::vector<Parameter>& parameters,
                                   StatementResult& result) {
  const sqlite::StatementCache::Entry* cached = cache_.find(sql);
  const bool was_prepared = cached != nullptr && cached->statement.has_value();
  const bool autocommit = connection_.is_autocommit();
  Error error;
  if (cached == nullptr && sql::first_keyword(sql) == sql::Keyword::kOptimize) {
    error = forget_used_tables();
    if (!error.ok()) return error;
  }
  ran_as_query_ =
      flags_.describes || kind_of_first(connection_, &cache_, sql, error) == StatementKind::kRead;
  failed_to_compile_ = !error.ok();
  if (failed_to_compile_) return error;
  if (ran_as_query_) {
    result.rows = std::make_unique<command::Rows>();
    RowsCollector rows(*result.rows, rows_bytes_max());
    QueryRunner query(connection_, cache_, clock_, QueryRunner::Writes::kRefused);
    const sqlite::Connection::LocalScope scope(connection_);
    error = query.run_text(sql, parameters, flags_, rows);
    was_local_ = scope.is_local();
    if (error.ok() && rows.too_many()) error = too_many_rows();
  } else {
    error = run_all(sql, cache_.find(sql), parameters, result);
    // A write that fails after its first row is not a failed read.
    if (!error.ok()) result.rows = nullptr;
  }
  // A statement that was prepared before a schema change may fail to compile only now, while it
  // runs. Report that as a compile error, as a replica that has just started would. A failed
  // statement has not changed the schema, unless it ended the transaction, so compiling again gives
  // the same answer.
  if (was_prepared && error.fault == Fault::kStatement && !was_local_ &&
      connection_.is_autocommit() == autocommit) {
    Error again;
    std::string_view rest = sql;
    (void)connection_.prepare(rest, false, again);
    if (again.fault == Fault::kStatement) {
      failed_to_compile_ = true;
      result.rows = nullptr;
      return again;
    }
  }
  return error;
}

Error StatementRunner::run_spread(BytesView sql, const std::vector<Parameter>& parameters,
                                  StatementResult& result) {
  if (!spreader_) spreader_ = std::make_unique<KeySpreader>(connection_);
  if (Error error = spreader_->spread(sql, parameters); !error.ok()) return error;
  // Reading the columns may have loaded the schema.
  cache_.forget_prepared_unless(connection_.compile_stamp());
  return run_all(spreader_->sql(), cache_.find(spreader_->sql()), spreader_->parameters(), result);
}

Error StatementRunner::run_all(BytesView sql, sqlite::StatementCache::Entry* cached,
                               std::span<const Parameter> parameters, StatementResult& result) {
  if (cached == nullptr || !cached->shape.single) return run_uncached(sql, parameters, result);
  if (!cached->statement.has_value()) {
    Error error;
    std::string_view rest = cached->sql;
    cached->statement = connection_.prepare(rest, true, error);
    // Blanks and comments do nothing, and have an empty result.
    if (!error.ok() || !cached->statement.has_value()) return error;
  }
  return run_cached(*cached, parameters, result);
}

Error StatementRunner::run_cached(sqlite::StatementCache::Entry& cached,
                                  std::span<const Parameter> parameters, StatementResult& result) {
  Binder binder(parameters, flags_.native, Binder::Shortage::kTellsAll);
  Error error = run_one(cached.statement, cached.shape.first, binder, result);
  cached.statement.clear_bindings();
  // SQLite reports this only while it prepares a statement, so keep it with the statement.
  cached.writes_virtual_table |= connection_.authorizer().take_virtual_table_written();
  virtual_table_written_ |= cached.writes_virtual_table;
  return error;
}

Error StatementRunner::run_uncached(BytesView sql, std::span<const Parameter> parameters,
                                    StatementResult& result) {
  Error error;
  Binder binder(parameters, flags_.native, Binder::Shortage::kTellsAll);
  std::string_view rest = sql;
  while (!rest.empty()) {
    const std::string_view before = rest;
    const auto failure = [&] {
      result.error_line = sql::line_of_statement(sql, sql.size() - before.size());
      return error;
    };
    const sql::Keyword keyword = sql::first_keyword(rest);
    if (keyword == sql::Keyword::kOptimize) error = forget_used_tables();
    if (!error.ok()) return error;
    Statement statement = connection_.prepare(rest, false, error);
    if (!error.ok()) return failure();
    result = {};
    was_local_ = false;
    if (!statement.has_value()) {
      if (rest.size() == before.size() || rest.empty()) break;
      continue;
    }
    error = run_one(statement, keyword, binder, result);
    if (!error.ok()) return failure();
    was_in_transaction_ = !connection_.is_autocommit();
    if (rest.find_first_not_of(" \t\r\n\f") == std::string_view::npos) break;
    if (between_) error = between_();
    if (!error.ok()) return error;
  }
  return {};
}

// Below level 4, PRAGMA optimize considers the tables that this connection has used, which differ
// between members.
Error StatementRunner::forget_used_tables() {
  Error error = connection_.forget_schema();
  return error.ok() ? connection_.refresh_schema() : error;
}

Error StatementRunner::too_many_rows() {
  had_too_many_rows_ = true;
  std::string text = "too many rows for a request that writes: read them with a query";
  if (rows_bytes_max() < rows_bytes_max_) {
    text += fmt::format(". The memory sets a limit of {} for the rows of a request",
                        format_bytes(connection_.meter().budget().result_bytes()));
  }
  return {Fault::kStatement, std::move(text)};
}

std::size_t StatementRunner::rows_bytes_max() const {
  return std::min<std::uint64_t>(rows_bytes_max_, connection_.meter().result_bytes_left());
}

void StatementRunner::count_result(StatementResult& result) {
  sqlite::Meter& meter = connection_.meter();
  if (was_local_) meter.change_account();
  // No statement that has changed rows gets here with too many: collect_rows() undoes it.
  if (result.rows && result.rows->bytes() > meter.result_bytes_left()) {
    result = {.error = too_many_rows().text, .is_local = was_local_};
  }
  // RAISE() can make an error as large as any value.
  constexpr std::size_t kCutErrorBytes = 256;
  if (result.error.size() > std::max<std::uint64_t>(kCutErrorBytes, meter.result_bytes_left())) {
    result.error = one_line(result.error, kCutErrorBytes);
  }
  meter.add_result_bytes(result.bytes());
  if (was_local_) meter.change_account();
}

bool StatementRunner::take_virtual_table_written() {
  const bool uncached = connection_.authorizer().take_virtual_table_written();
  return std::exchange(virtual_table_written_, false) || uncached;
}

Error StatementRunner::run_one(Statement& statement, sql::Keyword keyword, Binder& binder,
                               StatementResult& result) {
  Error error = binder.bind(statement);
  if (!error.ok() || (options_.skips_copies && keyword == sql::Keyword::kVacuumInto)) return error;
  const bool vacuums = keyword == sql::Keyword::kVacuum || keyword == sql::Keyword::kVacuumInto;
  connection_.meter().begin_statement(keyword == sql::Keyword::kBegin ||
                                      keyword == sql::Keyword::kSavepoint);
  const sqlite::Connection::LocalScope scope(connection_);
  // Step before asking about the result: the first step may prepare the statement again.
  Statement::Step first = Statement::Step::kError;
  if (vacuums) {
    first = step_vacuum(statement, keyword, error, result);
  } else if (keyword == sql::Keyword::kPragma && options_.completes_vacuums &&
             is_incremental_vacuum(statement)) {
    first = run_incremental_vacuum(connection_, statement, error);
  } else {
    first = statement.step(error);
  }
  was_local_ = scope.is_local() || result.is_local;
  const auto changes_rows = [&] {
    return keyword == sql::Keyword::kOther && !statement.is_read_only();
  };
  const bool is_exact = flags_.native || flags_.script;
  const bool returning = first != Statement::Step::kError && statement.column_count() > 0 &&
                         (is_exact || changes_rows());
  if (returning) {
    result.rows = std::make_unique<command::Rows>();
    describe_columns(statement, first == Statement::Step::kRow, {.native = flags_.native},
                     result.rows->columns, result.rows->types);
    if (first == Statement::Step::kRow) error = collect_rows(statement, result);
  }
  has_failed_midway_ |= error.is_constraint && statement.has_failed_midway();
  statement.reset();
  if (scope.is_local() && !vacuums && error.fault == Fault::kStatement) {
    result = {.error = std::move(error.text), .codes = error.codes, .is_local = true};
    error = {};
    return error;  // with one variable in all returns, none is moved
  }
  half_done_ = half_done_ || (error.fault == Fault::kStatement && !error.is_constraint &&
                              !statement.is_read_only());
  if (error.ok() && keyword == sql::Keyword::kDefinition && options_.schema_log != nullptr) {
    if (const auto version = statement.new_schema_version())
      options_.schema_log->note(statement.sql(), *version);
  }
  if (!error.ok()) {
    if (command::names_exhausted_ids(options_.level)) name_exhausted_ids(connection_, error);
    return error;
  }
  // Not total_changes(), which also moves whenever a full-text index writes out its buffer.
  has_changed_rows_ = has_changed_rows_ || (connection_.changes() > 0 && changes_rows());
  const bool has_changes = has_changed_rows_ || !command::reports_only_own_changes(options_.level);
  if (is_exact ? changes_rows() : !returning && has_changes) {
    result.last_insert_id = connection_.last_insert_rowid();
    result.rows_affected = connection_.changes();
  }
  return error;
}

Statement::Step StatementRunner::step_vacuum(Statement& statement, sql::Keyword keyword,
                                             Error& error, StatementResult& result) {
  const bool copies = keyword == sql::Keyword::kVacuumInto && connection_.is_autocommit();
  // VACUUM attaches a file, which is forbidden to all other statements.
  connection_.authorizer().rules().allows_vacuum = true;
  const std::int64_t rowid = connection_.last_insert_rowid();
  if (copies) {
    connection_.ignore_failed_reads(true);
    const Status may = sqlite::prepare_copy(statement.sql(), connection_.path());
    if (!may.ok()) error = {Fault::kStatement, may.text(), false, sqlite::kGenericError};
  }
  const Statement::Step step = error.ok() ? statement.step(error) : Statement::Step::kError;
  connection_.authorizer().rules().allows_vacuum = false;
  connection_.ignore_failed_reads(false);
  // VACUUM changes it.
  connection_.set_last_insert_rowid(rowid);
  if (copies && !error.ok() && error.fault != Fault::kInterrupt) {
    // Whether the other file can be written depends on this node only. The rest of the text runs
    // anyway, as it does on other members, and after a restart that applies it again.
    log("store", "VACUUM INTO failed on this node: {}", error.text);
    result.codes = error.codes;
    result.error = std::exchange(error, {}).text;
    result.is_local = true;
  }
  return step;
}

Error StatementRunner::collect_rows(Statement& statement, StatementResult& result) {
  const auto columns = static_cast<int>(result.rows->columns.size());
  const std::uint64_t left = connection_.meter().result_bytes_left();
  const std::size_t bytes_max =
      std::min(rows_bytes_max_, left - std::min(left, result.rows->bytes()));
  Error error;
  bool fits = true;
  do {
    for (int i = 0; fits && i < columns; i++)
      fits = add_if_permitted(*result.rows, statement.column(i));
    result.rows->count++;
    fits = fits && result.rows->values.size() <= bytes_max;
    // All changes were made before the first row. An interrupt undoes them.
    if (!fits) connection_.interrupt();
  } while (statement.step(error) == Statement::Step::kRow);
  return fits ? error : too_many_rows();
}

}  // namespace rqlite::execution
