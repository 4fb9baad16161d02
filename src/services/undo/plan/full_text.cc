#include "services/undo/plan/full_text.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/base/text.h"
#include "common/sql/scanner.h"
#include "services/undo/plan/trigger_text.h"
#include "services/undo/terms.h"
#include "storage/sqlite/text/sql_writer.h"

namespace rqlite::undo {
namespace {

const Change* changed_rows_of(const Plan& plan, const std::string& table) {
  const Change* change = plan.incoming(table);
  return change != nullptr && change->kind == Change::Kind::kRows ? change : nullptr;
}

// Whether `sql` names the table, or a view that does. The name is in lower case.
bool reads(const State& state, std::string_view sql, const std::string& table, Names seen = {}) {
  return mentions(sql, table) || std::ranges::any_of(state.objects(), [&](const Object& each) {
           return each.type == "view" && mentions(sql, each.name) &&
                  seen.insert(each.owner).second && reads(state, each.sql, table, seen);
         });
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
         (!now.table(index.name)->has_rows() || !plan.written.all.contains(index.owner) ||
          std::ranges::all_of(triggers_of(after, index), remains));
}

// A change of the index's external content that no trigger passes on; null if there is none.
const Change* change_without_trigger(const Plan& plan, const Object& index) {
  State& now = plan.states.now;
  const std::string& content = now.table(index.name)->content;
  const std::vector<const Object*> triggers = triggers_of(now, index);
  for (const Change& change : plan.changes) {
    const std::string table = to_lower(change.table.name);
    const auto lacks = [&](std::int64_t rows, const char* event) {
      const auto fires = [&](const Object* each) {
        return each->owner == table && TriggerText(*each).event() == event;
      };
      return rows > 0 &&
             (change.kind != Change::Kind::kRows || std::ranges::none_of(triggers, fires));
    };
    if (!content.empty() && reads(now, sql::quoted_name(content), table) &&
        (lacks(change.restores, "insert") || lacks(change.reverts, "update") ||
         lacks(change.removes, "delete"))) {
      return &change;
    }
  }
  return nullptr;
}

// Whether an index with external content has the terms that a rebuild would give it. SQLite tells
// by building a temporary one, which looks for its content among the temporary tables.
bool equals_its_rebuild(State& state, const Object& index, const std::string& prefix) {
  const Table& table = *state.table(index.name);
  if (table.kind != Table::Kind::kExternalContent || state.owner(table.content) == nullptr) {
    return false;
  }
  const std::string content = in_main(table.content);
  sql::Scanner head(index.sql);
  for (int i = 0; i < 4; i++) head.next();  // CREATE VIRTUAL TABLE <name>
  const bool is_fts5 = table.module == "fts5";
  state.execute(fmt::format(
      "PRAGMA query_only = OFF; CREATE TEMP VIEW {1} AS SELECT *{2} FROM {3};"
      "CREATE VIRTUAL TABLE temp.{0}index {4}; INSERT INTO {0}index ({0}index) VALUES ('rebuild');"
      "CREATE VIRTUAL TABLE temp.{0}rebuilt USING {5}(temp, {0}index{6});"
      "CREATE VIRTUAL TABLE temp.{0}stored USING {5}(main, {7}{6})",
      prefix, sql::quoted_name(table.content),
      state.compiles("SELECT rowid FROM " + content) ? ", rowid AS rowid" : "", content,
      index.sql.substr(head.place()), is_fts5 ? "fts5vocab" : "fts4aux",
      is_fts5 ? ", instance" : "", sqlite::quoted_text(index.name)));
  bool is_equal = true;
  {
    Cursor rebuilt = state.query(fmt::format("SELECT * FROM {}rebuilt", prefix));
    Cursor stored = state.query(fmt::format("SELECT * FROM {}stored", prefix));
    while (is_equal && rebuilt.next()) {
      is_equal = stored.next() && std::ranges::equal(rebuilt.row(), stored.row(), is_identical);
    }
    is_equal = is_equal && !stored.next();
  }
  state.execute(fmt::format(
      "DROP TABLE {0}stored; DROP TABLE {0}rebuilt; DROP TABLE {0}index; DROP VIEW temp.{1}",
      prefix, sql::quoted_name(table.content)));
  return is_equal;
}

// The indexes with external content that the plan creates, as they were before the write.
std::vector<const Object*> created_indexes(const Plan& plan) {
  std::vector<const Object*> all;
  for (const Step& step : plan.steps) {
    if (step.before == nullptr || !step.before->is_table()) continue;
    const Table& table = *plan.states.before.table(step.before->name);
    if (table.kind == Table::Kind::kExternalContent && plan.final_owner(table.content) != nullptr) {
      all.push_back(step.before);
    }
  }
  return all;
}

void rebuild_or_skip(Plan& plan, const Object& index) {
  const auto& [before, after, now] = plan.states;
  // Later rows may be the first that it leaves out.
  if (equals_its_rebuild(now, index, plan.prefix) &&
      (!before.has(index) || equals_its_rebuild(before, index, plan.prefix))) {
    return plan.rebuilt_indexes.push_back(index.name);
  }
  plan.skipped.push_back(
      {{index.name, "index " + index.name,
        "its triggers cannot bring this full-text index up to date, and a rebuild could add text "
        "that it leaves out. After skip, update it yourself"}});
}

}  // namespace

Names plan_full_text(Plan& plan) {
  State& now = plan.states.now;
  for (const Object* index : created_indexes(plan)) {
    if (equals_its_rebuild(plan.states.before, *index, plan.prefix)) continue;
    now.attempt().note(invalid(fmt::format(
        "cannot create the full-text index {}: it held only a part of its content, and a rebuild "
        "would index all. Select the other tables with table=, and fill it yourself",
        index->name)));
  }
  Names handled;
  for (const Object& index : now.objects()) {
    if (!is_full_text(now, index) || plan.step("table", index.name) != nullptr) continue;
    const Table& table = *now.table(index.name);
    const bool is_external = table.kind == Table::Kind::kExternalContent;
    if (is_external && plan.final_owner(table.content) == nullptr) continue;
    if (can_follow_triggers(plan, index)) {
      plan.followed_indexes.insert(index.owner);
      if (const Change* missed = change_without_trigger(plan, index)) {
        plan.warnings.push_back(
            fmt::format("No trigger passes these changes of {} on to the full-text index {}. "
                        "Update the index yourself if they concern it.",
                        missed->table.name, index.name));
      }
    } else if (is_external) {
      rebuild_or_skip(plan, index);
    } else if (plan.states.after.has(index) && plan.selection.has(index.owner)) {
      continue;
    } else {
      plan.followed_indexes.insert(index.owner);
      plan.warnings.push_back(fmt::format(
          "The triggers of the full-text index {} may not reverse these changes. Check the index.",
          index.name));
    }
    handled.insert(index.owner);
  }
  return handled;
}

bool skip_indexes_of_conflicts(Plan& plan, const Rules& rules) {
  State& after = plan.states.after;
  const auto has_conflict = [&plan, &rules](const Object* trigger) {
    if (const Change* rows = plan.incoming(trigger->owner)) {
      return plan.states.now.number("SELECT " + rules.allow_all_of(*rows)) == 0;
    }
    return std::ranges::any_of(plan.skipped, [trigger](const Plan::Skipped& each) {
      return equal_ignoring_case(each.conflict.table, trigger->owner);
    });
  };
  for (auto change = plan.changes.begin(); change != plan.changes.end(); ++change) {
    const Object* index = after.owner(change->source);
    if (change->kind != Change::Kind::kRows || !is_full_text(after, *index) ||
        std::ranges::none_of(triggers_of(after, *index), has_conflict)) {
      continue;
    }
    plan.skipped.push_back({{index->name, "index " + index->name,
                             "its triggers cannot bring this full-text index up to date, and a "
                             "table that it indexes has conflicts. After skip, update it yourself"},
                            change->rows()});
    plan.drop(change);
    return true;
  }
  return false;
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

std::vector<std::string> indexes_to_rebuild(const Plan& plan) {
  std::vector<std::string> names = plan.rebuilt_indexes;
  for (const Object* each : created_indexes(plan)) names.push_back(each->name);
  return names;
}

}  // namespace rqlite::undo
