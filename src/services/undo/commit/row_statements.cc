#include "services/undo/commit/row_statements.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/sql/scanner.h"

namespace rqlite::undo {
namespace {

// A DELETE with a subquery holds 24 bytes of memory for each row.
constexpr std::int64_t kRowsPerDelete = 250'000;

class RowStatements {
 public:
  RowStatements(const Plan& plan, const Rules& rules, const Change& change, Script& script)
      : plan_(plan),
        rules_(rules),
        change_(change),
        table_(change.table),
        script_(script),
        name_(in_main(table_.name)),
        moved_(plan.prefix + "moved"),
        moves_(which_rows_move()) {}

  void add_all() {
    if (change_.keeps_rows) return insert_present_rows();
    if (!moves_.empty()) complete_moved_rows();
    if (change_.removes > 0 || !moves_.empty()) delete_rows();
    if (change_.reverts > 0 && moves_ != "1") update_rows();
    if (change_.restores > 0 || !moves_.empty()) insert_rows();
    if (!moves_.empty()) add("DROP TABLE {}", moved_);
  }

 private:
  template <typename... Args>
  void add(fmt::format_string<Args...> format, Args&&... args) {
    script_.push_back(fmt::format(format, std::forward<Args>(args)...));
  }

  static std::string is_in(const char* alias, const std::string& table) {
    return fmt::format("+{}.id IN (SELECT id FROM {})", alias, table);
  }
  [[nodiscard]] std::string is_skipped(const char* alias) const {
    return is_in(alias, rules_.conflicts() + " WHERE NOT is_partial");
  }
  [[nodiscard]] std::string is_moved(const char* alias) const {
    return moves_.empty() ? "0" : is_in(alias, moved_);
  }
  // The row is no conflict, and is moved or has no counterpart in `other`.
  [[nodiscard]] std::string is_whole(const char* alias, const std::string& other) const {
    std::string test = "NOT " + is_skipped(alias);
    if (change_.reverts == 0) return test;
    return fmt::format("{} AND ({} OR NOT {})", test, is_moved(alias), is_in(alias, other));
  }
  [[nodiscard]] const char* conflict_clause() const {
    const Object* table = plan_.final_owner(table_.name);
    return table != nullptr && mentions(table->sql, "conflict") ? " OR ABORT" : "";
  }
  [[nodiscard]] bool reverts_rowid() const {
    return table_.has_hidden_rowid && change_.reverted.contains(0);
  }

  // No rule tells which rows share a value in a partial index or one with expressions.
  [[nodiscard]] bool may_collide_in(const Index& index) const {
    const Object* object = plan_.states.now.find("index", index.name);
    if (change_.reverts < 2 || object == nullptr) return false;
    return std::ranges::any_of(table_.visible(), [&](std::size_t each) {
      const Column& column = table_.columns[each];
      return (column.is_generated || change_.reverted.contains(each)) &&
             mentions(object->sql, column.name);
    });
  }

  // A condition on `o` and `n`; empty if no row moves.
  [[nodiscard]] std::string which_rows_move() const {
    if (change_.reverts == 0) return "";
    // History must see that the old row takes its id again.
    if (table_.kind == Table::Kind::kVirtual || change_.may_replace_rows) return "1";
    bool may_move = reverts_rowid();
    for (const Index& index : table_.indexes) {
      if (index.is_unique && !index.is_plain && may_collide_in(index)) return "1";
      may_move |= index.is_unique && change_.reverts_any(index.key.columns);
    }
    if (!may_move) return "";
    return rules_.gives_way("n.id") + (reverts_rowid() ? " OR o.c0 IS NOT n.c0" : "");
  }

  [[nodiscard]] std::string final_value(std::size_t column) const {
    const std::string present = named("t", table_, {column}).front();
    if (!change_.reverted.contains(column)) return present;
    std::string stays = change_.keeps({column});
    if (change_.separable.contains(column)) stays += " OR NOT " + change_.is_unchanged({column});
    return fmt::format("CASE WHEN {} THEN {} ELSE o.c{} END", stays, present, column);
  }

  // Stages all final values of the moved rows, with those of later writes.
  void complete_moved_rows() {
    add("CREATE TEMP TABLE {} (id INTEGER PRIMARY KEY, keeps_rowid)", moved_);
    add("INSERT INTO {} SELECT n.id, {} FROM {} n CROSS JOIN {} o ON o.id = n.id WHERE NOT {} AND "
        "({})",
        moved_, reverts_rowid() ? "o.c0 IS n.c0" : "1", change_.new_rows, change_.old_rows,
        is_skipped("n"), moves_);
    Terms values(table_.columns.size(), "NULL");
    for (const std::size_t each : change_.stored()) values[each] = final_value(each);
    add("REPLACE INTO {0} SELECT n.id, {1} FROM {2} m CROSS JOIN {3} n ON n.id = m.id "
        "CROSS JOIN {0} o ON o.id = m.id CROSS JOIN {4} t ON {5}",
        change_.old_rows, listed(values), moved_, change_.new_rows, name_, change_.finds_row());
  }

  void delete_rows() {
    const Key key = change_.key();
    Terms values = staged("n", key.columns);
    for (std::size_t i = 0; i < values.size(); i++) {
      values[i] += " COLLATE " + sql::quoted_name(key.collations[i]);
    }
    for (std::int64_t id = change_.first_id; id <= change_.last_id; id += kRowsPerDelete) {
      add("DELETE FROM {} AS t WHERE ({}) IN (SELECT {} FROM {} n WHERE n.id BETWEEN {} AND {} AND "
          "{})",
          name_, listed(named("t", table_, key.columns)), listed(values), change_.new_rows, id,
          id + kRowsPerDelete - 1, is_whole("n", change_.old_rows));
    }
  }

  void update_rows() {
    Terms assignments;
    for (const std::size_t each : table_.visible()) {
      if (!change_.reverted.contains(each) || table_.columns[each].is_generated) continue;
      assignments.push_back(fmt::format("{} = (SELECT {} FROM {} o WHERE o.id = n.id)",
                                        sql::quoted_name(table_.columns[each].name),
                                        final_value(each), change_.old_rows));
    }
    if (assignments.empty()) return;
    add("UPDATE{} {} AS t SET {} FROM {} n WHERE {} AND {} AND NOT {} AND NOT {}",
        conflict_clause(), name_, listed(assignments), change_.new_rows, change_.finds_row(),
        change_.removes > 0 ? is_in("n", change_.old_rows) : "1", is_moved("n"), is_skipped("n"));
  }

  void insert_present_rows() {
    Columns columns = change_.stored();
    std::erase_if(columns, [this](std::size_t each) { return change_.reverted.contains(each); });
    Terms values = named("t", table_, columns);
    const Key& key = table_.key;
    script_.push_back(index_of_staged_rows(change_.old_rows, key));
    for (const char* old_row : {"NULL", "NOT NULL"}) {
      add("INSERT OR ABORT INTO {0} ({1}) SELECT {2} FROM {3}_now t LEFT JOIN {3} o ON {4} AND NOT "
          "{5} WHERE o.id IS {6}",
          name_, listed(named("", table_, columns)), listed(values), change_.old_rows,
          lookup(staged("o", key.columns), named("t", table_, key.columns), key), is_skipped("o"),
          old_row);
      // Later rows have got the defaults. The others get their old values.
      for (const std::size_t each : change_.reverted) {
        columns.push_back(each);
        values.push_back(staged("o", {each}).front());
      }
    }
    add("DROP TABLE {}_now", change_.old_rows);
  }

  void insert(const Columns& columns, const std::string& condition) {
    add("INSERT{} INTO {} ({}) SELECT {} FROM {} o WHERE {} ORDER BY o.id", conflict_clause(),
        name_, listed(named("", table_, columns)), listed(staged("o", columns)), change_.old_rows,
        condition);
  }

  // A row whose hidden rowid is taken comes last, and gets a new one.
  void insert_rows() {
    const Columns columns = change_.stored();
    std::string wanted = is_whole("o", change_.new_rows);
    if (!table_.has_hidden_rowid || change_.kind != Change::Kind::kRows)
      return insert(columns, wanted);
    if (!moves_.empty()) {
      const std::string keeps_rowid = is_in("o", moved_ + " WHERE keeps_rowid");
      insert(columns, keeps_rowid);
      wanted += " AND NOT " + keeps_rowid;
    }
    const std::string displaced = plan_.prefix + "displaced";
    add("CREATE TEMP TABLE {} AS SELECT o.id AS id FROM {} o CROSS JOIN {} t ON {} = o.c0 WHERE {}",
        displaced, change_.old_rows, name_, named("t", table_, {0}).front(), wanted);
    insert(columns, wanted + " AND NOT " + is_in("o", displaced));
    insert({columns.begin() + 1, columns.end()}, "o.id IN " + displaced);
    add("DROP TABLE {}", displaced);
  }

  const Plan& plan_;
  const Rules& rules_;
  const Change& change_;
  const Table& table_;
  Script& script_;
  const std::string name_;
  const std::string moved_;
  const std::string moves_;
};

}  // namespace

void add_row_statements(const Plan& plan, const Rules& rules, const Change& change,
                        Script& script) {
  if (change.kind != Change::Kind::kDrop) RowStatements(plan, rules, change, script).add_all();
}

}  // namespace rqlite::undo
