#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "common/base/bytes.h"
#include "storage/sqlite/amalgamation/additions.h"
#include "storage/sqlite/rights/user_limits.h"
#include "storage/sqlite/setting_history.h"

struct sqlite3;
struct sqlite3_stmt;

namespace rqlite::sqlite {

// Whether a write must not read the virtual tables of this module, because they differ between
// members.
bool is_hidden_from_writes(std::string_view module);

// The authorizer of one connection. SQLite calls it for each action of a client's statement that it
// compiles. It refuses what is forbidden, and notes what the statement would do.
//
// Threads: that of the connection.
class Authorizer {
 public:
  // They apply to the statements that are prepared from now on.
  struct Rules {
    // VACUUM attaches a file, which is otherwise refused.
    bool allows_vacuum = false;
    // Statements that begin or end a transaction are refused.
    bool guards_transaction = false;
    // A PRAGMA that would change a setting is prepared as an empty statement.
    bool ignores_settings = false;
    // Statements that write cannot read how the database lies in its file, which differs between
    // members.
    bool hides_layout = false;
    // The name of a table decides if such statements may read it, as below cluster level 4.
    bool judges_by_name = false;
    // Statements are prepared only to check their text, and must not be run. None is refused, and
    // no PRAGMA takes effect, as some otherwise do when they are prepared.
    bool checks_text_only = false;
    // Limited users have the rules of cluster level 5: they may send what programs send at their
    // start (access_check.h), and views are merged into their writes (amalgamation/rights.c).
    bool has_fifth_level_rights = false;
    // A limited user's conditions with date functions may pass a view's barrier.
    bool trusts_date_functions = false;
    // A CREATE … IF NOT EXISTS that finds its object does not count as a change of the schema.
    bool ignores_idle_definitions = false;
    // Whether foreign keys are enforced for clients without a setting of their own.
    bool shared_foreign_keys = false;
  };

  // What the statement does that was prepared last.
  struct LastStatement {
    bool writes = false;
    std::string first_written;  // the table, if `writes`
    bool reads_local = false;   // see take_local_read()
    // What it reads that other members do not have, for an error; null: nothing.
    const char* reads_own = nullptr;
  };

  [[nodiscard]] Rules& rules() { return rules_; }

  // Whether a statement prepared since the last call changes the schema or its statistics. The
  // connection then plans queries by what it has in memory. It may return and store rows in another
  // order than a connection that has just read the schema, such as that of a restarted member.
  bool take_schema_changed() { return std::exchange(schema_changed_, false); }
  // Whether it writes to a virtual table. Such a table may buffer changes until the commit, so its
  // content can reveal where transactions began and ended.
  bool take_virtual_table_written() { return std::exchange(virtual_table_written_, false); }
  // Whether it reads a column or calls a function whose value may differ between members, because
  // it shows the connection, the host or the file's layout.
  bool take_local_read() { return std::exchange(local_read_, false); }
  // Whether it changes a setting of the connection.
  bool take_setting_changed() { return std::exchange(setting_changed_, false); }

  [[nodiscard]] bool schema_changed() const { return schema_changed_; }
  [[nodiscard]] bool has_made_temporary_object() const { return has_made_temporary_object_; }
  // How many PRAGMAs have changed a setting, and, on a connection that writes, which ones.
  [[nodiscard]] std::uint64_t settings_changed() const { return settings_changed_; }
  [[nodiscard]] const SettingHistory& settings() const { return settings_; }

  // The remaining methods are for the connection.

  void forget_settings() {
    settings_changed_ = 0;
    settings_ = {};
  }
  // `database` must outlive all later calls.
  void attach(sqlite3* database, bool is_writer);
  // The arguments of SQLite's callback. `stepping` is the statement in sqlite3_step(), or null.
  int authorize(int action, const char* first, const char* second, const char* schema,
                sqlite3_stmt* stepping);

  void begin_statement() { last_ = {}; }
  [[nodiscard]] const LastStatement& last_statement() const { return last_; }
  // The tables that compiled statements change, as in WriteSummary, until the caller takes them.
  [[nodiscard]] Bytes& changed_tables() { return changed_tables_; }

  // What current_user() returns.
  [[nodiscard]] RqliteName& user_name() { return user_name_; }
  void limit_user(std::optional<UserLimits> limits) { limits_ = limits; }
  [[nodiscard]] bool is_limited() const { return limits_.has_value(); }
  // For a table that a running statement names in a value. Empty if the user may read it.
  [[nodiscard]] std::string denial_of_reading(const std::string& table) const;
  // While this is on, what SQLite compiles is a client's statement. Otherwise it may still compile
  // those of a virtual table.
  void check_rights(bool checks);
  // Why the user's limits first denied an action since check_rights(true); empty if they did not.
  std::string take_denial() { return std::exchange(denial_, {}); }

  // SQLite does not say whether a written table is virtual, so the connection has to list them.
  [[nodiscard]] bool knows_virtual_tables() const { return knows_virtual_tables_; }
  void set_knows_virtual_tables(bool knows) { knows_virtual_tables_ = knows; }
  void add_virtual_table(std::string_view name);

 private:
  int authorize_pragma(const char* schema, std::string_view name, const char* value);
  // Whether the action may belong to a CREATE … IF NOT EXISTS that finds its table or view.
  [[nodiscard]] bool creates_nothing(int action, const char* name, const char* schema) const;
  bool is_denied(int action, const char* first, const char* second);
  // `provider`: see rqlite_provider_of().
  void note_read(const char* table, const char* column, const char* provider);
  void note_write(const char* table);

  sqlite3* database_ = nullptr;
  bool is_writer_ = false;
  Rules rules_;
  RqliteName user_name_{};
  std::optional<UserLimits> limits_;
  std::string denial_;

  LastStatement last_;
  Bytes changed_tables_;
  bool schema_changed_ = false;
  bool virtual_table_written_ = false;
  bool local_read_ = false;
  bool setting_changed_ = false;
  bool has_made_temporary_object_ = false;
  std::uint64_t settings_changed_ = 0;
  SettingHistory settings_;

  bool knows_virtual_tables_ = false;
  std::set<std::string> virtual_tables_;  // lower-case names, perhaps also of dropped tables
};

}  // namespace rqlite::sqlite
