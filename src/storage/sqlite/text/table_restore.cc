#include "storage/sqlite/text/table_restore.h"

#include <fmt/format.h>

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "common/base/text.h"
#include "common/sql/scanner.h"
#include "storage/sqlite/connection.h"
#include "storage/sqlite/text/dump.h"

namespace rqlite::sqlite {
namespace {

// The table's name as the file spells it.
Result<std::string> name_in_file(Connection& connection, const std::string& table) {
  std::string name;
  const Error error = connection.for_each_row("PRAGMA main.table_list", [&](const Statement& row) {
    const std::string_view each = row.column(1).bytes;
    if (equal_ignoring_case(each, table) && !each.starts_with("sqlite_") &&
        is_one_of(row.column(2).bytes, {"table", "virtual"})) {
      name = each;
    }
  });
  if (!error.ok()) return invalid(error.text);
  if (name.empty()) return invalid("the file has no table " + table);
  return name;
}

struct Counter {
  std::string table;  // as an SQL literal
  std::int64_t value = 0;
};

// The table's counter for AUTOINCREMENT in the file; nullopt if it is not declared with that.
std::optional<Counter> counter_in_file(Connection& connection, const std::string& name) {
  std::optional<Counter> counter;
  // This fails if no table of the file has AUTOINCREMENT.
  (void)connection.for_each_row(
      "SELECT name, quote(name), coalesce(seq, 0) FROM sqlite_schema "
      "LEFT JOIN sqlite_sequence USING(name) WHERE type = 'table' AND sql LIKE '%autoincrement%'",
      [&](const Statement& row) {
        if (row.column(0).bytes != name) return;
        counter = Counter{std::string(row.column(1).bytes), row.column(2).integer};
      });
  return counter;
}

// DROP TABLE forgets the cluster's counter, and other tables may refer to the IDs that it has
// given out since the backup. The helper table also makes sure that sqlite_sequence exists.
constexpr std::string_view kSaveCounter =
    "CREATE TABLE restored_table_counter(seq INTEGER PRIMARY KEY AUTOINCREMENT);\n"
    "INSERT INTO restored_table_counter SELECT max({1}, coalesce(max(seq), 0)) "
    "FROM sqlite_sequence WHERE name = {0} COLLATE NOCASE;\n";
constexpr std::string_view kSetCounter =
    "DELETE FROM sqlite_sequence WHERE name = {0};\n"
    "INSERT INTO sqlite_sequence SELECT {0}, seq FROM restored_table_counter;\n"
    "DROP TABLE restored_table_counter;\n";

}  // namespace

Result<std::string> text_to_restore_table(const std::string& path, const std::string& table) {
  // Otherwise SQLite would create a WAL beside the file, or fail in a read-only directory.
  const std::string start = path.starts_with('/') ? "file://" : "file:";
  const Result<std::unique_ptr<Connection>> file =
      Connection::open_reader(start + percent_encode(path) + "?immutable=1", false);
  if (!file.ok()) return file.error();
  const Result<std::string> name = name_in_file(**file, table);
  if (!name.ok()) return name.error();
  std::string text;
  RETURN_IF_ERROR(write_dump(**file, std::array{*name}, [&text](std::string_view piece) {
    text += piece;
    return Status();
  }));
  // A virtual table has no indexes or triggers, so such a comment is the last line before COMMIT.
  std::string_view lines = text;
  lines.remove_suffix(std::string_view("\nCOMMIT;\n").size());
  const std::string_view last = lines.substr(lines.rfind('\n') + 1);
  if (last.starts_with(kUnreadableRows)) {
    return invalid("cannot read " + *name + ": " +
                   std::string(last.substr(kUnreadableRows.size())));
  }
  text.insert(kDumpStart.size(), "DROP TABLE IF EXISTS " + sql::quoted_name(*name) + ";\n");
  if (const std::optional<Counter> counter = counter_in_file(**file, *name)) {
    text.insert(text.rfind("COMMIT;"), fmt::format(kSetCounter, counter->table));
    text.insert(kDumpStart.size(), fmt::format(kSaveCounter, counter->table, counter->value));
  }
  return text;
}

}  // namespace rqlite::sqlite
