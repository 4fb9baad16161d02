#include "services/undo/identity/migrated_keys.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <map>
#include <sstream>
#include <string>

#include "common/base/random.h"
#include "fakes/seeds.h"
#include "undo/timeline.h"

namespace rqlite::undo {
namespace {

std::string rebuilt_as(std::string_view table, std::string_view columns, std::string_view select) {
  return fmt::format(
      "CREATE TABLE n ({1}); INSERT INTO n SELECT {2} FROM {0}; DROP TABLE {0};"
      "ALTER TABLE n RENAME TO {0};",
      table, columns, select);
}

const std::string kPeople =
    "CREATE TABLE p (id INTEGER PRIMARY KEY, no UNIQUE, name, org DEFAULT 1, UNIQUE (org, no));"
    "INSERT INTO p (no, name) VALUES (2, 'ann'), (1, 'bob');"
    "CREATE TABLE c (k PRIMARY KEY, org, p REFERENCES p); INSERT INTO c VALUES ('a', 1, 1);"
    "CREATE TABLE m (p REFERENCES p, team, PRIMARY KEY (p, team));"
    "INSERT INTO m VALUES (1, 'red'), (2, 'red');"
    "CREATE TABLE g (p, team, FOREIGN KEY (p, team) REFERENCES m); INSERT INTO g VALUES (1, "
    "'red');";

TEST(MigratedKeysTest, ChildIsConflictOnceItsForeignKeyMeansSomethingElse) {
  for (const std::string& migration : Script{
           "ALTER TABLE p RENAME TO q",
           "ALTER TABLE p RENAME id TO number",
           rebuilt_as("p", "id INT PRIMARY KEY, no, name, org", "*"),
           rebuilt_as("p", "id, no INTEGER PRIMARY KEY, name, org", "*"),
           rebuilt_as("c", "k PRIMARY KEY, org, p REFERENCES p (no)", "*"),
           rebuilt_as("c", "k PRIMARY KEY, org, p, FOREIGN KEY (org, p) REFERENCES p (org, no)",
                      "*"),
       }) {
    for (const char* write : {"DELETE FROM c", "DELETE FROM c; UPDATE p SET name = upper(name)",
                              "INSERT INTO c VALUES ('b', 1, 2)", "UPDATE c SET p = 2"}) {
      Timeline db(kPeople, {write}, false);
      db.later(migration);
      const std::string children = db.rows("SELECT * FROM c");
      EXPECT_THAT(db.undo_and_list_conflicts(), testing::HasSubstr("a migration has changed how"))
          << migration << write;
      EXPECT_EQ(db.rows("SELECT * FROM c"), children) << migration << write;
    }
  }
}

TEST(MigratedKeysTest, FollowsTheKeyOfTheParent) {
  Timeline db(kPeople, {"DELETE FROM g"}, false);
  db.later("ALTER TABLE p RENAME TO q");
  EXPECT_EQ(db.undo_and_list_conflicts(), "g rowid=1: a migration has changed how it refers to m");
}

TEST(MigratedKeysTest, OtherMigrationsAreNoConflict) {
  for (const std::string& migration : Script{
           "ALTER TABLE p RENAME name TO label; ALTER TABLE p ADD city",
           "ALTER TABLE p RENAME TO q; ALTER TABLE q RENAME TO p",
           "CREATE TABLE o (id INTEGER PRIMARY KEY); ALTER TABLE c ADD o REFERENCES o",
           rebuilt_as("p", "name, id INTEGER PRIMARY KEY", "name, id"),
           rebuilt_as("c", "k PRIMARY KEY, org REFERENCES p (no), p REFERENCES p (id)", "*"),
       }) {
    Timeline db(kPeople, {"DELETE FROM c"}, false);
    db.later(migration);
    EXPECT_EQ(db.undo_and_list_conflicts(), "") << migration;
  }
}

TEST(MigratedKeysTest, ColumnWithTwoForeignKeysIsNotMigrated) {
  Timeline db(kPeople +
                  "CREATE TABLE t (p REFERENCES p (id) REFERENCES p (no));"
                  "INSERT INTO t VALUES (1), (7)",
              {"DELETE FROM t"}, false);
  EXPECT_EQ(db.undo_and_list_conflicts(), "");
}

TEST(MigratedKeysTest, DroppedTablesReturnOneByOne) {
  Timeline db(kPeople, {"DROP TABLE c; DROP TABLE p"}, false);
  EXPECT_EQ(db.undo_and_list_conflicts({{"p"}}), "");
  EXPECT_EQ(db.undo_and_list_conflicts({{"c"}}), "");
  EXPECT_EQ(content_of(db.now()), content_of(db.before()));
}

TEST(MigratedKeysTest, RenumberingIsUndoneOnlyWithoutLaterDescendants) {
  const std::string same_table =
      "CREATE TABLE n AS SELECT * FROM p; DROP TABLE p;" + kPeople.substr(0, kPeople.find(';')) +
      "; INSERT INTO p SELECT 3 - id, no, name, org FROM n; DROP TABLE n;";
  const std::string other_columns =
      rebuilt_as("p", "id INTEGER PRIMARY KEY, label", "3 - id, name");
  for (const std::string& write :
       {same_table, other_columns,
        other_columns +
            rebuilt_as("m", "p REFERENCES p, team, x, PRIMARY KEY (p, team)", "*, 0")}) {
    Timeline alone(kPeople, {write}, false);
    EXPECT_EQ(alone.undo_and_list_conflicts(), "") << write;
    for (const char* later :
         {"INSERT INTO c VALUES ('b', 1, 2)", "INSERT INTO g VALUES (2, 'red')"}) {
      for (const bool is_during_undo : {false, true}) {
        Timeline db(kPeople, {write}, false);
        db.before_hold = [&] {
          if (is_during_undo) db.later(later);
          return Status();
        };
        if (!is_during_undo) db.later(later);
        (void)db.undo({.skip = 99});
        EXPECT_EQ(db.rows("SELECT * FROM p"), rows_of(db.after(), "SELECT * FROM p"))
            << write << later;
      }
    }
  }
}

TEST(MigratedKeysTest, RebuildThatKeepsTheRowsIsUndoneUnderLaterChildren) {
  Timeline db(kPeople, {rebuilt_as("p", "id INTEGER PRIMARY KEY, name", "id, name")}, false);
  db.later("INSERT INTO c VALUES ('b', 1, 2); INSERT INTO g VALUES (2, 'red')");
  EXPECT_EQ(db.undo_and_list_conflicts(), "");
}

TEST(MigratedKeysTest, IdAloneDoesNotShowTheSameRowAfterARebuild) {
  const std::string table =
      "CREATE TABLE p (id INTEGER PRIMARY KEY); INSERT INTO p VALUES (1), (2);";
  const std::string setup = table + "CREATE TABLE c (p REFERENCES p); INSERT INTO c VALUES (1)";
  const std::string rebuild = "DROP TABLE p;" + table;
  Timeline later(setup, {"DELETE FROM c"}, false);
  later.later(rebuild);
  EXPECT_NE(later.undo_and_list_conflicts(), "");

  Timeline in_write(setup, {"DELETE FROM c;" + rebuild}, false);
  EXPECT_NE(in_write.undo_and_list_conflicts({{"c"}}), "");
  EXPECT_EQ(in_write.undo_and_list_conflicts(), "");
}

TEST(MigratedKeysTest, KeepsAUniqueKeyThatALaterForeignKeyNeeds) {
  for (const std::string& write :
       Script{"CREATE UNIQUE INDEX i ON p (name)", rebuilt_as("p", "k, name UNIQUE", "*")}) {
    Timeline db("CREATE TABLE p (k, name); INSERT INTO p VALUES (1, 'ann')", {write});
    db.later("CREATE TABLE c (name REFERENCES p (name))");
    EXPECT_THAT(db.undo_and_list_conflicts(), testing::HasSubstr("the table c uses it")) << write;
  }
}

TEST(MigratedKeysTest, UniqueKeyThatIsGoneDoesNotServeALaterForeignKey) {
  Timeline db("CREATE TABLE p (name); CREATE UNIQUE INDEX old ON p (name)",
              {"CREATE UNIQUE INDEX i ON p (name)"});
  db.later("DROP INDEX old; CREATE TABLE c (name REFERENCES p (name))");
  EXPECT_EQ(db.undo_and_list_conflicts(), "p index i: the table c uses it");
}

TEST(MigratedKeysTest, RowThatARebuildHasLostAdoptsNoLaterChild) {
  for (const char* key : {"INTEGER PRIMARY KEY", "INT PRIMARY KEY", "INT UNIQUE"}) {
    Timeline db(
        fmt::format("CREATE TABLE p (id {}, name); INSERT INTO p VALUES (1, 'ann'), (2, 'bob');"
                    "CREATE TABLE c (p REFERENCES p (id))",
                    key),
        {"DELETE FROM p WHERE id = 2;" + rebuilt_as("p", "id INTEGER PRIMARY KEY, name", "*")},
        false);
    db.later(
        "INSERT INTO p VALUES (NULL, 'eve'); INSERT INTO c VALUES (2); DELETE FROM p WHERE id = 2");
    EXPECT_THAT(db.undo_and_list_conflicts(), testing::HasSubstr("to a later row with its id"))
        << key;
  }
}

TEST(MigratedKeysTest, OldChildWithANewReferenceIsALaterChild) {
  Timeline db(kPeople, {"DELETE FROM p WHERE id = 2"}, false);
  db.later("ALTER TABLE c ADD other REFERENCES p; UPDATE c SET other = 2");
  db.later("DROP TABLE p; " + kPeople.substr(0, kPeople.find(';')));
  EXPECT_EQ(db.undo_and_list_conflicts(), "p id=2: rows of c may refer to a later row with its id");
}

TEST(MigratedKeysTest, ChildOfAnotherTableIsALaterChild) {
  Timeline db(kPeople +
                  "DROP TABLE m; CREATE TABLE q (id INTEGER PRIMARY KEY, no, name, org);"
                  "CREATE TABLE t (p REFERENCES q); INSERT INTO t VALUES (2)",
              {"DELETE FROM p WHERE id = 2"}, false);
  db.later("DROP TABLE p; " + kPeople.substr(0, kPeople.find(';')) + ";" +
           rebuilt_as("t", "p REFERENCES p", "*"));
  EXPECT_EQ(db.undo_and_list_conflicts(), "p id=2: rows of t may refer to a later row with its id");
}

TEST(MigratedKeysTest, KeepsACollationThatALaterChildNeeds) {
  Timeline db(
      "CREATE TABLE p (k TEXT PRIMARY KEY); INSERT INTO p VALUES ('ann');"
      "CREATE TABLE c (p REFERENCES p)",
      {rebuilt_as("p", "k TEXT COLLATE NOCASE PRIMARY KEY", "*")});
  db.later("INSERT INTO c VALUES ('Ann')");
  EXPECT_NE(db.undo_and_list_conflicts(), "");
  EXPECT_EQ(db.rows("PRAGMA foreign_key_check"), "");
}

TEST(MigratedKeysTest, KeepsALaterCounterOfARenamedTable) {
  for (const std::string setup : {"", "CREATE TABLE q (other)"}) {
    Timeline db("CREATE TABLE p (id INTEGER PRIMARY KEY AUTOINCREMENT);" + setup,
                {"DROP TABLE IF EXISTS q; ALTER TABLE p RENAME TO q"});
    db.later("INSERT INTO q VALUES (NULL); DELETE FROM q");
    EXPECT_THAT(db.undo_and_list_conflicts(), testing::HasSubstr("AUTOINCREMENT counter")) << setup;
  }
}

TEST(MigratedKeysTest, FollowsAnIdThatRefersToAnotherId) {
  Timeline db(kPeople +
                  "CREATE TABLE r (p INTEGER PRIMARY KEY REFERENCES p, flag);"
                  "INSERT INTO r VALUES (1, 0), (2, 0);"
                  "CREATE TABLE t (r REFERENCES r); INSERT INTO t VALUES (1)",
              {"DELETE FROM t"}, false);
  db.later(rebuilt_as("p", "id INTEGER PRIMARY KEY, name", "3 - id, name"));
  EXPECT_THAT(db.undo_and_list_conflicts(), testing::HasSubstr("its parent in p has changed"));
}

// People, their seats in teams, and notes that refer to a person in each possible way. A tag shows
// which person or note a row is. No write leaves an orphan, or reuses a key that is not an id.
class RandomMigrations {
 public:
  explicit RandomMigrations(std::uint64_t seed) : random_(seed), kind_(random_.below(4)) {}

  std::string setup() {
    return sql("CREATE TABLE {p} (" + columns() +
               "); INSERT INTO {p} VALUES (1, 'a', 1, 0), (2, 'b', 2, 0), (3, 'c', 3, 0);"
               "CREATE TABLE seats (person REFERENCES {p} ({id}), team, slot UNIQUE, role, "
               "PRIMARY KEY (person, team));"
               "INSERT INTO seats SELECT {id}, 1, code, 0 FROM {p};"
               "CREATE TABLE notes (tag INT PRIMARY KEY, by_id REFERENCES {p} ({id}), "
               "by_code REFERENCES {p} (code), by_slot REFERENCES seats (slot));"
               "INSERT INTO notes SELECT 10 + tag, {id}, NULL, NULL FROM {p} UNION ALL "
               "SELECT 20 + tag, NULL, code, NULL FROM {p} UNION ALL "
               "SELECT 30 + tag, NULL, NULL, code FROM {p}");
  }

  std::string write(double migrations) {
    person_ = random_.below(3);
    fresh_++;
    if (random_.chance(migrations)) return migration();
    if (random_.chance(0.25)) return replacement();
    return sql(
        pick({"DELETE FROM notes", "DELETE FROM notes WHERE tag % 3 = {n}",
              "UPDATE {p} SET v = {fresh} WHERE {id} = {who}",
              "INSERT INTO notes (tag, by_id) VALUES ({fresh}, {who})",
              ("INSERT INTO notes (tag, by_slot) SELECT {fresh}, min(slot) FROM seats WHERE person "
               "= {who}"),
              "INSERT INTO notes (tag, by_code) SELECT {fresh}, code FROM {p} WHERE {id} = {who}",
              "UPDATE notes SET by_id = {who} WHERE by_id NOT NULL AND tag % 2",
              "INSERT OR IGNORE INTO seats VALUES ({who}, 2, {fresh}, 0)",
              "UPDATE seats SET role = 1 - role WHERE person = {who}",
              ("DELETE FROM notes WHERE by_slot IN (SELECT slot FROM seats WHERE person = "
               "{who}); DELETE FROM seats WHERE person = {who}")}));
  }

  bool chance(double probability) { return random_.chance(probability); }

 private:
  std::string pick(std::initializer_list<const char*> choices) {
    return choices.begin()[random_.below(choices.size())];
  }
  [[nodiscard]] bool has_rowids() const { return kind_ == 0; }
  [[nodiscard]] std::string columns() const {
    constexpr std::array kKeys{"{id} INTEGER PRIMARY KEY, code UNIQUE",
                               "{id} INT PRIMARY KEY, code UNIQUE",
                               "{id} INT UNIQUE, code PRIMARY KEY", "{id} INT UNIQUE, code UNIQUE"};
    return std::string(kKeys.at(kind_)) + ", tag, v";
  }
  [[nodiscard]] std::string sql(const std::string& text) const {
    const std::string who =
        fmt::format("(SELECT {} FROM {} ORDER BY tag LIMIT 1 OFFSET {})", id_, people_, person_);
    return fmt::format(fmt::runtime(text), fmt::arg("p", people_), fmt::arg("id", id_),
                       fmt::arg("who", who), fmt::arg("n", person_), fmt::arg("fresh", fresh_));
  }

  // Another person gets the keys and the seats of one, as far as the key allows.
  std::string replacement() {
    const std::string keys = has_rowids() ? "id, code" : "{fresh}, {fresh}";
    return sql(
        "CREATE TEMP TABLE gone AS SELECT {id} AS id, code FROM {p} WHERE {id} = {who};"
        "DELETE FROM notes WHERE by_id IN (SELECT id FROM gone) OR by_code IN (SELECT code FROM "
        "gone) OR by_slot IN (SELECT slot FROM seats JOIN gone ON person = id);"
        "DELETE FROM {p} WHERE {id} IN (SELECT id FROM gone);"
        "INSERT INTO {p} SELECT " +
        keys +
        ", {fresh}, 0 FROM gone;"
        "UPDATE seats SET person = (SELECT {id} FROM {p} WHERE tag = {fresh}) "
        "WHERE person IN (SELECT id FROM gone); DROP TABLE gone");
  }

  std::string migration() {
    if (chance(0.25)) {
      return sql(
          rebuilt_as("seats",
                     "person REFERENCES {p} ({id}), team, slot UNIQUE, role DEFAULT {fresh}, "
                     "PRIMARY KEY (person, team)",
                     "*"));
    }
    if (has_changed_key_ || chance(0.4)) {
      const bool renames_table = chance(0.5);
      const std::string text = sql(renames_table ? "ALTER TABLE {p} RENAME TO people{fresh}"
                                                 : "ALTER TABLE {p} RENAME {id} TO id{fresh}");
      (renames_table ? people_ : id_) =
          fmt::format("{}{}", renames_table ? "people" : "id", fresh_);
      return text;
    }
    has_changed_key_ = true;
    const bool had_rowids = has_rowids();
    kind_ = random_.below(4);
    if (!(had_rowids || has_rowids()) || chance(0.5)) return sql(rebuilt_as("{p}", columns(), "*"));
    return sql(rebuilt_as("{p}", columns(), "4 - {id}, code, tag, v") +
               "UPDATE notes SET by_id = 4 - by_id; UPDATE seats SET person = person + 9000;"
               "UPDATE seats SET person = 9004 - person");
  }

  Random random_;
  std::uint64_t kind_;
  bool has_changed_key_ = false;
  std::string people_ = "people";
  std::string id_ = "id";
  std::uint64_t person_ = 0;
  std::uint64_t fresh_ = 100;
};

// The person of each note, and the role of each person in each team.
using Facts = std::map<std::string, std::string>;

Facts facts_of(sqlite::Connection& connection) {
  const std::string people = rows_of(
      connection, "SELECT name FROM sqlite_schema WHERE name LIKE 'people%' AND type = 'table'");
  const std::string rows = rows_of(
      connection,
      fmt::format(
          "WITH p (id, code, tag, v) AS (SELECT * FROM {}) "
          "SELECT 'note' || n.tag || '=' || coalesce(p.tag, 'orphan') FROM notes n "
          "LEFT JOIN seats ON slot = by_slot LEFT JOIN p ON id IN (by_id, person) OR code = "
          "by_code "
          "UNION ALL SELECT 'seat' || coalesce(tag, 'orphan') || '/' || team || '=' || role "
          "FROM seats LEFT JOIN p ON id = person",
          people));
  Facts facts;
  std::istringstream words(rows);
  for (std::string each; words >> each;) {
    const std::size_t at = each.find('=');
    CHECK(at != std::string::npos);
    facts[each.substr(0, at)] = each.substr(at + 1);
  }
  return facts;
}

TEST(MigratedKeysTest, RandomMigrationsLeaveEachRowWithItsParent) {
  for (const std::uint64_t seed : seeds(300)) {
    const CurrentSeed current(seed);
    RandomMigrations random(seed);
    const std::string setup = random.setup();
    Script write{random.write(0.2)};
    while (random.chance(0.5)) write.push_back(random.write(0.2));
    Script later;
    while (random.chance(0.8)) later.push_back(random.write(0.2));
    const Names tables = random.chance(0.7)   ? Names{}
                         : random.chance(0.5) ? Names{"notes"}
                                              : Names{"notes", "seats"};
    SCOPED_TRACE(fmt::format("seed {}, {} tables\n{}\n\n{}\n\n{}", seed, tables.size(), setup,
                             fmt::join(write, "\n"), fmt::join(later, "\n")));
    Timeline db(setup, write, false);
    for (const std::string& each : later) db.later(each);
    Facts before = facts_of(db.before());
    Facts after = facts_of(db.after());
    Facts now = facts_of(db.now());
    const Result<Undo::Outcome> outcome = db.undo({.selection = {tables}, .skip = 999});
    ASSERT_EQ(outcome.status().text(), "");
    if (later.empty() && tables.empty()) {
      ASSERT_EQ(content_of(db.now()), content_of(db.before()));
    }
    Facts undone = facts_of(db.now());
    for (const auto& [fact, value] : now) undone.try_emplace(fact);
    for (const auto& [fact, value] : undone) {
      ASSERT_TRUE(value == now[fact] || (value == before[fact] && now[fact] == after[fact]))
          << fact << ": " << before[fact] << " -> " << after[fact] << " -> " << now[fact] << " -> "
          << value;
    }
  }
}

}  // namespace
}  // namespace rqlite::undo
