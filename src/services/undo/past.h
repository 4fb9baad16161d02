#pragma once

#include <functional>
#include <map>
#include <string>

#include "common/base/result.h"
#include "services/undo/state.h"
#include "storage/sqlite/connection.h"

namespace rqlite::undo {

struct WrittenTables {
  Names all = {};       // that the write can have changed
  Names refilled = {};  // of these, it may have deleted rows and inserted others
  Names deleted_from = {};
};

// These go by the words of an SQL text, and err towards more.
bool may_delete(std::string_view text);
void add_insert_targets(std::string_view text, Names& tables);

// What history knows of the write that is undone, and of the later ones. Its methods block.
class Past {
 public:
  virtual ~Past() = default;

  // Each shows the same state as long as *this exists.
  virtual sqlite::Connection& before() = 0;
  virtual sqlite::Connection& after() = 0;
  [[nodiscard]] virtual WrittenTables written() const = 0;

  struct Later {
    bool is_complete = true;  // false: a load or a gap hides some of them
    // For each table, a write that has undone a part of this one in it, and was not undone itself.
    std::map<std::string, std::string> undone_by = {};
    Names deleted_from = {};  // the watched tables from which they may have deleted rows
  };
  // Reads the later writes. Call it once. `watched`: for each table, whether a write can delete
  // from it even if may_delete() is false.
  virtual Result<Later> read_later(const std::map<std::string, bool>& watched) = 0;

  // Shows the database after each later write that may have deleted from one of these watched
  // tables, at most `states_max` times. Returns false if it cannot show all. Call it once.
  using Visit = std::function<void(sqlite::Connection&)>;
  virtual Result<bool> visit_deletions(const Names& tables, std::size_t states_max,
                                       const Visit& visit) = 0;
};

}  // namespace rqlite::undo
