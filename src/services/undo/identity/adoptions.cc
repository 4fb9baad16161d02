#include "services/undo/identity/adoptions.h"

#include <fmt/format.h>

#include <optional>
#include <string>

#include "services/undo/identity/id_columns.h"
#include "services/undo/identity/old_children.h"
#include "services/undo/terms.h"

namespace rqlite::undo {
namespace {

void note_adoptions_of(const Plan& plan, IdHolders& holders, const Change& change,
                       const State::Child& child, Notes& notes) {
  State& now = plan.states.now;
  const ForeignKey& link = *child.link;
  const Table* present = now.table(link.parent);
  const std::optional<Key> key = change.table.parent_key(link);
  const bool had_ids = change.table.has_id_in_key_of(link);
  if (!key || !(had_ids || (present != nullptr && present->has_id_in_key_of(link)))) return;
  const IdHolders::Summary summary = holders.summary(link.parent);
  const bool is_unknown = summary.is_unknown_later || !had_ids;
  if (!is_unknown && !summary.has_other_holders) return;

  const std::string had_later_holder =
      had_ids ? holders.had_holder(link.parent, staged("o", change.table.key.columns).front(),
                                   IdHolders::kLater)
              : "0";
  const Terms values = named("t", *child.table, link.columns);
  std::string join = lookup(staged("o", key->columns), values, *key);
  std::string condition = is_unknown ? "1" : had_later_holder;
  if (const auto held = present != nullptr ? present->parent_key(link) : std::nullopt) {
    // A join, for which SQLite makes an index if the key has none.
    const Terms columns = named("p", *present, held->columns);
    join +=
        fmt::format(" LEFT JOIN {} p ON {}", in_main(link.parent), lookup(columns, values, *held));
    condition += fmt::format(" AND {} IS NULL", columns.front());
  }
  // Where history lacks the holders, only a child from the time of the write is no later row's.
  OldChildren old(plan.states, holders, child);
  now.execute(index_of_staged_rows(change.old_rows, *key));
  for (Cursor each = now.query(fmt::format(
           "SELECT o.id, {}, {}, {} FROM {} t CROSS JOIN {} o ON {} WHERE {}", had_later_holder,
           listed(values), listed(named("t", *child.table, child.table->locator())),
           in_main(child.table->name), change.old_rows, join, condition));
       each.next();) {
    const bool is_certain = each.integer(1) != 0;
    if (!is_certain && old.has(each.row().subspan(2))) continue;
    notes.add(each.row()[0], fmt::format("rows of {} {} to a later row with its id",
                                         child.table->name, is_certain ? "refer" : "may refer"));
  }
}

}  // namespace

bool may_adopt(const Plan& plan, const Change& change) {
  const States& states = plan.states;
  return change.kind != Change::Kind::kCopy && change.may_bring(change.table.key.columns) &&
         (has_ids(states.before, change.source) || has_ids(states.now, change.source)) &&
         !states.now.children_of(change.source).empty();
}

void note_adoptions(const Plan& plan, IdHolders& holders, Notes& notes) {
  for (const Change& change : plan.changes) {
    if (!may_adopt(plan, change)) continue;
    for (const State::Child& child : plan.states.now.children_of(change.source)) {
      note_adoptions_of(plan, holders, change, child, notes);
    }
  }
}

}  // namespace rqlite::undo
