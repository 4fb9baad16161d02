#include "services/undo/migrated_keys.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/base/text.h"
#include "services/undo/id_columns.h"
#include "services/undo/row_search.h"
#include "services/undo/terms.h"

namespace rqlite::undo {
namespace {

bool is_same_key(const Table& was, const Key& old_key, const Table& is, const Key& key) {
  const auto is_same_column = [&](std::size_t old_column, std::size_t column) {
    return equal_ignoring_case(was.columns[old_column].name, is.columns[column].name) &&
           was.columns[old_column].affinity == is.columns[column].affinity;
  };
  return old_key.collations == key.collations &&
         std::ranges::equal(old_key.columns, key.columns, is_same_column);
}

// What one foreign key means in a past state and in the present: its parent, and in turn the
// parents that the key of that one refers to.
class Ancestry {
 public:
  using Objection = std::optional<std::string>;

  // `link` belongs to `change`. All must outlive it. Only a table that stays has its present
  // definition in the change.
  Ancestry(const Plan& plan, State& past, const Change& change, const ForeignKey& link)
      : plan_(plan),
        past_(past),
        first_(add(change.kind == Change::Kind::kRows ? past.table(change.source) : nullptr,
                   change.table, link)) {}

  [[nodiscard]] bool is_migrated() const {
    return std::ranges::any_of(parents_, [](const auto& each) { return each.second.is_migrated; });
  }

  void add_past_tables(Names& to) const {
    for (const auto& [links, parent] : parents_) to.insert(links.first->parent);
  }

  // The reason for a conflict, unless `values` mean the same rows in both states.
  Objection objection_to(Row values, IdHolders& holders) {
    return first_ != nullptr ? objection_to(*first_, values, holders) : std::nullopt;
  }

 private:
  struct Parent {
    Parent(State& past, const ForeignKey& old_link, State& now, const ForeignKey& link)
        : old_table(past.table(old_link.parent)),
          table(*now.table(link.parent)),
          was(past, old_link),
          is(now, link) {}

    const Table* const old_table;  // null: there was none
    const Table& table;
    RowSearch was;
    RowSearch is;
    bool is_migrated = true;
    bool holds_ids = false;  // the child's values do, through any number of foreign keys
    bool is_busy = false;    // ends a cycle of foreign keys
    std::vector<std::pair<const ForeignKey*, Parent*>> parents;
  };

  // Null if the rules decide alone: there is no parent, or the undo replaces all of its table.
  Parent* add(const Table* old_child, const Table& child, const ForeignKey& link) {
    State& now = plan_.states.now;
    const Table* table = now.table(link.parent);
    const std::optional<Key> key = table != nullptr ? table->parent_key(link) : std::nullopt;
    if (!key || plan_.step("table", link.parent) != nullptr) return nullptr;
    const ForeignKey* found = old_child != nullptr ? old_child->counterpart(child, link) : nullptr;
    const ForeignKey& old_link = found != nullptr ? *found : link;
    const auto [at, is_new] = parents_.try_emplace({&old_link, &link}, past_, old_link, now, link);
    Parent& parent = at->second;
    if (!is_new) return &parent;

    if (const Table* old = parent.old_table; old != nullptr && old_link.parent == link.parent) {
      const std::optional<Key> old_key = old->parent_key(old_link);
      parent.is_migrated = !old_key || !is_same_key(*old, *old_key, *table, *key) ||
                           !is_same_key(*old, old->key, *table, table->key) ||
                           old->key_is_rowid != table->key_is_rowid;
    }
    parent.holds_ids = table->has_id_in_key_of(link);
    const auto identifies = [&](std::size_t column) {
      return std::ranges::count(key->columns, column) > 0 ||
             std::ranges::count(table->key.columns, column) > 0;
    };
    for (const ForeignKey& next : table->foreign_keys) {
      if (std::ranges::none_of(next.columns, identifies)) continue;
      if (Parent* above = add(parent.old_table, *table, next)) {
        parent.parents.emplace_back(&next, above);
        parent.holds_ids |= above->holds_ids;
      }
    }
    return &parent;
  }

  Objection objection_to(Parent& parent, Row values, IdHolders& holders) {
    // The rules see that a parent is missing.
    if (parent.is_busy || !parent.is.find(values)) return std::nullopt;
    const std::string& name = parent.table.name;
    if (!parent.was.find(values)) {
      return parent.holds_ids ? Objection(doubtful_parent_in(name)) : std::nullopt;
    }
    if (has_other_holder(parent, holders)) return other_parent_in(name);
    const bool key_suffices = !parent.is_migrated && !parent.table.key_is_rowid;
    if (!(key_suffices ? parent.is.has_key_of(parent.was) : parent.is.has_row_of(parent.was))) {
      return doubtful_parent_in(name);
    }
    Objection objection;
    parent.is_busy = true;
    for (const auto& [link, above] : parent.parents) {
      if (!objection) objection = objection_to(*above, parent.is.values(link->columns), holders);
    }
    parent.is_busy = false;
    return objection;
  }

  // Precondition: `parent.was` has found a row.
  bool has_other_holder(const Parent& parent, IdHolders& holders) const {
    const Table& old = *parent.old_table;
    if (!old.key_is_rowid) return false;
    const IdHolders::OfId id =
        holders.of_id(to_lower(old.name), parent.was.value(old.key.columns.front()));
    const bool means_given_row = id.is_given_by_write && &past_ == &plan_.states.after;
    return id.holder != (means_given_row ? IdHolders::kOfWrite : IdHolders::kOriginal);
  }

  const Plan& plan_;
  State& past_;
  // By the foreign key in the past, and that in the present.
  std::map<std::pair<const ForeignKey*, const ForeignKey*>, Parent> parents_;
  Parent* const first_;
};

// Calls `visit` for each foreign key of staged rows that a migration concerns.
template <class Visit>
void for_each_migrated(const Plan& plan, const Visit& visit) {
  for (const Change& change : plan.changes) {
    for (const ForeignKey& link : change.table.foreign_keys) {
      Ancestry before(plan, plan.states.before, change, link);
      Ancestry after(plan, plan.states.after, change, link);
      if (before.is_migrated() || after.is_migrated()) visit(change, link, before, after);
    }
  }
}

}  // namespace

void note_migrated_parents(const Plan& plan, IdHolders& holders, Notes& notes) {
  for_each_migrated(
      plan, [&](const Change& change, const ForeignKey& link, Ancestry& before, Ancestry& after) {
        const auto check = [&](Ancestry& past, const char* alias, const std::string& rows,
                               const std::string& condition) {
          for (Cursor each = plan.states.now.query(fmt::format("SELECT id, {} FROM {} {} WHERE {}",
                                                               listed(staged(alias, link.columns)),
                                                               rows, alias, condition));
               each.next();) {
            const auto reason = past.objection_to(each.row().subspan(1), holders);
            if (reason) notes.add(each.row()[0], *reason);
          }
        };
        // An equal key before and after the write may belong to two parents.
        if (change.is_in_key(link.columns)) {
          check(before, "o", change.old_rows, "1");
        } else if (change.may_bring(link.columns)) {
          check(before, "o", change.old_rows, change.brings(link.columns));
        }
        if (const auto relies = change.relies_on(link.columns)) {
          check(after, "n", change.new_rows, *relies);
        }
      });
}

Names tables_with_migrated_ids(const Plan& plan) {
  Names tables;
  for_each_migrated(plan, [&tables](const Change&, const ForeignKey&, const Ancestry&,
                                    const Ancestry& after) { after.add_past_tables(tables); });
  std::erase_if(tables,
                [&plan](const std::string& each) { return !has_ids(plan.states.after, each); });
  return tables;
}

}  // namespace rqlite::undo
