#include "services/undo/old_children.h"

#include <algorithm>

namespace rqlite::undo {

OldChildren::OldChildren(const States& states, IdHolders& holders, const State::Child& child,
                         bool is_keyless)
    : holders_(holders),
      table_(*child.table),
      ids_(id_columns_of(states, table_)),
      then_(search_child(states.after, child, is_keyless)),
      is_(search_child(states.now, child, is_keyless)) {}

bool OldChildren::has(Row values) {
  if (!then_.find(values) || !is_.find(values) || !is_.has_row_of(then_)) return false;
  return std::ranges::none_of(ids_, [this](const IdColumn& id) {
    return holders_.of_id(id.table, is_.value(id.column)).holder == IdHolders::kLater ||
           (id.link == nullptr && table_.has_only_ids() &&
            holders_.summary(id.table).is_unknown_later);
  });
}

}  // namespace rqlite::undo
