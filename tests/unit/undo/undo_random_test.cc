#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>

#include "common/base/random.h"
#include "common/base/text.h"
#include "fakes/seeds.h"
#include "undo/timeline.h"

namespace rqlite::undo {
namespace {

// Two tables a and b with the columns id, tag, u, v and ref. Each row has its own tag, by which the
// checks recognize it whichever id it has.
class RandomCase {
 public:
  // `is_wild`: also keys, statements and indexes for which the checks know no row's identity.
  RandomCase(std::uint64_t seed, bool is_wild) : random_(seed), is_wild_(is_wild) {
    add_table("a", pick({"", "", "a", "b"}));
    add_table("b", "a");
    if (chance(0.15)) {
      setup += "CREATE TRIGGER x AFTER " + pick({"INSERT", "DELETE", "UPDATE"}) +
               " ON b BEGIN UPDATE a SET v = v + 1 WHERE id = 1; END;";
    }
  }

  bool chance(double probability) { return random_.chance(probability); }
  // With any other key, the value alone says which row a child means.
  bool has_rowid_key(const std::string& table) { return is_rowid_[table]; }

  Script statements(std::uint64_t count_max) {
    Script all(1 + random_.below(count_max));
    for (std::string& each : all) {
      const std::string table = pick({"a", "b"});
      each = is_wild_ && chance(0.4) ? wild_statement(table) : statement(table);
    }
    return all;
  }

  std::string setup;
  std::map<std::string, std::string> identity;  // of a table's rows, as a column
  std::map<std::string, std::string> parent;

 private:
  std::string pick(std::initializer_list<const char*> choices) {
    return choices.begin()[random_.below(choices.size())];
  }
  std::string number() { return std::to_string(1 + random_.below(5)); }
  std::string value() {
    return chance(0.5) ? number() : pick({"NULL", "1.0", "'1'", "'a'", "'A'", "x'61'", "2.5"});
  }
  std::string where() {
    const std::string test =
        pick({" WHERE id = ", " WHERE id >= ", " WHERE id <> ", " WHERE u < "});
    return test + number();
  }
  std::string row(const std::string& table) {
    const Script values{is_rowid_[table] ? (chance(0.7) ? "NULL" : number())
                        : is_wild_       ? value()
                                         : number(),
                        std::to_string(is_wild_ ? random_.below(2) : ++tags_), value(), value(),
                        chance(0.2) ? "NULL" : number()};
    return fmt::format("({})", fmt::join(values, ", "));
  }

  void add_table(const std::string& name, const std::string& refers_to) {
    std::string id = "INTEGER PRIMARY KEY";
    std::string end = ")";
    const std::uint64_t kind = random_.below(is_wild_ ? 9 : 7);
    is_rowid_[name] = kind < 3;
    if (kind == 2 && is_wild_) id += " AUTOINCREMENT";
    if (kind == 3 || kind == 4) id = pick({"INT", "TEXT COLLATE NOCASE", ""}) + " PRIMARY KEY";
    if (kind == 4) end = ") WITHOUT ROWID";
    if (kind > 4) id = kind == 6 && name == "b" ? "" : "INT UNIQUE";
    if (kind > 6)
      end = ", PRIMARY KEY (tag DESC, id COLLATE NOCASE))" + pick({"", " WITHOUT ROWID"});
    identity[name] = kind == 3 || kind == 4 ? "id" : "tag";
    setup += "CREATE TABLE " + name + " (id " + id + ", tag, u ";
    setup +=
        pick({"", "", "UNIQUE", "TEXT COLLATE NOCASE UNIQUE", "INT UNIQUE ON CONFLICT IGNORE"});
    setup += ", v " + pick({"", "", "REAL", "TEXT COLLATE NOCASE"});
    setup += ", ref " + pick({"INT", "INT", "", "TEXT"});
    if (!refers_to.empty()) {
      parent[name] = refers_to;
      setup += " REFERENCES " + refers_to + " (id) " +
               pick({"ON DELETE CASCADE", "ON DELETE CASCADE ON UPDATE CASCADE",
                     "ON DELETE SET NULL", ""});
    }
    if (chance(0.15))
      setup += pick({", g AS (u || v)", ", g AS (v + 1) STORED", ", g AS (u || v) UNIQUE",
                     ", UNIQUE (u, v)"});
    if (is_wild_ && chance(0.1)) setup += ", UNIQUE (v) ON CONFLICT REPLACE";
    setup += end + ";";
    if (chance(0.2)) setup += fmt::format("CREATE INDEX i{0} ON {0} (ref);", name);
    if (is_wild_ && chance(0.2)) {
      setup += fmt::format("CREATE UNIQUE INDEX j{0} ON {0} {1};", name,
                           pick({"(u + 0)", "(u) WHERE v > 1"}));
    }
    setup += "INSERT OR IGNORE INTO " + name + " VALUES " + row(name);
    for (int i = 0; i < 4; i++) setup += ", " + row(name);
    setup += ";";
  }

  std::string statement(const std::string& table) {
    const std::uint64_t kind = random_.below(44);
    if (kind >= 40) {
      return fmt::format("DELETE FROM {0}{1}; INSERT INTO {0} (id, tag, u, v, ref) VALUES {2}",
                         table, where(), row(table));
    }
    if (kind < 12) return "INSERT INTO " + table + " (id, tag, u, v, ref) VALUES " + row(table);
    if (kind < 23) return "DELETE FROM " + table + where();
    if (kind < 25) return fmt::format("UPDATE {0} SET u = -u; UPDATE {0} SET u = 6 + u", table);
    if (kind == 25) return chance(0.5) ? "VACUUM" : "ALTER TABLE " + table + " ADD w DEFAULT 1";
    std::string text = "UPDATE " + table + " SET ";
    text += kind < 30 ? "ref = " + number() : (kind < 35 ? "u = " : "v = ") + value();
    return text + where();
  }

  std::string wild_statement(const std::string& table) {
    if (chance(0.2)) return "REPLACE INTO " + table + " VALUES " + row(table);
    return fmt::format(
        fmt::runtime(pick(
            {"UPDATE {0} SET id = -id; UPDATE {0} SET id = 6 + id",
             "UPDATE OR FAIL {0} SET id = upper(id)", "UPDATE OR REPLACE {0} SET id = id + 1",
             "UPDATE {0} SET rowid = rowid - 1", "DROP TABLE {0}", "ALTER TABLE {0} RENAME TO c",
             "ALTER TABLE {0} DROP v", "ALTER TABLE {0} RENAME id TO k",
             "CREATE TABLE n AS SELECT * FROM {0}; DROP TABLE {0}; ALTER TABLE n RENAME TO {0}",
             "DROP TABLE {0}; CREATE VIEW {0} AS SELECT 1", "CREATE UNIQUE INDEX k ON {0} (v)",
             "DROP INDEX i{0}", "DROP INDEX j{0}", "DROP TRIGGER x",
             "CREATE TRIGGER y AFTER INSERT ON {0} BEGIN DELETE FROM a; END",
             "PRAGMA user_version = 4", "DELETE FROM sqlite_sequence"})),
        table);
  }

  Random random_;
  const bool is_wild_;
  std::map<std::string, bool> is_rowid_;
  std::uint64_t tags_ = 100;
};

TEST(UndoRandomTest, IsExactWithoutLaterWrites) {
  for (const std::uint64_t seed : seeds(300)) {
    const CurrentSeed current(seed);
    RandomCase random(seed, true);
    const Script write = random.statements(4);
    const bool foreign_keys = random.chance(0.6);
    SCOPED_TRACE(fmt::format("seed {}, -fk={}\n{}\n{}", seed, foreign_keys, random.setup,
                             fmt::join(write, "; ")));
    Timeline db(random.setup, write, foreign_keys, true);
    // In rare cases, SQLite itself corrupts an index.
    if (rows_of(db.after(), "PRAGMA integrity_check") != "ok") continue;
    ASSERT_EQ(db.undo_and_list_conflicts(), "");
    ASSERT_EQ(content_of(db.now()), content_of(db.before()));
  }
}

// The values by table, identity and column. The column "parent" has the identity of that row, and
// "parent tags" the tags of all rows with its key: without -fk, that key need not be unique.
using Cells = std::map<std::string, std::string>;

Cells cells_of(sqlite::Connection& connection, RandomCase& random) {
  Cells cells;
  for (const std::string table : {"a", "b"}) {
    std::string parent = "NULL";
    std::string tags = "NULL";
    if (const auto found = random.parent.find(table); found != random.parent.end()) {
      const std::string& name = found->second;
      parent = "(SELECT " + std::string(random.has_rowid_key(name) ? "tag" : "id") + " FROM " +
               name + " p WHERE p.id = +t.ref)";
      tags = "(SELECT group_concat(tag) FROM " + name + " p WHERE p.id = +t.ref)";
    }
    const std::string text = "SELECT quote(" + random.identity[table] +
                             "), quote(id), quote(tag), quote(u), quote(v), "
                             "quote(ref), iif(ref IS NULL, 'none', quote(" +
                             parent + ")), coalesce(" + tags + ", '') FROM " + table + " t";
    std::string_view sql = text;
    sqlite::Error error;
    sqlite::Statement rows = connection.prepare(sql, false, error);
    while (rows.step(error) == sqlite::Statement::Step::kRow) {
      const std::string row = table + " " + std::string(rows.column(0).bytes) + " ";
      int column = 0;
      for (const char* name : {"id", "tag", "u", "v", "ref", "parent", "parent tags"})
        cells[row + name] = rows.column(++column).bytes;
    }
    CHECK(error.ok());
  }
  return cells;
}

bool share_a_tag(std::string_view one, std::string_view other) {
  const auto others = split_trimmed(other, ',');
  return std::ranges::any_of(split_trimmed(one, ','), [&](std::string_view tag) {
    return std::ranges::count(others, tag) > 0;
  });
}

TEST(UndoRandomTest, KeepsLaterValuesAndParents) {
  for (const std::uint64_t seed : seeds(300)) {
    const CurrentSeed current(seed);
    RandomCase random(seed, false);
    const Script write = random.statements(3);
    const Script later = random.statements(6);
    const bool foreign_keys = random.chance(0.7);
    SCOPED_TRACE(fmt::format("seed {}, -fk={}\n{}\n{}\n{}", seed, foreign_keys, random.setup,
                             fmt::join(write, "; "), fmt::join(later, "; ")));
    Timeline db(random.setup, write, foreign_keys, true);
    for (const std::string& each : later) db.later(each);
    Cells before = cells_of(db.before(), random);
    Cells after = cells_of(db.after(), random);
    Cells now = cells_of(db.now(), random);
    const Result<Undo::Outcome> outcome =
        db.undo({.skip = 99, .batch_bytes = random.chance(0.1) ? 99U : 9999U});
    ASSERT_EQ(outcome.status().text(), "");
    ASSERT_EQ(outcome->skipped, db.report.conflict_count);
    Cells undone = cells_of(db.now(), random);
    // A missing row has empty values.
    for (const Cells* state : {&before, &now}) {
      for (const auto& [cell, value] : *state) undone.try_emplace(cell);
    }
    for (const auto& [cell, value] : undone) {
      if (cell.ends_with("parent tags")) continue;
      const std::string& old = before[cell];
      const std::string& present = now[cell];
      bool is_right = value == old || value == present;
      if (cell.ends_with("parent")) {
        // A row that had no parent has no right one.
        is_right |= old == "NULL" || present == "NULL";
        // Nor has one that had several after the write, and has lost all its earlier ones.
        const std::string tags = cell + " tags";
        is_right |= old == present && after[tags].find(',') != std::string::npos &&
                    !share_a_tag(before[tags], now[tags]);
      } else if (present != after[cell]) {
        is_right = value == present;
      } else if (outcome->skipped == 0) {
        is_right = value == old;
      }
      ASSERT_TRUE(is_right) << cell << ": " << old << " -> " << after[cell] << " -> " << present
                            << " -> " << value;
    }
  }
}

}  // namespace
}  // namespace rqlite::undo
