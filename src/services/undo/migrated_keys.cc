#include "services/undo/migrated_keys.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "services/undo/terms.h"

namespace rqlite::undo {
namespace {

// Compares what one foreign key means in two schemas. Use it once.
class Meaning {
 public:
  Meaning(Hops& past, Hops& present) : past_(past), present_(present) {}

  // Whether `link` of `child` leads to the same key of the same table as one of `old_links` did in
  // `old_child`. The same must hold for the hops from there.
  bool is_kept(const Table& old_child, const std::vector<ForeignKey>& old_links, const Table& child,
               const ForeignKey& link) {
    if (!seen_.insert(&link).second) return true;
    if (!had_link(old_child, old_links, child, link)) return false;
    return std::ranges::all_of(present_.above(link), [&](const ForeignKey& hop) {
      const Table& old_parent = *past_.table(link.parent);
      const Table& parent = *present_.table(link.parent);
      return parent.has_added(std::ranges::max(hop.columns), old_parent) ||
             is_kept(old_parent, past_.above(link), parent, hop);
    });
  }

 private:
  // Columns that had no foreign key count as if they had this one.
  bool had_link(const Table& old_child, const std::vector<ForeignKey>& old_links,
                const Table& child, const ForeignKey& link) {
    bool had_other_link = false;
    for (const ForeignKey& old : old_links) {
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
    const Table* is = present_.table(link.parent);
    const std::optional<Key> old_key = was != nullptr ? was->parent_key(old_link) : std::nullopt;
    const std::optional<Key> key = is != nullptr ? is->parent_key(link) : std::nullopt;
    if (!key) return true;  // the rules see that the parent is missing
    return old_key && old_link.parent == link.parent && was->key_is_rowid == is->key_is_rowid &&
           is_same_key(*was, *old_key, *is, *key) && is_same_key(*was, was->key, *is, is->key);
  }

  Hops& past_;
  Hops& present_;
  std::set<const ForeignKey*> seen_;
};

// `after_undo`: the schema that the undo leaves.
void note_rows_of(const Plan& plan, Hops& after_undo, const Change& change, const ForeignKey& link,
                  Notes& notes) {
  const auto is_migrated = [&](State& past, Hops& present) {
    const Table& old = *past.table(change.source);
    return !Meaning(past.hops(), present).is_kept(old, old.foreign_keys, change.table, link);
  };
  const auto note = [&](const char* alias, const std::string& rows, const std::string& condition) {
    notes.add_all(alias, "a migration has changed how it refers to " + link.parent,
                  fmt::format("{} {} WHERE {} AND {}", rows, alias,
                              not_null(staged(alias, link.columns)), condition));
  };
  if (change.restores + change.reverts > 0 && is_migrated(plan.states.before, after_undo)) {
    // If the write is the migration, an equal key before and after it may belong to two parents.
    note("o", change.old_rows, change.is_in_key(link.columns) ? "1" : change.brings(link.columns));
  }
  const std::optional<std::string> relies = change.relies_on(link.columns);
  if (relies && is_migrated(plan.states.after, plan.states.now.hops()))
    note("n", change.new_rows, *relies);
}

}  // namespace

void note_migrated_keys(const Plan& plan, Notes& notes) {
  Hops after_undo([&plan](std::string_view name) { return plan.final_table(name); });
  for (const Change& change : plan.changes) {
    for (const ForeignKey& link : change.table.foreign_keys)
      note_rows_of(plan, after_undo, change, link, notes);
  }
}

}  // namespace rqlite::undo
