#pragma once

#include <optional>
#include <string>
#include <vector>

#include "services/undo/plan/plan.h"
#include "services/undo/terms.h"

namespace rqlite::undo {

// The keys by which some rows find their parents in one table.
struct Ancestor {
  const ForeignKey* link;
  std::string from;
  std::string condition;
  Terms values;    // of `link`
  std::string id;  // of the staged row `o`, or else a text that names the key

  // `from`, joined with the present parents `t`.
  [[nodiscard]] std::string with_row(State& now) const;
};

// What the staged rows `o` mean by one foreign key: their parents, the rows that the keys of these
// fix (see hops.h), and so on. It goes by the present rows, and visits each key
// once, however many rows lead to it.
struct Ancestry {
  // The first has the staged rows. It leaves out tables that are missing, or that the undo
  // replaces.
  std::vector<Ancestor> ancestors = {};
  // A query with two columns of Ancestor::id: `below` means `above`. Empty if there is no second.
  std::string edges = {};
};

// Empty if no row relies on `link`. Fails the attempt if it finds too many foreign keys.
Ancestry ancestry_of(const Plan& plan, const Change& change, const ForeignKey& link);

// A condition for the rows `o` that rely on what `link` meant before the write: they get its values
// back, or a key that passes it on. nullopt: there are none.
std::optional<std::string> relies_on_parent(State& now, const Change& change,
                                            const ForeignKey& link);

}  // namespace rqlite::undo
