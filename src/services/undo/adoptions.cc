#include "services/undo/adoptions.h"

#include <fmt/format.h>

#include <optional>
#include <string>

#include "common/base/text.h"
#include "services/undo/id_columns.h"
#include "services/undo/row_search.h"
#include "services/undo/terms.h"

namespace rqlite::undo {
namespace {

// `column` of `child` holds the ids.
void note_adoptions_of(const Plan& plan, const IdHolders& holders, const Change& change,
                       const Table& child, std::size_t column, Notes& notes) {
  const auto& [before, after, now] = plan.states;
  const std::string name = to_lower(change.source);
  const Key& key = change.table.key;
  const std::string id = staged("o", key.columns).front();
  const std::string had_later_holder = holders.had_holder(name, id, IdHolders::kLater);
  std::string condition = holders.summary(name).is_unknown_later ? "1" : had_later_holder;
  if (has_ids(now, name)) {
    const Table& table = *now.table(name);
    condition += fmt::format(" AND NOT EXISTS (SELECT 1 FROM {} p WHERE {})", in_main(name),
                             lookup(named("p", table, table.key.columns), {id}, table.key));
  }
  // Where history lacks the holders, only a child from the time of the write is known to be no
  // later row's.
  const Key identity = child.identity();
  const Table* old_child = after.table(child.name);
  const auto columns =
      old_child != nullptr ? old_child->find(child, identity.columns) : std::nullopt;
  RowSearch then(after, old_child,
                 columns ? std::optional(Key{*columns, identity.collations}) : std::nullopt);
  RowSearch is(now, &child, identity);
  now.execute(index_of_staged_rows(change.old_rows, key));
  for (Cursor each = now.query(fmt::format(
           "SELECT o.id, {}, {} FROM {} t CROSS JOIN {} o ON {} WHERE {}", had_later_holder,
           listed(named("t", child, identity.columns)), in_main(child.name), change.old_rows,
           lookup({id}, named("t", child, {column}), key), condition));
       each.next();) {
    const Row row = each.row().subspan(2);
    if (each.integer(1) == 0 && then.find(row) && is.find(row) && is.has_row_of(then)) continue;
    notes.add(each.row()[0], fmt::format("rows of {} {} to a later row with its id", child.name,
                                         each.integer(1) == 0 ? "may refer" : "refer"));
  }
}

}  // namespace

bool may_adopt(const Plan& plan, const Change& change) {
  return change.kind != Change::Kind::kCopy && change.restores + change.reverts > 0 &&
         has_ids(plan.states.before, change.source) && change.may_bring(change.table.key.columns) &&
         !plan.states.now.children_of(change.source).empty();
}

void note_adoptions(const Plan& plan, const IdHolders& holders, Notes& notes) {
  for (const Change& change : plan.changes) {
    const IdHolders::Summary summary = holders.summary(to_lower(change.source));
    if (!may_adopt(plan, change) || !(summary.has_other_holders || summary.is_unknown_later))
      continue;
    for (const State::Child& child : plan.states.now.children_of(change.source)) {
      const std::optional<Key> key = change.table.parent_key(*child.link);
      for (std::size_t i = 0; key && i < key->columns.size(); i++) {
        if (key->columns[i] != change.table.key.columns.front()) continue;
        note_adoptions_of(plan, holders, change, *child.table, child.link->columns[i], notes);
      }
    }
  }
}

}  // namespace rqlite::undo
