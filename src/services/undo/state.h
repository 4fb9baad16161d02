#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "services/undo/database.h"
#include "services/undo/identity/hops.h"
#include "services/undo/table.h"

namespace rqlite::undo {

// Names in lower case, as SQLite compares them.
using Names = std::set<std::string>;

// A row of sqlite_schema, or the value of PRAGMA user_version or application_id.
struct Object {
  std::string type;  // table, view, index, trigger or pragma
  std::string name;
  std::string owner;  // in lower case: its table or view, which own themselves
  std::string sql;
  std::int64_t rowid = 0;  // grows only if the object is created again

  [[nodiscard]] bool is_table() const { return type == "table"; }
  [[nodiscard]] bool is_trigger() const { return type == "trigger"; }
  [[nodiscard]] bool is_owner() const { return is_table() || type == "view"; }
};

// Whether one of the tokens of `text` is this name or keyword, with or without quotes.
bool mentions(std::string_view text, std::string_view word);

// One state of the database, and its schema as it was at construction. The schema omits SQLite's
// own tables, the shadow tables of virtual ones, and staging tables.
class State : public Database {
 public:
  State(sqlite::Connection& connection, Attempt& attempt);

  // In the order of their creation.
  [[nodiscard]] const std::vector<Object>& objects() const { return objects_; }
  // These return null if there is none.
  [[nodiscard]] const Object* find(const std::string& type, std::string_view name) const;
  [[nodiscard]] const Object* find(const Object& like) const { return find(like.type, like.name); }
  [[nodiscard]] const Object* owner(std::string_view name) const;  // a table or view
  const Table* table(std::string_view name);
  // Whether it has the object with this definition.
  [[nodiscard]] bool has(const Object& object) const;

  [[nodiscard]] bool is_virtual(const Object& object) const;

  struct Child {
    const Table* table;
    const ForeignKey* link;
  };
  const std::vector<Child>& children_of(std::string_view parent);
  // The tables that refer to it, however indirectly, in lower case.
  Names descendants_of(std::string_view table);
  Hops& hops() { return hops_; }

  // The counters of AUTOINCREMENT, by the exact name of their table.
  [[nodiscard]] const std::map<std::string, std::int64_t>& sequences() const { return sequences_; }
  [[nodiscard]] bool has_sequences() const { return options_.contains("sqlite_sequence"); }

 private:
  std::vector<Object> objects_;
  std::map<std::pair<std::string, std::string>, const Object*> by_name_;
  std::map<std::string, TableOptions> options_;
  std::map<std::string, std::int64_t> sequences_;
  // Filled on demand.
  std::map<std::string, Table> tables_;
  std::map<std::string, std::vector<Child>> children_;
  Hops hops_{[this](std::string_view name) { return table(name); }};
};

// Staging tables are temporary tables of `now`.
struct States {
  State& before;
  State& after;
  State& now;
};

}  // namespace rqlite::undo
