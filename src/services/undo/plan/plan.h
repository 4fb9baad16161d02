#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "services/undo/plan/change.h"
#include "services/undo/plan/difference.h"
#include "services/undo/report.h"
#include "services/undo/state.h"

namespace rqlite::undo {

// The part of a write that the user wants back. Without any names: all of it.
struct Selection {
  Names tables = {};        // or views; with their indexes and triggers
  Names copies = {};        // tables that are restored under another name
  bool whole_rows = false;  // a row that has changed since in any column is a conflict

  [[nodiscard]] bool has(const std::string& owner) const {
    return (tables.empty() && copies.empty()) || tables.contains(owner);
  }
};

// An object that the write has changed. The undo drops `after` and creates `before`; one of the two
// may be null.
struct Step {
  const Object* before = nullptr;
  const Object* after = nullptr;
  std::string conflict = {};  // empty: none

  [[nodiscard]] const Object& object() const { return before != nullptr ? *before : *after; }
};

// What one undo does. Conflicts of the schema are decided here, because SQL cannot skip a CREATE or
// a DROP. Those of rows are decided by the statements of rules.h.
class Plan {
 public:
  // The states must outlive it.
  Plan(const States& of, std::string staging_prefix, Selection selected);

  // Compares the states, and stages the rows. `copy_suffix` ends the names of copies.
  void compare(WrittenTables written_tables, const std::string& copy_suffix);

  // Whether the steps drop something. They then succeed only together: the two halves of a rename
  // look like unrelated steps.
  [[nodiscard]] bool is_migration() const;
  // Whether one conflict among its rows ends such a migration.
  [[nodiscard]] bool is_all_or_nothing(const Change& change) const {
    return change.kind == Change::Kind::kDrop ||
           (change.kind == Change::Kind::kFill && !change.keeps_rows && is_migration());
  }
  // Gives up the steps that have a conflict, those that need them, and the changes of their tables.
  void drop_conflicting_steps();
  // Gives up the change with its notes. Returns the next one.
  std::vector<Change>::iterator drop(std::vector<Change>::iterator change);

  // Whether the write may have changed this table, and the selection or a conflict of the schema
  // keeps the undo from it. The name is in lower case.
  [[nodiscard]] bool leaves_out(const std::string& table) const;
  // Whether the undo creates or drops the table, and keeps none of its present rows.
  [[nodiscard]] bool replaces(std::string_view table) const {
    const Change* rows = incoming(table);
    return step("table", table) != nullptr && (rows == nullptr || !rows->keeps_rows);
  }

  // These return null if there is none.
  [[nodiscard]] const Step* step(const std::string& type, std::string_view name) const;
  // The change with the rows that the table gets back, and that with the rows that it has now.
  [[nodiscard]] const Change* incoming(std::string_view table) const;
  [[nodiscard]] const Change* outgoing(std::string_view table) const;
  // As they are after the undo.
  [[nodiscard]] const Object* final_owner(std::string_view name) const;
  [[nodiscard]] const Table* final_table(std::string_view name) const;

  // What the preview has found out by reading the past, which the final transaction cannot:
  //
  //   rule   id      detail
  //   0      a row   the reason why it is a conflict
  //   more   a row   for which child that rule does not apply to it; see Rules::Reference
  [[nodiscard]] StagingTable notes() const;
  [[nodiscard]] std::vector<StagingTable> staging_tables() const;
  // A temporary copy of the present sqlite_schema, from the construction.
  [[nodiscard]] std::string seen_schema() const { return prefix + "schema"; }
  // The number by which statements refer to the reason for a conflict.
  std::int64_t reason(const std::string& text);

  const States states;
  const std::string prefix;
  const Selection selection;

  WrittenTables written;
  std::vector<Step> steps;
  std::vector<Change> changes;
  // See full_text.h and index_proof.h.
  Names followed_indexes;
  std::vector<std::string> rebuilt_indexes;
  std::vector<std::string> reasons;
  std::vector<std::string> warnings;
  // The conflicts that no statement decides. Each counts as one, or as the rows of its table.
  struct Skipped {
    Conflict conflict;
    std::int64_t rows = 0;
  };
  std::vector<Skipped> skipped;
  [[nodiscard]] std::int64_t skipped_count() const;

 private:
  // Fails the attempt if the table is not supported.
  [[nodiscard]] bool has_rows(const Table& table) const;
  Change stage(Change::Kind kind, Table table, const Table& source);
  void compare_rows(const Object& object);
  void copy(const std::string& name, const std::string& suffix);
  void skip(const Step& step, std::int64_t rows = 0);

  int staged_ = 0;
  std::int64_t last_id_ = 0;
};

}  // namespace rqlite::undo
