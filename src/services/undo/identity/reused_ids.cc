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

class IdCheck {
 public:
  IdCheck(Plan& plan, IdHolders& holders, Notes& notes, const Change& change, const IdColumn& id)
      : plan_(plan),
        now_(plan.states.now),
        holders_(holders),
        notes_(notes),
        change_(change),
        id_(id),
        summary_(holders.summary(id.table)),
        table_name_(now_.table(id.table)->name) {}

  // The id in a row that the undo reverts or removes must still mean what it did after the write.
  // `condition` selects such rows `n`.
  void check_rows(const std::string& condition) {
    const std::string id = staged("n", {id_.column}).front();
    if (summary_.has_other_holders) {
      notes_.add_all(
          "n",
          id_.link == nullptr ? "a later row has this key"
                              : fmt::format("it belongs to a later row of {}", table_name_),
          fmt::format("{} n WHERE {} <> {} AND {}", change_.new_rows,
                      holders_.holder_of(id_.table, id),
                      holders_.had_holder(id_.table, id, IdHolders::kOfWrite), condition));
    }
    if (!summary_.is_unknown_later) return;
    RowSearch then = search_by_id(plan_.states.after, id_.table);
    RowSearch is = search_by_id(now_, id_.table);
    const std::string reason =
        id_.link != nullptr
            ? doubtful_parent_in(table_name_)
            : "the row has changed, and history cannot tell whether it is the same one";
    for (Cursor each = now_.query(
             fmt::format("SELECT id, {} FROM {} n WHERE {}", id, change_.new_rows, condition));
         each.next();) {
      const Row key = each.row().subspan(1);
      if (then.find(key) && is.find(key) && !is.proves_row_of(then))
        notes_.add(each.row()[0], reason);
    }
  }

  // `condition` selects the rows `o` that rely on the parent.
  void check_parents(const std::string& condition) {
    IdJudge judge(plan_, holders_, id_);
    const std::string id = staged("o", {id_.column}).front();
    const std::string is_suspect = judge.may_object_to(id);
    if (is_suspect.empty()) return;
    Cursor each = now_.query(fmt::format("SELECT o.id, {} FROM {} o WHERE {} AND {}", id,
                                         change_.old_rows, is_suspect, condition));
    while (each.next()) {
      if (const auto reason = judge.objection_to(each.row()[1])) notes_.add(each.row()[0], *reason);
    }
  }

 private:
  Plan& plan_;
  State& now_;
  IdHolders& holders_;
  Notes& notes_;
  const Change& change_;
  const IdColumn& id_;
  const IdHolders::Summary summary_;
  const std::string table_name_;
};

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
      IdCheck check(plan, holders, notes, change, id);
      if (const auto relies = change.relies_on({id.column})) check.check_rows(*relies);
      if (id.link == nullptr) continue;
      const std::optional<std::string> relies = relies_on_parent(plan.states.now, change, *id.link);
      if (relies) check.check_parents(*relies);
    }
  }
}

}  // namespace rqlite::undo
