#include "services/undo/plan/rules.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <optional>
#include <utility>

#include "services/undo/identity/children.h"
#include "services/undo/identity/moved_keys.h"

namespace rqlite::undo {
namespace {

std::string lost_parent_in(const std::string& table) {
  return fmt::format("its parent in {} is missing or in conflict", table);
}

}  // namespace

Rules::Rules(Plan& plan)
    : plan_(plan), needs_(plan.prefix + "needs"), conflicts_(plan.prefix + "conflicts") {
  statements_ = {
      create_needs(),
      fmt::format("CREATE TEMP TABLE {} (id INTEGER PRIMARY KEY, reason, is_partial)", conflicts_)};
  for (const Change& change : plan.changes) {
    if (change.rows() == 0 || change.kind == Change::Kind::kCopy) continue;
    require_unchanged(change);
    for (const Index& index : change.table.indexes) {
      const bool stays = plan.step("index", index.name) == nullptr;
      if (index.is_unique && index.is_plain && stays) require_free(change, index.key);
    }
    for (const ForeignKey& link : change.table.foreign_keys) {
      require_parent(change, link);
      require_ancestors(change, link);
    }
    require_holders_of_ids(change);
    for (const State::Child& child : plan.states.now.children_of(change.table.name)) {
      require_no_child(change, child);
    }
  }
  add("0", "id", "detail", plan.notes().name + " WHERE rule = 0");
  statements_.push_back(fmt::format(
      "INSERT OR IGNORE INTO {} WITH RECURSIVE found (id, reason) AS (VALUES (0, 0) UNION "
      "SELECT x.id, x.reason FROM found CROSS JOIN {} x ON x.needed = found.id) "
      "SELECT *, 0 FROM found WHERE id > 0 AND typeof(id) = 'integer'",
      conflicts_, needs_));
  for (const Change& change : plan.changes) add_changed_values(change);
}

// `needed` and `id` are staged rows, or the keys of ancestors.h, which only pass a conflict on.
std::string Rules::create_needs() const {
  return fmt::format(
      "CREATE TEMP TABLE IF NOT EXISTS {} (needed INTEGER, id INTEGER, reason, "
      "PRIMARY KEY (needed, id)) WITHOUT ROWID",
      needs_);
}

Script Rules::add_conflicts(std::span<const std::int64_t> ids, std::int64_t reason) const {
  if (ids.empty()) return {};
  return {create_needs(),
          fmt::format("INSERT OR IGNORE INTO {} SELECT 0, column1, {} FROM (VALUES ({}))", needs_,
                      reason, fmt::join(ids, "), ("))};
}

std::string Rules::gives_way(std::string_view id) const {
  return fmt::format("EXISTS (SELECT 1 FROM {} x WHERE x.needed = {} AND x.reason IN ({}))", needs_,
                     id, listed(unique_reasons_));
}

std::string Rules::allow_all_of(const Change& change) const {
  const std::string test =
      fmt::format("NOT EXISTS (SELECT 1 FROM {} WHERE {})", conflicts_, change.has_id("id"));
  if (change.kind != Change::Kind::kDrop) return test;
  return fmt::format("{} AND (SELECT count(*) FROM {}) = {}", test, in_main(change.table.name),
                     change.removes);
}

Script Rules::drop_tables() const { return {"DROP TABLE " + needs_, "DROP TABLE " + conflicts_}; }

// OR IGNORE also leaves out the rows for which `needed` is NULL. Sorted rows insert much faster.
void Rules::add(const std::string& needed, std::string_view id, const std::string& reason,
                const std::string& rest) {
  statements_.push_back(fmt::format("INSERT OR IGNORE INTO {} SELECT {}, {}, {} FROM {}{}", needs_,
                                    needed, id, reason, rest,
                                    needed == "0" ? "" : " ORDER BY 1, 2"));
}

void Rules::add_index(const std::string& staging_table, const Key& key) {
  add_once(index_of_staged_rows(staging_table, key));
}

void Rules::add_once(const std::string& statement) {
  if (indexes_.insert(statement).second) statements_.push_back(statement);
}

std::string Rules::leaving(const Change* change, const Columns& columns) {
  if (change == nullptr || !change->may_take(columns)) return "NULL";
  const Key key = change->key();
  add_index(change->new_rows, key);
  return fmt::format("(SELECT n.id FROM {} n WHERE {} AND {} AND {})", change->new_rows,
                     lookup(staged("n", key.columns), named("t", change->table, key.columns), key),
                     change->takes(columns),
                     change->separable.contains(columns[0]) ? change->is_unchanged(columns) : "1");
}

void Rules::require_unchanged(const Change& change) {
  if (change.reverts + change.removes == 0 || change.keeps_rows) return;
  const Table& table = change.table;
  std::string test = change.is_unchanged(change.values());
  if (change.reverts > 0 && !change.needs_whole_rows) {
    Terms tests;
    auto units = change.groups;
    for (const std::size_t each : change.values()) units.insert({each});
    for (const Columns& each : units) {
      if (!change.reverts_any(each) || change.separable.contains(each[0])) continue;
      tests.push_back(fmt::format("({} OR {})", change.is_unchanged(each), change.keeps(each)));
    }
    test = fmt::format("coalesce((SELECT {} FROM {} o WHERE o.id = n.id), {})", conjunction(tests),
                       change.old_rows, change.removes > 0 ? test : "0");
  }
  const std::string is_gone = named("t", table, change.key().columns).front() + " IS NULL";
  const std::int64_t gone = plan_.reason("the row is gone");
  add("0", "n.id",
      fmt::format("CASE WHEN {} THEN {} ELSE {} END", is_gone, gone,
                  plan_.reason("a later write has changed the row")),
      fmt::format("{} n LEFT JOIN {} t ON {} WHERE {} OR NOT {}", change.new_rows,
                  in_main(table.name), change.finds_row(), is_gone, test));
}

void Rules::add_changed_values(const Change& change) {
  if (change.separable.empty()) return;
  Terms is_free;
  Terms stays;
  for (const std::size_t each : change.values()) {
    if (!change.reverted.contains(each)) continue;
    const std::string is_unchanged = change.is_unchanged({each});
    is_free.push_back(fmt::format("({} OR {})", change.keeps({each}), is_unchanged));
    stays.push_back(fmt::format("({} OR NOT {})", change.keeps({each}), is_unchanged));
  }
  statements_.push_back(fmt::format(
      "INSERT OR IGNORE INTO {} SELECT n.id, {}, NOT {} FROM {} n CROSS JOIN {} o ON o.id = n.id "
      "CROSS JOIN {} t ON {} WHERE NOT {}",
      conflicts_, plan_.reason("a later write has changed the row"), conjunction(stays),
      change.new_rows, change.old_rows, in_main(change.source), change.finds_row(),
      conjunction(is_free)));
}

void Rules::require_free(const Change& change, const Key& key) {
  if (change.kind != Change::Kind::kRows) return;
  if (!change.may_bring(key.columns)) return;
  const Table& table = change.table;
  Terms names;
  for (const std::size_t each : key.columns) names.push_back(table.columns[each].name);
  unique_reasons_.push_back(std::to_string(plan_.reason(
      key == table.key ? "a later row has this key" : "another row has its " + listed(names))));
  add(fmt::format("coalesce({}, 0)", leaving(&change, key.columns)), "o.id", unique_reasons_.back(),
      fmt::format("{} o CROSS JOIN {} t ON {} WHERE {}", change.old_rows, in_main(table.name),
                  lookup(named("t", table, key.columns), staged("o", key.columns), key),
                  change.brings(key.columns)));
}

void Rules::add_reference(Reference reference, const std::string& needed, const std::string& from,
                          const std::string& reason) {
  const char* id = reference.is_about_parent ? "n.id" : "o.id";
  std::string detail = "0";
  Terms values = staged("o", reference.link->columns);
  if (reference.is_about_parent) {
    values = named("t", *reference.child, reference.link->columns);
    for (const auto& each : named("t", *reference.child, reference.child->locator())) {
      // quote() ends at a NUL, and hex() hides the type.
      detail += fmt::format(" || typeof({0}) || hex({0})", each);
      values.push_back(each);
    }
  }
  reference.number = std::ssize(references_) + 1;
  reference.breaches =
      fmt::format("SELECT {}, {}, {} FROM {} AND {} = 0", id, detail, listed(values), from, needed);
  add(needed, id, std::to_string(plan_.reason(reason)),
      fmt::format("{} AND NOT EXISTS (SELECT 1 FROM {} x WHERE x.rule = {} AND x.id = {} AND "
                  "x.detail = {})",
                  from, plan_.notes().name, reference.number, id, detail));
  references_.push_back(std::move(reference));
}

// A child needs only its parent's key, unless all the values of that parent identify it.
void Rules::require_parent(const Change& change, const ForeignKey& link) {
  // The revert of a keyless row may be the return of another one with its rowid.
  const bool replaces = change.is_keyless && change.reverts > 0;
  if (!replaces && !change.may_bring(link.columns)) return;
  const Terms values = staged("o", link.columns);
  const Table* parent = plan_.final_table(link.parent);
  const std::optional<Key> key = parent != nullptr ? parent->parent_key(link) : std::nullopt;
  const Change* restored = key ? plan_.incoming(link.parent) : nullptr;
  std::string from = change.old_rows + " o";
  std::string cases;
  std::string own = "NULL";
  if (restored != nullptr && restored->restores + restored->reverts > 0) {
    add_index(restored->old_rows, *key);
    from += fmt::format(" LEFT JOIN {} p ON {}", restored->old_rows,
                        lookup(staged("p", key->columns), values, *key));
    if (restored->compares_whole_rows) own = "p.id";
    cases = restored->reverts == 0
                ? " WHEN p.id THEN p.id"
                : fmt::format(" WHEN (SELECT {} FROM {} o WHERE o.id = p.id) THEN p.id",
                              restored->brings(key->columns), restored->old_rows);
  }
  if (key && !plan_.replaces(link.parent)) {
    const Terms columns = named("t", *parent, key->columns);
    // SQLite demands a unique key only while it enforces foreign keys, so one row must stay.
    from += fmt::format(" LEFT JOIN {} t ON {} AND {} IS NULL", in_main(parent->name),
                        lookup(columns, values, *key), leaving(restored, key->columns));
    cases += fmt::format(" WHEN {} IS NOT NULL THEN {}", columns.front(), own);
  }
  add_reference({0, &change.table, &link, false, {}},
                cases.empty() ? "0" : "CASE" + cases + " ELSE 0 END",
                fmt::format("{} WHERE {} AND {}", from, not_null(values),
                            replaces ? "1" : change.brings(link.columns)),
                lost_parent_in(parent != nullptr ? parent->name : link.parent));
}

// A key may come through tables that the undo leaves alone. A row then still needs the one that the
// undo brings back under that key.
void Rules::require_holders_of_ids(const Change& change) {
  for (const IdColumn& id : id_columns_of(plan_.states, change.table)) {
    if (id.link == nullptr || id.is_direct()) continue;
    const std::optional<std::string> relies = relies_on_parent(plan_.states.now, change, *id.link);
    if (!relies) continue;
    require_holder_of_id(
        id, {id.link, change.old_rows + " o", *relies, staged("o", {id.column}), "o.id"});
  }
}

void Rules::require_ancestors(const Change& change, const ForeignKey& link) {
  State& now = plan_.states.now;
  const Ancestry ancestry = ancestry_of(plan_, change, link);
  bool needs_edges = false;
  for (const Ancestor& each : ancestry.ancestors) {
    const Table& table = *now.table(each.link->parent);
    const bool is_first = &each == ancestry.ancestors.data();
    bool has_rule = false;
    for (const IdColumn& id : ids_in_parent_key(plan_.states, *each.link)) {
      if (id.is_direct()) continue;
      has_rule |= require_holder_of_id(id, {each.link, each.with_row(now), each.condition,
                                            named("t", table, {id.column}), each.id});
    }
    // require_parent() has selected the same rows.
    if (is_first && change.may_bring(link.columns) && each.condition == change.brings(link.columns))
      continue;
    const Change* holders = plan_.incoming(table.name);
    const auto key = holders != nullptr ? holders->table.parent_key(*each.link) : std::nullopt;
    if (key) has_rule |= require_holder(*holders, *key, each);
    needs_edges |= has_rule && !is_first;
  }
  if (!needs_edges) return;
  add("above", "below", std::to_string(plan_.reason(lost_parent_in(now.table(link.parent)->name))),
      fmt::format("({})", ancestry.edges));
}

bool Rules::require_holder_of_id(const IdColumn& id, const Ancestor& rows) {
  const Change* holders = plan_.incoming(id.table);
  return holders != nullptr && holders->table.key_is_rowid &&
         require_holder(*holders, holders->table.key, rows);
}

bool Rules::require_holder(const Change& holders, const Key& key, const Ancestor& rows) {
  if (!holders.may_bring(key.columns)) return false;
  add_index(holders.old_rows, key);
  add("p.id", rows.id, std::to_string(plan_.reason(lost_parent_in(holders.table.name))),
      fmt::format("{} CROSS JOIN {} p ON {} WHERE {} AND (SELECT {} FROM {} o WHERE o.id = p.id)",
                  rows.from, holders.old_rows, lookup(staged("p", key.columns), rows.values, key),
                  rows.condition, holders.brings(key.columns), holders.old_rows));
  return true;
}

void Rules::require_no_child(const Change& change, const State::Child& child) {
  const std::optional<Key> key = change.table.parent_key(*child.link);
  if (!key || !change.may_take(key->columns)) return;
  if (plan_.replaces(child.table->name)) return;
  auto [from, index] = join_children(change, child, *key);
  if (!index.empty()) add_once(index);
  const KeptRow kept = kept_row(plan_, change, *child.link);
  if (!kept.index.empty()) add_once(kept.index);
  from += fmt::format(" WHERE {} AND NOT {}", change.takes(key->columns), kept.condition);
  const Change* const children_change = plan_.outgoing(child.table->name);
  const std::string own = leaving(children_change, child.link->columns);
  add_reference({0, child.table, child.link, true, {}}, fmt::format("coalesce({}, 0)", own), from,
                fmt::format("rows of {} refer to it", child.table->name));
}

}  // namespace rqlite::undo
