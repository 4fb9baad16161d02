#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "services/history/point.h"
#include "services/undo/past.h"
#include "services/undo/state.h"
#include "storage/sqlite/changes/taken_ids.h"

namespace rqlite::undo {

// Follows which row holds an INTEGER PRIMARY KEY, from just before the write on. SQLite gives the
// id of a deleted row to a new one, which looks like an UPDATE to a comparison of states.
//
// A row that takes an id is a new one, unless an undo inserts it: that brings back the holder from
// before the writes that it undoes. One temporary table has each time that an id of the two past
// states was taken, and a second one what follows from that.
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

  // The states and the past must outlive it.
  IdHolders(const States& states, Past& past, const std::string& staging_prefix,
            history::WriteRange range);

  // Pass the undone writes, and then all later ones.
  void add(const PastWrite& write);
  // Some later writes are unknown.
  void add_gap();
  // Call after add(), and before asking. Reads earlier writes if an undo refers to them.
  void settle();
  // Ignores other tables from now on. It follows only tables that had ids before or after the
  // write.
  void follow_only(const Names& tables);

  // The tables in which the write may have given the id of one row to another.
  [[nodiscard]] Names refilled() const;

  // For these, `table` is in lower case. The later ids of one that it does not follow are unknown.
  [[nodiscard]] Summary summary(const std::string& table) const {
    const auto found = tables_.find(table);
    return found != tables_.end() ? found->second.summary : Summary{.is_unknown_later = true};
  }
  // Whether a later write may have written it, even if it is not followed. History lists a renamed
  // table only under its old name.
  [[nodiscard]] bool is_written_later(const std::string& table) const {
    return has_gap_ || written_later_.contains(table) || states_.after.table(table) == nullptr;
  }
  struct OfId {
    Holder holder = kOriginal;
    bool is_given_by_write = false;  // it has had a holder of the kind kOfWrite
  };
  OfId of_id(const std::string& table, const sqlite::ValueView& id);
  // SQL expressions: the present holder, or NULL if it has always been the original; and whether
  // the id has had a holder of the kind kOfWrite or kLater.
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
    history::Point wanted_from;         // the earliest state that an undo brings a row back from
    history::Point read_from;           // all writes from here on were added
    history::Point unknown_until = {};  // after the last earlier write whose ids are unknown
    bool is_settled = true;
    Summary summary = {};
  };

  static std::optional<Ids> ids_of(State& state, const std::string& table);
  // Null if it is not followed.
  Followed* find(const std::string& table, bool may_begin);
  void add_unknown(const PastWrite& write, Followed& table) const;
  void add_run(const PastWrite& write, const std::string& name, Followed& table, sqlite::IdRun run);
  void read_earlier_writes();
  void settle(const std::string& name, Followed& table);

  const States states_;
  Past& past_;
  const history::Point begin_;  // of the undone writes
  const history::Point end_;
  const std::string taken_;  // the temporary tables
  const std::string holders_;
  std::optional<Cursor> add_taken_;
  std::optional<Cursor> holders_of_id_;
  std::map<std::string, Followed> tables_;
  bool is_restricted_ = false;
  Names written_later_;
  std::string last_tables_;  // of the last later write, as encoded
  bool has_gap_ = false;
};

}  // namespace rqlite::undo
