#include "services/undo/plan/dropped_columns.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/sql/scanner.h"

namespace rqlite::undo {
namespace {

// Whether keys identify the rows, and later rows mean the same under the old definition.
bool keeps_keys(const States& states, const Change& drop, const Change& fill) {
  const Table& was = fill.table;
  const Table& is = drop.table;
  const auto keeps_parent = [&](const ForeignKey& link) {
    const ForeignKey* own = is.counterpart(was, link);
    return own != nullptr ? has_same_target(*own, link) : !is.find(was, link.columns);
  };
  const auto keeps_child = [&](const State::Child& child) {
    const auto old_key = was.parent_key(*child.link);
    const auto key = is.parent_key(*child.link);
    return old_key && key && is_same_key(was, *old_key, is, *key);
  };
  return !fill.is_keyless && !(is.has_only_ids() && fill.may_replace_rows) &&
         !was.is_any_generated(fill.values()) &&
         std::ranges::all_of(was.foreign_keys, keeps_parent) &&
         std::ranges::all_of(states.before.children_of(was.name), keeps_child) &&
         std::ranges::all_of(states.now.children_of(was.name), keeps_child);
}

// Whether a later row, under a new key or a reused id, would get NULL in a NOT NULL column.
bool lacks_default(const Plan& plan, const Change& drop, const Change& fill) {
  Cursor each =
      plan.states.before.query("PRAGMA main.table_info(" + sql::quoted_name(fill.source) + ")");
  while (each.next()) {
    if (each.integer(3) == 0 || !each.is_null(4) || drop.table.find(each.text(1))) continue;
    return plan.states.now.number(fmt::format(
               "SELECT (SELECT count(*) FROM {0}) > count(*) FROM {1} n CROSS JOIN {0} t ON {2} "
               "WHERE n.id NOT IN (SELECT id FROM {3} WHERE rule = 0)",
               in_main(drop.source), drop.new_rows, drop.finds_row(), plan.notes().name)) != 0;
  }
  return false;
}

bool merge_changes(Plan& plan, const Change& drop, Change& fill) {
  State& now = plan.states.now;
  const Key& key = fill.table.key;
  const Columns kept = drop.values();
  now.execute(index_of_staged_rows(fill.old_rows, key));
  const std::int64_t unchanged = now.number(fmt::format(
      "SELECT count(*) FROM {} n CROSS JOIN {} o ON {} AND {}", drop.new_rows, fill.old_rows,
      lookup(staged("o", key.columns), staged("n", drop.table.key.columns), key),
      identical(staged("o", *fill.table.find(drop.table, kept)), staged("n", kept), drop.table,
                kept)));
  if (unchanged != drop.removes || unchanged != fill.restores) return false;

  Terms values(fill.table.columns.size(), "NULL");
  for (const std::size_t each : fill.values()) {
    if (!drop.table.find(fill.table, {each})) fill.reverted.insert(each);
    if (fill.is_grouped(each) && !fill.reverted.contains(each))
      values[each] = staged("o", {each})[0];
  }
  now.execute(
      fmt::format("DELETE FROM {0} AS n WHERE NOT EXISTS (SELECT 1 FROM {1} t WHERE {2});"
                  "INSERT INTO {3} SELECT id, {4} FROM {0} o; DELETE FROM {5} WHERE {6} OR {7}",
                  fill.old_rows, in_main(fill.source), fill.finds_row(), fill.new_rows,
                  listed(values), plan.notes().name, drop.has_id("id"), fill.has_id("id")));
  fill.reverts = now.number("SELECT count(*) FROM " + fill.new_rows);
  fill.restores = 0;
  fill.may_replace_rows = fill.compares_whole_rows = fill.needs_whole_rows = false;
  fill.keeps_rows = true;
  return true;
}

}  // namespace

bool keep_later_rows(Plan& plan, const Rules& rules) {
  // The two changes of a replaced table follow each other.
  for (auto drop = plan.changes.begin(); plan.changes.end() - drop > 1; ++drop) {
    Change& fill = drop[1];
    if (drop->kind == Change::Kind::kDrop && plan.incoming(drop->source) == &fill &&
        fill.table.is_wider_than(drop->table) && keeps_keys(plan.states, *drop, fill) &&
        plan.states.now.number(fmt::format("SELECT {} AND {}", rules.allow_all_of(*drop),
                                           rules.allow_all_of(fill))) == 0 &&
        !lacks_default(plan, *drop, fill) && merge_changes(plan, *drop, fill)) {
      plan.changes.erase(drop);
      return true;
    }
  }
  return false;
}

}  // namespace rqlite::undo
