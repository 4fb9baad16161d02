#include "services/undo/identity/migrated_keys.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "services/undo/terms.h"

namespace rqlite::undo {
namespace {

// Compares what foreign keys mean in two schemas.
class Meaning {
 public:
  Meaning(Hops& past, Hops& present) : past_(past), present_(present) {}

  // Whether `link` of `child` leads to the same key of the same table as it did in `old_child`. The
  // same must hold for what that key and the parent's primary key lead to.
  bool is_kept(const Table& old_child, const Table& child, const ForeignKey& link) {
    if (had_link(old_child, child, link) && keeps_reach(link)) return true;
    seen_.clear();
    return false;
  }

 private:
  // Precondition: has_same_parent() holds for `link`.
  bool keeps_reach(const ForeignKey& link) {
    const Reach& reach = present_.above(link);
    if (reach.is_complete && reach.stops.empty()) return true;
    if (!seen_.insert(&reach).second) return true;
    const Table& old = *past_.table(link.parent);
    const Table& parent = *present_.table(link.parent);
    const Reach& old_reach = past_.above(link);
    const auto keeps_table = [this](const Reach::Stop& each) { return keeps_keys_of(*each.link); };
    const auto keeps_hop = [&](const ForeignKey& hop) {
      return parent.has_added(std::ranges::max(hop.columns), old) ||
             (has_same_parent(hop, hop) && keeps_reach(hop));
    };
    const auto keeps_origin = [&](const ForeignKey& hop) {
      const Table* was = past_.table(hop.parent);
      const std::optional<Key> key = was != nullptr ? was->parent_key(hop) : std::nullopt;
      // Only an index shows how the columns compare, and it may be newer than the write.
      return key && (!was->is_unique(key->columns) || has_same_parent(hop, hop)) &&
             keeps_reach(hop);
    };
    const auto is_replaced = [&](const ForeignKey& was) {
      const std::optional<Columns> columns = parent.find(old, was.columns);
      const auto is_same = [&](const ForeignKey& hop) {
        return has_same_target(was, hop) && hop.columns == columns;
      };
      return columns && std::ranges::none_of(reach.hops, is_same) &&
             std::ranges::none_of(reach.hops_to_origins, is_same) &&
             std::ranges::any_of(reach.stops, [&](const Reach::Stop& stop) {
               return overlap({stop.source}, *columns) && !had_stop(old, old_reach, parent, stop);
             });
    };
    return reach.is_complete && old_reach.is_complete &&
           std::ranges::all_of(reach.stops, keeps_table) &&
           std::ranges::none_of(old_reach.hops, is_replaced) &&
           std::ranges::none_of(old_reach.hops_to_origins, is_replaced) &&
           std::ranges::all_of(reach.hops, keeps_hop) &&
           std::ranges::all_of(reach.hops_to_origins, keeps_origin);
  }

  static bool had_stop(const Table& old, const Reach& old_reach, const Table& table,
                       const Reach::Stop& stop) {
    return std::ranges::any_of(old_reach.stops, [&](const Reach::Stop& was) {
      return was.link->parent == stop.link->parent && was.column == stop.column &&
             table.find(old.columns[was.source].name) == stop.source;
    });
  }

  // For a table on the way. It and the columns of `link` may be newer than the write.
  bool keeps_keys_of(const ForeignKey& link) {
    const Table* was = past_.table(link.parent);
    if (was == nullptr) return true;
    if (was->parent_key(link)) return has_same_parent(link, link);
    return has_same_primary_key(*was, *present_.table(link.parent));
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
    const Table* is = present_.table(link.parent);
    const std::optional<Key> old_key = was != nullptr ? was->parent_key(old_link) : std::nullopt;
    const std::optional<Key> key = is != nullptr ? is->parent_key(link) : std::nullopt;
    if (!key) return true;  // the rules see that the parent is missing
    return old_key && old_link.parent == link.parent && is_same_key(*was, *old_key, *is, *key) &&
           has_same_primary_key(*was, *is);
  }

  Hops& past_;
  Hops& present_;
  std::set<const Reach*> seen_;  // those that are kept, or being compared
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
  Hops after_undo([&plan](std::string_view name) { return plan.final_table(name); });
  Meaning old_rows(plan.states.before.hops(), after_undo);
  Meaning new_rows(plan.states.after.hops(), plan.states.now.hops());
  for (const Change& change : plan.changes) {
    for (const ForeignKey& link : change.table.foreign_keys)
      note_rows_of(plan, old_rows, new_rows, change, link, notes);
  }
}

}  // namespace rqlite::undo
