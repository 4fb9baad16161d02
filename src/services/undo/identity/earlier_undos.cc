#include "services/undo/identity/earlier_undos.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "common/base/text.h"
#include "services/history/entry.h"

namespace rqlite::undo {
namespace {

bool overlaps(const history::WriteRange& a, const history::WriteRange& b) {
  return a.first.before() < b.last.after() && b.first.before() < a.last.after();
}

}  // namespace

void EarlierUndos::add(const PastWrite& write) {
  if (!write.undoes) return;
  for (const std::string& table : history::tables_of(write.effect)) {
    undos_[to_lower(table)].push_back({write.id, *write.undoes});
  }
}

const EarlierUndos::Recorded* EarlierUndos::in_effect(const std::string& table,
                                                      const history::WriteRange& range) const {
  const auto found = undos_.find(to_lower(table));
  if (found == undos_.end()) return nullptr;
  std::vector<history::WriteRange> undone;
  for (const Recorded& each : std::views::reverse(found->second)) {
    const auto covers_it = [&each](const history::WriteRange& other) {
      return overlaps(other, {each.id, each.id});
    };
    if (std::ranges::any_of(undone, covers_it)) continue;
    if (overlaps(each.of, range)) return &each;
    undone.push_back(each.of);
  }
  return nullptr;
}

void EarlierUndos::note_conflicts(Plan& plan, const history::WriteRange& range) const {
  for (Change& change : plan.changes) {
    if (!concerns(change)) continue;
    const Recorded* const undo = in_effect(change.source, range);
    if (undo == nullptr) continue;
    change.is_realigned = true;  // it has no row left to match
    plan.warnings.push_back(fmt::format(
        "Write {} has undone this write before. {} has no primary key, so a second undo could "
        "duplicate its rows: they count as conflicts.",
        undo->id.to_string(), change.source));
    for (const std::string& rows : {change.old_rows, change.new_rows}) {
      plan.states.now.execute(fmt::format("INSERT OR IGNORE INTO {} SELECT 0, id, {} FROM {}",
                                          plan.notes().name,
                                          plan.reason("the write was undone before"), rows));
    }
  }
}

}  // namespace rqlite::undo
