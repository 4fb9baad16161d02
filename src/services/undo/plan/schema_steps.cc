#include "services/undo/plan/schema_steps.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>

namespace rqlite::undo {
namespace {

// For each table, the triggers that both states have, in the order of the first.
std::map<std::string, std::vector<std::string>> common_triggers(const State& state,
                                                                const State& other) {
  std::map<std::string, std::vector<std::string>> triggers;
  for (const Object& each : state.objects()) {
    if (each.is_trigger() && other.has(each)) triggers[each.owner].push_back(each.name);
  }
  return triggers;
}

bool is_name_taken(const Object& object, const Plan& plan) {
  const auto stays = [&](const char* type) {
    const Step* step = plan.step(type, object.name);
    return plan.states.now.find(type, object.name) != nullptr &&
           (step == nullptr || step->after == nullptr);
  };
  // Triggers have names of their own.
  return object.is_trigger() ? stays("trigger") : stays("table") || stays("view") || stays("index");
}

// Whether `user` may stop working if the step drops or replaces its table or view.
bool depends_on(const Object& user, const Step& step, State& now) {
  const std::string& name = step.after->owner;
  if (!user.is_table()) return user.type != "pragma" && mentions(user.sql, name);
  const Table& table = *now.table(user.name);
  if (!table.module.empty()) return mentions(user.sql, name);
  // The children of a replaced table are checked row by row.
  return step.before == nullptr &&
         std::ranges::count(table.foreign_keys, name, &ForeignKey::parent) > 0;
}

// The unique key that `object` declares for the columns that `link` refers to; null if there is
// none.
const Index* unique_key_of(const Object& object, State& state, const ForeignKey& link) {
  const Table* table = state.table(object.owner);
  const std::optional<Key> key = table != nullptr ? table->parent_key(link) : std::nullopt;
  if (!key || object.is_trigger()) return nullptr;
  const auto found = std::ranges::find_if(table->indexes, [&](const Index& each) {
    const Object* own = state.find("index", each.name);
    return (own != nullptr ? own->name == object.name : object.is_table()) &&
           each.makes_unique(key->columns);
  });
  return found != table->indexes.end() ? &*found : nullptr;
}

// A table whose later foreign key would lose the unique key of its parent; null if there is none.
const Table* child_that_needs(const Step& step, const Plan& plan) {
  const auto& [before, after, now] = plan.states;
  for (const State::Child& child : now.children_of(step.after->owner)) {
    const bool is_later = !before.has(*now.find("table", child.table->name)) &&
                          plan.step("table", child.table->name) == nullptr;
    const Index* used = is_later ? unique_key_of(*step.after, now, *child.link) : nullptr;
    if (used == nullptr) continue;
    const bool has_old = step.before != nullptr && step.before->owner == step.after->owner;
    const Index* old = has_old ? unique_key_of(*step.before, before, *child.link) : nullptr;
    if (old == nullptr || old->key.collations != used->key.collations) return child.table;
  }
  return nullptr;
}

// The undo of a rename gives the old name its old counter, which would give out later ids again.
bool loses_counter(const Step& step, const Plan& plan) {
  const Table* was = plan.states.before.table(step.after->name);
  const Table* is = plan.states.after.table(step.after->name);
  if (was != nullptr && is != nullptr && was->is_wider_than(*is)) return false;
  const auto counter_in = [&step](const State& state) {
    const auto found = state.sequences().find(step.after->name);
    return found != state.sequences().end() ? found->second : 0;
  };
  const auto may_be_old_name = [&](const Object& each) {
    return each.is_table() && each.name != step.after->name &&
           mentions(each.sql, "autoincrement") &&
           (plan.step("table", each.name) != nullptr || plan.written.all.contains(each.owner));
  };
  return counter_in(plan.states.now) != counter_in(plan.states.after) &&
         std::ranges::any_of(plan.states.before.objects(), may_be_old_name);
}

std::string conflict_of_drop(const Step& step, const Plan& plan) {
  State& now = plan.states.now;
  if (now.find(*step.after) == nullptr) return "it is gone";
  if (!now.has(*step.after)) return "it has changed again";
  if (const Table* child = child_that_needs(step, plan)) {
    return fmt::format("the table {} uses it", child->name);
  }
  if (!step.after->is_owner()) return "";
  if (loses_counter(step, plan)) return "later writes have moved its AUTOINCREMENT counter";
  for (const Object& each : now.objects()) {
    const bool is_as_before = plan.states.before.has(each) && plan.states.after.has(each);
    if (is_as_before || plan.step(each.type, each.name) != nullptr) continue;
    if (depends_on(each, step, now)) return fmt::format("the {} {} uses it", each.type, each.name);
  }
  return "";
}

// SQLite creates a trigger even if it uses columns or tables that are gone. All writes to its table
// would then fail.
std::string conflict_of_create(const Object& object, const Plan& plan) {
  if (object.type == "pragma") return "";
  if (is_name_taken(object, plan)) return "the name is taken";
  if (object.is_table()) return "";
  for (const Object& used : plan.states.before.objects()) {
    if (!used.is_owner()) continue;
    const Object* found = plan.final_owner(used.name);
    if ((found != nullptr && found->sql == used.sql) || !mentions(object.sql, used.name)) continue;
    if (found == nullptr || found->type != used.type) {
      return fmt::format("the {} {} is gone", used.type, used.name);
    }
    if (!used.is_table()) continue;
    for (const Column& column : plan.states.before.table(used.name)->columns) {
      if (plan.final_table(used.name)->find(column.name) || !mentions(object.sql, column.name))
        continue;
      return fmt::format("the column {}.{} is gone", used.name, column.name);
    }
  }
  return "";
}

}  // namespace

std::vector<Step> schema_steps(const States& states, const Selection& selection) {
  auto old_order = common_triggers(states.before, states.after);
  auto new_order = common_triggers(states.after, states.before);
  std::vector<Step> steps;
  for (const Object& each : states.before.objects()) {
    const bool has_moved = each.is_trigger() && old_order[each.owner] != new_order[each.owner];
    if (selection.has(each.owner) && (has_moved || !states.after.has(each))) {
      steps.push_back({&each, states.after.find(each)});
    }
  }
  for (const Object& each : states.after.objects()) {
    const Object* old = states.before.find(each);
    if (selection.has(each.owner) && (old == nullptr || !selection.has(old->owner))) {
      steps.push_back({nullptr, &each});
    }
  }
  return steps;
}

std::string conflict_of(const Step& step, const Plan& plan) {
  const std::string why = step.after != nullptr ? conflict_of_drop(step, plan) : "";
  return why.empty() && step.before != nullptr ? conflict_of_create(*step.before, plan) : why;
}

}  // namespace rqlite::undo
