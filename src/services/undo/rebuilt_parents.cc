#include "services/undo/rebuilt_parents.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "common/base/text.h"
#include "services/undo/terms.h"

namespace rqlite::undo {

RebuiltParents::RebuiltParents(const Plan& plan, const IdHolders& holders) {
  for (const Change& change : plan.changes) {
    const std::string name = to_lower(change.source);
    const bool is_rebuilt =
        change.kind == Change::Kind::kDrop ||
        (change.kind == Change::Kind::kRows && holders.summary(name).is_unknown_in_write);
    Names descendants = is_rebuilt ? plan.states.now.descendants_of(name) : Names();
    if (!descendants.empty()) descendants_.emplace(name, std::move(descendants));
  }
}

void RebuiltParents::note_conflicts(const Plan& plan, const IdHolders& holders,
                                    Notes& notes) const {
  for (const auto& [name, descendants] : descendants_) {
    const Change* change = plan.outgoing(name);
    const auto written = std::ranges::find_if(descendants, [&holders](const std::string& each) {
      return holders.is_written_later(each);
    });
    if (change == nullptr || written == descendants.end()) continue;
    for (const State::Child& child : plan.states.now.children_of(name)) {
      const KeptRow kept = kept_row(plan, *change, *child.link);
      plan.states.now.execute(kept.index);
      notes.add_all("n", fmt::format("later rows of {} may refer to it", *written),
                    fmt::format("{} n WHERE NOT {}", change->new_rows, kept.condition));
    }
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
