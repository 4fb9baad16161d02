#include "services/undo/preview.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

#include "common/base/base64.h"
#include "services/undo/commit/transaction.h"
#include "services/undo/plan/full_text.h"
#include "services/undo/plan/trigger_text.h"
#include "services/undo/row_search.h"

namespace rqlite::undo {
namespace {

constexpr std::size_t kShownRowBytes = 8192;
constexpr std::size_t kShownValueBytes = 256;
constexpr std::int64_t kManyRows = 100'000;

// As in the result of a query.
Bytes value_json(const sqlite::ValueView& value, std::size_t bytes_max) {
  Bytes json;
  if (value.type == sqlite::ValueType::kNull) return "null";
  if (value.type == sqlite::ValueType::kInteger) return std::to_string(value.integer);
  if (value.type == sqlite::ValueType::kReal) {
    if (std::isinf(value.real)) return value.real > 0 ? "\"Inf\"" : "\"-Inf\"";
    append_json_real(json, value.real);
    return json;
  }
  const BytesView shown = value.bytes.substr(0, bytes_max);
  Bytes text = value.type == sqlite::ValueType::kBlob ? encode_base64(shown) : Bytes(shown);
  if (value.bytes.size() > bytes_max) text += fmt::format("... ({} bytes)", value.bytes.size());
  append_json_string(json, text);
  return json;
}

// The row of the change's table that has `key` in `state`; empty if there is none.
std::string row_json(State& state, const Change& change, Row key) {
  const Table* table = state.table(change.source);
  if (table == nullptr || !table->has_rows()) return "";
  const std::optional<Columns> by = table->find(change.table, change.key().columns);
  if (!by) return "";
  const Columns columns = table->visible();
  const std::string has_key =
      lookup(named("t", *table, *by), placeholders(by->size()), {*by, change.key().collations});
  Cursor row =
      state.query(fmt::format("SELECT {} FROM {} t WHERE {}", listed(named("t", *table, columns)),
                              in_main(table->name), has_key));
  if (!row.run(key)) return "";
  JsonMembers json;
  const std::size_t bytes_max = std::min(kShownValueBytes, kShownRowBytes / columns.size());
  for (std::size_t i = 0; i < columns.size(); i++) {
    json.add_json(table->columns[columns[i]].name, value_json(row.row()[i], bytes_max));
  }
  return json.to_json();
}

// The staged rows lack the columns that the write has left alone, so this reads the past again.
std::int64_t count_changed_since(const Plan& plan, const Rules& rules, const Change& change) {
  if (change.kind != Change::Kind::kRows || change.reverts == 0 || change.needs_whole_rows)
    return 0;
  const Key key = change.key();
  const Table& past = *plan.states.after.table(change.source);
  RowSearch then(plan.states.after, &past, past.identity());
  RowSearch now(plan.states.now, &change.table, key);
  Cursor reverted = plan.states.now.query(fmt::format(
      "SELECT {} FROM {} n WHERE id IN (SELECT id FROM {}) AND id NOT IN (SELECT id FROM {})",
      listed(staged("n", key.columns)), change.new_rows, change.old_rows, rules.conflicts()));
  std::int64_t count = 0;
  while (reverted.next()) {
    if (then.find(reverted.row()) && now.find(reverted.row()) && !now.has_row_of(then)) count++;
  }
  return count;
}

void add_rows(const Plan& plan, const Rules& rules, const Change& change, Report& report) {
  // The two changes of a replaced table follow each other.
  if (report.tables.empty() || report.tables.back().table != change.table.name) {
    report.tables.push_back({change.table.name});
  }
  Report::Rows& rows = report.tables.back();
  rows.restore += change.restores;
  rows.revert += change.reverts;
  rows.remove += change.removes;
  rows.changed_since += count_changed_since(plan, rules, change);
  Cursor each = plan.states.now.query(
      fmt::format("SELECT *, id IN (SELECT id FROM {}), id IN (SELECT id FROM {}) FROM {} WHERE {}",
                  change.old_rows, change.new_rows, rules.conflicts(), change.has_id("id")));
  while (each.next()) {
    const std::int64_t is_partial = each.integer(2);
    (each.integer(3) == 0 ? rows.remove : each.integer(4) == 0 ? rows.restore : rows.revert)--;
    rows.conflicts++;
    report.conflict_count++;
    rows.revert += is_partial;
    report.partial_count += is_partial;
    if (report.conflicts.size() == Report::kConflictsMax) continue;
    report.conflicts.push_back(describe_conflict(plan, change, each.integer(0), each.integer(1)));
    if (is_partial != 0) report.conflicts.back().reason += "; skip reverts its other columns";
  }
}

void warn_of_table(const Change& change, std::vector<std::string>& warnings) {
  const std::string& name = change.table.name;
  if (!change.added.empty() && change.restores > 0) {
    warnings.push_back(name + " has new columns. Restored rows get their default values.");
  }
  for (const Index& index : change.table.indexes) {
    if (!index.is_unique || index.is_plain || change.restores + change.reverts == 0) continue;
    warnings.push_back(
        fmt::format("The preview does not check the unique index {}. If a later row "
                    "has taken a value, the whole undo fails.",
                    index.name));
  }
}

void warn_of_indexes(const Plan& plan, std::vector<std::string>& warnings) {
  for (const std::string& name : plan.rebuilt_indexes) {
    warnings.push_back(
        fmt::format("The full-text index {} is rebuilt, while other writes wait.", name));
  }
  const std::vector<Object> triggers = index_triggers(plan);
  for (const std::string& name : plan.followed_indexes) {
    const auto updates = [&name](const Object& each) {
      return !TriggerText(each).only_for({name}).empty();
    };
    if (std::ranges::none_of(triggers, updates)) continue;
    warnings.push_back(fmt::format("Triggers also update the full-text index {}.", name));
  }
}

void add_warnings(const Plan& plan, Report& report) {
  std::vector<std::string>& warnings = report.warnings;
  std::int64_t rows = 0;
  for (const Change& change : plan.changes) {
    rows += change.rows();
    if (change.kind == Change::Kind::kRows) warn_of_table(change, warnings);
    if (!change.keeps_rows) continue;
    warnings.push_back("Later rows of " + change.source +
                       ", and rows whose key has changed, get the defaults of the restored "
                       "columns. copy= has all old values.");
  }
  if (report.partial_count > 0) {
    warnings.emplace_back(
        "skip reverts some rows in part, also values that a later write has stored again on "
        "purpose. whole_rows (--whole-rows) leaves these rows as they are.");
  }
  if (rows >= kManyRows) {
    warnings.push_back(
        fmt::format("The undo changes up to {} rows in one transaction. Other writes wait "
                    "for it, probably longer than for the write that it undoes.",
                    rows));
  }
  for (const Report::Rows& each : report.tables) {
    if (each.changed_since == 0) continue;
    warnings.push_back(fmt::format(
        "Later writes have changed other columns in {} of the reverted rows of {}. If they have "
        "stored a reverted value again on purpose, that is lost. whole_rows (--whole-rows) leaves "
        "these rows as they are.",
        each.changed_since, each.table));
  }
  warn_of_indexes(plan, warnings);
  bool has_triggers = false;
  for (const Object& each : plan.states.now.objects()) {
    if (!each.is_trigger() || plan.incoming(each.owner) == nullptr) continue;
    has_triggers = true;
    if (plan.states.after.has(each)) continue;
    warnings.push_back(
        fmt::format("The trigger {} is newer than the write. The undo runs only what it does to "
                    "full-text indexes.",
                    each.name));
  }
  if (has_triggers && (report.conflict_count > 0 || !plan.selection.tables.empty())) {
    warnings.emplace_back(
        "Triggers update only full-text indexes. After a partial undo, check the other data that "
        "they maintain.");
  }
  if (std::ranges::any_of(plan.skipped, [](const auto& each) {
        return each.conflict.key.starts_with("table ") && !each.conflict.before.empty();
      })) {
    warnings.emplace_back(
        "A whole table is in conflict. copy= restores its old rows under another name.");
  }
  if (rows == 0 && plan.skipped.empty() && !changes_more_than_rows(plan)) {
    warnings.emplace_back(plan.selection.tables.empty()
                              ? "The write changed nothing."
                              : "The write changed nothing in these tables.");
  }
}

}  // namespace

Conflict describe_conflict(const Plan& plan, const Change& change, std::int64_t id,
                           std::int64_t reason) {
  Conflict conflict{change.table.name, "", plan.reasons.at(static_cast<std::size_t>(reason))};
  const Columns columns = change.key().columns;
  Cursor key = plan.states.now.query(fmt::format(
      "SELECT {0} FROM {1} x WHERE id = {3} UNION ALL SELECT {0} FROM {2} x WHERE id = {3}",
      listed(staged("x", columns)), change.old_rows, change.new_rows, id));
  if (!key.next()) return conflict;
  Terms parts;
  Cursor literal =
      plan.states.now.query(fmt::format("SELECT substr(quote(?), 1, {})", kShownValueBytes));
  for (std::size_t i = 0; i < columns.size(); i++) {
    if (!literal.run(key.row().subspan(i, 1))) break;
    parts.push_back(change.table.columns[columns[i]].name + "=" + literal.text(0));
  }
  conflict.key = listed(parts);
  conflict.before = row_json(plan.states.before, change, key.row());
  conflict.after = row_json(plan.states.after, change, key.row());
  conflict.now = row_json(plan.states.now, change, key.row());
  return conflict;
}

Report preview(const Plan& plan, const Rules& rules) {
  Report report;
  report.conflict_count = plan.skipped_count();
  report.warnings = plan.warnings;
  for (const Plan::Skipped& each : plan.skipped) {
    if (report.conflicts.size() < Report::kConflictsMax) report.conflicts.push_back(each.conflict);
    if (each.rows > 0)
      report.tables.push_back({.table = each.conflict.table, .conflicts = each.rows});
  }
  for (const Step& step : plan.steps) {
    const char* action = step.before == nullptr  ? "drop"
                         : step.after == nullptr ? "create"
                                                 : "replace";
    report.schema.push_back({action, step.object().type, step.object().name});
  }
  for (const Change& change : plan.changes) {
    if (change.kind == Change::Kind::kCopy)
      report.schema.push_back({"copy", "table", change.table.name});
    if (change.rows() > 0) add_rows(plan, rules, change, report);
  }
  std::ranges::sort(report.tables, {}, &Report::Rows::table);
  add_warnings(plan, report);
  return report;
}

}  // namespace rqlite::undo
