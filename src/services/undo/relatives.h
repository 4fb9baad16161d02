#pragma once

#include <optional>
#include <string>
#include <vector>

#include "services/undo/plan.h"
#include "services/undo/terms.h"

namespace rqlite::undo {

// Joins staged rows with the present rows above and below them.

// Rows that a staged row `o` means: its parent, a parent that this one's key fixes (see
// Table::links_fixed_by()), and so on.
struct Ancestor {
  const ForeignKey* link;  // the last on the way up
  std::string from;        // joins `o` with the rows in between
  Terms values;            // of `link`, in `from`

  // The join that includes the ancestors themselves, under this alias.
  [[nodiscard]] std::string with_row(const std::string& alias, const Table& table,
                                     const Key& key) const;
};

// For one foreign key of `change`, beginning with the parent. It leaves out tables that are
// missing, or that the undo replaces. Fails the attempt if it finds too many foreign keys.
std::vector<Ancestor> ancestors_of(const Plan& plan, const Change& change, const ForeignKey& link);

// A condition for the rows `o` that rely on what `link` meant before the write: they get its values
// back, or a key that fixes it. nullopt: there are none.
std::optional<std::string> relies_on_parent(State& now, const Change& change,
                                            const ForeignKey& link);

// Joins each row `n` of `change` with its children `t`, which refer to `key`.
struct ChildrenJoin {
  std::string from;
  std::string index = {};  // a statement to run before; may be empty
};
ChildrenJoin join_children(const Change& change, const State::Child& child, const Key& key);

}  // namespace rqlite::undo
