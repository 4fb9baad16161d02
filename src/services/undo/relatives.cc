#include "services/undo/relatives.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <utility>

namespace rqlite::undo {
namespace {

// SQLite limits the terms of a compound SELECT.
constexpr std::size_t kStepsMax = 256;
// So many searches with a poor index take at most as long as so many scans.
constexpr std::int64_t kFewRows = 8;

// Null if the table or its key is missing, or the undo replaces it.
const Table* parent_of(const Plan& plan, const ForeignKey& link) {
  const Table* parent = plan.states.now.table(link.parent);
  const bool has_key = parent != nullptr && parent->parent_key(link);
  return has_key && plan.step("table", link.parent) == nullptr ? parent : nullptr;
}

// The foreign keys by which the parent of `link` passes its own parents on.
std::vector<const ForeignKey*> links_above(const Plan& plan, const ForeignKey& link) {
  const Table& parent = *parent_of(plan, link);
  const Key key = *parent.parent_key(link);
  // Without -fk, SQLite accepts a key that does not name one row.
  const auto is_unique = [&key](const Index& each) { return each.makes_unique(key.columns); };
  if (std::ranges::none_of(parent.indexes, is_unique)) return {};
  std::vector<const ForeignKey*> links = parent.links_fixed_by(key);
  std::erase_if(links, [&plan](const ForeignKey* each) { return !parent_of(plan, *each); });
  return links;
}

// Builds the recursive query that walks up from the staged rows. Rows decide how far it goes,
// because foreign keys can form cycles. Its columns are the staged row's id, the position of a
// foreign key in `links`, and the values of that key.
class Walk {
 public:
  Walk(const Plan& plan, const Ancestor& parent) {
    add_steps(plan, parent, "o.id", "1");
    // Each step may add a link.
    for (std::size_t i = 0; i < links.size() && !is_too_long(); i++) {
      add_steps(plan, {links[i], "w", values_of(*links[i])}, "w.id", fmt::format("w.link = {}", i));
    }
  }

  [[nodiscard]] bool is_too_long() const { return steps_.size() > kStepsMax; }

  [[nodiscard]] std::string query() const {
    std::size_t width = 0;
    for (const ForeignKey* each : links) width = std::max(width, each->columns.size());
    std::string text = "WITH RECURSIVE w (id, link";
    for (std::size_t i = 0; i < width; i++) text += fmt::format(", v{}", i);
    Terms selects;
    for (auto [values, from] : steps_) {
      values.resize(2 + width, "NULL");
      selects.push_back(fmt::format("SELECT {} FROM {}", listed(values), from));
    }
    return fmt::format("{}) AS ({}) SELECT * FROM w", text, fmt::join(selects, " UNION "));
  }

  static Terms values_of(const ForeignKey& link) {
    Terms values;
    for (std::size_t i = 0; i < link.columns.size(); i++) values.push_back(fmt::format("w.v{}", i));
    return values;
  }

  std::vector<const ForeignKey*> links;

 private:
  struct Select {
    Terms values;
    std::string from;
  };

  void add_steps(const Plan& plan, const Ancestor& below, const std::string& id,
                 const std::string& condition) {
    const Table& table = *parent_of(plan, *below.link);
    const std::string from = below.with_row("t", table, *table.parent_key(*below.link));
    for (const ForeignKey* above : links_above(plan, *below.link)) {
      if (std::ranges::count(links, above) == 0) links.push_back(above);
      Terms values{id, std::to_string(std::ranges::find(links, above) - links.begin())};
      // The columns of several tables share those of the query, so they must have no affinity.
      for (const std::string& each : named("t", table, above->columns)) {
        values.push_back(fmt::format("+{} COLLATE binary", each));
      }
      steps_.push_back({std::move(values), fmt::format("{} WHERE {}", from, condition)});
    }
  }

  std::vector<Select> steps_;
};

// Whether it is cheaper to search the children of each row than to read all children once. The
// index must compare as the foreign key does.
bool has_index_for(const State::Child& child, const Change& change, const Key& key) {
  const Columns& columns = child.link->columns;
  for (std::size_t i = 0; i < columns.size(); i++) {
    const Column& parent_column = change.table.columns[key.columns[i]];
    if (child.table->columns[columns[i]].affinity != parent_column.affinity) return false;
  }
  return std::ranges::any_of(child.table->indexes, [&](const Index& index) {
    std::set<std::size_t> searched;
    for (std::size_t i = 0; index.is_plain && i < index.key.columns.size(); i++) {
      const auto at = static_cast<std::size_t>(std::ranges::find(columns, index.key.columns[i]) -
                                               columns.begin());
      if (at == columns.size() || index.key.collations[i] != key.collations[at]) break;
      searched.insert(at);
    }
    // A part of the key, such as a tenant, may select most children.
    return !searched.empty() && (searched.size() == columns.size() || change.rows() <= kFewRows ||
                                 (index.is_unique && searched.size() == index.key.columns.size()));
  });
}

}  // namespace

std::string Ancestor::with_row(const std::string& alias, const Table& table, const Key& key) const {
  return fmt::format("{} CROSS JOIN {} {} ON {}", from, in_main(table.name), alias,
                     lookup(named(alias, table, key.columns), values, key));
}

std::vector<Ancestor> ancestors_of(const Plan& plan, const Change& change, const ForeignKey& link) {
  if (parent_of(plan, link) == nullptr) return {};
  std::vector<Ancestor> all{{&link, change.old_rows + " o", staged("o", link.columns)}};
  const Walk walk(plan, all.front());
  if (walk.is_too_long()) {
    plan.states.now.attempt().note(
        invalid("too many foreign keys lead through the keys of " + link.parent));
    return {};
  }
  for (std::size_t i = 0; i < walk.links.size(); i++) {
    all.push_back({walk.links[i],
                   fmt::format("({}) w CROSS JOIN {} o ON w.link = {} AND o.id = w.id",
                               walk.query(), change.old_rows, i),
                   Walk::values_of(*walk.links[i])});
  }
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
  if (has_index_for(child, change, key)) {
    return {fmt::format("{} n CROSS JOIN {} t ON {}", change.new_rows, table,
                        lookup(children, parents, key))};
  }
  return {fmt::format("{} t CROSS JOIN {} n ON {}", table, change.new_rows,
                      lookup(parents, children, key)),
          index_of_staged_rows(change.new_rows, key)};
}

}  // namespace rqlite::undo
