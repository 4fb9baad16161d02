#pragma once

#include <string>

#include "services/undo/identity/id_holders.h"
#include "services/undo/row_search.h"

namespace rqlite::undo {

// Recognizes the present children that were there right after the write, and have not changed
// since. Any other child may be a later row, which means a later parent.
class OldChildren {
 public:
  // All must outlive it, and `holders` must follow the child's table. `is_keyless`: as
  // in Change.
  OldChildren(const States& states, IdHolders& holders, const State::Child& child,
              bool is_keyless = false);

  // `values`: as for search_child().
  bool has(Row values);

 private:
  IdHolders& holders_;
  const Table& table_;
  const std::string name_;
  const bool has_own_key_;
  RowSearch then_;
  RowSearch is_;
};

}  // namespace rqlite::undo
