#include "services/undo/id_judge.h"

#include <fmt/format.h>

#include "services/undo/terms.h"

namespace rqlite::undo {

IdJudge::IdJudge(Plan& plan, IdHolders& holders, const IdColumn& id)
    : holders_(holders),
      followed_(id.after.table),
      table_name_(plan.states.now.table(id.now.table)->name),
      summary_(summary_of(plan.states, holders, id)),
      is_unknown_(summary_.is_unknown_in_write || summary_.is_unknown_later),
      is_replaced_(plan.step("table", id.now.table) != nullptr),
      before_(search_by_id(plan.states.before, id.before)),
      after_(search_by_id(plan.states.after, id.after)),
      now_(search_by_id(plan.states.now, id.now)) {
  const Change* const rows = plan.incoming(id.now.table);
  if (rows == nullptr || may_object_to("0").empty()) return;
  const Key& key = rows->table.key;
  if (!rows->may_bring(key.columns)) return;
  plan.states.now.execute(index_of_staged_rows(rows->old_rows, key));
  restored_.emplace(plan.states.now,
                    fmt::format("SELECT 1 FROM {} o WHERE {} AND {}", rows->old_rows,
                                lookup(staged("o", key.columns), placeholders(1), key),
                                rows->brings(key.columns)));
}

std::string IdJudge::may_object_to(const std::string& id) const {
  if (is_replaced_) return "";
  if (is_unknown_) return "1";
  const auto [first, last] = summary_.taken_later;
  if (!summary_.has_other_holders && first > last) return "";
  return fmt::format("({} OR {} + 0 BETWEEN {} AND {})",
                     summary_.has_other_holders ? holders_.holder_of(followed_, id) : "NULL", id,
                     first, last);
}

std::optional<std::string> IdJudge::objection_to(const sqlite::ValueView& id) {
  const Decision decision = is_replaced_ ? Decision::kSame : judge(id);
  // The rules make a child depend on a row that the undo brings back.
  if (decision == Decision::kSame || (restored_ && restored_->run({&id, 1}))) return std::nullopt;
  return decision == Decision::kOther ? other_parent_in(table_name_)
                                      : doubtful_parent_in(table_name_);
}

IdJudge::Decision IdJudge::judge(const sqlite::ValueView& id) {
  if (summary_.has_other_holders && holders_.of_id(followed_, id).holder != IdHolders::kOriginal) {
    return Decision::kOther;
  }
  const auto [first, last] = summary_.taken_later;
  const bool may_be_taken =
      id.type != sqlite::ValueType::kInteger || (id.integer >= first && id.integer <= last);
  if (!is_unknown_ && !may_be_taken) return Decision::kSame;
  const Row key(&id, 1);
  if (!now_.find(key)) return Decision::kSame;  // the rules see that it is missing
  const bool has_after = after_.find(key);
  // The child was an orphan. The undo removes a parent that the write has given it.
  if (!before_.find(key)) return has_after ? Decision::kSame : Decision::kOther;
  if (now_.has_row_of(before_)) return Decision::kSame;
  const bool is_doubtful =
      (summary_.is_unknown_in_write && has_after && !after_.has_row_of(before_)) ||
      (summary_.is_unknown_later && !(has_after && now_.has_row_of(after_)));
  return is_doubtful ? Decision::kDoubtful : Decision::kSame;
}

IdHolders::Summary summary_of(const States& states, const IdHolders& holders, const IdColumn& id) {
  const bool is_followed =
      has_ids(states.after, id.after.table) &&
      states.after.table(id.after.table)->key.columns.front() == id.after.column;
  IdHolders::Summary summary =
      is_followed ? holders.summary(id.after.table) : IdHolders::Summary{.is_unknown_later = true};
  summary.is_unknown_in_write |= id.before.table != id.after.table;
  summary.is_unknown_later |= id.after.table != id.now.table;
  return summary;
}

RowSearch search_by_id(State& state, const IdOrigin& origin) {
  return {state, state.table(origin.table),
          origin.column ? std::optional(Key::binary(*origin.column)) : std::nullopt};
}

std::string other_parent_in(const std::string& table) {
  return fmt::format("another row of {} has the key of its parent", table);
}

std::string doubtful_parent_in(const std::string& table) {
  return fmt::format(
      "its parent in {} has changed, and history cannot tell whether it is the same row", table);
}

}  // namespace rqlite::undo
