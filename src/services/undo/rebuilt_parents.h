#pragma once

#include <map>
#include <string>

#include "services/undo/id_holders.h"
#include "services/undo/notes.h"
#include "services/undo/plan.h"

namespace rqlite::undo {

// A write that rebuilds a table can give its rows other keys, and history does not see which. Rows
// of later writes may mean these keys, also through other tables. So the undo puts the old keys
// back only if no later write has written a table that refers to the rebuilt one, however
// indirectly.
class RebuiltParents {
 public:
  // `holders` has seen the undone writes.
  RebuiltParents(const Plan& plan, const IdHolders& holders);

  [[nodiscard]] bool empty() const { return descendants_.empty(); }
  // Notes a conflict for each row of such a table that the write may have given another key.
  // `holders` has seen the later writes.
  void note_conflicts(const Plan& plan, const IdHolders& holders, Notes& notes) const;

 private:
  std::map<std::string, Names> descendants_;  // of each rebuilt table
};

// Tests whether the table that replaces that of `change` has the row `n`, under the key that `link`
// refers to.
struct KeptRow {
  std::string condition = "0";
  std::string index = {};  // a statement to run before; may be empty
};
KeptRow kept_row(const Plan& plan, const Change& change, const ForeignKey& link);

}  // namespace rqlite::undo
