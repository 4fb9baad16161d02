#include "services/undo/relatives.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <set>

namespace rqlite::undo {
namespace {

constexpr std::size_t kAncestorsMax = 256;

// `below`: the links on the way to `next`. A cycle is followed once.
void add_ancestors(const Plan& plan, const Ancestor& next, std::vector<const ForeignKey*> below,
                   std::vector<Ancestor>& to) {
  const ForeignKey& link = *next.link;
  const Table* parent = plan.states.now.table(link.parent);
  const std::optional<Key> key = parent != nullptr ? parent->parent_key(link) : std::nullopt;
  if (!key || plan.step("table", link.parent) != nullptr || std::ranges::count(below, &link) > 0) {
    return;
  }
  if (to.size() == kAncestorsMax) {
    return plan.states.now.attempt().note(
        invalid("too many chains of foreign keys lead through the keys of " + parent->name));
  }
  to.push_back(next);
  below.push_back(&link);
  const std::string alias = fmt::format("a{}", below.size());
  for (const ForeignKey* above : parent->links_fixed_by(*key)) {
    add_ancestors(
        plan, {above, next.with_row(alias, *parent, *key), named(alias, *parent, above->columns)},
        below, to);
  }
}

// Whether an index finds the children of a parent, and compares as the foreign key does.
bool has_index_for(const State::Child& child, const Table& parent, const Key& key) {
  bool is_found = false;
  for (std::size_t i = 0; i < key.columns.size(); i++) {
    const std::size_t column = child.link->columns[i];
    if (child.table->columns[column].affinity != parent.columns[key.columns[i]].affinity) {
      return false;
    }
    is_found |= std::ranges::any_of(child.table->indexes, [&](const Index& each) {
      return each.is_plain && each.key.columns.front() == column &&
             each.key.collations.front() == key.collations[i];
    });
  }
  return is_found;
}

}  // namespace

std::string Ancestor::with_row(const std::string& alias, const Table& table, const Key& key) const {
  return fmt::format("{} CROSS JOIN {} {} ON {}", from, in_main(table.name), alias,
                     lookup(named(alias, table, key.columns), values, key));
}

std::vector<Ancestor> ancestors_of(const Plan& plan, const Change& change, const ForeignKey& link) {
  std::vector<Ancestor> all;
  add_ancestors(plan, {&link, change.old_rows + " o", staged("o", link.columns)}, {}, all);
  return all;
}

std::optional<std::string> relies_on_parent(State& now, const Change& change,
                                            const ForeignKey& link) {
  std::set<std::size_t> columns(link.columns.begin(), link.columns.end());
  for (const State::Child& child : now.children_of(change.table.name)) {
    const std::optional<Key> key = change.table.parent_key(*child.link);
    if (!key || std::ranges::count(change.table.links_fixed_by(*key), &link) == 0) continue;
    columns.insert(key->columns.begin(), key->columns.end());
  }
  const Columns all(columns.begin(), columns.end());
  return change.may_bring(all) ? std::optional(change.brings(all)) : std::nullopt;
}

ChildrenJoin join_children(const Change& change, const State::Child& child, const Key& key) {
  const Terms parents = staged("n", key.columns);
  const Terms children = named("t", *child.table, child.link->columns);
  const std::string table = in_main(child.table->name);
  if (has_index_for(child, change.table, key)) {
    return {fmt::format("{} n CROSS JOIN {} t ON {}", change.new_rows, table,
                        lookup(children, parents, key))};
  }
  return {fmt::format("{} t CROSS JOIN {} n ON {}", table, change.new_rows,
                      lookup(parents, children, key)),
          index_of_staged_rows(change.new_rows, key)};
}

}  // namespace rqlite::undo
