#pragma once

#include <cstdint>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "services/undo/identity/ancestors.h"
#include "services/undo/identity/id_columns.h"
#include "services/undo/plan/plan.h"
#include "services/undo/terms.h"

namespace rqlite::undo {

// The statements that decide which staged rows are conflicts. The preview runs them, and the final
// transaction runs them again.
//
// Each rule adds pairs to the table `needs`: a row can be undone only if another one is, or never,
// if that other one is 0. The table `conflicts` then gets all rows that a chain of pairs connects
// to 0. So the undo of the other rows is consistent, also with cycles of foreign keys and swaps of
// unique values. A conflict in Change::separable columns is added last, and holds up nothing else.
class Rules {
 public:
  // A rule for a foreign key. It is broken without any later write if the database had rows without
  // a parent, so Plan::notes() can exempt rows from it.
  struct Reference {
    std::int64_t number;
    const Table* child;
    const ForeignKey* link;
    bool is_about_parent;  // the staged row is the parent, which would leave the child
    // Selects the id and the detail of each breach, the child's values for `link` and, if
    // `is_about_parent`, those for its Table::locator().
    std::string breaches;
  };

  // `plan` must outlive it, and keep its changes.
  explicit Rules(Plan& plan);

  [[nodiscard]] const Script& statements() const { return statements_; }
  // Statements that make these staged rows conflicts, too, if they run before statements().
  [[nodiscard]] Script add_conflicts(std::span<const std::int64_t> ids, std::int64_t reason) const;
  [[nodiscard]] const std::vector<Reference>& references() const { return references_; }
  // A temporary table with the columns id, reason, and is_partial: the rest is reverted.
  [[nodiscard]] const std::string& conflicts() const { return conflicts_; }
  // A condition: another row gets a unique value of the row with this id.
  [[nodiscard]] std::string gives_way(std::string_view id) const;
  // A condition: none of its rows is a conflict, and a table that is dropped has no others.
  [[nodiscard]] std::string allow_all_of(const Change& change) const;
  [[nodiscard]] Script drop_tables() const;

 private:
  [[nodiscard]] std::string create_needs() const;
  void add(const std::string& needed, std::string_view id, const std::string& reason,
           const std::string& rest);
  void add_index(const std::string& staging_table, const Key& key);
  void add_once(const std::string& statement);
  // The id under which the row `t` loses its values in these columns, or NULL.
  std::string leaving(const Change* change, const Columns& columns);
  // `from` has a WHERE clause, and `needed` is NULL if the rule asks for nothing.
  void add_reference(Reference reference, const std::string& needed, const std::string& from,
                     const std::string& reason);

  void require_unchanged(const Change& change);
  void add_changed_values(const Change& change);
  void require_free(const Change& change, const Key& key);
  void require_parent(const Change& change, const ForeignKey& link);
  void require_holders_of_ids(const Change& change);
  void require_ancestors(const Change& change, const ForeignKey& link);
  // Each of `rows` needs the staged row that gets its values back. These return whether they have
  // added a rule.
  bool require_holder(const Change& holders, const Key& key, const Ancestor& rows);
  bool require_holder_of_id(const IdColumn& id, const Ancestor& rows);
  void require_no_child(const Change& change, const State::Child& child);

  Plan& plan_;
  const std::string needs_;
  const std::string conflicts_;
  Script statements_;
  std::vector<Reference> references_;
  std::set<std::string> indexes_;
  Terms unique_reasons_;
};

}  // namespace rqlite::undo
