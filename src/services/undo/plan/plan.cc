#include "services/undo/plan/plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/base/text.h"
#include "common/sql/scanner.h"
#include "services/undo/plan/full_text.h"
#include "services/undo/plan/schema_steps.h"

namespace rqlite::undo {
namespace {

std::string definition_json(const Object* object) {
  if (object == nullptr) return "";
  JsonMembers json;
  json.add("sql", object->sql);
  return json.to_json();
}

const Change* find_change(const Plan& plan, std::string_view table, Change::Kind or_kind) {
  const auto found = std::ranges::find_if(plan.changes, [&](const Change& each) {
    return (each.kind == Change::Kind::kRows || each.kind == or_kind) &&
           equal_ignoring_case(each.table.name, table);
  });
  return found == plan.changes.end() ? nullptr : &*found;
}

// The past cannot compute a generated column that was added later.
bool lacks_parents(const Table& now, const Table& past) {
  return std::ranges::any_of(now.foreign_keys, [&](const ForeignKey& link) {
    return std::ranges::any_of(link.columns, [&](std::size_t each) {
      return !past.find(now, {each}) && now.columns[each].is_generated;
    });
  });
}

// A name at another position may have gone to another column: if the table was not rebuilt, or if a
// new name of the same type has its place.
bool has_columns_of(const States& states, const Object& table) {
  const Table& now = *states.now.table(table.name);
  const Table& past = *states.after.table(table.name);
  const auto is_not_renamed = [&past](const Column& was, const Column& is) {
    return past.find(is.name) || !equal_ignoring_case(is.type, was.type);
  };
  return now.extends(past, states.now.find(table)->rowid > states.after.find(table)->rowid) &&
         std::equal(past.columns.begin(), past.columns.end(), now.columns.begin(), is_not_renamed);
}

// Whether a partial revert may violate a constraint that no rule checks.
bool has_tied_columns(const State& now, const Change& change) {
  const auto ties = [&change](std::string_view text, std::size_t at_least) {
    Columns used = change.table.visible();
    std::erase_if(used, [&](auto i) { return !mentions(text, change.table.columns[i].name); });
    return change.table.is_any_generated(used) ||
           (used.size() >= at_least && change.reverts_any(used));
  };
  sql::Scanner scanner(now.owner(change.source)->sql);
  for (auto token = scanner.next(); !token.empty(); token = scanner.next()) {
    if (!equal_ignoring_case(token, "check")) continue;
    const std::string_view open = scanner.next();
    for (int depth = 1; depth > 0 && !token.empty();) {
      token = scanner.next();
      depth += token == "(" ? 1 : token == ")" ? -1 : 0;
    }
    if (token.empty() || ties({open.begin(), token.end()}, 2)) return true;
  }
  return std::ranges::any_of(change.table.indexes, [&](const Index& each) {
    const Object* index = now.find("index", each.name);
    return each.is_unique && !each.is_plain && (index == nullptr || ties(index->sql, 1));
  });
}

}  // namespace

Plan::Plan(const States& of, std::string staging_prefix, Selection selected)
    : states(of), prefix(std::move(staging_prefix)), selection(std::move(selected)) {
  states.now.execute(fmt::format(
      "CREATE TEMP TABLE {} AS SELECT type, name, tbl_name, sql FROM main.sqlite_schema",
      seen_schema()));
}

void Plan::compare(WrittenTables written_tables, const std::string& copy_suffix) {
  written = std::move(written_tables);
  for (const std::string& name : selection.tables) {
    if (states.before.owner(name) != nullptr || states.after.owner(name) != nullptr) continue;
    states.now.attempt().note(invalid("there was no table " + name + " at the time of the write"));
  }
  states.now.execute(notes().create(true));
  steps = schema_steps(states, selection);
  for (Step& each : steps) each.conflict = conflict_of(each, *this);
  drop_conflicting_steps();
  for (const Step& each : steps) {
    if (!each.object().is_table()) continue;
    for (State* state : {&states.after, &states.before}) {
      const Table* table = state->table(each.object().name);
      if (table == nullptr || !has_rows(*table)) continue;
      const auto kind = state == &states.after ? Change::Kind::kDrop : Change::Kind::kFill;
      changes.push_back(stage(kind, *table, *table));
    }
  }
  std::vector<const Object*> indexes;
  for (const Object& each : states.before.objects()) {
    if (each.is_table() && written.all.contains(each.owner) && selection.has(each.owner) &&
        states.after.has(each)) {
      is_full_text(states.before, each) ? indexes.push_back(&each) : compare_rows(each);
    }
  }
  const Names handled = plan_full_text(*this);
  for (const Object* each : indexes) {
    if (!handled.contains(each->owner)) compare_rows(*each);
  }
  for (const std::string& name : selection.copies) copy(name, copy_suffix);
}

bool Plan::has_rows(const Table& table) const {
  if (table.kind != Table::Kind::kUnsupported) return table.has_rows();
  states.now.attempt().note(invalid(fmt::format(
      "cannot undo changes of the table {}: {}. Select the others with table=", table.name,
      table.why_unsupported)));
  return false;
}

Change Plan::stage(Change::Kind kind, Table table, const Table& source) {
  staged_++;
  Change change{.kind = kind,
                .table = std::move(table),
                .source = source.name,
                .old_rows = fmt::format("{}old{}", prefix, staged_),
                .new_rows = fmt::format("{}new{}", prefix, staged_),
                .first_id = last_id_ + 1};
  change.needs_whole_rows = selection.whole_rows && kind == Change::Kind::kRows;
  for (const std::size_t each : change.table.visible()) {
    if (!source.find(change.table, {each})) change.added.insert(each);
  }
  stage_difference(states, change, written);
  last_id_ = change.last_id;
  return change;
}

void Plan::compare_rows(const Object& object) {
  const Table& past = *states.after.table(object.name);
  if (!has_rows(past)) return;
  const Table* now = states.now.table(object.name);
  const bool fits = now != nullptr && has_columns_of(states, object) && !lacks_parents(*now, past);
  Change change = stage(Change::Kind::kRows, fits ? *now : past, past);
  if (change.rows() == 0) return;
  if (!fits || has_tied_columns(states.now, change)) change.separable = {};
  if (fits) return changes.push_back(std::move(change));
  skip({&object, &object, now == nullptr ? "the table is gone" : "its columns have changed"},
       change.rows());
}

void Plan::copy(const std::string& name, const std::string& suffix) {
  const Table* source = states.before.table(name);
  if (source == nullptr || !source->has_rows()) {
    return states.now.attempt().note(
        invalid(fmt::format("cannot copy {}: {}", name,
                            source == nullptr ? "there was no such table before the write"
                            : source->why_unsupported.empty() ? "it has no rows of its own"
                                                              : source->why_unsupported)));
  }
  // It has no constraints, so that it cannot conflict, and no cascade reaches it.
  Table table{.name = source->name + suffix,
              .columns = source->columns,
              .has_hidden_rowid = source->has_hidden_rowid,
              .key_is_rowid = source->key_is_rowid,
              .key = source->key};
  for (Column& each : table.columns) each.is_generated = false;
  if (states.now.owner(table.name) != nullptr || states.now.find("index", table.name) != nullptr) {
    return skipped.push_back({{table.name, "table " + table.name, "the name is taken"}});
  }
  changes.push_back(stage(Change::Kind::kCopy, std::move(table), *source));
}

bool Plan::is_migration() const {
  return std::ranges::any_of(steps, [](const Step& each) { return each.after != nullptr; });
}

void Plan::drop_conflicting_steps() {
  const bool is_one_unit = is_migration();
  const std::vector<Step> all = std::exchange(steps, {});
  std::vector<const Object*> failed;
  for (const Step& each : all) {
    if (each.conflict.empty()) continue;
    skip(each);
    failed.push_back(&each.object());
  }
  for (const Step& each : all) {
    if (!each.conflict.empty()) continue;
    const auto needed = std::ranges::find_if(failed, [&](const Object* other) {
      return is_one_unit || (other->is_owner() && other->owner == each.object().owner);
    });
    if (needed == failed.end()) {
      steps.push_back(each);
    } else {
      skip({each.before, each.after,
            fmt::format("it is undone only with the {} {}", (*needed)->type, (*needed)->name)});
    }
  }
  for (auto each = changes.begin(); each != changes.end();) {
    const bool has_step = each->kind == Change::Kind::kFill || each->kind == Change::Kind::kDrop;
    each = has_step && step("table", each->table.name) == nullptr ? drop(each) : std::next(each);
  }
}

std::vector<Change>::iterator Plan::drop(std::vector<Change>::iterator change) {
  states.now.execute(fmt::format("DELETE FROM {} WHERE {}", notes().name, change->has_id("id")));
  return changes.erase(change);
}

void Plan::skip(const Step& step, std::int64_t rows) {
  const Object& object = step.object();
  const Object* owner = (step.before != nullptr ? states.before : states.after).owner(object.owner);
  skipped.push_back({{owner != nullptr ? owner->name : "", object.type + " " + object.name,
                      step.conflict, definition_json(step.before), definition_json(step.after),
                      definition_json(states.now.find(object))},
                     rows});
}

std::int64_t Plan::skipped_count() const {
  std::int64_t count = 0;
  for (const Skipped& each : skipped) count += std::max<std::int64_t>(1, each.rows);
  return count;
}

bool Plan::leaves_out(const std::string& table) const {
  return (written.all.contains(table) && !selection.has(table)) ||
         written.by_others.contains(table) ||
         std::ranges::any_of(skipped, [&table](const Skipped& each) {
           return equal_ignoring_case(each.conflict.table, table);
         });
}

const Step* Plan::step(const std::string& type, std::string_view name) const {
  const auto found = std::ranges::find_if(steps, [&](const Step& each) {
    return each.object().type == type && equal_ignoring_case(each.object().name, name);
  });
  return found == steps.end() ? nullptr : &*found;
}

const Change* Plan::incoming(std::string_view table) const {
  return find_change(*this, table, Change::Kind::kFill);
}

const Change* Plan::outgoing(std::string_view table) const {
  return find_change(*this, table, Change::Kind::kDrop);
}

const Object* Plan::final_owner(std::string_view name) const {
  for (const char* type : {"table", "view"}) {
    const Step* own = step(type, name);
    const Object* object = own != nullptr ? own->before : states.now.find(type, name);
    if (object != nullptr) return object;
  }
  return nullptr;
}

const Table* Plan::final_table(std::string_view name) const {
  return (step("table", name) != nullptr ? states.before : states.now).table(name);
}

StagingTable Plan::notes() const {
  return {prefix + "notes",
          "(rule INTEGER, id INTEGER, detail, PRIMARY KEY (rule, id, detail)) WITHOUT ROWID"};
}

std::vector<StagingTable> Plan::staging_tables() const {
  std::vector<StagingTable> tables{notes()};
  for (const Change& change : changes) {
    for (StagingTable& each : change.staging_tables()) tables.push_back(std::move(each));
  }
  return tables;
}

std::int64_t Plan::reason(const std::string& text) {
  const std::int64_t number = std::ranges::find(reasons, text) - reasons.begin();
  if (number == std::ssize(reasons)) reasons.push_back(text);
  return number;
}

}  // namespace rqlite::undo
