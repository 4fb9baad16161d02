// A connection's settings and temporary objects as SQL, and back.
#include <fmt/format.h>

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "common/base/text.h"
#include "common/sql/scanner.h"
#include "common/sql/shape.h"
#include "common/sql/statements.h"
#include "storage/sqlite/amalgamation/additions.h"
#include "storage/sqlite/connection.h"
#include "storage/sqlite/text/sql_writer.h"

namespace rqlite::sqlite {
namespace {

// Writes the temporary objects, with their rows. After the first error it does nothing.
class TemporaryObjects {
 public:
  TemporaryObjects(Connection& connection, SqlWriter& to) : connection_(connection), to_(to) {}

  // In the order of their creation, so no trigger fires and each name means what it did.
  Error write() {
    constexpr std::string_view kCreate = "CREATE ";
    bool has_sequences = false;
    for_each_row("SELECT type, name, sql FROM temp.sqlite_schema WHERE sql NOTNULL ORDER BY rowid",
                 [&](const Statement& object) {
                   const BytesView type = object.column(0).bytes;
                   const std::string name(object.column(1).bytes);
                   has_sequences = has_sequences || name == "sqlite_sequence";
                   if (name.starts_with("sqlite_")) return;
                   // An index is where its table is.
                   to_.text(type == "index" ? kCreate : "CREATE TEMP ");
                   to_.text(object.column(2).bytes.substr(kCreate.size()));
                   to_.text("\n;\n");  // it may end with a comment
                   if (type == "table") write_rows(name);
                 });
    if (has_sequences) write_sequences();
    return error_;
  }

  void for_each_row(std::string_view sql, const std::function<void(const Statement&)>& use) {
    if (!error_.ok() || !to_.status().ok()) return;
    Statement statement = connection_.prepare(sql, false, error_);
    while (error_.ok() && to_.status().ok() && statement.step(error_) == Statement::Step::kRow) {
      use(statement);
    }
  }

 private:
  // Those that have stored values, and the rowid.
  std::string columns_of(const std::string& table) {
    std::vector<std::string> rowid_names{"rowid", "_rowid_", "oid"};
    for_each_row("PRAGMA temp.table_list(" + table + ")", [&](const Statement& row) {
      if (row.column(4).integer != 0) rowid_names.clear();  // WITHOUT ROWID
    });
    std::string columns;
    for_each_row("PRAGMA temp.table_xinfo(" + table + ")", [&](const Statement& row) {
      std::erase(rowid_names, to_lower(row.column(1).bytes));
      if (row.column(6).integer != 0) return;  // generated
      columns += (columns.empty() ? "" : ",") + sql::quoted_name(row.column(1).bytes);
    });
    return rowid_names.empty() ? columns : rowid_names.front() + "," + columns;
  }

  void write_rows(const std::string& name) {
    constexpr std::size_t kRowsPerInsert = 500;
    const std::string table = sql::quoted_name(name);
    const std::string columns = columns_of(table);
    std::size_t rows = 0;
    for_each_row(fmt::format("SELECT {} FROM temp.{}", columns, table), [&](const Statement& row) {
      if (rows % kRowsPerInsert == 0) {
        to_.text(fmt::format("{}INSERT INTO temp.{}({}) VALUES", rows == 0 ? "" : ";\n", table,
                             columns));
      }
      to_.text(rows++ % kRowsPerInsert == 0 ? "(" : ",(");
      for (int i = 0; i < row.column_count(); i++) {
        if (i > 0) to_.text(",");
        to_.value(row.column(i));
      }
      to_.text(")");
    });
    if (rows > 0) to_.text(";\n");
  }

  // The counters of AUTOINCREMENT. Their table exists only while one has needed it.
  void write_sequences() {
    for_each_row(
        "SELECT name, seq FROM temp.sqlite_sequence WHERE name IN "
        "(SELECT name FROM temp.sqlite_schema) ORDER BY rowid",
        [&](const Statement& row) {
          const std::string name = quoted_text(row.column(0).bytes);
          to_.text(
              fmt::format("DELETE FROM temp.sqlite_sequence WHERE name={0};\n"
                          "INSERT INTO temp.sqlite_sequence VALUES({0},",
                          name));
          to_.value(row.column(1));
          to_.text(");\n");
        });
  }

  Connection& connection_;
  SqlWriter& to_;
  Error error_;
};

}  // namespace

std::optional<std::uint8_t> Connection::next_auto_vacuum() const {
  const signed char mode = *rqlite_next_auto_vacuum(database_);
  return mode < 0 ? std::nullopt : std::optional(static_cast<std::uint8_t>(mode));
}

void Connection::set_next_auto_vacuum(std::optional<std::uint8_t> mode) {
  *rqlite_next_auto_vacuum(database_) = static_cast<signed char>(mode ? *mode : -1);
}

bool Connection::may_commit() {
  const std::int64_t temporary_bytes = rqlite_temporary_bytes(database_);
  if (is_setting_up_ && has_written()) {
    commit_refusal_ = "it changes the database";
  } else if (limits_temporary_data_ && temporary_bytes > kKeptTemporaryBytesMax) {
    commit_refusal_ =
        "nothing is changed: between two requests, a session keeps at most 1 MiB of temporary "
        "tables, and no virtual ones";
  } else if (capture_ == nullptr || capture_->before_commit()) {
    if (temporary_bytes >= 0) temporary_bytes_ = temporary_bytes;
    if (counts_ != nullptr) counts_->commit();
    return true;
  }
  return false;
}

Error Connection::save_setup(std::optional<std::string>& to) {
  to.reset();
  if (temporary_bytes_ > kKeptTemporaryBytesMax) return {};
  if (!session_changed()) {
    to.emplace();
    return {};
  }
  const bool was_internal = std::exchange(internal_, true);
  std::string objects;
  const TextSink sink = [&objects](std::string_view piece) {
    objects += piece;
    // A column's default takes no page, however many rows have it.
    constexpr std::size_t kSqlBytesMax = 8 * kKeptTemporaryBytesMax;
    return objects.size() <= kSqlBytesMax ? Status() : Status(Code::kTooLarge, "too large");
  };
  SqlWriter writer(*this, sink);
  TemporaryObjects temporary(*this, writer);
  const auto is_on = [&temporary](std::string_view pragma) {
    bool on = false;
    temporary.for_each_row(pragma,
                           [&on](const Statement& row) { on = row.column(0).integer != 0; });
    return on;
  };
  // First, because any read ends it.
  const bool defers = is_on("PRAGMA defer_foreign_keys");
  const bool ignores_checks = is_on("PRAGMA ignore_check_constraints");
  Error error = temporary.write();
  const bool is_whole = writer.finish().ok() && error.ok();
  internal_ = was_internal;
  if (!is_whole) return error.fault == Fault::kStatement ? Error() : error;

  to = authorizer_.settings().to_sql(
      {"foreign_keys", "defer_foreign_keys", "ignore_check_constraints"});
  if (ignores_checks || !objects.empty()) *to += "PRAGMA ignore_check_constraints=ON;\n";
  *to += objects;
  if (!ignores_checks && !objects.empty()) *to += "PRAGMA ignore_check_constraints=OFF;\n";
  if (defers) *to += "PRAGMA defer_foreign_keys=ON;\n";
  return {};
}

Error Connection::run_setup(std::string_view sql) {
  const ChangeCounters before = counters();
  const bool had_foreign_keys = foreign_keys();
  set_foreign_keys(false);
  is_setting_up_ = true;
  Error error;
  sql::StatementReader reader(sql);
  for (auto next = reader.next(); next && error.ok(); next = reader.next()) {
    std::string_view text = next->text;
    Statement statement = prepare(text, false, error);
    while (statement.has_value() && statement.step(error) == Statement::Step::kRow) {
    }
    // Such a PRAGMA also failed when the client sent it, or it has stored its value then.
    const bool is_pragma = sql::first_keyword(next->text) == sql::Keyword::kPragma;
    if (is_pragma && error.fault == Fault::kStatement && meter_->excess().ok()) error = {};
    if (error.ok() && !is_autocommit()) error = {Fault::kStatement, "it begins a transaction"};
  }
  is_setting_up_ = false;
  if (Error undone = roll_back(); !undone.ok()) return undone;
  set_foreign_keys(had_foreign_keys);
  restore_counters(before);
  if (error.fault == Fault::kStatement) error.text.insert(0, "the session cannot be restored: ");
  return error;
}

}  // namespace rqlite::sqlite
