#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "services/history/point.h"
#include "services/undo/past.h"
#include "services/undo/state.h"
#include "storage/sqlite/taken_ids.h"

namespace rqlite::undo {

// Whether the table exists, and history records the ids that its rows take.
bool has_ids(State& state, std::string_view table);

// Follows which row holds an INTEGER PRIMARY KEY, from just before the write on. SQLite gives the
// id of a deleted row to a new one, which looks like an UPDATE to a comparison of states.
//
// A temporary table has one row for each time that an id of the two past states was taken.
class IdHolders {
 public:
  enum Holder : std::uint8_t {
    kOriginal = 0,  // the row that had the id before the write, or else after it
    kOfWrite = 1,   // the row to which the write has given the id of an older one
    kLater = 2,
  };

  // What has happened to the ids of one table. They are unknown if history lacks them, or another
  // table may have got the name.
  struct Summary {
    bool has_other_holders = false;  // false: holder_of() is NULL for all ids
    bool is_refilled = false;        // some holder is kOfWrite
    bool is_unknown_in_write = false;
    bool is_unknown_later = false;
    // The bounds of the ids that later writes other than undos have taken, new ones included.
    sqlite::IdRun taken_later = {INT64_MAX, INT64_MIN};
  };

  // The states must outlive it.
  IdHolders(const States& states, const std::string& staging_prefix, history::WriteRange range);

  // Pass all writes in order, beginning with the undone ones.
  void add(const PastWrite& write);
  // Some later writes are unknown.
  void add_gap();
  // Ignores other tables from now on. Precondition: has_ids() in the state after the write.
  void follow_only(const Names& tables);

  // The tables in which the write may have given the id of one row to another.
  [[nodiscard]] Names refilled() const;

  // For these, `table` is in lower case, and is followed.
  [[nodiscard]] const Summary& summary(const std::string& table) const {
    return tables_.at(table).summary;
  }
  bool is_given_by_write(const std::string& table, std::int64_t id);
  // SQL expressions: the present holder, or NULL if no row has taken the id; and whether it has
  // ever had such a holder.
  [[nodiscard]] std::string holder_of(const std::string& table, const std::string& id) const;
  [[nodiscard]] std::string had_holder(const std::string& table, const std::string& id,
                                       Holder holder) const;

 private:
  // The ids of a table in one past state.
  struct Ids {
    sqlite::IdRun bounds;
    Cursor between;
  };
  struct Followed {
    std::optional<Ids> before;  // nullopt: there are none
    std::optional<Ids> after;
    Summary summary = {};
  };

  static std::optional<Ids> ids_of(State& state, const std::string& table);
  // Null if it is not followed.
  Followed* find(const std::string& table);
  [[nodiscard]] bool is_later(const PastWrite& write) const;
  void add_run(const PastWrite& write, const std::string& name, Followed& table, sqlite::IdRun run);
  Holder holder_after(const PastWrite& write, const std::string& table, std::int64_t id);
  Holder holder_at(history::Point point, const std::string& table, std::int64_t id);

  const States states_;
  const history::WriteRange range_;
  const std::string taken_;  // the temporary table
  std::optional<Cursor> add_taken_;
  std::optional<Cursor> holder_at_;
  std::map<std::string, Followed> tables_;
  bool is_restricted_ = false;
};

}  // namespace rqlite::undo
