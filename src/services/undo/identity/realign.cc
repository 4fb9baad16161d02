#include "services/undo/identity/realign.h"

#include <fmt/format.h>

#include <array>

#include "services/undo/terms.h"

namespace rqlite::undo {
namespace {

// A temporary table (a, b) that pairs the rows of two lists: the first with some values with the
// first that has the same hash, and so on. A collision of hashes is harmless, because all users
// compare the values, too.
class Pairs {
 public:
  explicit Pairs(const Plan& plan)
      : now_(plan.states.now), name_(plan.prefix + "pairs"), hashes_(plan.prefix + "hashes") {
    now_.execute(
        fmt::format("CREATE TEMP TABLE {} (side, id, hash); CREATE TEMP TABLE {} (a INTEGER "
                    "PRIMARY KEY, b INTEGER)",
                    hashes_, name_));
  }
  ~Pairs() { now_.execute(fmt::format("DROP TABLE {}; DROP TABLE {}", hashes_, name_)); }
  Pairs(const Pairs&) = delete;
  Pairs& operator=(const Pairs&) = delete;

  // Call this twice. `rows` selects an id and the values.
  void add_list(Cursor rows) {
    Cursor add = now_.query(fmt::format("INSERT INTO {} VALUES ({}, ?, ?)", hashes_, lists_++));
    while (rows.next()) {
      add.run(
          std::array{rows.row()[0], sqlite::ValueView::of_integer(hash_of(rows.row().subspan(1)))});
    }
  }

  const std::string& match(bool needs_equal_counts) {
    now_.execute(fmt::format(
        "INSERT INTO {} SELECT max(id) FILTER (WHERE side = 0), max(id) FILTER (WHERE side = 1) "
        "FROM (SELECT *, row_number() OVER (same ORDER BY id) AS place, {} AS total FROM {} "
        "WINDOW same AS (PARTITION BY side, hash)) "
        "GROUP BY hash, place, total HAVING count(*) = 2 ORDER BY 1",
        name_, needs_equal_counts ? "count(*) OVER same" : "NULL", hashes_));
    return name_;
  }

 private:
  State& now_;
  const std::string name_;
  const std::string hashes_;
  int lists_ = 0;
};

void forget_moved_rows(const Plan& plan, Change& change) {
  State& now = plan.states.now;
  Pairs pairs(plan);
  for (const std::string& table : {change.old_rows, change.new_rows}) {
    pairs.add_list(now.query(
        fmt::format("SELECT id, {} FROM {} x", listed(staged("x", change.values())), table)));
  }
  const std::string& name = pairs.match(false);
  now.execute(fmt::format(
      "DELETE FROM {0} WHERE NOT (SELECT {3} FROM {1} o, {2} n WHERE o.id = a AND n.id = b)", name,
      change.old_rows, change.new_rows, change.keeps(change.values())));
  // One by one: a DELETE with a subquery holds all its rowids in memory.
  Cursor forget_old = now.query(fmt::format("DELETE FROM {} WHERE id = ?", change.old_rows));
  Cursor forget_new = now.query(fmt::format("DELETE FROM {} WHERE id = ?", change.new_rows));
  Cursor forget_note =
      now.query(fmt::format("DELETE FROM {} WHERE rule = 0 AND id = ?", plan.notes().name));
  for (Cursor each = now.query("SELECT a, b FROM " + name); each.next();) {
    forget_old.run(each.row().first(1));
    forget_note.run(each.row().first(1));
    forget_new.run(each.row().last(1));
  }
  change.reverts = now.number(
      fmt::format("SELECT count(*) FROM {} JOIN {} USING (id)", change.old_rows, change.new_rows));
  change.restores = now.number("SELECT count(*) FROM " + change.old_rows) - change.reverts;
  change.removes = now.number("SELECT count(*) FROM " + change.new_rows) - change.reverts;
}

void follow_rows(const Plan& plan, const Change& change) {
  Columns columns = change.stored();
  std::erase_if(columns, [&change](std::size_t each) { return change.added.contains(each); });
  const std::string all = fmt::format(
      "SELECT {} FROM {} t", listed(named("t", change.table, columns)), in_main(change.source));
  Pairs pairs(plan);
  pairs.add_list(plan.states.after.query(all));
  pairs.add_list(plan.states.now.query(all));
  // No two staged rows may claim the same rowid.
  plan.states.now.execute(
      fmt::format("UPDATE {0} SET c0 = coalesce((SELECT b FROM {1} WHERE a = c0), "
                  "CASE WHEN c0 NOT IN (SELECT b FROM {1}) THEN c0 END)",
                  change.new_rows, pairs.match(true)));
}

}  // namespace

void realign(const Plan& plan, Change& change) {
  change.is_realigned = true;
  plan.states.now.attempt().report("matching the rows of " + change.source);
  if (change.restores + change.reverts > 0) forget_moved_rows(plan, change);
  follow_rows(plan, change);
}

}  // namespace rqlite::undo
