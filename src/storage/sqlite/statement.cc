#include "storage/sqlite/statement.h"

#include <sqlite3.h>

#include <utility>

#include "storage/sqlite/amalgamation/additions.h"
#include "storage/sqlite/connection.h"
#include "storage/sqlite/local_time.h"
#include "storage/sqlite/randomness.h"

namespace rqlite::sqlite {

Statement::~Statement() { sqlite3_finalize(statement_); }

Statement::Statement(Statement&& other) noexcept { *this = std::move(other); }

Statement& Statement::operator=(Statement&& other) noexcept {
  std::swap(connection_, other.connection_);
  std::swap(statement_, other.statement_);
  std::swap(is_local_, other.is_local_);
  std::swap(table_, other.table_);
  std::swap(tables_, other.tables_);
  std::swap(changes_before_, other.changes_before_);
  return *this;
}

bool Statement::is_read_only() const { return sqlite3_stmt_readonly(statement_) != 0; }

bool Statement::has_short_steps() const { return rqlite_has_short_steps(statement_) != 0; }

std::size_t Statement::memory_bytes() const {
  return static_cast<unsigned>(sqlite3_stmt_status(statement_, SQLITE_STMTSTATUS_MEMUSED, 0));
}

bool Statement::set_journal(bool keeps) {
  return rqlite_set_journal(statement_, keeps ? 1 : 0) != 0;
}

bool Statement::has_loop() const { return rqlite_has_loop(statement_) != 0; }

std::optional<std::int64_t> Statement::new_schema_version() const {
  const std::int64_t version = rqlite_new_schema_version(statement_);
  return version < 0 ? std::nullopt : std::optional(version);
}

bool Statement::has_failed_midway() const {
  return rqlite_ended_with_fail(statement_) != 0 && has_loop();
}

int Statement::parameter_count() const { return sqlite3_bind_parameter_count(statement_); }

std::vector<std::string_view> Statement::parameter_names() const {
  std::vector<std::string_view> names(static_cast<std::size_t>(parameter_count()));
  const auto note = [](void* all, int index, const char* name) {
    static_cast<std::string_view*>(all)[index - 1] = name;
  };
  if (!names.empty()) rqlite_parameter_names(statement_, note, names.data());
  return names;
}

int Statement::try_bind(int index, const ValueView& value) {
  // A null pointer would bind NULL, not an empty text or blob.
  const auto bytes = [&value] { return value.bytes.data() == nullptr ? "" : value.bytes.data(); };
  switch (value.type) {
    case ValueType::kNull:
      break;
    case ValueType::kInteger:
      return sqlite3_bind_int64(statement_, index, value.integer);
    case ValueType::kReal:
      return sqlite3_bind_double(statement_, index, value.real);
    case ValueType::kText:
      return sqlite3_bind_text64(statement_, index, bytes(), value.bytes.size(), SQLITE_STATIC,
                                 SQLITE_UTF8);
    case ValueType::kBlob:
      return sqlite3_bind_blob64(statement_, index, bytes(), value.bytes.size(), SQLITE_STATIC);
  }
  return sqlite3_bind_null(statement_, index);
}

Error Statement::error_of(int code) { return connection_->error_of(code); }

void Statement::clear_bindings() { sqlite3_clear_bindings(statement_); }

Statement::Step Statement::step(Error& error) {
  if (is_local_ && connection_->locality_ == Connection::Locality::kShared) {
    connection_->locality_ = Connection::Locality::kLocal;
    connection_->change_account(/*to_local=*/true);
  }
  sqlite3_stmt* const outer = std::exchange(connection_->stepping_, statement_);
  const RandomnessScope randomness({connection_->vfs_ == nullptr ? nullptr : &connection_->random_,
                                    connection_->gives_extensions_new_bytes_});
  LocalTimeScope local_time(connection_->time_zone_);
  ChangeCapture* const capture = connection_->capture_;
  ChangeCounts* const counts = connection_->counts_;
  if (capture != nullptr) capture->before_step(statement_);
  if (counts != nullptr) {
    connection_->meter_->set_counting(false);  // it may run a query of its own
    counts->before_step(statement_);
  }
  // After a change of the schema, the step compiles the statement again.
  const Connection::CheckingRights checking(*connection_);
  connection_->meter_->set_counting(!connection_->internal_);
  TableWrites* const writes = table_.empty() ? nullptr : connection_->table_writes_;
  const bool summarizes = connection_->summary_ != nullptr;
  std::uint64_t dropped_rows = 0;
  if ((writes != nullptr || summarizes) && sqlite3_stmt_busy(statement_) == 0) {
    changes_before_ = *connection_->fields_.total_changes;
    if (writes != nullptr) writes->begin_statement(changes_before_);
    if (summarizes && table_.empty() && !tables_.empty()) {
      dropped_rows = static_cast<std::uint64_t>(rqlite_rows_to_drop(statement_, tables_.c_str()));
    }
  }
  const int code = sqlite3_step(statement_);
  // The step has compiled the statement again, or has called a function that writes.
  if (Bytes& compiled = connection_->authorizer_.changed_tables();
      !compiled.empty() && outer == nullptr) {
    add_names(tables_, std::exchange(compiled, {}));
    connection_->summarized_ = nullptr;
  }
  if (summarizes) summarize(code, dropped_rows);
  if (writes != nullptr && code == SQLITE_DONE) {
    writes->end_statement(table_, connection_->changes(), *connection_->fields_.total_changes);
  }
  connection_->stepping_ = outer;
  if (code == SQLITE_ROW) return Step::kRow;
  if (capture != nullptr) capture->after_step(statement_, code != SQLITE_DONE);
  if (counts != nullptr) counts->after_step(statement_, code != SQLITE_DONE);
  if (code == SQLITE_DONE) return Step::kDone;
  error = connection_->error_of(code);
  if (local_time.has_failed() && error.fault == Fault::kStatement) error.text = local_time.error();
  connection_->meter_->explain(error);
  return Step::kError;
}

inline void Statement::summarize(int code, std::uint64_t dropped_rows) {
  WriteSummary& summary = *connection_->summary_;
  const bool is_done = code == SQLITE_DONE;
  if (!summary.has_written && !connection_->internal_ && !is_read_only()) {
    summary.has_written = is_done || code == SQLITE_ROW || rqlite_ended_with_fail(statement_) != 0;
  }
  if (tables_.empty()) return;
  if (connection_->summarized_ != statement_ || summary.tables.empty()) {
    add_names(summary.tables, tables_);
    connection_->summarized_ = statement_;
  }
  const std::int64_t rows = *connection_->fields_.total_changes - changes_before_;
  // With foreign keys, DROP TABLE may first delete the rows, which SQLite counts.
  if (is_done && rows == 0) summary.dropped_rows += dropped_rows;
  if (!is_done || rows <= 0 || sqlite3_stmt_readonly(statement_) != 0) return;
  summary.rows += static_cast<std::uint64_t>(rows);
  summary.last_rowid = connection_->last_insert_rowid();
}

void Statement::reset() { sqlite3_reset(statement_); }

std::string_view Statement::sql() const { return sqlite3_sql(statement_); }

int Statement::column_count() const { return sqlite3_column_count(statement_); }

std::string Statement::column_name(int column) const {
  const char* name = sqlite3_column_name(statement_, column);
  return name == nullptr ? "" : name;
}

std::string Statement::qualified_column_name(int column) const {
  const char* table = sqlite3_column_table_name(statement_, column);
  return (table == nullptr ? std::string() : std::string(table) + ".") + column_name(column);
}

std::string Statement::declared_type(int column) const {
  const char* type = sqlite3_column_decltype(statement_, column);
  return type == nullptr ? "" : type;
}

ValueView Statement::column(int column) const {
  ValueView value;
  read_column(column, value);
  return value;
}

void Statement::read_row(std::span<ValueView> row) const {
  for (std::size_t i = 0; i < row.size(); i++) read_column(static_cast<int>(i), row[i]);
}

// Sets only the members that `to.type` needs. Copying a whole value that was written a moment ago
// would wait until the writes are done, which takes longer than reading the value.
void Statement::read_column(int column, ValueView& to) const {
  // An unprotected value, which is safe because only one thread at a time uses a connection.
  // Fetching it once saves a lookup in each of the calls below.
  sqlite3_value* value = sqlite3_column_value(statement_, column);
  to.bytes = {};
  switch (sqlite3_value_type(value)) {
    case SQLITE_INTEGER:
      to.type = ValueType::kInteger;
      to.integer = sqlite3_value_int64(value);
      return;
    case SQLITE_FLOAT:
      to.type = ValueType::kReal;
      to.real = sqlite3_value_double(value);
      return;
    case SQLITE_TEXT: {
      const auto* text = reinterpret_cast<const char*>(sqlite3_value_text(value));
      to.type = ValueType::kText;
      // Null: there is no memory, and the next step fails.
      if (text != nullptr) to.bytes = {text, static_cast<std::size_t>(sqlite3_value_bytes(value))};
      return;
    }
    case SQLITE_BLOB: {
      const auto* blob = static_cast<const char*>(sqlite3_value_blob(value));
      const auto size = static_cast<std::size_t>(sqlite3_value_bytes(value));
      to.type = ValueType::kBlob;
      to.bytes = blob == nullptr ? BytesView("") : BytesView(blob, size);
      return;
    }
    default:
      to.type = ValueType::kNull;
  }
}

}  // namespace rqlite::sqlite
