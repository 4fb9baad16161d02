#include "storage/sqlite/rights/access_check.h"

#include <fmt/format.h>
#include <sqlite3.h>

#include "common/base/text.h"
#include "common/sql/scanner.h"
#include "common/sql/shape.h"
#include "storage/sqlite/amalgamation/rights.h"
#include "storage/sqlite/text/sql_text.h"

namespace rqlite::sqlite {
namespace {

std::string limited_user_cannot(std::string_view what) {
  return fmt::format("not authorized: a limited user cannot {}", what);
}

std::string missing_right(Right right, std::string_view table) {
  return fmt::format(R"(not authorized: the user lacks the right "{}" on "{}")", name_of(right),
                     table);
}

std::string denial_unless_allowed(const UserLimits& limits, Right right, std::string_view table) {
  return limits.allows(right, table) ? "" : missing_right(right, table);
}

bool is_schema_table(std::string_view table) {
  return is_one_of(table, {"sqlite_master", "sqlite_temp_master"});
}

std::string denial_of_write(const UserLimits& limits, Right right, std::string_view table) {
  // Each definition begins with a write to the schema's table.
  if (is_schema_table(table)) return limited_user_cannot("change the schema");
  if (starts_ignoring_case(table, "sqlite_")) {
    return limited_user_cannot(fmt::format(R"(change "{}")", table));
  }
  return denial_unless_allowed(limits, right, table);
}

// These show the schema and no rows, whatever their argument.
bool describes_schema(std::string_view pragma) {
  return is_one_of(pragma, {"table_info", "table_xinfo", "table_list", "index_list", "index_info",
                            "index_xinfo", "foreign_key_list"});
}

// Whether the PRAGMA, without a value, neither reads rows nor does anything. That holds for each
// one that is a setting with a value.
bool only_reports(std::string_view pragma) {
  if (describes_schema(pragma) || is_one_of(pragma, {"application_id", "user_version"}))
    return true;
  return !leaves_session_alone(pragma) && !is_one_of(pragma, {"shrink_memory", "wal_checkpoint"});
}

// Many programs set PRAGMA foreign_keys whenever they connect.
bool keeps_foreign_keys(std::string_view value, bool foreign_keys) {
  return foreign_keys ? is_one_of(value, {"on", "1", "true", "yes"})
                      : is_one_of(value, {"off", "0", "false", "no"});
}

std::string denial_of_pragma(std::string_view name, const char* value, bool foreign_keys) {
  if (describes_schema(name)) return "";
  if (value == nullptr) {
    return only_reports(name) ? "" : limited_user_cannot(fmt::format("run PRAGMA {}", name));
  }
  // Django sets it when it connects. It concerns only statements that the user cannot run.
  if (equal_ignoring_case(name, "legacy_alter_table")) return "";
  if (equal_ignoring_case(name, "foreign_keys") && keeps_foreign_keys(value, foreign_keys)) {
    return "";
  }
  return limited_user_cannot(fmt::format("set PRAGMA {}", name));
}

// Such a module may show other tables or the host's files, so the rights of all tables do not
// count.
std::string denial_of_module(const UserLimits& limits, std::string_view name) {
  constexpr std::string_view kPrefix = "pragma_";
  const bool is_allowed =
      (starts_ignoring_case(name, kPrefix) && only_reports(name.substr(kPrefix.size()))) ||
      limits.allows_by_name(Right::kRead, name);
  return is_allowed ? "" : missing_right(Right::kRead, name);
}

std::string denial_of_function(std::string_view name) {
  // The writing connection has its own version of these.
  if (is_one_of(name, {"random", "randomblob", "total_changes"})) return "";
  return limited_user_cannot(fmt::format("call {}()", name));
}

bool is_create_or_drop(std::string_view sql) {
  sql::Scanner scanner(sql);
  std::string_view first = scanner.next();
  while (first == ";") first = scanner.next();
  return is_one_of(first, {"create", "drop"});
}

}  // namespace

std::string denial_of_action(const UserLimits& limits, int action, const char* first,
                             const char* second, bool foreign_keys) {
  switch (action) {
    case SQLITE_SELECT:
    case SQLITE_RECURSIVE:
    case SQLITE_TRANSACTION:
    case SQLITE_SAVEPOINT:
    // SQLite also reports these two for views and foreign keys. The next three are exact.
    case SQLITE_READ:
    case SQLITE_FUNCTION:
      return "";
    case kRqliteRead:
      return is_schema_table(first) ? "" : denial_unless_allowed(limits, Right::kRead, first);
    case kRqliteUseUnsafeModule:
      return denial_of_module(limits, first);
    case kRqliteCallUnsafe:
      return denial_of_function(first);
    case SQLITE_INSERT:
      return denial_of_write(limits, Right::kInsert, first);
    case SQLITE_UPDATE:
      return denial_of_write(limits, Right::kUpdate, first);
    case SQLITE_DELETE:
      return denial_of_write(limits, Right::kDelete, first);
    case kRqliteReplace:
      if (limits.allows(Right::kDelete, first)) return "";
      return missing_right(Right::kDelete, first) + ", which REPLACE needs";
    case kRqliteSetHiddenColumn:
      return limited_user_cannot(
          fmt::format(R"(set the hidden column "{}" of "{}")", second, first));
    case SQLITE_PRAGMA:
      return denial_of_pragma(first, second, foreign_keys);
    case SQLITE_ATTACH:
    case SQLITE_DETACH:
      return limited_user_cannot("open other databases");
    default:
      return limited_user_cannot("change the schema");
  }
}

std::string denial_of_statement(std::string_view sql, bool has_fifth_level) {
  switch (sql::first_keyword(sql)) {
    case sql::Keyword::kVacuum:
    case sql::Keyword::kVacuumInto:
      return limited_user_cannot("run VACUUM");
    case sql::Keyword::kDefinition:
      if (has_fifth_level && is_create_or_drop(sql)) return "";
      return limited_user_cannot("change the schema");
    default:
      return "";
  }
}

bool is_harmless_setting(std::string_view pragma, std::string_view value,
                         bool shared_foreign_keys) {
  if (equal_ignoring_case(pragma, "foreign_keys")) {
    return keeps_foreign_keys(value, true) || keeps_foreign_keys(value, shared_foreign_keys);
  }
  return is_one_of(pragma, {"busy_timeout", "cache_size"});
}

}  // namespace rqlite::sqlite
