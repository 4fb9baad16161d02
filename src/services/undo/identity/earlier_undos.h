#pragma once

#include <map>
#include <string>
#include <vector>

#include "services/history/point.h"
#include "services/undo/past.h"
#include "services/undo/plan/plan.h"

namespace rqlite::undo {

// Finds out whether the write was undone before. A keyless table cannot show that, and would get
// its rows twice.
class EarlierUndos {
 public:
  static bool concerns(const Change& change) {
    return change.kind == Change::Kind::kRows && change.is_keyless;
  }

  // Pass the later writes in order.
  void add(const PastWrite& write);

  // Adds the rows of such tables to Plan::notes() as conflicts, with a warning.
  void note_conflicts(Plan& plan, const history::WriteRange& range) const;

  struct Recorded {
    history::WriteId id;
    history::WriteRange of;
  };

  // The undo that has taken back a part of `range` in this table, and was not undone itself. Null:
  // there is none.
  [[nodiscard]] const Recorded* in_effect(const std::string& table,
                                          const history::WriteRange& range) const;

 private:
  std::map<std::string, std::vector<Recorded>> undos_;  // by the tables that they write
};

}  // namespace rqlite::undo
