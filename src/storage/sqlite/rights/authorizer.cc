#include "storage/sqlite/rights/authorizer.h"

#include <sqlite3.h>

#include <string_view>

#include "common/base/text.h"
#include "common/sql/shape.h"
#include "storage/sqlite/amalgamation/additions.h"
#include "storage/sqlite/amalgamation/rights.h"
#include "storage/sqlite/changes/write_summary.h"
#include "storage/sqlite/rights/access_check.h"
#include "storage/sqlite/text/sql_text.h"

namespace rqlite::sqlite {
namespace {

// The savepoint of a request that shares a transaction with others. SQL functions that run SQL
// themselves must not touch it.
constexpr std::string_view kRequestSavepoint = "request";

// Whether `function` returns an address in the process, or takes one to call.
bool reaches_into_process(std::string_view function) {
  return equal_ignoring_case(function, "fts3_tokenizer");
}

// Tables whose content depends on the connection or the host, and not on the database.
bool tells_of_process(std::string_view table) {
  return is_one_of(
      table, {"pragma_data_version", "pragma_database_list", "pragma_module_list",
              "pragma_function_list", "pragma_collation_list", "pragma_busy_timeout",
              "pragma_cache_size", "pragma_cache_spill", "pragma_mmap_size", "pragma_temp_store",
              "pragma_temp_store_directory", "pragma_threads", "pragma_lock_status"});
}

// Tables whose content depends on where the rows lie in the file. Members may have equal rows in
// files of different sizes. What PRAGMA optimize does depends on earlier statements of the
// connection.
bool tells_of_layout(std::string_view table) {
  return is_one_of(table,
                   {"pragma_page_count", "pragma_freelist_count", "pragma_optimize", "dbstat"});
}

// Tables that the planner reads: the schema, and statistics.
bool informs_planner(std::string_view table) {
  return starts_ignoring_case(table, "sqlite_") && !equal_ignoring_case(table, "sqlite_sequence");
}

// Whether members with equal rows may have different values in the column.
bool is_local_column(std::string_view table, std::string_view column) {
  if (informs_planner(table)) return equal_ignoring_case(column, "rootpage");
  // It writes, so all members must run it alike.
  if (equal_ignoring_case(table, "pragma_optimize")) return false;
  return is_hidden_from_writes(table) ||
         is_one_of(table, {"pragma_compile_options", "pragma_integrity_check", "pragma_quick_check",
                           "pragma_schema_version", "pragma_max_page_count", "pragma_query_only"});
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

// Whether the statement that is being prepared comes from a function that `stepping` calls.
bool is_nested_in(sqlite3_stmt* stepping) {
  if (stepping == nullptr) return false;
  // On the first step of a statement, SQLite may prepare it again. Statements that control
  // transactions call no functions.
  switch (sql::shape_of(sqlite3_sql(stepping)).first) {
    case sql::Keyword::kBegin:
    case sql::Keyword::kCommit:
    case sql::Keyword::kRollback:
    case sql::Keyword::kSavepoint:
    case sql::Keyword::kRelease:
      return false;
    default:
      return true;
  }
}

}  // namespace

bool is_hidden_from_writes(std::string_view module) {
  return tells_of_process(module) || tells_of_layout(module);
}

void Authorizer::attach(sqlite3* database, bool is_writer) {
  database_ = database;
  is_writer_ = is_writer;
}

void Authorizer::add_virtual_table(std::string_view name) {
  virtual_tables_.insert(to_lower(name));
}

void Authorizer::note_read(const char* table, const char* column, const char* provider) {
  last_.reads_local |= is_local_column(provider, column);
  local_read_ |= last_.reads_local;
  const char* judged = rules_.judges_by_name ? table : provider;
  if (tells_of_process(judged)) last_.reads_own = "what only this connection knows";
  if (rules_.hides_layout && tells_of_layout(judged)) {
    last_.reads_own = "what differs between members";
  }
}

void Authorizer::note_write(const char* table) {
  if (!std::exchange(last_.writes, true)) last_.first_written = table;
  if (!virtual_tables_.empty() && virtual_tables_.contains(to_lower(table))) {
    virtual_table_written_ = true;
  }
  if (informs_planner(table)) schema_changed_ = true;
}

int Authorizer::authorize_pragma(const char* schema, std::string_view name, const char* value) {
  const bool has_value = value != nullptr;
  if (is_forbidden_pragma(name, has_value)) return SQLITE_DENY;
  const bool is_setting = has_value && !leaves_session_alone(name);
  if (!is_setting) return SQLITE_OK;
  if (rules_.ignores_settings) return SQLITE_IGNORE;
  if (is_writer_) settings_.note(schema, name, value);
  settings_changed_++;
  setting_changed_ = true;
  return SQLITE_OK;
}

void Authorizer::check_rights(bool checks) {
  if (!checks) return rqlite_ask_for_rights(database_, 0);
  denial_.clear();
  int rights = kRqliteAsks;
  // The plan of a read does not have to be that of other members.
  if (rules_.has_fifth_level_rights || !is_writer_) rights |= kRqliteMergesViews;
  if (rules_.trusts_date_functions) rights |= kRqliteTrustsDates;
  if (limits_ && limits_->allows_by_name(Right::kRead, UserLimits::kAllTables))
    rights |= kRqliteReadsAllTables;
  rqlite_ask_for_rights(database_, rights);
}

std::string Authorizer::denial_of_reading(const std::string& table) const {
  return limits_ ? denial_of_action(*limits_, kRqliteRead, table.c_str(), nullptr, false) : "";
}

bool Authorizer::creates_nothing(int action, const char* name, const char* schema) const {
  if (!rules_.has_fifth_level_rights || rqlite_authorizes_own_text(database_) == 0) return false;
  // Each CREATE reports this first, and then what it creates. SQLite itself refuses a client's
  // INSERT into that table.
  if (action == SQLITE_INSERT) return std::string_view(name) == "sqlite_master";
  return (action == SQLITE_CREATE_TABLE || action == SQLITE_CREATE_VIEW) &&
         rqlite_knows_table(database_, name, schema) != 0;
}

bool Authorizer::is_denied(int action, const char* first, const char* second) {
  // By switching foreign keys on, a user must not gain a way to change other tables.
  const bool is_own_cascade = rules_.has_fifth_level_rights && !rules_.shared_foreign_keys &&
                              (action == SQLITE_UPDATE || action == SQLITE_DELETE) &&
                              rqlite_authorizes_key_action(database_) != 0;
  // VACUUM attaches its file in a statement of its own.
  if (rqlite_authorizes_own_text(database_) == 0 && action != SQLITE_ATTACH && !is_own_cascade) {
    return false;
  }
  if (rules_.has_fifth_level_rights && action == SQLITE_PRAGMA && second != nullptr &&
      is_harmless_setting(first, second, rules_.shared_foreign_keys)) {
    return false;
  }
  int has_foreign_keys = 0;
  sqlite3_db_config(database_, SQLITE_DBCONFIG_ENABLE_FKEY, -1, &has_foreign_keys);
  std::string why = denial_of_action(*limits_, action, first, second, has_foreign_keys != 0);
  if (why.empty()) return false;
  if (denial_.empty()) denial_ = std::move(why);
  return true;
}

int Authorizer::authorize(int action, const char* first, const char* second, const char* schema,
                          sqlite3_stmt* stepping) {
  if (rules_.checks_text_only) return action == SQLITE_PRAGMA ? SQLITE_IGNORE : SQLITE_OK;
  if (action == kRqliteOpen) {
    note_read(first, "", first);
    return SQLITE_OK;
  }
  if (limits_ && creates_nothing(action, first, schema)) return SQLITE_OK;
  if (limits_ && is_denied(action, first, second)) return SQLITE_DENY;
  if (const char* table = table_changed_by(action, first, second, schema);
      table != nullptr && !std::string_view(table).starts_with("sqlite_") &&
      rqlite_authorizes_shadow_table(database_, table) == 0) {
    add_name(changed_tables_, table);
  }
  switch (action) {
    case SQLITE_ATTACH:
    case SQLITE_DETACH:
      return rules_.allows_vacuum ? SQLITE_OK : SQLITE_DENY;
    case SQLITE_TRANSACTION:
      // An extension function may run SQL, but must not end the transaction that others share with
      // it. VACUUM has its own transactions.
      if (rules_.allows_vacuum) return SQLITE_OK;
      return rules_.guards_transaction || is_nested_in(stepping) ? SQLITE_DENY : SQLITE_OK;
    case SQLITE_SAVEPOINT:
      return is_nested_in(stepping) && equal_ignoring_case(second, kRequestSavepoint) ? SQLITE_DENY
                                                                                      : SQLITE_OK;
    case SQLITE_FUNCTION:
      last_.reads_local |=
          is_one_of(second, {"sqlite_compileoption_get", "sqlite_compileoption_used"});
      local_read_ |= last_.reads_local;
      return reaches_into_process(second) ? SQLITE_DENY : SQLITE_OK;
    case SQLITE_READ:
      note_read(first, second == nullptr ? "" : second,
                rqlite_provider_of(database_, first, schema));
      return SQLITE_OK;
    case SQLITE_PRAGMA:
      return authorize_pragma(schema, first, second);
    case SQLITE_CREATE_TEMP_INDEX:
    case SQLITE_CREATE_TEMP_TABLE:
    case SQLITE_CREATE_TEMP_TRIGGER:
    case SQLITE_CREATE_TEMP_VIEW:
      has_made_temporary_object_ = true;
      return SQLITE_OK;
    case SQLITE_CREATE_VTABLE:
      has_made_temporary_object_ |= schema != nullptr && std::string_view(schema) == "temp";
      add_virtual_table(first);
      virtual_table_written_ = true;
      return SQLITE_OK;
    case SQLITE_DROP_VTABLE:
      virtual_table_written_ = true;
      return SQLITE_OK;
    case SQLITE_ALTER_TABLE:
      knows_virtual_tables_ = false;  // it may rename a virtual table
      return SQLITE_OK;
    case SQLITE_ANALYZE:
      // It writes its statistics without asking. Those in memory would outlive a rollback.
      schema_changed_ = true;
      return SQLITE_OK;
    case SQLITE_INSERT:
    case SQLITE_UPDATE:
    case SQLITE_DELETE:
      note_write(first);
      return SQLITE_OK;
    default:
      return SQLITE_OK;
  }
}

}  // namespace rqlite::sqlite
