#include "services/undo/identity/id_judge.h"

#include <fmt/format.h>

#include "services/undo/terms.h"

namespace rqlite::undo {

IdJudge::IdJudge(Plan& plan, IdHolders& holders, const IdColumn& id)
    : holders_(holders),
      followed_(id.table),
      table_name_(plan.states.now.table(id.table)->name),
      summary_(holders.summary(id.table)),
      // History does not see a table that takes a free name.
      is_unknown_later_(summary_.is_unknown_later || !has_ids(plan.states.after, id.table)),
      is_unknown_(summary_.is_unknown_in_write || is_unknown_later_),
      is_replaced_(plan.replaces(id.table)),
      before_(search_by_id(plan.states.before, id.table)),
      after_(search_by_id(plan.states.after, id.table)),
      now_(search_by_id(plan.states.now, id.table)) {
  const Change* const rows = plan.incoming(id.table);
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
  if (now_.proves_row_of(before_)) return Decision::kSame;
  const bool is_doubtful =
      (summary_.is_unknown_in_write && has_after && !after_.proves_row_of(before_)) ||
      (is_unknown_later_ && !(has_after && now_.proves_row_of(after_)));
  return is_doubtful ? Decision::kDoubtful : Decision::kSame;
}

RowSearch search_by_id(State& state, const std::string& table) {
  const Table* found = state.table(table);
  return {state, found, has_ids(state, table) ? std::optional(found->key) : std::nullopt};
}

std::string other_parent_in(const std::string& table) {
  return fmt::format("another row of {} has the key of its parent", table);
}

std::string doubtful_parent_in(const std::string& table) {
  return fmt::format(
      "its parent in {} has changed, and history cannot tell whether it is the same row", table);
}

}  // namespace rqlite::undo
