#include "services/undo/plan/full_text.h"

#include <algorithm>

#include "common/base/text.h"
#include "services/undo/plan/trigger_text.h"

namespace rqlite::undo {
namespace {

const Change* changed_rows_of(const Plan& plan, const std::string& table) {
  const Change* change = plan.incoming(table);
  return change != nullptr && change->kind == Change::Kind::kRows ? change : nullptr;
}

// Whether a trigger would read a table that the undo may have changed only in part.
bool depends_on_order(const Plan& plan, const Object& index) {
  for (const Object* each : triggers_of(plan.states.now, index)) {
    if (changed_rows_of(plan, each->owner) == nullptr) continue;
    const std::string text = TriggerText(*each).only_for({index.owner});
    for (const Change& change : plan.changes) {
      const std::string table = to_lower(change.table.name);
      if (table != each->owner && reads(plan.states.now, text, table)) return true;
    }
  }
  return false;
}

bool can_follow_triggers(const Plan& plan, const Object& index) {
  const auto& [before, after, now] = plan.states;
  // The rehearsal knows no index that a later write has created.
  if (!after.has(index)) return !depends_on_order(plan, index);
  const auto remains = [&plan](const Object* trigger) { return plan.states.now.has(*trigger); };
  return !plan.written.unreversed.contains(index.owner) &&
         (!plan.written.all.contains(index.owner) ||
          std::ranges::all_of(triggers_of(after, index), remains));
}

}  // namespace

Names plan_full_text(Plan& plan) {
  State& now = plan.states.now;
  Names handled;
  for (const Object& index : now.objects()) {
    if (!is_full_text(now, index) || plan.step("table", index.name) != nullptr) continue;
    if (can_follow_triggers(plan, index)) {
      plan.followed_indexes.insert(index.owner);
    } else if (now.table(index.name)->kind != Table::Kind::kExternalContent) {
      continue;
    }
    handled.insert(index.owner);
  }
  return handled;
}

bool reads(const State& state, std::string_view sql, const std::string& table, Names seen) {
  return mentions(sql, table) || std::ranges::any_of(state.objects(), [&](const Object& each) {
           return each.type == "view" && mentions(sql, each.name) &&
                  seen.insert(each.owner).second && reads(state, each.sql, table, seen);
         });
}

bool is_full_text(State& state, const Object& object) {
  return state.is_virtual(object) &&
         is_one_of(state.table(object.name)->module, {"fts3", "fts4", "fts5"});
}

std::vector<const Object*> triggers_of(const State& state, const Object& index) {
  std::vector<const Object*> all;
  for (const Object& each : state.objects()) {
    if (each.is_trigger() && !TriggerText(each).only_for({index.owner}).empty()) {
      all.push_back(&each);
    }
  }
  return all;
}

std::vector<Object> index_triggers(const Plan& plan) {
  std::vector<Object> all;
  for (Object each : plan.states.now.objects()) {
    if (!each.is_trigger() || changed_rows_of(plan, each.owner) == nullptr) continue;
    each.sql = TriggerText(each).only_for(plan.followed_indexes);
    if (!each.sql.empty()) all.push_back(std::move(each));
  }
  return all;
}

}  // namespace rqlite::undo
