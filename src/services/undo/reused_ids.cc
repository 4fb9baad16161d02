#include "services/undo/reused_ids.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "common/base/text.h"
#include "services/undo/row_search.h"
#include "services/undo/terms.h"

namespace rqlite::undo {
namespace {

bool keeps_ids(const States& states, std::string_view table) {
  return has_ids(states.after, table) && has_ids(states.now, table);
}

// A column of a change's table that holds the ids of `table`.
struct IdColumn {
  std::size_t column;
  std::string table;
  const ForeignKey* link = nullptr;  // the first on the way there; null: it is the table's own id
};

using SeenColumns = std::set<std::pair<const Table*, std::size_t>>;

// Adds the tables whose ids the column at `position` of `link` holds.
void add_origins(const States& states, const ForeignKey& link, std::size_t position,
                 SeenColumns& seen, Names& origins) {
  const Table* parent = states.now.table(link.parent);
  const std::optional<Key> key = parent != nullptr ? parent->parent_key(link) : std::nullopt;
  if (!key) return;
  const std::size_t column = key->columns[position];
  if (!seen.emplace(parent, column).second) return;
  if (keeps_ids(states, link.parent) && column == parent->key.columns.front()) {
    origins.insert(link.parent);
    return;
  }
  for (const ForeignKey& next : parent->foreign_keys) {
    for (std::size_t i = 0; i < next.columns.size(); i++) {
      if (next.columns[i] == column) add_origins(states, next, i, seen, origins);
    }
  }
}

std::vector<IdColumn> id_columns_of(const States& states, const Change& change) {
  std::vector<IdColumn> all;
  if (change.table.key_is_rowid && keeps_ids(states, change.source)) {
    all.push_back({change.table.key.columns.front(), to_lower(change.source)});
  }
  for (const ForeignKey& link : change.table.foreign_keys) {
    for (std::size_t i = 0; i < link.columns.size(); i++) {
      SeenColumns seen;
      Names origins;
      add_origins(states, link, i, seen, origins);
      for (const std::string& each : origins) all.push_back({link.columns[i], each, &link});
    }
  }
  return all;
}

// Whether the undo finds the rows that it reverts or removes by this id.
bool identifies_rows(const Change& change, const IdColumn& id) {
  if (change.reverts + change.removes == 0) return false;
  if (id.link == nullptr || change.is_keyless) return true;
  return !change.table.key_is_rowid && std::ranges::count(change.table.key.columns, id.column) > 0;
}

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
        summary_(holders.summary(id.table)),
        table_name_(now_.table(id.table)->name) {}

  // A row that the undo reverts or removes must be the one that was there after the write.
  void check_rows() {
    const std::string id = staged("n", {id_.column}).front();
    if (summary_.has_other_holders) {
      note_all(
          "n",
          id_.link == nullptr ? "a later row has this key"
                              : fmt::format("it belongs to a later row of {}", table_name_),
          fmt::format("{} n WHERE {} <> {}", change_.new_rows, holders_.holder_of(id_.table, id),
                      holders_.had_holder(id_.table, id, IdHolders::kOfWrite)));
    }
    if (!summary_.is_unknown_later) return;
    RowSearch then = search(plan_.states.after);
    RowSearch is = search(now_);
    const std::string reason =
        id_.link != nullptr
            ? doubt_of_parent()
            : "the row has changed, and history cannot tell whether it is the same one";
    for (Cursor each = now_.query(fmt::format("SELECT id, {} FROM {} n", id, change_.new_rows));
         each.next();) {
      const Row key = each.row().subspan(1);
      if (then.find(key) && is.find(key) && !is.has_row_of(then)) note(each.row()[0], reason);
    }
  }

  // A restored row must not adopt the orphans of a later row that has had its id.
  void check_children() {
    if (!summary_.has_other_holders) return;
    const std::string id = staged("o", {id_.column}).front();
    for (const State::Child& child : now_.children_of(id_.table)) {
      const std::optional<Key> key = now_.table(id_.table)->parent_key(*child.link);
      for (std::size_t i = 0; key && i < key->columns.size(); i++) {
        if (key->columns[i] != now_.table(id_.table)->key.columns.front()) continue;
        note_all(
            "o", fmt::format("rows of {} refer to a later row with its id", child.table->name),
            fmt::format("{} o WHERE {} AND {} AND {} IN (SELECT {} FROM {} t)", change_.old_rows,
                        holders_.had_holder(id_.table, id, IdHolders::kLater),
                        change_.brings({id_.column}), id,
                        named("t", *child.table, {child.link->columns[i]}).front(),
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
        summary_.has_other_holders ? holders_.holder_of(id_.table, id) : "NULL";
    const std::string is_suspect =
        is_unknown ? "1" : fmt::format("({} OR {} + 0 BETWEEN {} AND {})", holder, id, first, last);
    Parents parents{search(plan_.states.before), search(plan_.states.after), search(now_)};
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
      const bool is_decided = id_.link->parent == id_.table || each.integer(2) != IdHolders::kLater;
      if (is_decided && restored && restored->run(key)) continue;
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

  RowSearch search(State& state) const {
    const Table* table = has_ids(state, id_.table) ? state.table(id_.table) : nullptr;
    return {state, table, table != nullptr ? std::optional(table->key) : std::nullopt};
  }

  // Has a row if the undo brings back the row with an id.
  std::optional<Cursor> search_restored_parents() {
    const Change* const parents = plan_.incoming(id_.table);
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
  const IdHolders::Summary& summary_;
  const std::string table_name_;
  std::optional<Cursor> add_;
};

}  // namespace

Names tables_with_needed_ids(const Plan& plan) {
  Names tables;
  for (const Change& change : plan.changes) {
    if (change.kind == Change::Kind::kCopy) continue;
    for (const IdColumn& id : id_columns_of(plan.states, change)) tables.insert(id.table);
  }
  return tables;
}

void note_reused_ids(Plan& plan, const IdHolders& holders, const std::string& notes) {
  for (const Change& change : plan.changes) {
    if (change.kind == Change::Kind::kCopy) continue;
    for (const IdColumn& id : id_columns_of(plan.states, change)) {
      IdCheck check(plan, holders, notes, change, id);
      if (identifies_rows(change, id)) check.check_rows();
      if (id.link == nullptr) {
        if (change.kind == Change::Kind::kRows && change.may_bring({id.column}))
          check.check_children();
      } else if (change.may_bring(id.link->columns) && plan.step("table", id.table) == nullptr) {
        // With such a step, the undo replaces all parents.
        check.check_parents();
      }
    }
  }
}

bool refers_to_id(const States& states, const ForeignKey& link) {
  return keeps_ids(states, link.parent) && states.now.table(link.parent)->has_id_in_key_of(link);
}

}  // namespace rqlite::undo
