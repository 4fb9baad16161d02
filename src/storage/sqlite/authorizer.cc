// What the statements of clients may do: SQLite's authorizer callback, and what it notes.
#include <sqlite3.h>

#include <algorithm>
#include <initializer_list>
#include <string_view>

#include "common/base/text.h"
#include "storage/sqlite/access_check.h"
#include "storage/sqlite/connection.h"
#include "storage/sqlite/sql_text.h"

// In src/storage/sqlite/amalgamation/sqlite.c.
extern "C" const char* rqlite_provider_of(sqlite3* database, const char* table, const char* schema);
// In src/storage/sqlite/amalgamation/rights.c.
extern "C" void rqlite_ask_for_rights(sqlite3* database, int asks);
extern "C" int rqlite_authorizes_own_text(sqlite3* database);
extern "C" int rqlite_authorizes_shadow_table(sqlite3* database, const char* name);

namespace rqlite::sqlite {
namespace {

// Whether `function` returns an address in the process, or takes one to call.
bool reaches_into_process(std::string_view function) {
  return equal_ignoring_case(function, "fts3_tokenizer");
}

bool contains(std::initializer_list<std::string_view> names, std::string_view name) {
  return std::ranges::any_of(
      names, [name](std::string_view each) { return equal_ignoring_case(name, each); });
}

// Tables whose content depends on the connection or the host, and not on the database.
bool tells_of_process(std::string_view table) {
  return contains(
      {"pragma_data_version", "pragma_database_list", "pragma_module_list", "pragma_function_list",
       "pragma_collation_list", "pragma_busy_timeout", "pragma_cache_size", "pragma_cache_spill",
       "pragma_mmap_size", "pragma_temp_store", "pragma_temp_store_directory", "pragma_threads",
       "pragma_lock_status"},
      table);
}

// Tables whose content depends on where the rows lie in the file. Members may have equal rows in
// files of different sizes. What PRAGMA optimize does depends on earlier statements of the
// connection.
bool tells_of_layout(std::string_view table) {
  return contains({"pragma_page_count", "pragma_freelist_count", "pragma_optimize", "dbstat"},
                  table);
}

// Tables that the planner reads: the schema, and statistics.
bool informs_planner(std::string_view table) {
  return equal_ignoring_case(table.substr(0, 7), "sqlite_") &&
         !equal_ignoring_case(table, "sqlite_sequence");
}

// Whether members with equal rows may have different values in the column.
bool is_local_column(std::string_view table, std::string_view column) {
  if (informs_planner(table)) return equal_ignoring_case(column, "rootpage");
  return tells_of_process(table) || tells_of_layout(table) ||
         contains({"pragma_compile_options", "pragma_integrity_check", "pragma_quick_check",
                   "pragma_schema_version", "pragma_max_page_count", "pragma_query_only"},
                  table);
}

// The table or view of the main database that an action changes or defines; null: none.
const char* table_changed_by(int action, const char* first, const char* second,
                             const char* schema) {
  const auto in_main = [](const char* database, const char* table) {
    return database != nullptr && std::string_view(database) == "main" ? table : nullptr;
  };
  switch (action) {
    case SQLITE_INSERT:
    case SQLITE_UPDATE:
    case SQLITE_DELETE:
    case SQLITE_CREATE_TABLE:
    case SQLITE_CREATE_VIEW:
    case SQLITE_CREATE_VTABLE:
    case SQLITE_DROP_TABLE:
    case SQLITE_DROP_VIEW:
    case SQLITE_DROP_VTABLE:
      return in_main(schema, first);
    case SQLITE_CREATE_INDEX:
    case SQLITE_CREATE_TRIGGER:
    case SQLITE_DROP_INDEX:
    case SQLITE_DROP_TRIGGER:
      return in_main(schema, second);
    case SQLITE_ALTER_TABLE:
      return in_main(first, second);
    default:
      return nullptr;
  }
}

}  // namespace

int Connection::authorize_pragma(const char* schema, std::string_view name, const char* value) {
  const bool has_value = value != nullptr;
  if (is_forbidden_pragma(name, has_value)) return SQLITE_DENY;
  const bool is_setting = has_value && !leaves_session_alone(name);
  if (!is_setting) return SQLITE_OK;
  if (settings_ignored_) return SQLITE_IGNORE;
  if (vfs_ != nullptr) settings_.note(schema, name, value);
  settings_changed_++;
  setting_changed_ = true;
  return SQLITE_OK;
}

void Connection::check_rights(bool checks) {
  if (checks) denial_.clear();
  rqlite_ask_for_rights(database_, checks ? 1 : 0);
}

bool Connection::is_denied(int action, const char* first, const char* second) {
  // VACUUM attaches its file in a statement of its own.
  if (rqlite_authorizes_own_text(database_) == 0 && action != SQLITE_ATTACH) return false;
  std::string why = denial_of_action(*limits_, action, first, second, foreign_keys());
  if (why.empty()) return false;
  if (denial_.empty()) denial_ = std::move(why);
  return true;
}

int Connection::authorize(int action, const char* first, const char* second, const char* schema) {
  if (internal_) return SQLITE_OK;
  if (text_only_) return action == SQLITE_PRAGMA ? SQLITE_IGNORE : SQLITE_OK;
  if (limits_ && is_denied(action, first, second)) return SQLITE_DENY;
  if (const char* table = table_changed_by(action, first, second, schema);
      table != nullptr && !std::string_view(table).starts_with("sqlite_") &&
      rqlite_authorizes_shadow_table(database_, table) == 0) {
    add_name(compiled_tables_, table);
  }
  switch (action) {
    case SQLITE_ATTACH:
    case SQLITE_DETACH:
      return vacuum_allowed_ ? SQLITE_OK : SQLITE_DENY;
    case SQLITE_TRANSACTION:
      // An extension function may run SQL, but must not end the transaction that others share with
      // it. VACUUM has its own transactions.
      return (transaction_guarded_ || is_nested()) && !vacuum_allowed_ ? SQLITE_DENY : SQLITE_OK;
    case SQLITE_SAVEPOINT:
      return is_nested() && equal_ignoring_case(second, kRequestSavepoint) ? SQLITE_DENY
                                                                           : SQLITE_OK;
    case SQLITE_FUNCTION:
      reads_local_ |= contains({"sqlite_compileoption_get", "sqlite_compileoption_used"}, second);
      local_read_ |= reads_local_;
      return reaches_into_process(second) ? SQLITE_DENY : SQLITE_OK;
    case SQLITE_READ: {
      const char* provider = rqlite_provider_of(database_, first, schema);
      reads_local_ |= is_local_column(provider, second == nullptr ? "" : second);
      local_read_ |= reads_local_;
      const char* table = judges_by_name_ ? first : provider;
      if (tells_of_process(table)) reads_own_ = "what only this connection knows";
      if (layout_hidden_ && tells_of_layout(table)) reads_own_ = "what differs between members";
      return SQLITE_OK;
    }
    case SQLITE_PRAGMA:
      return authorize_pragma(schema, first, second);
    case SQLITE_CREATE_TEMP_INDEX:
    case SQLITE_CREATE_TEMP_TABLE:
    case SQLITE_CREATE_TEMP_TRIGGER:
    case SQLITE_CREATE_TEMP_VIEW:
      temporary_object_made_ = true;
      return SQLITE_OK;
    case SQLITE_CREATE_VTABLE:
      temporary_object_made_ |= schema != nullptr && std::string_view(schema) == "temp";
      virtual_tables_.insert(to_lower(first));
      virtual_table_written_ = true;
      return SQLITE_OK;
    case SQLITE_DROP_VTABLE:
      virtual_table_written_ = true;
      return SQLITE_OK;
    case SQLITE_ALTER_TABLE:
      virtual_tables_known_ = false;  // it may rename a virtual table
      return SQLITE_OK;
    case SQLITE_ANALYZE:
      // It writes its statistics without asking. Those in memory would outlive a rollback.
      schema_changed_ = true;
      return SQLITE_OK;
    case SQLITE_INSERT:
    case SQLITE_UPDATE:
    case SQLITE_DELETE:
      if (!writes_) first_written_ = first;
      writes_ = true;
      if (!virtual_tables_.empty() && virtual_tables_.contains(to_lower(first))) {
        virtual_table_written_ = true;
      }
      if (informs_planner(first)) schema_changed_ = true;
      return SQLITE_OK;
    default:
      return SQLITE_OK;
  }
}

int Connection::limit_values(int bytes_max) {
  return sqlite3_limit(database_, SQLITE_LIMIT_LENGTH, bytes_max);
}

bool Connection::is_nested() const {
  if (stepping_ == nullptr) return false;
  // On the first step of a statement, SQLite may prepare it again. Statements that control
  // transactions call no functions.
  switch (shape_of(sqlite3_sql(stepping_)).first) {
    case Keyword::kBegin:
    case Keyword::kCommit:
    case Keyword::kRollback:
    case Keyword::kSavepoint:
    case Keyword::kRelease:
      return false;
    default:
      return true;
  }
}

}  // namespace rqlite::sqlite
