#include "services/undo/identity/old_children.h"

#include <algorithm>

#include "common/base/text.h"

namespace rqlite::undo {
namespace {

// The row of a join table has none: it belongs to its parents.
bool has_own_key(const Table& table) {
  return !table.key.columns.empty() &&
         std::ranges::none_of(table.foreign_keys, [&table](const ForeignKey& link) {
           return overlap(link.columns, table.key.columns);
         });
}

}  // namespace

OldChildren::OldChildren(const States& states, IdHolders& holders, const State::Child& child,
                         bool is_keyless)
    : holders_(holders),
      table_(*child.table),
      name_(to_lower(table_.name)),
      has_own_key_(has_own_key(table_)),
      then_(search_child(states.after, child, is_keyless)),
      is_(search_child(states.now, child, is_keyless)) {}

bool OldChildren::has(Row values) {
  if (!then_.find(values) || !is_.find(values) || !is_.has_row_of(then_)) return false;
  if (!holders_.is_written_later(name_)) return true;
  // Now only its key can show that it is the same row.
  const auto is_null = [this](std::size_t each) {
    return is_.value(each).type == sqlite::ValueType::kNull;
  };
  if (!has_own_key_ || std::ranges::any_of(table_.key.columns, is_null)) return false;
  if (!table_.key_is_rowid) return true;
  return !holders_.summary(name_).is_unknown_later &&
         holders_.of_id(name_, is_.value(table_.key.columns.front())).holder != IdHolders::kLater;
}

}  // namespace rqlite::undo
