#include "storage/sqlite/maintenance.h"

#include <sqlite3.h>

#include <algorithm>
#include <set>

#include "common/sql/scanner.h"
#include "storage/sqlite/text/sql_writer.h"

namespace rqlite::sqlite {

namespace {

Status vacuum_into(Connection& connection, const std::string& path) {
  // The copy is written through this connection, so it must be allowed to write. It still cannot
  // write to its own file.
  Error error = connection.execute("PRAGMA query_only=OFF");
  if (!error.ok()) return status_of(error, "vacuum");
  error = connection.execute("VACUUM INTO " + quoted_text(path));
  const Error back = connection.execute("PRAGMA query_only=ON");
  if (!error.ok()) return status_of(error, "vacuum");
  return status_of(back, "vacuum");
}

}  // namespace

Result<std::unique_ptr<File>> vacuumed_copy(Connection& connection, FileSystem& files,
                                            const std::string& path) {
  // SQLite would let other users read a file that it creates.
  Status status = files.open(path, FileSystem::Open::kCreateOrTruncate)
                      .status()
                      .with_context("unable to open database");
  if (status.ok()) status = vacuum_into(connection, path);
  Result<std::unique_ptr<File>> copy = status.ok() ? files.open(path, FileSystem::Open::kExisting)
                                                   : Result<std::unique_ptr<File>>(status);
  RETURN_IF_ERROR(files.remove(path));
  return copy;
}

void keep_temporary_files_in(const std::string& directory) {
  sqlite3_free(sqlite3_temp_directory);
  sqlite3_temp_directory = sqlite3_mprintf("%s", directory.c_str());
}

namespace {

// The table and the name of each index that lacks statistics, although its table has some. The
// primary key of a WITHOUT ROWID table has them under the table's name.
constexpr std::string_view kNewIndexes =
    "SELECT t.name, i.name FROM main.sqlite_schema t, pragma_index_list(t.name, 'main') i "
    "WHERE t.type = 'table' AND t.name COLLATE NOCASE IN (SELECT tbl FROM main.sqlite_stat1) "
    "AND NOT EXISTS(SELECT 1 FROM main.sqlite_stat1 WHERE t.name COLLATE NOCASE = tbl "
    "AND idx COLLATE NOCASE IN (i.name, iif(i.origin = 'pk', t.name, '')))";

// The tables whose statistics disagree tenfold about the number of rows. SQLite compares a table's
// size with only one of them, so a new index would hide that the others are outdated.
constexpr std::string_view kOutdatedTables =
    "SELECT t.name FROM main.sqlite_schema t, main.sqlite_stat1 "
    "WHERE t.type = 'table' AND t.name COLLATE NOCASE = tbl AND NOT EXISTS("
    "SELECT 1 FROM pragma_index_list(t.name, 'main') i WHERE i.name = idx AND i.partial) "
    "GROUP BY 1 HAVING max(CAST(stat AS INTEGER)) > 10 * min(CAST(stat AS INTEGER))";

template <typename Use>
Status for_each_row(Connection& connection, std::string_view sql, Use use) {
  Error error;
  Statement asked = connection.prepare(sql, false, error);
  while (error.ok() && asked.step(error) == Statement::Step::kRow) use(asked);
  return status_of(error, "optimize");
}

// As PRAGMA optimize spells it.
std::string analysis_of(BytesView name) { return "ANALYZE \"main\"." + sql::quoted_name(name); }

}  // namespace

Result<std::vector<std::string>> wanted_analyses(Connection& connection) {
  std::set<std::string> wanted;
  // Check everything (all bits set), but report instead of running it (bit 0).
  RETURN_IF_ERROR(for_each_row(connection, "PRAGMA main.optimize(-1)", [&](Statement& row) {
    const BytesView statement = row.column(0).bytes;
    if (statement.starts_with("ANALYZE \"main\".")) wanted.emplace(statement);
  }));
  bool has_statistics = false;
  RETURN_IF_ERROR(for_each_row(connection,
                               "SELECT 1 FROM main.sqlite_schema WHERE name = 'sqlite_stat1'",
                               [&](Statement&) { has_statistics = true; }));
  if (has_statistics) {
    RETURN_IF_ERROR(for_each_row(connection, kNewIndexes, [&](Statement& row) {
      wanted.erase(analysis_of(row.column(0).bytes));
      wanted.insert(analysis_of(row.column(1).bytes));
    }));
    RETURN_IF_ERROR(for_each_row(connection, kOutdatedTables, [&](Statement& row) {
      wanted.insert(analysis_of(row.column(0).bytes));
    }));
  }
  return std::vector<std::string>(wanted.begin(), wanted.end());
}

namespace {

constexpr const char* kMemory[] = {"cache_size",     "freelist_count", "hard_heap_limit",
                                   "max_page_count", "page_count",     "page_size",
                                   "soft_heap_limit"};
constexpr const char* kSettings[] = {"busy_timeout", "foreign_keys", "journal_mode", "synchronous",
                                     "wal_autocheckpoint"};

// Passes the single value of a PRAGMA to `use`, with its type; NULL if it has none.
template <typename Use>
void read(Connection& connection, const std::string& name, Use use) {
  const std::string text = "PRAGMA " + name;
  std::string_view sql = text;
  Error error;
  Statement statement = connection.prepare(sql, false, error);
  if (error.ok() && statement.step(error) == Statement::Step::kRow) use(statement.column(0));
}

std::string to_text(const ValueView& value) {
  return value.type == ValueType::kInteger ? std::to_string(value.integer)
                                           : std::string(value.bytes);
}

}  // namespace

std::string library_version() { return sqlite3_libversion(); }

std::string library_source() {
  // "<date> <time> <hash>"
  const std::string id = sqlite3_sourceid();
  return library_version() + " (" + id.substr(0, id.find(' ')) + ", " +
         id.substr(id.rfind(' ') + 1, 10) + ")";
}

std::vector<std::string> compile_options() {
  std::vector<std::string> options;
  for (int i = 0; const char* option = sqlite3_compileoption_get(i); i++)
    options.emplace_back(option);
  std::sort(options.begin(), options.end());
  return options;
}

Figures read_figures(Connection& connection) {
  Figures figures;
  for (const char* name : kMemory) {
    read(connection, name,
         [&](const ValueView& value) { figures.memory.emplace_back(name, value.integer); });
  }
  for (const char* name : kSettings) {
    read(connection, name,
         [&](const ValueView& value) { figures.settings.emplace_back(name, to_text(value)); });
  }
  return figures;
}

}  // namespace rqlite::sqlite
