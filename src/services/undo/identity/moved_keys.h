#pragma once

#include <string>

#include "services/undo/identity/id_holders.h"
#include "services/undo/identity/notes.h"
#include "services/undo/plan/plan.h"

namespace rqlite::undo {

// A write can give the key of one row to another: it reuses an id, moves a unique value, or
// rebuilds the table, and then history does not see which keys move. Rows of later writes may mean
// the new holder, also through rows in between that rules.h accepts. So the undo moves such a key
// back only if no later write has written a table below.
class MovedKeys {
 public:
  // `holders` has seen the undone writes.
  MovedKeys(const Plan& plan, const IdHolders& holders);

  // Whether note_conflicts() needs no later writes.
  [[nodiscard]] bool empty() const { return rebuilt_.empty() && !has_carriers_; }
  // Notes a conflict for each such row. `holders` has seen the later writes.
  void note_conflicts(const Plan& plan, const IdHolders& holders, Notes& notes) const;

 private:
  Names rebuilt_;
  bool has_carriers_ = false;  // children that pass a moved key on
};

// Tests whether the table that replaces that of `change` has the row `n`, under the key that `link`
// refers to.
struct KeptRow {
  std::string condition = "0";
  std::string index = {};  // a statement to run before; may be empty
};
KeptRow kept_row(const Plan& plan, const Change& change, const ForeignKey& link);

}  // namespace rqlite::undo
