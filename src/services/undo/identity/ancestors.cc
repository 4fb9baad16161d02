#include "services/undo/identity/ancestors.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstddef>
#include <set>
#include <utility>

namespace rqlite::undo {
namespace {

// SQLite limits the terms of a compound SELECT.
constexpr std::size_t kHopsMax = 256;

// Null if the table or its key is missing, or the undo replaces it.
const Table* parent_of(const Plan& plan, const ForeignKey& link) {
  const Table* parent = plan.states.now.table(link.parent);
  const bool has_key = parent != nullptr && parent->parent_key(link);
  return has_key && !plan.replaces(link.parent) ? parent : nullptr;
}

// Builds the recursive query that walks up from the staged rows. Rows decide how far it goes,
// because foreign keys can form cycles. A row of `w` is an edge: the id of what is below, the
// position of a foreign key in `links_`, and the values of that key.
class Walk {
 public:
  // `prefix` begins the names of its keys.
  Walk(const Plan& plan, const Ancestor& first, std::string prefix)
      : plan_(plan), prefix_(std::move(prefix)) {
    add_hops(first);
    // Each hop may add a link.
    for (std::size_t i = 0; i < links_.size() && !is_too_long(); i++) add_hops(keys_in(i));
  }

  [[nodiscard]] bool is_too_long() const { return lacks_hops_ || selects_.size() > kHopsMax; }

  void add_to(Ancestry& ancestry) const {
    if (links_.empty()) return;
    const std::string with = definition();
    std::string cases;
    for (std::size_t i = 0; i < links_.size(); i++) {
      Ancestor keys = keys_in(i);
      keys.from =
          fmt::format("({} SELECT * FROM w WHERE {} GROUP BY {}) w", with, keys.condition, keys.id);
      ancestry.ancestors.push_back(std::move(keys));
      cases += fmt::format(" WHEN {} THEN {}", i, ancestry.ancestors.back().id);
    }
    ancestry.edges = fmt::format("{} SELECT CASE link{} END AS above, below FROM w", with, cases);
  }

 private:
  struct Select {
    Terms values;
    std::string from;
  };

  static Terms values(std::size_t count) {
    Terms terms;
    for (std::size_t i = 0; i < count; i++) terms.push_back(fmt::format("w.v{}", i));
    return terms;
  }

  [[nodiscard]] std::size_t width() const {
    std::size_t most = 0;
    for (const ForeignKey* each : links_) most = std::max(most, each->columns.size());
    return most;
  }

  [[nodiscard]] Ancestor keys_in(std::size_t link) const {
    Ancestor keys{links_[link], "w", fmt::format("w.link = {}", link),
                  values(links_[link]->columns.size()), fmt::format("'{} {}'", prefix_, link)};
    for (const std::string& each : keys.values) {
      keys.id += fmt::format(" || ' ' || typeof({0}) || hex({0})", each);
    }
    return keys;
  }

  void add_hops(const Ancestor& below) {
    const Table& table = *parent_of(plan_, *below.link);
    // Without -fk, SQLite accepts a key that does not name one row.
    if (!table.is_unique(table.parent_key(*below.link)->columns)) return;
    const Reach& reach = plan_.states.now.hops().above(*below.link);
    lacks_hops_ |= !reach.is_complete;
    for (const ForeignKey& hop : reach.hops) add_hop(below, hop);
    for (const ForeignKey& hop : reach.hops_to_origins) add_hop(below, hop);
  }

  void add_hop(const Ancestor& below, const ForeignKey& hop) {
    if (parent_of(plan_, hop) == nullptr) return;
    const auto known = std::ranges::find_if(
        links_, [&hop](const ForeignKey* each) { return has_same_target(*each, hop); });
    Terms terms{"+" + below.id, std::to_string(known - links_.begin())};
    if (known == links_.end()) links_.push_back(&hop);
    // The columns of several tables share those of the query, so they must have no affinity.
    for (const std::string& each : named("t", *parent_of(plan_, *below.link), hop.columns)) {
      terms.push_back(fmt::format("+{} COLLATE binary", each));
    }
    selects_.push_back(
        {std::move(terms),
         fmt::format("{} WHERE {}", below.with_row(plan_.states.now), below.condition)});
  }

  [[nodiscard]] std::string definition() const {
    std::string text = "WITH RECURSIVE w (below, link";
    for (std::size_t i = 0; i < width(); i++) text += fmt::format(", v{}", i);
    Terms selects;
    for (auto [terms, from] : selects_) {
      terms.resize(2 + width(), "NULL");
      selects.push_back(fmt::format("SELECT {} FROM {}", listed(terms), from));
    }
    return fmt::format("{}) AS ({})", text, fmt::join(selects, " UNION "));
  }

  const Plan& plan_;
  const std::string prefix_;
  std::vector<const ForeignKey*> links_;
  std::vector<Select> selects_;
  bool lacks_hops_ = false;
};

}  // namespace

std::string Ancestor::with_row(State& now) const {
  const Table& table = *now.table(link->parent);
  const Key key = *table.parent_key(*link);
  return fmt::format("{} CROSS JOIN {} t ON {}", from, in_main(table.name),
                     lookup(named("t", table, key.columns), values, key));
}

Ancestry ancestry_of(const Plan& plan, const Change& change, const ForeignKey& link) {
  // A reverted row is the same one only while the parents in its primary key are.
  const bool is_part_of_rows =
      change.reverts > 0 && overlap(link.columns, change.table.key.columns);
  const std::optional<std::string> relies =
      is_part_of_rows ? "1" : relies_on_parent(plan.states.now, change, link);
  if (!relies || parent_of(plan, link) == nullptr) return {};
  const Ancestor first{&link, change.old_rows + " o", *relies, staged("o", link.columns), "o.id"};
  const Walk walk(
      plan, first,
      fmt::format("key {} {}", change.first_id, &link - change.table.foreign_keys.data()));
  if (walk.is_too_long()) {
    plan.states.now.attempt().note(
        invalid("too many foreign keys lead through the keys of " + link.parent));
    return {};
  }
  Ancestry ancestry{{first}};
  walk.add_to(ancestry);
  return ancestry;
}

std::optional<std::string> relies_on_parent(State& now, const Change& change,
                                            const ForeignKey& link) {
  std::set<std::size_t> columns(link.columns.begin(), link.columns.end());
  for (const State::Child& child : now.children_of(change.table.name)) {
    const std::optional<Key> key = change.table.parent_key(*child.link);
    if (!key || !change.table.may_pass_on(link, *key)) continue;
    columns.insert(key->columns.begin(), key->columns.end());
  }
  const Columns all(columns.begin(), columns.end());
  return change.may_bring(all) ? std::optional(change.brings(all)) : std::nullopt;
}

}  // namespace rqlite::undo
