#include "storage/sqlite/maintenance.h"

#include <sqlite3.h>

#include <algorithm>

#include "storage/sqlite/sql_writer.h"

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

Result<std::vector<std::string>> wanted_analyses(Connection& connection) {
  std::vector<std::string> statements;
  Error error;
  // Check everything (all bits set), but report instead of running it (bit 0).
  std::string_view sql = "PRAGMA main.optimize(-1)";
  Statement asked = connection.prepare(sql, false, error);
  while (error.ok() && asked.step(error) == Statement::Step::kRow) {
    const BytesView statement = asked.column(0).bytes;
    if (statement.starts_with("ANALYZE \"main\".")) statements.emplace_back(statement);
  }
  if (!error.ok()) return status_of(error, "optimize");
  return statements;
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
