#include "services/undo/identity/parents.h"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <functional>
#include <optional>
#include <span>

#include "common/base/text.h"
#include "services/undo/identity/ancestors.h"
#include "services/undo/identity/id_columns.h"
#include "services/undo/identity/id_judge.h"
#include "services/undo/identity/old_children.h"
#include "services/undo/row_search.h"

namespace rqlite::undo {
namespace {

// `is_parent`: no row is between it and the staged ones.
void note_lost_ancestors(Plan& plan, IdHolders& holders, const Ancestor& ancestor, bool is_parent,
                         Notes& notes) {
  const auto& [before, after, now] = plan.states;
  const ForeignKey& link = *ancestor.link;
  const Table* parent = now.table(link.parent);
  const Key key = *parent->parent_key(link);
  const bool is_found_by_id = has_ids(now, link.parent) && parent->has_id_in_key_of(link);
  const bool is_restored = plan.incoming(link.parent) != nullptr;
  const bool may_be_deleted =
      !is_found_by_id && !is_restored && plan.written.all.contains(link.parent);
  const bool may_move =
      !is_found_by_id && !std::ranges::is_permutation(key.columns, parent->key.columns);
  const std::vector<IdColumn> ids = ids_in_parent_key(plan.states, link);
  if (!may_be_deleted && !may_move && ids.empty()) return;

  RowSearch was(before, link, now, plan.prefix + "before");
  RowSearch then(after, link, now, plan.prefix + "after");
  RowSearch is(now, link, now, plan.prefix + "now");
  std::deque<IdJudge> judges;
  for (const IdColumn& id : ids) judges.emplace_back(plan, holders, id);
  using Objection = std::optional<std::string>;
  // Precondition: `is` has found a row with the key of the old parent.
  const auto judge_ids = [&]() -> Objection {
    for (std::size_t i = 0; i < ids.size(); i++) {
      // Then its keys do not fix that column, and it has simply got another parent.
      if (was.has_value_of(is, ids[i].column) == false) continue;
      if (Objection reason = judges[i].objection_to(is.value(ids[i].column))) return reason;
    }
    return std::nullopt;
  };
  const Objection other = other_parent_in(parent->name);
  const auto objection_to = [&](Row values) -> Objection {
    // Without -fk, a key can name several rows, and nothing shows which of them a child means.
    const bool is_ambiguous = may_move && (was.finds_several(values) || is.finds_several(values));
    if (is_ambiguous && is.hash_of_all(values) != (is_restored ? then : was).hash_of_all(values))
      return other;
    if (!was.find(values) || (!is_parent && !is.find(values))) return std::nullopt;
    if (!then.find(values)) {
      if (!may_be_deleted) return std::nullopt;
      return is.find(values) && is.has_row_of(was) ? judge_ids() : other;
    }
    if (!is.find(values)) return std::nullopt;
    // If the write has moved the key, the plan moves it back.
    if (may_move && is_restored && !then.has_key_of(was)) return std::nullopt;
    if (!may_move || is.has_key_of(was)) return judge_ids();
    return is_ambiguous ? std::nullopt : other;
  };
  Cursor rows = now.query(fmt::format("SELECT {}, {} FROM {} WHERE {}", ancestor.id,
                                      listed(ancestor.values), ancestor.from, ancestor.condition));
  while (rows.next()) {
    if (const Objection reason = objection_to(rows.row().subspan(1))) {
      notes.add(rows.row()[0], *reason);
    }
  }
}

void note_lost_ancestry(Plan& plan, IdHolders& holders, const Ancestry& ancestry, Notes& notes) {
  if (ancestry.ancestors.empty()) return;
  note_lost_ancestors(plan, holders, ancestry.ancestors.front(), /*is_parent=*/true, notes);
  if (ancestry.edges.empty()) return;
  const std::string table = plan.prefix + "keys";
  plan.states.now.execute(fmt::format("CREATE TEMP TABLE IF NOT EXISTS {0} {1}; DELETE FROM {0}",
                                      table, plan.notes().definition));
  Notes keys(plan, table);
  for (const Ancestor& each : std::span(ancestry.ancestors).subspan(1)) {
    note_lost_ancestors(plan, holders, each, /*is_parent=*/false, keys);
  }
  if (!keys.is_unused()) notes.add_below(keys, ancestry.edges);
}

// Calls `visit` with the id and the detail of each breach, and with whether it is exempt.
void judge_breaches(const Plan& plan, IdHolders& holders, const Rules::Reference& rule,
                    const std::function<void(Row, bool)>& visit) {
  // A foreign key that was added later holds without exemptions.
  const Table* old_child = plan.states.before.table(rule.child->name);
  const ForeignKey* old_link =
      old_child != nullptr ? old_child->counterpart(*rule.child, *rule.link) : nullptr;
  if (old_link == nullptr) return;
  const auto judge = [&](const std::function<bool(Row)>& is_exempt) {
    for (Cursor each = plan.states.now.query(rule.breaches); each.next();) {
      visit(each.row().first(2), is_exempt(each.row().subspan(2)));
    }
  };
  if (!rule.is_about_parent) {
    RowSearch was(plan.states.before, *old_link);
    return judge([&was](Row values) { return !was.find(values); });
  }
  // If the undo leaves out their table, it cannot tell which children the write has replaced.
  if (plan.leaves_out(to_lower(rule.child->name))) return;
  const Change* change = plan.outgoing(rule.child->name);
  const bool is_keyless = change != nullptr && change->is_keyless;
  RowSearch was = search_child(plan.states.before, {rule.child, rule.link}, is_keyless);
  OldChildren old(plan.states, holders, {rule.child, rule.link}, is_keyless);
  judge([&](Row child) { return was.find(child) && old.has(child); });
}

}  // namespace

void note_lost_parents(Plan& plan, IdHolders& holders, Notes& notes) {
  for (const Change& change : plan.changes) {
    for (const ForeignKey& link : change.table.foreign_keys) {
      note_lost_ancestry(plan, holders, ancestry_of(plan, change, link), notes);
    }
  }
}

bool note_exemptions(const Plan& plan, IdHolders& holders, const Rules& rules) {
  bool has_any = false;
  for (const Rules::Reference& rule : rules.references()) {
    Cursor add = plan.states.now.query(
        fmt::format("INSERT OR IGNORE INTO {} VALUES ({}, ?, ?)", plan.notes().name, rule.number));
    judge_breaches(plan, holders, rule, [&](Row breach, bool is_exempt) {
      if (is_exempt) add.run(breach);
      has_any |= is_exempt;
    });
  }
  return has_any;
}

void note_lapsed_exemptions(const Plan& plan, IdHolders& holders, const Rules& rules,
                            const std::string& notes) {
  State& now = plan.states.now;
  for (const Rules::Reference& rule : rules.references()) {
    const std::string of_rule =
        fmt::format("FROM {} WHERE rule = {}", plan.notes().name, rule.number);
    if (!rule.is_about_parent || now.number("SELECT 1 " + of_rule) == 0) continue;
    Cursor add = now.query(fmt::format(
        "INSERT OR IGNORE INTO {} SELECT 0, id, 0 {} AND id = ? AND detail = ?", notes, of_rule));
    judge_breaches(plan, holders, rule, [&add](Row breach, bool is_exempt) {
      if (!is_exempt) add.run(breach);
    });
  }
}

}  // namespace rqlite::undo
