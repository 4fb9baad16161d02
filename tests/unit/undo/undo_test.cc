#include "services/undo/undo.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "undo/timeline.h"

namespace rqlite::undo {
namespace {

using ::testing::Contains;
using ::testing::HasSubstr;

const std::string kShop =
    "CREATE TABLE customers (id INTEGER PRIMARY KEY, name TEXT UNIQUE, city);"
    "CREATE TABLE orders (id INTEGER PRIMARY KEY, customer INT REFERENCES customers ON DELETE "
    "CASCADE);"
    "INSERT INTO customers VALUES (1, 'ann', 'rome'), (2, 'bob', 'oslo');"
    "INSERT INTO orders VALUES (10, 1), (20, 2);";

// In one request, in many, and as a script.
void expect_exact(const std::string& setup, const std::string& write) {
  SCOPED_TRACE(write.substr(0, 200));
  for (const std::size_t batch_bytes : {1 << 20, 1, 0}) {
    Timeline db(setup, {write});
    ASSERT_NE(content_of(db.now()), content_of(db.before()));
    ASSERT_EQ(batch_bytes == 0 ? db.now().execute(db.script()).text
                               : db.undo({.batch_bytes = batch_bytes}).status().text(),
              "");
    EXPECT_EQ(content_of(db.now()), content_of(db.before()));
    EXPECT_EQ(db.rows("PRAGMA integrity_check"), "ok");
  }
}

TEST(UndoTest, TellsTypesAndLetterCaseApart) {
  expect_exact(
      "CREATE TABLE t (k COLLATE NOCASE PRIMARY KEY, v) WITHOUT ROWID;"
      "INSERT INTO t VALUES ('a', 1), (2, 'x'), ('c', 'a' || char(0) || 'b')",
      "UPDATE t SET k = 'A', v = 1.0 WHERE k = 'a'; UPDATE t SET k = 2.0, v = x'78' WHERE k = 2;"
      "UPDATE t SET v = 'a' || char(0) || 'c' WHERE k = 'c'");
  expect_exact(
      "CREATE TABLE t (k ANY PRIMARY KEY, v ANY) STRICT; INSERT INTO t VALUES ('1', '2'), (1, "
      "9e999)",
      "UPDATE t SET v = 2");
}

TEST(UndoTest, ConstraintThatTheUndoRemovesCausesNoConflict) {
  const std::string twins =
      "CREATE TABLE t (id INTEGER PRIMARY KEY, a); INSERT INTO t VALUES (1, 1), (2, 1)";
  expect_exact(twins, "DELETE FROM t WHERE id = 2; CREATE UNIQUE INDEX i ON t (a)");
  expect_exact(twins, "UPDATE t SET a = id; CREATE UNIQUE INDEX i ON t (a)");
  for (const std::string refers_to_it :
       {"CREATE TABLE notes (customer REFERENCES customers); INSERT INTO notes VALUES (3)",
        "ALTER TABLE orders ADD payer REFERENCES customers; UPDATE orders SET payer = 3",
        "ALTER TABLE orders RENAME TO sales; UPDATE sales SET customer = 3",
        "DROP TABLE orders; CREATE TABLE orders (customer REFERENCES customers); INSERT INTO "
        "orders VALUES (3)"}) {
    expect_exact(kShop, "INSERT INTO customers (id) VALUES (3);" + refers_to_it);
  }
}

TEST(UndoTest, KeylessRowsReturnAgainOnlyIfTheEarlierUndoIsUndone) {
  for (const bool is_undone : {false, true}) {
    Timeline db("CREATE TABLE t (a); INSERT INTO t VALUES (1), (2)", {"DELETE FROM t WHERE a = 1"});
    const std::uint64_t undo = db.later("INSERT INTO t VALUES (1)", Timeline::kWrite);
    if (is_undone) db.later("DELETE FROM t WHERE a = 1", undo);
    EXPECT_EQ(db.undo_and_list_conflicts().empty(), is_undone);
    EXPECT_EQ(db.rows("SELECT a FROM t ORDER BY a"), "1 2");
  }
}

TEST(UndoTest, HandlesOddNames) {
  const std::string setup =
      R"(CREATE TABLE "a ""b'{}" (rowid, _rowid_, "", id, c0, "x""; --" UNIQUE);
      CREATE TABLE n (rowid, _rowid_, oid TEXT PRIMARY KEY); INSERT INTO n VALUES (1, 2, 3);
      CREATE TABLE found (id INTEGER PRIMARY KEY, c1); INSERT INTO found VALUES (1, 2);
      INSERT INTO [a "b'{}] VALUES (1, 2, 3, 4, 5, 6), (1, 2, 3, 4, 5, 7);
      CREATE VIEW o AS SELECT 1 -- one)";
  expect_exact(setup, R"(UPDATE [a "b'{}] SET rowid = 0, "" = 0, id = 0, "x""; --" = oid + 4;
      UPDATE n SET rowid = 5; UPDATE found SET c1 = 3)");
  expect_exact(setup, R"(DROP TABLE [a "b'{}]; DELETE FROM n; DROP VIEW o)");
}

TEST(UndoTest, HandlesWideTablesAndLargeValues) {
  std::string columns = "c UNIQUE";
  std::string changes = "c = c - 1";
  for (int i = 1; i < 1100; i++) {
    columns += fmt::format(", c{} INT", i);
    changes += fmt::format(", c{} = 1", i);
  }
  Timeline wide("CREATE TABLE t (" + columns + "); INSERT INTO t (c) VALUES (1), (2)",
                {"UPDATE t SET " + changes});
  EXPECT_EQ(wide.undo_and_list_conflicts(), "");
  EXPECT_EQ(content_of(wide.now()), content_of(wide.before()));
  expect_exact("CREATE TABLE t (v); INSERT INTO t VALUES (randomblob(1500000)), (x'')",
               "DELETE FROM t");
}

TEST(UndoTest, DoesNotSendUnchangedColumns) {
  Timeline db("CREATE TABLE t (id INTEGER PRIMARY KEY, a, b); INSERT INTO t VALUES (1, 1, 'large')",
              {"UPDATE t SET a = 2"});
  EXPECT_THAT(db.script(), HasSubstr("VALUES (1, 1, 2, NULL)"));
}

TEST(UndoTest, RestoresVirtualTables) {
  for (const char* module : {"fts5(a, b, c)", "fts4(a, b, c)", "fts3(a, b, c)", "rtree(a, b, c)"}) {
    const std::string setup = fmt::format(
        "CREATE VIRTUAL TABLE t USING {}; INSERT INTO t VALUES (1, 0.1, 2), (2, 1, 3)", module);
    expect_exact(
        setup, "DELETE FROM t WHERE rowid = 1; UPDATE t SET c = 7; INSERT INTO t VALUES (3, 4, 5)");
    expect_exact(setup, "DROP TABLE t");
    expect_exact(setup, "ALTER TABLE t RENAME TO u");
  }
  expect_exact(
      "CREATE VIRTUAL TABLE t USING geopoly(a); INSERT INTO t VALUES ('[[0,0],[1,0],[1,1],[0,0]]', "
      "1)",
      "UPDATE t SET a = 2");
}

TEST(UndoTest, RebuildsIndexWithExternalContent) {
  for (const char* write : {"DELETE FROM f_source", "DROP TABLE f; DROP TABLE f_source"}) {
    Timeline db(
        "CREATE TABLE f_source (a); INSERT INTO f_source VALUES ('word');"
        "CREATE VIRTUAL TABLE f USING fts5(a, content = 'f_source'); INSERT INTO f (f) VALUES "
        "('rebuild');"
        "INSERT INTO f (f, rank) VALUES ('rank', 'bm25(2)');"
        "CREATE TRIGGER d AFTER DELETE ON f_source BEGIN "
        "INSERT INTO f (f, rowid, a) VALUES ('delete', old.rowid, old.a); END",
        {write});
    EXPECT_EQ(db.undo_and_list_conflicts(), "");
    EXPECT_EQ(db.rows("SELECT a FROM f('word')"), "word");
    EXPECT_EQ(db.rows("SELECT v FROM f_config WHERE k = 'rank'"), "bm25(2)");
  }
}

TEST(UndoTest, RefusesContentlessIndexUnlessItIsLeftOut) {
  Timeline db(kShop + "CREATE VIRTUAL TABLE f USING fts5(a, content='')",
              {"DELETE FROM orders; INSERT INTO f VALUES ('x')"});
  EXPECT_THAT(db.undo_and_list_conflicts(),
              HasSubstr("f: it is a full-text index without content"));
  EXPECT_THAT(db.undo_and_list_conflicts({{"order"}}), HasSubstr("there was no table order"));
  EXPECT_EQ(db.undo({.selection = {{"orders"}}})->restored, 2);
}

TEST(UndoTest, KeepsOrderOfTriggers) {
  const auto trigger = [](const char* name) {
    return fmt::format(
        "CREATE TRIGGER {0} AFTER INSERT ON t BEGIN INSERT INTO log VALUES ('{0}'); END;", name);
  };
  const std::string setup =
      "CREATE TABLE t (a); CREATE TABLE log (a);" + trigger("b") + trigger("c") + trigger("a");
  expect_exact(setup, "INSERT INTO t VALUES (1)");
  expect_exact(setup, "DROP TRIGGER c");
  expect_exact(setup, "DROP TRIGGER b;" + trigger("b"));
}

TEST(UndoTest, RevertsOnlyChangedColumns) {
  Timeline db(kShop, {"UPDATE customers SET city = NULL"});
  db.later(
      "UPDATE customers SET name = 'anna' WHERE id = 1; UPDATE customers SET city = 'bern' WHERE "
      "id = 2");
  EXPECT_THAT(db.undo().status().text(), HasSubstr("1 conflict with later writes"));
  EXPECT_EQ(db.requests, 0);
  EXPECT_EQ(db.undo_and_list_conflicts(), "customers id=2: a later write has changed the row");
  EXPECT_EQ(db.rows("SELECT * FROM customers"), "1,anna,rome 2,bob,bern");
}

TEST(UndoTest, SkipLeavesOnlyTheValuesThatHaveChangedAgain) {
  Timeline db(kShop, {"UPDATE customers SET name = id, city = NULL"});
  db.later(
      "UPDATE customers SET name = 'anna' WHERE id = 1;"
      "UPDATE customers SET city = 'bern' WHERE id = 2");
  EXPECT_THAT(db.undo({.skip = 1}).status().text(), HasSubstr("2 conflicts"));
  EXPECT_THAT(db.undo_and_list_conflicts(), HasSubstr("skip reverts its other columns"));
  EXPECT_EQ(db.rows("SELECT * FROM customers"), "1,anna,rome 2,bob,bern");
}

TEST(UndoTest, RowStaysWholeIfAPartMayViolateAConstraint) {
  for (const std::string rest :
       {"CHECK ((a) < b))", "CHECK (a < b) UNIQUE)", ", g AS (b - a) CHECK (g > 0))",
        "); CREATE UNIQUE INDEX i ON t (b) WHERE a"}) {
    Timeline db("CREATE TABLE t (id INTEGER PRIMARY KEY, a, b " + rest +
                    "; INSERT INTO t VALUES (1, 5, 6), (2, 3, 4)",
                {"UPDATE t SET a = 0, b = id"});
    db.later("UPDATE t SET b = 5 WHERE id = 1");
    EXPECT_EQ(db.undo_and_list_conflicts(), "t id=1: a later write has changed the row") << rest;
    EXPECT_EQ(db.rows("SELECT a, b FROM t"), "0,5 3,4") << rest;
  }
}

// Reverting only a part of a key would give it a value that it never had.
TEST(UndoTest, ColumnsOfACompositeKeyAreRevertedTogether) {
  for (const std::string rest :
       {", UNIQUE (a, b))", ", UNIQUE (b, a))", "); CREATE UNIQUE INDEX i ON t (a, b)",
        ", FOREIGN KEY (a, b) REFERENCES p)", ", FOREIGN KEY (b, a) REFERENCES p)"}) {
    for (const std::string later : {"a", "b"}) {
      Timeline db(
          "CREATE TABLE p (x, y, PRIMARY KEY (x, y));"
          "INSERT INTO p SELECT x.value, y.value FROM json_each('[1,2,3]') x, json_each('[1,2,3]') "
          "y;"
          "CREATE TABLE t (id INTEGER PRIMARY KEY, a, b" +
              rest + "; INSERT INTO t VALUES (1, 1, 1)",
          {"UPDATE t SET a = 2, b = 2"});
      db.later("UPDATE t SET " + later + " = 3");
      EXPECT_EQ(db.undo_and_list_conflicts(), "t id=1: a later write has changed the row") << rest;
      EXPECT_EQ(db.rows("SELECT a, b FROM t"), later == "a" ? "3,2" : "2,3") << rest;
    }
  }
}

TEST(UndoTest, WarnsOfPartialRevertsOrLeavesRowsWhole) {
  for (const bool whole : {false, true}) {
    Timeline db(
        "CREATE TABLE t (id INTEGER PRIMARY KEY, a CHECK (a >= 0), b); INSERT INTO t VALUES (1, 0, "
        "0)",
        {"UPDATE t SET a = 1, b = 1"});
    db.later("UPDATE t SET a = 1, b = 2");
    EXPECT_THAT(db.undo_and_list_conflicts({.whole_rows = whole}), HasSubstr("t id=1"));
    EXPECT_EQ(db.rows("SELECT a, b FROM t"), whole ? "1,2" : "0,2");
    EXPECT_EQ(db.report.warnings.empty(), whole);
  }
}

TEST(UndoTest, WarnsThatAChangedKeyLosesItsDroppedValue) {
  Timeline db(kShop, {"ALTER TABLE orders DROP customer"});
  db.later("UPDATE orders SET id = 9 WHERE id = 10");
  EXPECT_EQ(db.undo_and_list_conflicts(), "");
  EXPECT_THAT(db.report.warnings.at(0), HasSubstr("whose key has changed"));
}

TEST(UndoTest, ReferenceThatHasChangedAgainKeepsItsParent) {
  Timeline db(kShop,
              {"INSERT INTO customers (id) VALUES (3), (4); UPDATE orders SET customer = 3"});
  db.later("UPDATE orders SET customer = 4 WHERE id = 10");
  EXPECT_THAT(db.undo_and_list_conflicts(), HasSubstr("id=4: rows of orders refer to it"));
  EXPECT_EQ(db.rows("SELECT id FROM customers ORDER BY id"), "1 2 4");
}

TEST(UndoTest, MatchesReorderedColumnsButNotRenamedOnes) {
  Timeline db(kShop, {"DELETE FROM customers WHERE id = 1"}, false);
  db.later(
      "CREATE TABLE n (city, more DEFAULT 7, id INTEGER PRIMARY KEY, name TEXT);"
      "INSERT INTO n SELECT city, 0, id, name FROM customers;"
      "DROP TABLE orders; DROP TABLE customers; ALTER TABLE n RENAME TO customers");
  EXPECT_EQ(db.undo_and_list_conflicts(), "");
  EXPECT_EQ(db.rows("SELECT * FROM customers"), "rome,7,1,ann oslo,0,2,bob");

  Timeline renamed(kShop, {"DELETE FROM customers"});
  renamed.later(
      "ALTER TABLE customers RENAME city TO born; ALTER TABLE customers ADD city; VACUUM");
  EXPECT_THAT(renamed.undo_and_list_conflicts(), HasSubstr("its columns have changed"));
  renamed.later(
      "DROP TABLE customers;"
      "CREATE TABLE customers (id INTEGER PRIMARY KEY, name TEXT, born, city)");
  EXPECT_THAT(renamed.undo_and_list_conflicts(), HasSubstr("its columns have changed"));
}

TEST(UndoTest, DroppedColumnReturnsUnderWritesDuringTheUndo) {
  for (const char* options : {"", "STRICT", "WITHOUT ROWID"}) {
    Timeline db(fmt::format("CREATE TABLE t (a INT DEFAULT 7, k TEXT PRIMARY KEY, v ANY) {};"
                            "INSERT INTO t VALUES (1, 'a', 0), (2, 'b', 0), (NULL, 'c', 0)",
                            options),
                {"ALTER TABLE t DROP a"});
    db.later("DELETE FROM t WHERE k = 'a'");
    std::string present;
    db.before_request = [&](int) {
      db.later("REPLACE INTO t VALUES ('d', 0); UPDATE t SET v = '01'");
      present = db.rows("SELECT k, v FROM t");
      return Status();
    };
    EXPECT_EQ(db.undo({.batch_bytes = 1}).status().text(), "");
    EXPECT_EQ(db.rows("SELECT a FROM t"), "2 NULL 7");
    EXPECT_EQ(db.rows("SELECT k, v FROM t"), present);
  }
}

TEST(UndoTest, DroppedColumnReturnsNeitherToALaterRowNorUnderALaterParent) {
  for (const char* later :
       {"DELETE FROM orders WHERE id = 20; INSERT INTO orders VALUES (20)",
        "DELETE FROM customers WHERE id = 2",
        "DELETE FROM customers WHERE id = 2; INSERT INTO customers (name) VALUES ('eve')"}) {
    Timeline db(kShop, {"ALTER TABLE orders DROP customer"});
    db.later(later);
    EXPECT_THAT(db.undo_and_list_conflicts(), HasSubstr("orders id=20: ")) << later;
    EXPECT_EQ(db.rows("SELECT * FROM orders"), "10,1 20,NULL") << later;
  }
}

TEST(UndoTest, DroppedColumnStaysIfTheWriteHasChangedRowsOrALaterRowHasNoValue) {
  for (const std::string more : {"", "UPDATE t SET b = 4"}) {
    Timeline db(
        "CREATE TABLE t (id INTEGER PRIMARY KEY, a NOT NULL, b); INSERT INTO t VALUES (1, 2, 3)",
        {"ALTER TABLE t DROP a;" + more});
    db.later("INSERT INTO t VALUES (2, 5)");
    const std::string content = content_of(db.now());
    EXPECT_THAT(db.undo_and_list_conflicts(), HasSubstr("added rows"));
    EXPECT_THAT(db.report.warnings.at(0), HasSubstr("copy="));
    EXPECT_EQ(content_of(db.now()), content);
  }
}

TEST(UndoTest, CountsRevertedRowsThatHaveChangedSinceAndWholeRowsLeavesThem) {
  for (const bool whole_rows : {false, true}) {
    Timeline db(
        "CREATE TABLE t (id TEXT PRIMARY KEY, status, tracking);"
        "INSERT INTO t (id, status) VALUES (1, 'paid'), (2, 'paid')",
        {"UPDATE t SET status = 'shipped'"});
    db.later("UPDATE t SET status = 'shipped', tracking = 'X' WHERE id = 2");
    EXPECT_EQ(db.undo_and_list_conflicts({.whole_rows = whole_rows}),
              whole_rows ? "t id='2': a later write has changed the row" : "");
    EXPECT_EQ(db.report.tables.at(0).changed_since, whole_rows ? 0 : 1);
    EXPECT_EQ(db.report.warnings.size(), whole_rows ? 0U : 1U);
    EXPECT_EQ(db.rows("SELECT status FROM t"), whole_rows ? "paid shipped" : "paid paid");
  }
}

TEST(UndoTest, ChildOfParentInConflictIsConflict) {
  const std::string conflicts =
      "customers id=1: a later row has this key\n"
      "orders id=10: its parent in customers is missing or in conflict";
  Timeline db(kShop, {"DELETE FROM customers"});
  db.later("INSERT INTO customers (name) VALUES ('eve')");
  EXPECT_THAT(db.undo_and_list_conflicts({{"orders"}}),
              HasSubstr("id=10: another row of customers"));
  EXPECT_EQ(db.undo_and_list_conflicts(), conflicts);
  EXPECT_EQ(db.rows("SELECT * FROM orders"), "20,2");
}

TEST(UndoTest, TellsReusedIdFromUpdatedRow) {
  Timeline db(kShop, {"DELETE FROM orders; UPDATE customers SET city = NULL"});
  db.later("DELETE FROM customers WHERE id = 2");
  db.later(
      "INSERT INTO customers (name) VALUES ('eve'); UPDATE customers SET name = 'anna' WHERE id = "
      "1");
  EXPECT_EQ(db.undo_and_list_conflicts(),
            "customers id=2: a later row has this key\n"
            "orders id=20: another row of customers has the key of its parent");
}

TEST(UndoTest, InsertedRowWithNewChildrenStays) {
  Timeline db(kShop,
              {"INSERT INTO customers (id) VALUES (3), (4); INSERT INTO orders VALUES (40, 4)"});
  db.later("INSERT INTO orders VALUES (30, 3)");
  EXPECT_EQ(db.undo_and_list_conflicts(), "customers id=3: rows of orders refer to it");
}

TEST(UndoTest, LaterChildWithTheIdOfAnOrphanKeepsItsParent) {
  Timeline db(kShop + "ALTER TABLE orders ADD note; INSERT INTO orders VALUES (30, 3, 'orphan')",
              {"INSERT INTO customers (id) VALUES (3)"}, false);
  db.later("DELETE FROM orders WHERE id = 30; INSERT INTO orders VALUES (30, 3, 'new')");
  EXPECT_EQ(db.undo_and_list_conflicts(), "customers id=3: rows of orders refer to it");
}

TEST(UndoTest, OnlyALaterChildKeepsTheTwinOfADeletedParent) {
  for (const bool has_later_child : {false, true}) {
    Timeline db(
        "CREATE TABLE p (k, name); CREATE TABLE c (id INTEGER PRIMARY KEY, k REFERENCES p (k));"
        "INSERT INTO p VALUES (1, 'first'); INSERT INTO c VALUES (1, 1)",
        {"INSERT INTO p VALUES (1, 'twin')"}, false);
    db.later("DELETE FROM p WHERE name = 'first'");
    if (has_later_child) db.later("INSERT INTO c VALUES (2, 1)");
    EXPECT_EQ(db.undo_and_list_conflicts(),
              has_later_child ? "p rowid=2: rows of c refer to it" : "");
    EXPECT_EQ(rows_of(db.now(), "SELECT count(*) FROM p"), has_later_child ? "1" : "0");
  }
}

TEST(UndoTest, RevertsSwappedKeysOfRowsThatReferToEachOther) {
  Timeline db(
      "CREATE TABLE t (k INT PRIMARY KEY, parent REFERENCES t);"
      "INSERT INTO t VALUES (NULL, NULL), (4, 4), (2, NULL)",
      {"UPDATE t SET k = -k; UPDATE t SET k = 6 + k"}, false);
  EXPECT_EQ(db.undo_and_list_conflicts(), "");
  EXPECT_EQ(content_of(db.now()), content_of(db.before()));
}

TEST(UndoTest, UncheckedConstraintFailsWholeUndo) {
  Timeline db(kShop + "CREATE UNIQUE INDEX i ON customers (lower(city))",
              {"DELETE FROM customers"});
  db.later("INSERT INTO customers VALUES (3, 'eve', 'OSLO')");
  const std::string content = content_of(db.now());
  EXPECT_EQ(db.undo_and_list_conflicts(), "UNIQUE constraint failed: index 'i'");
  EXPECT_THAT(db.report.warnings, Contains(HasSubstr("unique index i")));
  EXPECT_EQ(content_of(db.now()), content);
}

TEST(UndoTest, FollowsKeylessRowsThroughVacuum) {
  const std::string setup = "CREATE TABLE t (a); INSERT INTO t VALUES (1), (2), (3), (3), (4)";
  Timeline later(setup, {"UPDATE t SET a = 3 WHERE a = 4; DELETE FROM t WHERE a = 2"});
  later.later("DELETE FROM t WHERE a = 1; VACUUM");
  EXPECT_EQ(later.undo_and_list_conflicts(), "");
  EXPECT_EQ(later.rows("SELECT a FROM t"), "3 3 4 2");
  Timeline inside(setup, {"DELETE FROM t WHERE a = 1; VACUUM"});
  inside.later("UPDATE t SET a = 5 WHERE a = 4");
  EXPECT_EQ(inside.undo_and_list_conflicts(), "");
  EXPECT_EQ(inside.rows("SELECT a FROM t ORDER BY a"), "1 2 3 3 5");
}

TEST(UndoTest, DoesNotRemoveOlderTwinOfKeylessRow) {
  Timeline db("CREATE TABLE t (a); INSERT INTO t VALUES (1)", {"INSERT INTO t VALUES (1)"});
  db.later("DELETE FROM t WHERE rowid = 2");
  EXPECT_EQ(db.undo_and_list_conflicts(), "t rowid=2: the row is gone");
}

TEST(UndoTest, WorksAfterAddColumnButNotAfterOtherChanges) {
  Timeline db(kShop,
              {"DELETE FROM customers WHERE id = 1; INSERT INTO customers (id) VALUES (3), (4)"});
  db.later(
      "ALTER TABLE customers ADD a REAL DEFAULT 1; ALTER TABLE customers ADD b DEFAULT name;"
      "UPDATE customers SET a = 2 WHERE id = 4; ALTER TABLE orders RENAME customer TO buyer");
  EXPECT_EQ(db.undo_and_list_conflicts(),
            "orders table orders: its columns have changed\n"
            "customers id=4: a later write has changed the row");
  EXPECT_EQ(db.rows("SELECT id, b FROM customers"), "1,name 2,name 4,name");
}

TEST(UndoTest, MigrationWithLaterWritesStaysAsWhole) {
  for (const char* later : {"INSERT INTO people (id) VALUES (3)", "UPDATE people SET city = 1",
                            "CREATE TABLE customers (a)", "CREATE VIEW v AS SELECT * FROM people",
                            "CREATE TABLE c (a REFERENCES people)", "PRAGMA user_version = 3"}) {
    Timeline db(kShop, {"ALTER TABLE customers RENAME TO people; PRAGMA user_version = 2"});
    db.later(later);
    EXPECT_EQ(db.undo({.skip = 9})->skipped, 4) << later;
    EXPECT_EQ(db.requests, 0);
  }
}

TEST(UndoTest, CopyAndTableRecoverFromRebuild) {
  Timeline db(kShop, {"CREATE TABLE n (id INTEGER PRIMARY KEY, name); INSERT INTO n SELECT id, "
                      "name FROM customers;"
                      "DROP TABLE customers; ALTER TABLE n RENAME TO customers"});
  db.later("INSERT INTO customers VALUES (3, 'eve')");
  EXPECT_EQ(db.undo_and_list_conflicts({{"orders"}, {"customers"}}), "");
  EXPECT_EQ(db.rows("SELECT * FROM customers_before_7"), "1,ann,rome 2,bob,oslo");
  EXPECT_EQ(db.rows("SELECT * FROM orders"), "10,1 20,2");
  EXPECT_THAT(db.undo_and_list_conflicts({{}, {"customers"}}), HasSubstr("the name is taken"));
}

TEST(UndoTest, ReplacedTableKeepsLaterChildren) {
  Timeline db(kShop, {"ALTER TABLE customers DROP city"});
  db.later("INSERT INTO orders VALUES (30, 1)");
  EXPECT_EQ(db.undo_and_list_conflicts(), "");
  EXPECT_EQ(db.rows("SELECT city FROM orders JOIN customers c ON c.id = customer"),
            "rome oslo rome");
}

TEST(UndoTest, DoesNotRestoreTriggerWhoseColumnIsGone) {
  Timeline db(
      kShop + "CREATE TRIGGER x AFTER INSERT ON orders BEGIN UPDATE customers SET city = 1; END",
      {"DROP TRIGGER x"});
  db.later("ALTER TABLE customers DROP city");
  EXPECT_EQ(db.undo_and_list_conflicts(), "orders trigger x: the column customers.city is gone");
}

TEST(UndoTest, AutoincrementKeepsLaterCounter) {
  Timeline db("CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT)",
              {"INSERT INTO t VALUES (5)"});
  db.later("INSERT INTO t VALUES (NULL); DELETE FROM t WHERE id = 6");
  EXPECT_EQ(db.undo_and_list_conflicts(), "");
  EXPECT_EQ(db.rows("SELECT * FROM sqlite_sequence"), "t,6");
}

TEST(UndoTest, RestoresCounterAfterVacuumHasDroppedAllCounters) {
  expect_exact(
      "CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT); INSERT INTO t VALUES (1), (7);"
      "DELETE FROM t WHERE id = 7",
      "DROP TABLE t; VACUUM");
}

TEST(UndoTest, KeylessRowWhoseRowidTheWriteHasReusedNeedsItsParent) {
  Timeline db(kShop + "CREATE TABLE t (a, c REFERENCES customers); INSERT INTO t VALUES ('old', 1)",
              {"DELETE FROM t; INSERT INTO t VALUES ('new', 1)"}, false);
  db.later("DELETE FROM customers WHERE id = 1");
  EXPECT_EQ(db.undo_and_list_conflicts(),
            "t rowid=1: its parent in customers is missing or in conflict");
}

TEST(UndoTest, OneOfSeveralParentsWithTheSameKeyIsEnough) {
  Timeline db(
      "CREATE TABLE p (k); CREATE TABLE c (p REFERENCES p (k));"
      "INSERT INTO p VALUES (1); INSERT INTO c VALUES (1)",
      {"DELETE FROM c; INSERT INTO p VALUES (1)"}, false);
  EXPECT_EQ(db.undo_and_list_conflicts(), "");
}

TEST(UndoTest, FinalTransactionDecidesAgain) {
  const std::vector<std::pair<std::string, std::string>> cases{
      {"INSERT INTO orders VALUES (10, 2)", "there are new conflicts, or more than skip allows"},
      {"INSERT INTO made VALUES (1)", "there are new conflicts, or more than skip allows"},
      {"CREATE TRIGGER x AFTER INSERT ON orders BEGIN SELECT 1; END",
       "the schema has changed meanwhile"},
      {"PRAGMA user_version = 2", "the schema has changed meanwhile"},
      {"CREATE TABLE other (a)", ""}};
  for (const auto& each : cases) {
    Timeline db(kShop, {"DELETE FROM orders; CREATE TABLE made (a); PRAGMA user_version = 1"});
    db.before_request = [&](int) {
      db.later(each.first);
      return Status();
    };
    EXPECT_EQ(db.undo().status().text(), each.second) << each.first;
    EXPECT_EQ(db.rows("SELECT count(*) FROM orders WHERE id = 20"),
              each.second.empty() ? "1" : "0");
  }
}

TEST(UndoTest, ScriptRestoresRowsWithoutAKeyOnlyOnce) {
  for (const char* between : {"SELECT 1", "INSERT INTO log VALUES (9, 9)", "VACUUM"}) {
    Timeline db(
        "CREATE TABLE log (a, b COLLATE nocase);"
        "INSERT INTO log VALUES (1, NULL), (1, NULL), (2, 'x'), (2, 'X')",
        {"DELETE FROM log WHERE rowid IN (1, 3)"});
    const std::string script = db.script();
    db.later("INSERT INTO log VALUES (2, 'X'), (3, NULL)");
    ASSERT_EQ(db.now().execute(script).text, "");
    db.later(between);
    EXPECT_THAT(db.now().execute(script).text, HasSubstr("this script has run before"));
    EXPECT_EQ(db.rows("SELECT count(*) FROM log WHERE a < 9"), "6");
  }
}

TEST(UndoTest, ScriptCountsRowsWithoutAKeyByTheirStoredValues) {
  Timeline removes("CREATE TABLE log (a)", {"INSERT INTO log VALUES (1)"});
  removes.later("INSERT INTO log VALUES (1)");
  Timeline restores("CREATE TABLE log (a); INSERT INTO log VALUES (1)", {"DELETE FROM log"});
  restores.later("ALTER TABLE log ADD b AS (a + 1); CREATE UNIQUE INDEX i ON log (b) WHERE a > 1");
  for (Timeline* db : {&removes, &restores}) {
    const std::string script = db->script();
    ASSERT_EQ(db->now().execute(script).text, "");
    db->later("VACUUM");
    EXPECT_THAT(db->now().execute(script).text, HasSubstr("this script has run before"));
  }
}

void drop_abandoned_tables(Timeline& db) {
  history::Progress progress;
  Attempt attempt(progress);
  Database database(db.now(), attempt);
  for (const std::string& each : drop_staging_tables(database)) db.later(each);
}

TEST(UndoTest, FaultAtAnyRequestChangesNothing) {
  constexpr int kRequests = 4;
  for (const std::string fault : {"crash", "sweep", "lost rows", "cancel"}) {
    for (int at = 2; at <= kRequests - (fault == "cancel" ? 1 : 0); at++) {
      Timeline db(kShop + "CREATE TABLE _rqlite_undo_0123456789abcdef_mine (a)",
                  {"DELETE FROM customers"});
      db.before_request = [&](int request) {
        if (fault == "crash" && request >= at) return Status(Code::kUnknown, "lost");
        if (fault == "sweep" && request == at) drop_abandoned_tables(db);
        if (fault == "lost rows" && request == at)
          db.later("DELETE FROM " + staging_prefix(0) + "old1");
        if (fault == "cancel" && request == at) db.progress.cancel();
        return Status();
      };
      const Status status = db.undo({.skip = 9, .batch_bytes = 1}).status();
      EXPECT_FALSE(status.ok()) << fault << at;
      EXPECT_EQ(status.code() == Code::kUnknown, fault == "crash" && at == kRequests);
      if (fault == "crash") drop_abandoned_tables(db);
      EXPECT_EQ(content_of(db.now()), content_of(db.after())) << fault << at;
    }
  }
}

TEST(UndoTest, SeesReusedIdHoweverItWasFreed) {
  const std::string create = "CREATE TABLE p (id INTEGER PRIMARY KEY AUTOINCREMENT, name);";
  for (const std::string frees : {"DELETE FROM p; DELETE FROM sqlite_sequence", "DROP TABLE p"}) {
    Timeline db(create +
                    "CREATE TABLE c (id INTEGER PRIMARY KEY, p REFERENCES p);"
                    "INSERT INTO p VALUES (1, 'bob'); INSERT INTO c VALUES (7, 1)",
                {"DELETE FROM c"});
    db.later(frees);
    if (frees == "DROP TABLE p") db.later(create);
    db.later("INSERT INTO p (name) VALUES ('eve')");
    EXPECT_THAT(db.undo_and_list_conflicts(), HasSubstr("another row of p")) << frees;
  }
}

}  // namespace
}  // namespace rqlite::undo
