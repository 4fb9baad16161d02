#include "services/undo/parents.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "common/sql/scanner.h"
#include "services/undo/reused_ids.h"
#include "services/undo/row_search.h"

namespace rqlite::undo {
namespace {

// The same foreign key in another state, where the parent may have another name. Null: none.
const ForeignKey* counterpart(State& state, const Table& child, const ForeignKey& link) {
  const Table* table = state.table(child.name);
  if (table == nullptr) return nullptr;
  const ForeignKey* found = nullptr;
  for (const ForeignKey& each : table->foreign_keys) {
    if (each.columns != table->find(child, link.columns)) continue;
    if (found == nullptr || each.parent == link.parent) found = &each;
  }
  return found;
}

void note_lost_parents_of(Plan& plan, const Change& change, const ForeignKey& link) {
  const auto& [before, after, now] = plan.states;
  const Table* parent = now.table(link.parent);
  if (parent == nullptr || plan.step("table", link.parent) != nullptr) return;
  const std::optional<Key> key = parent->parent_key(link);
  if (!key) return;
  const ForeignKey* old_link = counterpart(before, change.table, link);
  if (old_link == nullptr) old_link = &link;
  const ForeignKey* new_link = counterpart(after, change.table, link);
  if (old_link->parent == link.parent && refers_to_id(plan.states, link)) return;
  const bool is_restored = old_link->parent == link.parent && plan.incoming(link.parent) != nullptr;
  const bool may_be_deleted = !is_restored && plan.written.all.contains(old_link->parent);
  const bool may_move = !std::ranges::is_permutation(key->columns, parent->key.columns);
  if (!may_be_deleted && !may_move) return;

  RowSearch was(before, *old_link);
  RowSearch then(after, new_link != nullptr ? *new_link : *old_link);
  RowSearch is(now, link);
  const auto is_lost = [&](Row values) {
    if (!was.find(values)) return false;
    if (!then.find(values)) return may_be_deleted && !(is.find(values) && is.has_row_of(was));
    // If the write has moved the key, the plan moves it back.
    if (!may_move || (is_restored && !then.has_key_of(was))) return false;
    return is.find(values) && !is.has_key_of(was);
  };
  Cursor add = now.query(fmt::format(
      "INSERT OR IGNORE INTO {} VALUES (0, ?, {})", plan.notes().name,
      plan.reason(fmt::format("another row of {} has the key of its parent", parent->name))));
  Cursor rows =
      now.query(fmt::format("SELECT o.id, {} FROM {} o WHERE {}", listed(staged("o", link.columns)),
                            change.old_rows, change.brings(link.columns)));
  while (rows.next()) {
    if (is_lost(rows.row().subspan(1))) add.run(rows.row().first(1));
  }
}

// Finds the child with the values that Reference::breaches selects.
std::optional<RowSearch> child_search(State& state, const Rules::Reference& rule) {
  const Table* table = state.table(rule.child->name);
  if (table == nullptr) return std::nullopt;
  const Key& identity = rule.child_key;
  const std::optional<Columns> link = table->find(*rule.child, rule.link->columns);
  const std::optional<Columns> key = table->find(*rule.child, identity.columns);
  if (!link || !key) return std::nullopt;
  Terms tests;
  for (const std::string& each : named("t", *table, *link)) {
    tests.push_back(fmt::format("+{} = ? COLLATE binary", each));
  }
  const Terms names = named("t", *table, *key);
  for (std::size_t i = 0; i < names.size(); i++) {
    tests.push_back(
        fmt::format("{} IS ? COLLATE {}", names[i], sql::quoted_name(identity.collations[i])));
  }
  return std::optional<RowSearch>(std::in_place, state, *table, conjunction(tests));
}

template <typename Predicate>
bool exempt_if(const Plan& plan, const Rules::Reference& rule, Predicate is_exempt) {
  Cursor add = plan.states.now.query(
      fmt::format("INSERT OR IGNORE INTO {} VALUES ({}, ?, ?)", plan.notes().name, rule.number));
  bool has_any = false;
  for (Cursor each = plan.states.now.query(rule.breaches); each.next();) {
    if (!is_exempt(each.row().subspan(2))) continue;
    add.run(each.row().first(2));
    has_any = true;
  }
  return has_any;
}

}  // namespace

void note_lost_parents(Plan& plan) {
  for (const Change& change : plan.changes) {
    for (const ForeignKey& link : change.table.foreign_keys) {
      if (change.may_bring(link.columns)) note_lost_parents_of(plan, change, link);
    }
  }
}

bool note_exemptions(const Plan& plan, const Rules& rules) {
  bool has_any = false;
  for (const Rules::Reference& rule : rules.references()) {
    // A foreign key that was added later holds without exemptions.
    const ForeignKey* old_link = counterpart(plan.states.before, *rule.child, *rule.link);
    if (old_link == nullptr) continue;
    if (rule.is_about_parent) {
      std::optional<RowSearch> was = child_search(plan.states.before, rule);
      std::optional<RowSearch> then = child_search(plan.states.after, rule);
      std::optional<RowSearch> is = child_search(plan.states.now, rule);
      if (!was || !then || !is || old_link->parent != rule.link->parent) continue;
      // A child that has changed since may be a later row, which means the present parent.
      has_any |= exempt_if(plan, rule, [&](Row child) {
        return was->find(child) && then->find(child) && is->find(child) && is->has_row_of(*then);
      });
    } else {
      RowSearch was(plan.states.before, *old_link);
      has_any |= exempt_if(plan, rule, [&was](Row values) { return !was.find(values); });
    }
  }
  return has_any;
}

}  // namespace rqlite::undo
