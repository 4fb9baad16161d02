#include "services/undo/identity/reused_ids.h"

#include <fmt/format.h>

#include <optional>

#include "common/base/text.h"
#include "services/undo/identity/adoptions.h"
#include "services/undo/identity/ancestors.h"
#include "services/undo/identity/id_columns.h"
#include "services/undo/identity/id_judge.h"
#include "services/undo/row_search.h"
#include "services/undo/terms.h"

namespace rqlite::undo {
namespace {

// The id in a row that the undo reverts or removes must still mean what it did after the write.
void check_ids_of_rows(const Plan& plan, const IdHolders& holders, const Change& change,
                       const IdColumn& column, Notes& notes) {
  const std::optional<std::string> relies = change.relies_on({column.column});
  if (!relies) return;
  State& now = plan.states.now;
  const IdHolders::Summary summary = holders.summary(column.table);
  const std::string& table_name = now.table(column.table)->name;
  const std::string id = staged("n", {column.column}).front();
  if (summary.has_other_holders) {
    notes.add_all("n",
                  column.link == nullptr
                      ? "a later row has this key"
                      : fmt::format("it belongs to a later row of {}", table_name),
                  fmt::format("{} n WHERE {} <> {} AND {}", change.new_rows,
                              holders.holder_of(column.table, id),
                              holders.had_holder(column.table, id, IdHolders::kOfWrite), *relies));
  }
  if (!summary.is_unknown_later) return;
  RowSearch then = search_by_id(plan.states.after, column.table);
  RowSearch is = search_by_id(now, column.table);
  const std::string reason =
      column.link != nullptr
          ? doubtful_parent_in(table_name)
          : "the row has changed, and history cannot tell whether it is the same one";
  for (Cursor each =
           now.query(fmt::format("SELECT id, {} FROM {} n WHERE {}", id, change.new_rows, *relies));
       each.next();) {
    const Row key = each.row().subspan(1);
    if (then.find(key) && is.find(key) && !is.proves_row_of(then)) notes.add(each.row()[0], reason);
  }
}

// For the rows that rely on the parent. Precondition: `column` has a link.
void check_ids_of_parents(Plan& plan, IdHolders& holders, const Change& change,
                          const IdColumn& column, Notes& notes) {
  State& now = plan.states.now;
  const std::optional<std::string> relies = relies_on_parent(now, change, *column.link);
  if (!relies) return;
  IdJudge judge(plan, holders, column);
  const std::string id = staged("o", {column.column}).front();
  const std::string is_suspect = judge.may_object_to(id);
  if (is_suspect.empty()) return;
  Cursor each = now.query(fmt::format("SELECT o.id, {} FROM {} o WHERE {} AND {}", id,
                                      change.old_rows, is_suspect, *relies));
  while (each.next()) {
    if (const auto reason = judge.objection_to(each.row()[1])) notes.add(each.row()[0], *reason);
  }
}

}  // namespace

Names tables_with_needed_ids(const Plan& plan) {
  Names tables;
  for (const Change& change : plan.changes) {
    for (const IdColumn& id : id_columns_of(plan.states, change.table)) tables.insert(id.table);
    if (may_adopt(plan, change)) tables.insert(to_lower(change.source));
    // For old_children.h and parents.h.
    for (const State::Child& child : plan.states.now.children_of(change.source)) {
      tables.insert(to_lower(child.table->name));
    }
    for (const ForeignKey& link : change.table.foreign_keys) {
      const Ancestry ancestry = ancestry_of(plan, change, link);
      for (const Ancestor& each : ancestry.ancestors) {
        for (const IdColumn& id : ids_in_parent_key(plan.states, *each.link)) {
          tables.insert(id.table);
        }
      }
    }
  }
  return tables;
}

void note_reused_ids(Plan& plan, IdHolders& holders, Notes& notes) {
  for (const Change& change : plan.changes) {
    for (const IdColumn& id : id_columns_of(plan.states, change.table)) {
      check_ids_of_rows(plan, holders, change, id, notes);
      if (id.link != nullptr) check_ids_of_parents(plan, holders, change, id, notes);
    }
  }
}

}  // namespace rqlite::undo
