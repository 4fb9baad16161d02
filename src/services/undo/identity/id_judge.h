#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "services/undo/identity/id_columns.h"
#include "services/undo/identity/id_holders.h"
#include "services/undo/plan/plan.h"
#include "services/undo/row_search.h"

namespace rqlite::undo {

// Decides whether a child may return under an id of one table. After the undo, the id must mean the
// row that it meant before the write. Where the ids are unknown, a row is the same one only while
// its values are.
class IdJudge {
 public:
  // All must outlive it, and `holders` must follow the table.
  IdJudge(Plan& plan, IdHolders& holders, const IdColumn& id);

  // The reason for a conflict; nullopt if there is none.
  std::optional<std::string> objection_to(const sqlite::ValueView& id);
  // An SQL condition that holds for each id with an objection. Empty: there is no such id.
  [[nodiscard]] std::string may_object_to(const std::string& id) const;

 private:
  enum class Decision : std::uint8_t { kSame, kOther, kDoubtful };

  Decision judge(const sqlite::ValueView& id);

  IdHolders& holders_;
  const std::string followed_;
  const std::string table_name_;
  const IdHolders::Summary summary_;
  const bool is_unknown_later_;
  const bool is_unknown_;
  const bool is_replaced_;  // the undo replaces the whole table
  RowSearch before_;
  RowSearch after_;
  RowSearch now_;
  std::optional<Cursor> restored_;  // has a row if the undo brings back the one with an id
};

// Finds a row by its id, or nothing if the table has no ids in this state.
RowSearch search_by_id(State& state, const std::string& table);

// Reasons for a conflict.
std::string other_parent_in(const std::string& table);
std::string doubtful_parent_in(const std::string& table);

}  // namespace rqlite::undo
