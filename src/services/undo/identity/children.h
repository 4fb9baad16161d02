#pragma once

#include <string>

#include "services/undo/plan/change.h"
#include "services/undo/state.h"

namespace rqlite::undo {

// Joins each row `n` of `change` with its present children `t`, which refer to `key`.
struct ChildrenJoin {
  std::string from;
  std::string index = {};  // a statement to run before; may be empty
};
ChildrenJoin join_children(const Change& change, const State::Child& child, const Key& key);

}  // namespace rqlite::undo
