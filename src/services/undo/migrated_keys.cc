#include "services/undo/migrated_keys.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "services/undo/terms.h"

namespace rqlite::undo {
namespace {

// Compares what foreign keys mean in two schemas.
class Meaning {
 public:
  using TableOf = std::function<const Table*(std::string_view name)>;

  Meaning(State& past, TableOf present) : past_(past), present_(std::move(present)) {}

  // Whether `link` of `child` leads to the same key of the same table as it did in `old_child`. The
  // same must hold for the foreign keys that the parent may pass on.
  bool is_kept(const Table& old_child, const Table& child, const ForeignKey& link) {
    if (had_link(old_child, child, link) && keeps_links_above(link)) return true;
    seen_.clear();
    return false;
  }

 private:
  // Precondition: has_same_parent() holds for `link`.
  bool keeps_links_above(const ForeignKey& link) {
    const Table* parent = present_(link.parent);
    const std::optional<Key> key = parent != nullptr ? parent->parent_key(link) : std::nullopt;
    if (!key || !seen_.emplace(parent, key->columns).second) return true;
    const Table& old = *past_.table(link.parent);
    const std::set<std::size_t> fixed = parent->columns_fixed_by(*key);
    const auto is_fixed = [&fixed](std::size_t each) { return fixed.contains(each); };
    return std::ranges::all_of(parent->foreign_keys, [&](const ForeignKey& next) {
      if (!parent->may_pass_on(next, *key)) return true;
      if (const ForeignKey* was = predecessor(old, *parent, next, fixed)) {
        return has_same_parent(*was, next) && keeps_links_above(next);
      }
      if (replaces_link(old, *parent, next, fixed)) return false;
      // A key that the table has gained says nothing about the past, unless old keys fix all of it.
      return !std::ranges::all_of(next.columns, is_fixed) ||
             parent->has_added(std::ranges::max(next.columns), old) ||
             (has_same_parent(next, next) && keeps_links_above(next));
    });
  }

  // Whether both lead to the same table, with the same fixed columns in the same places. The other
  // columns pass nothing on, so their names may differ.
  static bool is_alike(const Table& old, const ForeignKey& was, const Table& table,
                       const ForeignKey& link, const std::set<std::size_t>& fixed) {
    if (was.parent != link.parent || was.columns.size() != link.columns.size()) return false;
    for (std::size_t i = 0; i < link.columns.size(); i++) {
      const std::optional<std::size_t> column = table.find(old.columns[was.columns[i]].name);
      const bool is_fixed = fixed.contains(link.columns[i]) || (column && fixed.contains(*column));
      if (is_fixed && column != link.columns[i]) return false;
    }
    return true;
  }

  // Null if the table has gained `link`.
  static const ForeignKey* predecessor(const Table& old, const Table& table, const ForeignKey& link,
                                       const std::set<std::size_t>& fixed) {
    const ForeignKey* found = nullptr;
    for (const ForeignKey& was : old.foreign_keys) {
      if (!is_alike(old, was, table, link, fixed)) continue;
      if (found == nullptr || was.parent_columns == link.parent_columns) found = &was;
    }
    return found;
  }

  // Whether the table has lost a foreign key that shared a fixed column with `link`.
  static bool replaces_link(const Table& old, const Table& table, const ForeignKey& link,
                            const std::set<std::size_t>& fixed) {
    return std::ranges::any_of(old.foreign_keys, [&](const ForeignKey& was) {
      const auto is_shared = [&](std::size_t each) {
        const std::optional<std::size_t> column = table.find(old.columns[each].name);
        return column && fixed.contains(*column) && overlap({*column}, link.columns);
      };
      const auto succeeds = [&](const ForeignKey& each) {
        return is_alike(old, was, table, each, fixed);
      };
      return std::ranges::any_of(was.columns, is_shared) &&
             std::ranges::none_of(table.foreign_keys, succeeds);
    });
  }

  // Columns that had no foreign key count as if they had this one.
  bool had_link(const Table& old_child, const Table& child, const ForeignKey& link) {
    bool had_other_link = false;
    for (const ForeignKey& old : old_child.foreign_keys) {
      if (child.find(old_child, old.columns) == link.columns && has_same_parent(old, link)) {
        return true;
      }
      had_other_link |= std::ranges::any_of(old.columns, [&](std::size_t each) {
        return overlap(child.find(old_child, {each}).value_or(Columns()), link.columns);
      });
    }
    return !had_other_link && has_same_parent(link, link);
  }

  bool has_same_parent(const ForeignKey& old_link, const ForeignKey& link) {
    const Table* was = past_.table(old_link.parent);
    const Table* is = present_(link.parent);
    const std::optional<Key> old_key = was != nullptr ? was->parent_key(old_link) : std::nullopt;
    const std::optional<Key> key = is != nullptr ? is->parent_key(link) : std::nullopt;
    if (!key) return true;  // the rules see that the parent is missing
    return old_key && old_link.parent == link.parent && was->key_is_rowid == is->key_is_rowid &&
           is_same_key(*was, *old_key, *is, *key) && is_same_key(*was, was->key, *is, is->key);
  }

  State& past_;
  const TableOf present_;
  std::set<std::pair<const Table*, Columns>> seen_;  // keys that are kept, or being compared
};

// `old_rows` compares the schemas before the write and after the undo; `new_rows` those after the
// write and now.
void note_rows_of(const Plan& plan, Meaning& old_rows, Meaning& new_rows, const Change& change,
                  const ForeignKey& link, Notes& notes) {
  const auto is_migrated = [&](State& past, Meaning& meaning) {
    return !meaning.is_kept(*past.table(change.source), change.table, link);
  };
  const auto note = [&](const char* alias, const std::string& rows, const std::string& condition) {
    notes.add_all(alias, "a migration has changed how it refers to " + link.parent,
                  fmt::format("{} {} WHERE {} AND {}", rows, alias,
                              not_null(staged(alias, link.columns)), condition));
  };
  if (change.restores + change.reverts > 0 && is_migrated(plan.states.before, old_rows)) {
    // If the write is the migration, an equal key before and after it may belong to two parents.
    note("o", change.old_rows, change.is_in_key(link.columns) ? "1" : change.brings(link.columns));
  }
  const std::optional<std::string> relies = change.relies_on(link.columns);
  if (relies && is_migrated(plan.states.after, new_rows)) note("n", change.new_rows, *relies);
}

}  // namespace

void note_migrated_keys(const Plan& plan, Notes& notes) {
  Meaning old_rows(plan.states.before,
                   [&plan](std::string_view name) { return plan.final_table(name); });
  Meaning new_rows(plan.states.after,
                   [&plan](std::string_view name) { return plan.states.now.table(name); });
  for (const Change& change : plan.changes) {
    for (const ForeignKey& link : change.table.foreign_keys)
      note_rows_of(plan, old_rows, new_rows, change, link, notes);
  }
}

}  // namespace rqlite::undo
