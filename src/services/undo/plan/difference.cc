#include "services/undo/plan/difference.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "common/sql/scanner.h"
#include "services/undo/identity/id_columns.h"
#include "services/undo/terms.h"
#include "storage/sqlite/text/sql_writer.h"

namespace rqlite::undo {
namespace {

using sqlite::ValueView;

// Returns the columns that identify a row, or share a group with others.
std::set<std::size_t> find_groups(const States& states, Change& change) {
  const Table& table = change.table;
  std::set<std::size_t> bound;
  const auto add = [&](const Columns& columns, bool identifies) {
    change.groups.insert(columns);
    if (identifies || columns.size() > 1) bound.insert(columns.begin(), columns.end());
  };
  for (const Index& index : table.indexes) {
    if (index.is_unique && index.is_plain) add(index.key.columns, index.key == table.key);
  }
  for (const ForeignKey& link : table.foreign_keys) add(link.columns, false);
  for (State* state : {&states.before, &states.now}) {
    for (const State::Child& child : state->children_of(table.name)) {
      if (const auto key = table.parent_key(*child.link)) add(key->columns, true);
    }
  }
  return bound;
}

bool has_null_key(State& state, const Change& change) {
  Terms tests = named("t", change.table, change.table.key.columns);
  return std::ranges::any_of(tests, [&](const std::string& column) {
    return state
        .query(fmt::format("SELECT 1 FROM {} t WHERE {} IS NULL", in_main(change.source), column))
        .next();
  });
}

// The columns of a row `t` of the source, as they are staged.
std::string staged_columns(State& past, const Change& change) {
  Terms terms;
  for (std::size_t i = 0; i < change.table.columns.size(); i++) {
    const Column& column = change.table.columns[i];
    if (column.is_generated && !change.is_grouped(i)) {
      terms.emplace_back("NULL");
    } else if (!change.added.contains(i)) {
      terms.push_back("t." + sql::quoted_name(column.name));
    } else {
      // After DEFAULT, SQLite takes a name for a string.
      const std::string value = "(" + column.default_sql + "\n)";
      const bool is_name = column.default_sql.starts_with('"') || !past.compiles("SELECT " + value);
      terms.push_back(is_name ? sqlite::quoted_text(sql::unquoted(column.default_sql)) : value);
    }
  }
  return listed(terms);
}

// The rows of the table in one state, in the order of their rowid or else of their key.
class Side {
 public:
  Side(State& state, const Change& change)
      : key_(change.key()),
        select_(fmt::format("SELECT {} FROM {} t", staged_columns(state, change),
                            in_main(change.source))),
        scan_(state, select_ + " ORDER BY " + order_of(change.table)),
        has_row_(scan_.next()) {
    if (change.kind != Change::Kind::kRows || change.is_keyless || change.table.key_is_rowid)
      return;
    search_.emplace(state, select_ + " WHERE " +
                               lookup(named("t", change.table, key_.columns),
                                      placeholders(key_.columns.size()), key_));
  }

  // Both return an empty row if there is none.
  [[nodiscard]] Row row() const { return has_row_ ? scan_.row() : Row(); }
  // The row with the key of `other`, which has no counterpart at its place in the order.
  Row find(Row other) {
    if (!search_) return {};
    std::vector<ValueView> key;
    for (const std::size_t each : key_.columns) key.push_back(other[each]);
    return search_->run(key) ? search_->row() : Row();
  }
  void advance() { has_row_ = scan_.next(); }

 private:
  static std::string order_of(const Table& table) {
    const Key order = table.has_hidden_rowid ? Key::binary(0) : table.key;
    Terms terms = named("t", table, order.columns);
    for (std::size_t i = 0; i < terms.size() && !table.key_is_rowid; i++) {
      terms[i] += " COLLATE " + sql::quoted_name(order.collations[i]);
    }
    return listed(terms);
  }

  const Key key_;
  const std::string select_;
  Cursor scan_;
  bool has_row_;
  std::optional<Cursor> search_;
};

class Difference {
 public:
  Difference(State& now, Change& change, const WrittenTables& written,
             std::function<bool(Row)> is_replaced)
      : attempt_(now.attempt()),
        change_(change),
        written_(written),
        is_replaced_(std::move(is_replaced)),
        key_(change.key().columns),
        add_old_(now, insert_into(change.old_rows)),
        add_new_(now, insert_into(change.new_rows)) {
    for (std::size_t i = 0; i < change.table.columns.size(); i++) {
      is_needed_.push_back(change.needs_whole_rows || change.is_grouped(i));
    }
  }

  void add_all(Side side, bool is_old) {
    for (; !side.row().empty(); side.advance()) {
      is_old ? add(side.row(), {}) : add({}, side.row());
    }
  }

  void compare(Side before, Side after) {
    while (attempt_.ok() && !(before.row().empty() && after.row().empty())) {
      const Row old_row = before.row();
      const Row new_row = after.row();
      if (!old_row.empty() && !new_row.empty() && has_same_key(old_row, new_row)) {
        add(old_row, new_row);
        before.advance();
        after.advance();
      } else if (is_behind(before, after)) {
        add(old_row, after.find(old_row));
        before.advance();
      } else {
        // Otherwise the branch above adds the pair.
        if (before.find(new_row).empty()) add({}, new_row);
        after.advance();
      }
    }
  }

 private:
  [[nodiscard]] std::string insert_into(const std::string& table) const {
    return fmt::format("INSERT INTO {} VALUES ({})", table,
                       listed(placeholders(1 + change_.table.columns.size())));
  }

  [[nodiscard]] bool has_same_key(Row a, Row b) const {
    const auto is_same = [&](std::size_t each) { return is_identical(a[each], b[each]); };
    return std::ranges::all_of(key_, is_same);
  }

  // Whether `before` should advance. Only SQLite knows the order of keys other than the rowid.
  bool is_behind(Side& before, Side& after) const {
    if (before.row().empty() || after.row().empty()) return after.row().empty();
    const Table& table = change_.table;
    if (!table.has_hidden_rowid && !table.key_is_rowid)
      return after.find(before.row()).empty() || is_respelled(before, after);
    const std::size_t rowid = table.has_hidden_rowid ? 0 : key_.front();
    return before.row()[rowid].integer <= after.row()[rowid].integer;
  }

  // Whether the two keys are equal for SQLite, although not identical.
  bool is_respelled(Side& before, Side& after) const {
    const Row found = before.find(after.row());
    return !found.empty() && has_same_key(found, before.row());
  }

  void add(Row old_row, Row new_row) {
    constexpr std::uint64_t kRowsPerReport = 4096;
    if (seen_++ % kRowsPerReport == 0) attempt_.report("comparing " + change_.source, seen_);
    const bool is_pair = !old_row.empty() && !new_row.empty();
    const auto differs = [&](std::size_t i) {
      return !is_identical(old_row[i], new_row[i]) && !change_.added.contains(i);
    };
    bool is_equal = is_pair;
    for (std::size_t i = 0; is_equal && i < old_row.size(); i++) is_equal = !differs(i);
    if (is_equal && !is_replaced_(old_row)) return;
    if (written_.selects && !written_.selects(change_, old_row, new_row)) return;
    const ValueView id = ValueView::of_integer(++change_.last_id);
    old_.assign(1, id);
    old_.insert(old_.end(), old_row.begin(), old_row.end());
    new_.assign(1, id);
    new_.insert(new_.end(), new_row.begin(), new_row.end());
    for (std::size_t i = 0; is_pair && i < old_row.size(); i++) {
      if (differs(i)) {
        change_.reverted.insert(i);
      } else {
        old_[i + 1] = new_[i + 1] = is_needed_[i] ? new_row[i] : ValueView::null();
      }
    }
    if (!old_row.empty()) add_old_.run(old_);
    if (!new_row.empty()) add_new_.run(new_);
    (is_pair ? change_.reverts : new_row.empty() ? change_.restores : change_.removes)++;
  }

  Attempt& attempt_;
  Change& change_;
  const WrittenTables& written_;
  const std::function<bool(Row)> is_replaced_;
  const Columns key_;
  Cursor add_old_;
  Cursor add_new_;
  std::vector<bool> is_needed_;  // even if it is unchanged
  std::vector<ValueView> old_;
  std::vector<ValueView> new_;
  std::uint64_t seen_ = 0;
};

}  // namespace

void stage_difference(const States& states, Change& change, const WrittenTables& written) {
  const Table& table = change.table;
  const bool has_old = change.kind != Change::Kind::kDrop;
  const bool has_new = change.kind == Change::Kind::kDrop || change.kind == Change::Kind::kRows;
  change.last_id = change.first_id - 1;
  const std::set<std::size_t> bound = find_groups(states, change);
  change.is_keyless = table.key.columns.empty() ||
                      (!table.key_is_rowid && ((has_old && has_null_key(states.before, change)) ||
                                               (has_new && has_null_key(states.after, change))));
  if (change.is_keyless && has_new && !table.has_hidden_rowid) {
    return states.now.attempt().note(invalid(fmt::format(
        "the table {} has NULL in its primary key, and its columns hide the rowid", table.name)));
  }
  std::vector<IdColumn> reused = id_columns_of(states, change.table);
  std::erase_if(reused, [&](const IdColumn& each) {
    return !change.is_in_key({each.column}) || !written.refilled.contains(each.table);
  });
  change.may_replace_rows = !reused.empty();
  const auto is_replaced = [&](Row row) {
    return std::ranges::any_of(reused, [&](const IdColumn& each) {
      return written.has_given(each.table, row[each.column]);
    });
  };
  // History has no ids of virtual tables. Any column may decide the value of a generated one.
  change.compares_whole_rows = change.is_keyless || change.may_replace_rows ||
                               table.kind == Table::Kind::kVirtual ||
                               table.is_any_generated(change.values());
  change.needs_whole_rows |= change.compares_whole_rows;
  for (const StagingTable& each : change.staging_tables()) states.now.execute(each.create(true));
  // This transaction reads nothing of the live database, so it holds up no snapshot.
  states.now.execute("BEGIN");
  Difference difference(states.now, change, written, is_replaced);
  if (has_old && has_new) {
    difference.compare({states.before, change}, {states.after, change});
  } else {
    difference.add_all({has_old ? states.before : states.after, change}, has_old);
  }
  states.now.execute("COMMIT");
  for (const std::size_t each : change.needs_whole_rows ? Columns() : change.values()) {
    if (change.reverted.contains(each) && !bound.contains(each)) change.separable.insert(each);
  }
}

}  // namespace rqlite::undo
