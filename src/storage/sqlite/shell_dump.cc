#include "storage/sqlite/shell_dump.h"

#include <fmt/format.h>
#include <sqlite3.h>

#include <algorithm>
#include <memory>

#include "common/base/file_system.h"
#include "common/base/text.h"
#include "common/sql/pragma.h"
#include "common/sql/shape.h"
#include "common/sql/statements.h"
#include "storage/sqlite/connection.h"
#include "storage/sqlite/dump.h"
#include "storage/sqlite/meter.h"
#include "storage/sqlite/sql_text.h"

namespace rqlite::sqlite {
namespace {

constexpr std::string_view kWritableSchema = "writable_schema";

using Database = std::unique_ptr<sqlite3, decltype(&close_with_extensions)>;

// The dump may do no more than a client's statements, except write to the schema.
int authorize(void*, int action, const char* first, const char* second, const char*, const char*) {
  switch (action) {
    case SQLITE_ATTACH:
    case SQLITE_DETACH:
      return SQLITE_DENY;
    case SQLITE_FUNCTION:
      return equal_ignoring_case(second, "fts3_tokenizer") ? SQLITE_DENY : SQLITE_OK;
    case SQLITE_PRAGMA:
      return !equal_ignoring_case(first, kWritableSchema) &&
                     is_forbidden_pragma(first, second != nullptr)
                 ? SQLITE_DENY
                 : SQLITE_OK;
    default:
      return SQLITE_OK;
  }
}

Status error_in(sqlite3* database) { return invalid(sqlite3_errmsg(database)); }

Status run(const std::string& sql, const std::string& path, const Extensions& extensions,
           const DumpLimits& limits) {
  sqlite3* opened = nullptr;
  const int code =
      sqlite3_open_v2(path.c_str(), &opened,
                      SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX, nullptr);
  const Database database(opened, &close_with_extensions);
  if (code != SQLITE_OK) return error_in(opened);
  if (const Error error = load_extensions(opened, extensions); !error.ok()) {
    return status_of(error, "load extensions");
  }
  // Nothing in this file has to survive a crash.
  if (sqlite3_exec(opened, "PRAGMA synchronous=OFF", nullptr, nullptr, nullptr) != SQLITE_OK) {
    return error_in(opened);
  }
  sqlite3_set_authorizer(opened, &authorize, nullptr);
  Meter meter(opened);
  meter.start_alone(limits.budget, limits.is_ended);
  if (sqlite3_exec(opened, sql.c_str(), nullptr, nullptr, nullptr) != SQLITE_OK) {
    Error error = meter.take_compile_excess();
    if (error.ok()) error = {Fault::kStatement, sqlite3_errmsg(opened)};
    meter.explain(error);
    return invalid(error.text);
  }
  if (sqlite3_get_autocommit(opened) == 0) return invalid("the text ends within a transaction");
  return {};
}

// Whether the CREATE text of a full-text table declares it contentless.
bool has_no_content(std::string_view sql) {
  std::string squeezed = to_lower(sql);
  std::erase_if(squeezed, [](char c) { return kJsonBlanks.find(c) != std::string_view::npos; });
  return squeezed.find("content=''") != std::string::npos ||
         squeezed.find("content=\"\"") != std::string::npos;
}

Status check_that_rows_tell_all(Connection& connection) {
  std::string_view sql =
      "SELECT name, sql FROM sqlite_schema WHERE type = 'table' AND rootpage = 0";
  Error error;
  Statement tables = connection.prepare(sql, false, error);
  while (error.ok() && tables.step(error) == Statement::Step::kRow) {
    if (!has_no_content(tables.column(1).bytes)) continue;
    return invalid("the full-text table " + std::string(tables.column(0).bytes) +
                   " has an index without content, which SQL text cannot restore: load the "
                   "database file instead");
  }
  return error.ok() ? Status() : invalid(error.text);
}

Result<std::string> text_of(Connection& connection, std::uint64_t bytes_max) {
  RETURN_IF_ERROR(check_that_rows_tell_all(connection));
  std::string dump;
  RETURN_IF_ERROR(write_dump(connection, {}, [&dump, bytes_max](std::string_view piece) {
    if (dump.size() + piece.size() > bytes_max) {
      return invalid(fmt::format("out of memory: the rows of the dump exceed its limit of {}",
                                 format_bytes(bytes_max)));
    }
    dump += piece;
    return Status();
  }));
  return dump;
}

}  // namespace

bool writes_schema(std::string_view sql) {
  if (sql.find(kWritableSchema) == std::string_view::npos) return false;  // as the shell spells it
  sql::StatementReader reader(sql);
  while (const auto statement = reader.next()) {
    if (sql::first_keyword(statement->text) == sql::Keyword::kPragma &&
        equal_ignoring_case(sql::pragma_name(statement->text), kWritableSchema)) {
      return true;
    }
  }
  return false;
}

Result<std::string> rewrite_shell_dump(const std::string& sql, const std::string& path,
                                       const Extensions& extensions, const DumpLimits& limits) {
  RETURN_IF_ERROR(run(sql, path, extensions, limits));
  const Result<std::unique_ptr<Connection>> reader =
      Connection::open_reader(path, false, nullptr, extensions);
  if (!reader.ok()) return reader.error();
  Meter& meter = (*reader)->meter();
  meter.start_alone(limits.budget, limits.is_ended);
  Result<std::string> dump = text_of(**reader, limits.budget.result_bytes());
  // write_dump() goes on after a virtual table that it cannot read.
  if (const Error excess = meter.excess(); !excess.ok()) return invalid(excess.text);
  if (limits.is_ended()) return invalid("interrupted");
  return dump;
}

}  // namespace rqlite::sqlite
