#include "services/undo/reused_ids.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>

#include "services/undo/id_columns.h"
#include "services/undo/row_search.h"
#include "services/undo/terms.h"

namespace rqlite::undo {
namespace {

class IdCheck {
 public:
  IdCheck(Plan& plan, const IdHolders& holders, const std::string& notes, const Change& change,
          const IdColumn& id)
      : plan_(plan),
        now_(plan.states.now),
        holders_(holders),
        notes_(notes),
        change_(change),
        id_(id),
        summary_(holders.summary(id.after)),
        table_name_(now_.table(id.now)->name) {
    summary_.is_unknown_in_write |= id.before != id.after;
    summary_.is_unknown_later |= id.after != id.now;
  }

  // The id in a row that the undo reverts or removes must still mean what it did after the write.
  // `condition` selects such rows `n`.
  void check_rows(const std::string& condition) {
    const std::string id = staged("n", {id_.column}).front();
    if (summary_.has_other_holders) {
      note_all("n",
               id_.link == nullptr ? "a later row has this key"
                                   : fmt::format("it belongs to a later row of {}", table_name_),
               fmt::format("{} n WHERE {} <> {} AND {}", change_.new_rows,
                           holders_.holder_of(id_.after, id),
                           holders_.had_holder(id_.after, id, IdHolders::kOfWrite), condition));
    }
    if (!summary_.is_unknown_later) return;
    RowSearch then = search(plan_.states.after, id_.after);
    RowSearch is = search(now_, id_.now);
    const std::string reason =
        id_.link != nullptr
            ? doubt_of_parent()
            : "the row has changed, and history cannot tell whether it is the same one";
    for (Cursor each = now_.query(
             fmt::format("SELECT id, {} FROM {} n WHERE {}", id, change_.new_rows, condition));
         each.next();) {
      const Row key = each.row().subspan(1);
      if (then.find(key) && is.find(key) && !is.has_row_of(then)) note(each.row()[0], reason);
    }
  }

  // A restored row must not adopt the orphans of a later row that has had its id.
  void check_children() {
    if (!summary_.has_other_holders) return;
    const std::string id = staged("o", {id_.column}).front();
    const Table& table = *now_.table(id_.now);
    const std::string is_held =
        fmt::format("SELECT 1 FROM {} t WHERE {}", in_main(table.name),
                    lookup(named("t", table, table.key.columns), {id}, table.key));
    for (const State::Child& child : now_.children_of(id_.now)) {
      const std::optional<Key> key = table.parent_key(*child.link);
      for (std::size_t i = 0; key && i < key->columns.size(); i++) {
        if (key->columns[i] != table.key.columns.front()) continue;
        note_all(
            "o", fmt::format("rows of {} refer to a later row with its id", child.table->name),
            fmt::format("{} o WHERE {} AND NOT EXISTS ({}) AND {} IN (SELECT {} FROM {} t)",
                        change_.old_rows, holders_.had_holder(id_.after, id, IdHolders::kLater),
                        is_held, id, named("t", *child.table, {child.link->columns[i]}).front(),
                        in_main(child.table->name)));
      }
    }
  }

  // A parent must be the row that had its id before the write.
  void check_parents() {
    const bool is_unknown = summary_.is_unknown_in_write || summary_.is_unknown_later;
    const auto [first, last] = summary_.taken_later;
    if (!is_unknown && !summary_.has_other_holders && first > last) return;
    const std::string id = staged("o", {id_.column}).front();
    const std::string holder =
        summary_.has_other_holders ? holders_.holder_of(id_.after, id) : "NULL";
    const std::string is_suspect =
        is_unknown ? "1" : fmt::format("({} OR {} + 0 BETWEEN {} AND {})", holder, id, first, last);
    Parents parents{search(plan_.states.before, id_.before), search(plan_.states.after, id_.after),
                    search(now_, id_.now)};
    std::optional<Cursor> restored = search_restored_parents();
    const std::string taken =
        fmt::format("another row of {} has the key of its parent", table_name_);
    Cursor each = now_.query(
        fmt::format("SELECT o.id, {}, coalesce({}, 0) FROM {} o WHERE {} AND {}", id, holder,
                    change_.old_rows, is_suspect, change_.brings(id_.link->columns)));
    while (each.next()) {
      const Row key = each.row().subspan(1, 1);
      const Parent parent =
          each.integer(2) != IdHolders::kOriginal ? Parent::kOther : judge_by_values(parents, key);
      if (parent == Parent::kSame) continue;
      // The rules make a child depend on a parent that the undo brings back.
      if (restored && restored->run(key)) continue;
      note(each.row()[0], parent == Parent::kOther ? taken : doubt_of_parent());
    }
  }

 private:
  struct Parents {
    RowSearch before;
    RowSearch after;
    RowSearch now;
  };
  enum class Parent : std::uint8_t { kSame, kOther, kDoubtful };

  [[nodiscard]] Parent judge_by_values(Parents& rows, Row key) const {
    if (!rows.now.find(key)) return Parent::kSame;  // the rules see that it is missing
    const bool has_after = rows.after.find(key);
    // The child was an orphan. The undo removes a parent that the write has given it.
    if (!rows.before.find(key)) return has_after ? Parent::kSame : Parent::kOther;
    if (rows.now.has_row_of(rows.before)) return Parent::kSame;
    const bool is_doubtful =
        (summary_.is_unknown_in_write && has_after && !rows.after.has_row_of(rows.before)) ||
        (summary_.is_unknown_later && !(has_after && rows.now.has_row_of(rows.after)));
    return is_doubtful ? Parent::kDoubtful : Parent::kSame;
  }

  static RowSearch search(State& state, const std::string& name) {
    const Table* table = has_ids(state, name) ? state.table(name) : nullptr;
    return {state, table, table != nullptr ? std::optional(table->key) : std::nullopt};
  }

  // Has a row if the undo brings back the row with an id.
  std::optional<Cursor> search_restored_parents() {
    const Change* const parents = plan_.incoming(id_.now);
    if (parents == nullptr || !parents->may_bring(parents->table.key.columns)) return std::nullopt;
    const Key& key = parents->table.key;
    now_.execute(index_of_staged_rows(parents->old_rows, key));
    return now_.query(fmt::format("SELECT 1 FROM {} o WHERE {} AND {}", parents->old_rows,
                                  lookup(staged("o", key.columns), placeholders(1), key),
                                  parents->brings(key.columns)));
  }

  [[nodiscard]] std::string doubt_of_parent() const {
    return fmt::format(
        "its parent in {} has changed, and history cannot tell whether it is the same row",
        table_name_);
  }

  void note(const sqlite::ValueView& staged_id, const std::string& reason) {
    if (!add_) add_.emplace(now_, fmt::format("INSERT OR IGNORE INTO {} VALUES (0, ?, ?)", notes_));
    add_->run(std::array{staged_id, sqlite::ValueView::of_integer(plan_.reason(reason))});
  }

  void note_all(const char* alias, const std::string& reason, const std::string& from) {
    now_.execute(fmt::format("INSERT OR IGNORE INTO {} SELECT 0, {}.id, {} FROM {}", notes_, alias,
                             plan_.reason(reason), from));
  }

  Plan& plan_;
  State& now_;
  const IdHolders& holders_;
  const std::string& notes_;
  const Change& change_;
  const IdColumn& id_;
  IdHolders::Summary summary_;
  const std::string table_name_;
  std::optional<Cursor> add_;
};

}  // namespace

Names tables_with_needed_ids(const Plan& plan) {
  Names tables;
  for (const Change& change : plan.changes) {
    for (const IdColumn& id : id_columns_of(plan.states, change)) tables.insert(id.after);
    // For parents.h.
    for (const ForeignKey& link : change.table.foreign_keys) {
      if (refers_to_id(plan.states, change, link)) continue;
      for (const auto& [column, table] : ids_in_key_of(plan.states, link.parent)) {
        tables.insert(table);
      }
    }
  }
  return tables;
}

void note_reused_ids(Plan& plan, const IdHolders& holders, const std::string& notes) {
  for (const Change& change : plan.changes) {
    for (const IdColumn& id : id_columns_of(plan.states, change)) {
      IdCheck check(plan, holders, notes, change, id);
      if (is_in_key(change, id)) {
        if (change.reverts + change.removes > 0) check.check_rows("1");
      } else if (change.reverts_any({id.column})) {
        check.check_rows(fmt::format("EXISTS (SELECT 1 FROM {} o WHERE o.id = n.id AND NOT {})",
                                     change.old_rows, change.keeps({id.column})));
      }
      if (id.link == nullptr) {
        if (change.kind == Change::Kind::kRows && change.may_bring({id.column})) {
          check.check_children();
        }
      } else if (change.may_bring(id.link->columns) && plan.step("table", id.now) == nullptr) {
        // With such a step, the undo replaces all parents.
        check.check_parents();
      }
    }
  }
}

bool refers_to_id(const States& states, const Change& change, const ForeignKey& link) {
  return std::ranges::any_of(id_columns_of(states, change), [&link](const IdColumn& each) {
    return each.link == &link && each.is_direct();
  });
}

}  // namespace rqlite::undo
