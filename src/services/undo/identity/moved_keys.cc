#include "services/undo/identity/moved_keys.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "common/base/text.h"
#include "services/undo/identity/children.h"
#include "services/undo/terms.h"

namespace rqlite::undo {
namespace {

// The reason for a conflict, if a later write has written a table that refers to this one, however
// indirectly.
std::optional<std::string> later_rows_below(State& now, const IdHolders& holders,
                                            const std::string& table) {
  for (const std::string& each : now.descendants_of(table)) {
    if (holders.is_written_later(each)) {
      return fmt::format("later rows of {} may refer to it", each);
    }
  }
  return std::nullopt;
}

// The same, but also if the undo leaves rows of the write itself in such a table. rules.h sees only
// those that are direct children.
std::optional<std::string> staying_rows_below(const Plan& plan, const IdHolders& holders,
                                              const State::Child& child) {
  for (const std::string& each : plan.states.now.descendants_of(child.table->name)) {
    if (plan.leaves_out(each)) {
      return fmt::format("rows of {}, which the undo leaves out, may refer to it", each);
    }
  }
  return later_rows_below(plan.states.now, holders, child.table->name);
}

// Whether the foreign key may be a part of what identifies the child to the rows below it.
bool passes_key_on(State& now, const State::Child& child) {
  const Table& table = *child.table;
  return std::ranges::any_of(now.children_of(table.name), [&](const State::Child& next) {
    const std::optional<Key> key = table.parent_key(*next.link);
    return key && table.may_pass_on(*child.link, *key);
  });
}

// Whether the child passes on all of `part`, which are columns of the parent's `key`.
bool passes_part_on(State& now, const State::Child& child, const Key& key, const Columns& part) {
  return std::ranges::any_of(now.children_of(child.table->name), [&](const State::Child& next) {
    const std::optional<Key> found_by = child.table->parent_key(*next.link);
    if (!found_by) return false;
    const std::set<std::size_t> fixed = child.table->columns_fixed_by(*found_by);
    return std::ranges::all_of(part, [&](std::size_t column) {
      const auto at =
          static_cast<std::size_t>(std::ranges::find(key.columns, column) - key.columns.begin());
      return at < key.columns.size() && fixed.contains(child.link->columns[at]);
    });
  });
}

// A child of a changed table, and what it passes on of the `key` that it refers to.
struct Carrier {
  State::Child child;
  Key key;
  // Of the key itself and its unique parts: those that the child passes on, and that the undo may
  // give to a row with another primary key.
  std::vector<Key> movable;
};

std::vector<Carrier> carriers_of(State& now, const Change& change) {
  std::vector<Carrier> all;
  if (change.kind != Change::Kind::kRows) return all;
  const Table& table = change.table;
  for (const State::Child& child : now.children_of(change.source)) {
    const std::optional<Key> key = table.parent_key(*child.link);
    if (!key) continue;
    std::vector<Key> keys;
    for (const Index& index : table.indexes) {
      if (index.is_unique && index.is_plain) keys.push_back(index.key);
    }
    if (std::ranges::count(keys, *key) == 0) keys.push_back(*key);
    std::erase_if(keys,
                  [&](const Key& each) { return !passes_part_on(now, child, *key, each.columns); });
    if (keys.empty()) continue;
    std::erase_if(keys, [&](const Key& each) {
      return table.key.columns.empty() ||
             std::ranges::is_permutation(each.columns, table.key.columns) ||
             !change.may_take(each.columns) || !change.may_bring(each.columns);
    });
    all.push_back({child, *key, std::move(keys)});
  }
  return all;
}

// A condition for the rows `n` to which the write has given the id or one of `keys` of another row.
std::string has_moved(State& now, const IdHolders& holders, const Change& change,
                      const std::vector<Key>& keys) {
  const std::string name = to_lower(change.source);
  std::string condition = "0";
  if (change.table.key_is_rowid && holders.summary(name).is_refilled) {
    condition = holders.had_holder(name, staged("n", change.table.key.columns).front(),
                                   IdHolders::kOfWrite);
  }
  for (const Key& each : keys) {
    now.execute(index_of_staged_rows(change.old_rows, each));
    condition +=
        fmt::format(" OR EXISTS (SELECT 1 FROM {} o WHERE {} AND o.id <> n.id)", change.old_rows,
                    lookup(staged("o", each.columns), staged("n", each.columns), each));
  }
  return condition;
}

void note_carried_keys(const Plan& plan, const IdHolders& holders, const Change& change,
                       Notes& notes) {
  State& now = plan.states.now;
  for (const auto& [child, key, movable] : carriers_of(now, change)) {
    const std::optional<std::string> reason = staying_rows_below(plan, holders, child);
    if (!reason) continue;
    const std::string moved = has_moved(now, holders, change, movable);
    // The join may read all children.
    if (now.number(fmt::format("SELECT 1 FROM {} n WHERE {}", change.new_rows, moved)) == 0)
      continue;
    const ChildrenJoin join = join_children(change, child, key);
    now.execute(join.index);
    notes.add_all("n", *reason, fmt::format("{} WHERE {}", join.from, moved));
  }
}

void note_rebuilt_rows(const Plan& plan, const IdHolders& holders, const Change& change,
                       Notes& notes) {
  State& now = plan.states.now;
  std::optional<std::string> reason = later_rows_below(now, holders, change.source);
  for (const auto& child : now.children_of(change.source)) {
    if (!reason && passes_key_on(now, child)) reason = staying_rows_below(plan, holders, child);
  }
  if (!reason) return;
  for (const State::Child& child : now.children_of(change.source)) {
    const KeptRow kept = kept_row(plan, change, *child.link);
    now.execute(kept.index);
    notes.add_all("n", *reason, fmt::format("{} n WHERE NOT {}", change.new_rows, kept.condition));
  }
}

}  // namespace

MovedKeys::MovedKeys(const Plan& plan, const IdHolders& holders) {
  State& now = plan.states.now;
  for (const Change& change : plan.changes) {
    const std::string name = to_lower(change.source);
    const bool is_rebuilt =
        change.kind == Change::Kind::kDrop ||
        (change.kind == Change::Kind::kRows && holders.summary(name).is_unknown_in_write);
    if (is_rebuilt && !now.children_of(name).empty()) rebuilt_.insert(name);
    for (const Carrier& each : carriers_of(now, change)) {
      has_carriers_ |= holders.summary(name).is_refilled || !each.movable.empty();
    }
  }
}

void MovedKeys::note_conflicts(const Plan& plan, const IdHolders& holders, Notes& notes) const {
  for (const Change& change : plan.changes) {
    note_carried_keys(plan, holders, change, notes);
  }
  for (const std::string& name : rebuilt_) {
    if (const Change* change = plan.outgoing(name))
      note_rebuilt_rows(plan, holders, *change, notes);
  }
}

// The columns that both tables have must be equal. An id alone shows nothing.
KeptRow kept_row(const Plan& plan, const Change& change, const ForeignKey& link) {
  const Change* fill = plan.incoming(change.table.name);
  if (change.kind != Change::Kind::kDrop || fill == nullptr) return {};
  const std::optional<Key> key = change.table.parent_key(link);
  const std::optional<Key> old_key = fill->table.parent_key(link);
  if (!key || !old_key || !is_same_key(fill->table, *old_key, change.table, *key)) return {};
  Terms tests;
  bool needs_value = change.table.has_id_in_key_of(link) || fill->table.has_id_in_key_of(link);
  for (const std::size_t each : change.table.visible()) {
    const Column& column = change.table.columns[each];
    const std::optional<std::size_t> old = fill->table.find(column.name);
    if (!old || column.is_generated || fill->table.columns[*old].is_generated) continue;
    tests.push_back(fmt::format("o.c{} IS n.c{}", *old, each));
    needs_value &= std::ranges::count(key->columns, each) > 0;
  }
  if (needs_value) return {};
  return {
      fmt::format("coalesce((SELECT {} FROM {} o WHERE {}), 0)", conjunction(tests), fill->old_rows,
                  lookup(staged("o", old_key->columns), staged("n", key->columns), *old_key)),
      index_of_staged_rows(fill->old_rows, *old_key)};
}

}  // namespace rqlite::undo
