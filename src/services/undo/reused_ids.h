#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "services/history/point.h"
#include "services/undo/past.h"
#include "services/undo/plan.h"
#include "services/undo/state.h"
#include "storage/sqlite/taken_ids.h"

namespace rqlite::undo {

// Follows which row has an INTEGER PRIMARY KEY, from just before the write on. SQLite gives the id
// of a deleted row to a new one, which looks like an UPDATE to a comparison of states. Any other
// key is the application's choice, and means the same row.
//
// History has the ids that each request has taken. Where it lacks them, or another table may have
// got the name, a row counts as the same one only while its values are the same.
//
// A temporary table has one row for each time that an id of the two past states was taken.
class ReusedIds {
 public:
  // The states must outlive it.
  ReusedIds(const States& states, const std::string& staging_prefix, history::WriteRange range);

  // Pass all writes in order, beginning with the undone ones.
  void add(const PastWrite& write);
  // Some later writes are unknown.
  void add_gap();
  // From now on, ignores the tables on whose ids `plan` does not rely. Returns whether any is left.
  bool restrict_to(const Plan& plan);
  // Whether add() or add_gap() has learned something since the last call.
  bool take_news();

  // The tables in which the undone write may have given the id of one row to another.
  [[nodiscard]] Names refilled() const;

  // Adds a row like those of Plan::notes() to `notes` for each staged row whose id, or whose
  // parent's id, belongs to another row now.
  void note_conflicts(Plan& plan, const std::string& notes);

 private:
  // Which row has taken an id.
  enum Holder : std::uint8_t {
    kOriginal = 0,  // the one that had it before the write, or else after it
    kOfWrite = 1,   // the one to which the write has given the id of an older one
    kLater = 2,
  };

  // The ids of a table in one past state.
  struct Ids {
    sqlite::IdRun bounds;
    Cursor between;
  };
  struct Followed {
    std::optional<Ids> before;  // nullopt: there are none
    std::optional<Ids> after;
    bool is_refilled = false;
    bool is_unknown_in_write = false;
    bool is_unknown_later = false;
  };

  static std::optional<Ids> ids_of(State& state, const std::string& name);
  // Null if it is not followed.
  Followed* find(std::string_view name);
  [[nodiscard]] bool is_later(const PastWrite& write) const;
  void add_run(const PastWrite& write, const std::string& name, Followed& table, sqlite::IdRun run);
  void add_unknown(const PastWrite& write, Followed& table);
  Holder holder_after(const PastWrite& write, const std::string& name, std::int64_t id);
  // An SQL expression; NULL if no row has taken the id.
  [[nodiscard]] std::string holder_of(const std::string& name, const std::string& id) const;

  void check_rows(Plan& plan, const std::string& notes, const Change& change);
  void check_parents(Plan& plan, const std::string& notes, const Change& change,
                     const ForeignKey& link);

  const States states_;
  const history::WriteRange range_;
  const std::string taken_;  // the temporary table
  std::optional<Cursor> add_taken_;
  std::optional<Cursor> holder_before_;
  std::map<std::string, Followed> tables_;  // by their names in lower case
  bool is_restricted_ = false;
  bool has_news_ = false;
};

// Whether ReusedIds decides which row such a foreign key means.
bool refers_to_id(const States& states, const ForeignKey& link);

}  // namespace rqlite::undo
