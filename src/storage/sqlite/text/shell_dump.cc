#include "storage/sqlite/text/shell_dump.h"

#include <fmt/format.h>
#include <sqlite3.h>

#include <map>
#include <memory>
#include <vector>

#include "common/base/file_system.h"
#include "common/base/text.h"
#include "common/sql/outline.h"
#include "common/sql/pragma.h"
#include "common/sql/shape.h"
#include "common/sql/statements.h"
#include "storage/sqlite/connection.h"
#include "storage/sqlite/meter.h"
#include "storage/sqlite/text/dump.h"
#include "storage/sqlite/text/sql_text.h"
#include "storage/sqlite/text/virtual_table.h"

namespace rqlite::sqlite {
namespace {

constexpr std::string_view kWritableSchema = "writable_schema";
constexpr const char* kOnlyDumps =
    "A text with PRAGMA writable_schema, or that fills shadow tables, must be a complete dump";

using Database = std::unique_ptr<sqlite3, decltype(&close_with_extensions)>;

// The dump may do no more than a client's statements, except write to the schema.
// `edits_schema` points to a bool, which an UPDATE or DELETE of the schema's rows sets.
int authorize(void* edits_schema, int action, const char* first, const char* second, const char*,
              const char*) {
  switch (action) {
    case SQLITE_UPDATE:
    case SQLITE_DELETE:
      *static_cast<bool*>(edits_schema) |=
          is_one_of(first, {"sqlite_master", "sqlite_temp_master"});
      return SQLITE_OK;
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

// Whether a statement may do something to the real database that no dump of the new one shows.
bool is_lost_in_dump(std::string_view sql, bool has_edited_schema) {
  sql::Scanner scanner(sql);
  const std::string_view verb = scanner.next();
  // DROP IF EXISTS, which has found nothing.
  if (equal_ignoring_case(verb, "drop")) return !has_edited_schema;
  if (!equal_ignoring_case(verb, "pragma")) return false;
  const sql::Pragma pragma = sql::read_pragma(scanner);
  return pragma.has_value && is_one_of(pragma.name, {"user_version", "application_id"});
}

// Returns the statements that the real database must run before the dump.
Result<std::string> run(std::string_view sql, const std::string& path, const Extensions& extensions,
                        const DumpLimits& limits, const std::string& setup = "") {
  bool edits_schema = false;
  sqlite3* opened = nullptr;
  const int code =
      sqlite3_open_v2(path.c_str(), &opened,
                      SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX, nullptr);
  const Database database(opened, &close_with_extensions);
  if (code != SQLITE_OK) return error_in(opened);
  if (const Error error = load_extensions(opened, extensions); !error.ok()) {
    return status_of(error, "load extensions");
  }
  if (AddedFunctions().add(opened) != SQLITE_OK) return error_in(opened);
  // Nothing in this file has to survive a crash.
  if (sqlite3_exec(opened, ("PRAGMA synchronous=OFF;" + setup).c_str(), nullptr, nullptr,
                   nullptr) != SQLITE_OK) {
    return error_in(opened);
  }
  sqlite3_set_authorizer(opened, &authorize, &edits_schema);
  Meter meter(opened);
  meter.start_alone(limits.budget, limits.is_ended);
  std::string lost;
  sql::StatementReader reader(sql);
  while (const auto next = reader.next()) {
    // The dump of a corrupt file ends so. It would also have to undo what is in `lost`.
    if (sql::first_keyword(next->text) == sql::Keyword::kRollback) {
      return invalid(std::string("the text has a ROLLBACK. ") + kOnlyDumps);
    }
    edits_schema = false;
    if (sqlite3_exec(opened, std::string(next->text).c_str(), nullptr, nullptr, nullptr) !=
        SQLITE_OK) {
      Error error = meter.take_compile_excess();
      if (error.ok()) error = {Fault::kStatement, sqlite3_errmsg(opened)};
      meter.explain(error);
      // The real database may have that table.
      if (error.text.starts_with("no such table")) error.text.append(". ").append(kOnlyDumps);
      return invalid(error.text);
    }
    // The last statement may end with a comment.
    if (is_lost_in_dump(next->text, edits_schema)) lost.append(next->text).append("\n;");
    // CREATE, ALTER and DROP change those rows, too.
    const sql::Verb verb = sql::verb_of(next->text);
    if (edits_schema && (verb == sql::Verb::kUpdate || verb == sql::Verb::kDelete)) {
      return invalid(std::string("sqlite_schema may not be modified. ") + kOnlyDumps);
    }
  }
  if (sqlite3_get_autocommit(opened) == 0) return invalid("the text ends within a transaction");
  return lost;
}

// The members build all other indexes from rows, but take these as they are.
Status check_contentless_indexes(Connection& connection) {
  std::vector<std::string> names;
  Error error = connection.for_each_row(
      "SELECT sql FROM sqlite_schema WHERE type = 'table' AND rootpage = 0",
      [&names](const Statement& row) {
        const std::optional<VirtualTable> table = VirtualTable::parse(row.column(0).bytes);
        if (table && table->is_contentless()) names.push_back(table->name);
      });
  if (!error.ok()) return invalid(error.text);
  for (const std::string& name : names) {
    std::string finding;
    error = connection.for_each_row(
        "PRAGMA integrity_check(" + sql::quoted_name(name) + ")",
        [&finding](const Statement& row) { finding = row.column(0).bytes; });
    if (!error.ok()) finding = error.text;
    if (finding != "ok") return invalid("the full-text table " + name + " is corrupt: " + finding);
  }
  return {};
}

Result<std::string> text_of(Connection& connection, std::uint64_t bytes_max) {
  RETURN_IF_ERROR(check_contentless_indexes(connection));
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
    // Any request may switch it off, which counts as a setting.
    if (sql::first_keyword(statement->text) == sql::Keyword::kPragma &&
        equal_ignoring_case(sql::pragma_name(statement->text), kWritableSchema) &&
        !check_text(statement->text).has_settings) {
      return true;
    }
  }
  return false;
}

std::optional<std::string> first_table_with_filled_shadows(std::string_view sql) {
  if (sql.find("DELETE FROM") == std::string_view::npos) return std::nullopt;  // as dumps spell it
  std::map<std::string, std::string> owners;  // by the name of a shadow table, in lower case
  sql::StatementReader reader(sql);
  while (const auto statement = reader.next()) {
    if (const std::optional<VirtualTable> table = VirtualTable::parse(statement->text)) {
      const std::string shadow = table->sure_shadow_table();
      if (!shadow.empty()) owners[to_lower(shadow)] = table->name;
    }
    sql::Scanner scanner(statement->text);
    if (scanner.next() != "DELETE" || scanner.next() != "FROM") continue;
    const auto found = owners.find(to_lower(sql::unquoted(scanner.next())));
    if (found != owners.end()) return found->second;
  }
  return std::nullopt;
}

bool is_dump(std::string_view sql) {
  sql::StatementReader reader(sql);
  auto first = reader.next();
  if (first && first->text == "PRAGMA foreign_keys=OFF;") first = reader.next();
  return first && first->text == "BEGIN TRANSACTION;";
}

Status run_dump(std::string_view sql, const std::string& path, const std::string& setup,
                const DumpLimits& limits) {
  return run(sql, path, {}, limits, setup).status();
}

Result<std::string> rewrite_shell_dump(const std::string& sql, const std::string& path,
                                       const Extensions& extensions, const DumpLimits& limits) {
  const Result<std::string> lost = run(sql, path, extensions, limits);
  if (!lost.ok()) return lost.error();
  const Result<std::unique_ptr<Connection>> reader =
      Connection::open_reader(path, false, nullptr, extensions);
  if (!reader.ok()) return reader.error();
  Meter& meter = (*reader)->meter();
  meter.start_alone(limits.budget, limits.is_ended);
  Result<std::string> dump = text_of(**reader, limits.budget.result_bytes());
  // write_dump() goes on after a virtual table that it cannot read.
  if (const Error excess = meter.excess(); !excess.ok()) return invalid(excess.text);
  if (limits.is_ended()) return invalid("interrupted");
  if (dump.ok()) dump->insert(kDumpStart.size(), *lost);
  return dump;
}

}  // namespace rqlite::sqlite
