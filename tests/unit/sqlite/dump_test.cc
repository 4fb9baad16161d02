#include "storage/sqlite/text/dump.h"

#include <fmt/format.h>
#include <gtest/gtest.h>
#include <sqlite3.h>

#include <atomic>
#include <fstream>
#include <string>
#include <thread>
#include <vector>

#include "common/base/random.h"
#include "common/base/text_encoding.h"
#include "common/sql/scanner.h"
#include "fakes/seeds.h"
#include "sqlite/dumped_database.h"
#include "sqlite/random_database.h"

namespace rqlite::sqlite {
namespace {

using namespace std::string_literals;

void expect_reload_equals(DumpedDatabase& original) {
  const std::string text = original.dump();
  DumpedDatabase copy;
  ASSERT_EQ(copy.run(text), "") << text.substr(0, 10000);
  EXPECT_EQ(copy.content(), original.content());
  EXPECT_EQ(copy.dump(), text);
}

class DumpTest : public ::testing::Test {
 protected:
  void run(std::string_view sql) { ASSERT_EQ(database_.run(sql), ""); }
  std::string body(const std::vector<std::string>& tables = {}) { return database_.body(tables); }

  DumpedDatabase database_;
};

// The layout.

TEST_F(DumpTest, AnEmptyDatabaseIsAnEmptyTransaction) {
  EXPECT_EQ(database_.dump(), kStart + kEnd);
}

TEST_F(DumpTest, ATableIsItsTextAsItWasWritten) {
  run("CREATE TABLE crew (name text)");
  EXPECT_EQ(database_.dump(), kStart + "CREATE TABLE crew (name text);\n" + kEnd);
  run("create  table Odd\n( a -- note\n, b )");
  EXPECT_EQ(body(), "CREATE TABLE Odd\n( a -- note\n, b );\nCREATE TABLE crew (name text);\n");
}

TEST_F(DumpTest, TablesComeByNameInBinaryOrderWithTheirRows) {
  run("CREATE TABLE b(x); CREATE TABLE a(x); CREATE TABLE Z(x); CREATE TABLE ä(x);"
      "INSERT INTO a VALUES(1),(2); INSERT INTO Z VALUES(3)");
  EXPECT_EQ(body(),
            "CREATE TABLE Z(x);\nINSERT INTO \"Z\" VALUES(3);\n"
            "CREATE TABLE a(x);\nINSERT INTO \"a\" VALUES(1);\nINSERT INTO \"a\" VALUES(2);\n"
            "CREATE TABLE b(x);\nCREATE TABLE ä(x);\n");
}

TEST_F(DumpTest, ValuesAreWhatQuoteSays) {
  run("CREATE TABLE t(a, b, c, d, e, f);"
      "INSERT INTO t VALUES(1, -9223372036854775808, 9223372036854775807, 1.0, -0.1, 1e20);"
      "INSERT INTO t VALUES(NULL, 'it''s', X'00ff', '', X'', 'a\nb');"
      "INSERT INTO t VALUES(9e999, -9e999, -12.5, 1e300, 1e-7, 0.0)");
  EXPECT_EQ(body(),
            "CREATE TABLE t(a, b, c, d, e, f);\n"
            "INSERT INTO \"t\" VALUES(1,-9223372036854775808,9223372036854775807,1.0,-0.1,1.0e+20);"
            "\nINSERT INTO \"t\" VALUES(NULL,'it''s',X'00FF','',X'','a\nb');\n"
            "INSERT INTO \"t\" VALUES(9.0e+999,-9.0e+999,-12.5,1.0e+300,1.0e-07,0.0);\n");
}

// In the format of SQLite 3.40. Later versions write fewer digits, but dumps keep their text.
TEST_F(DumpTest, NumbersWithManyDigitsAreWrittenAsEver) {
  run("CREATE TABLE t(x)");
  std::string expected = "CREATE TABLE t(x);\n";
  for (const auto& [number, text] : {std::pair("0.1+0.2", "3.00000000000000044408e-01"),
                                     {"1.0/3", "3.33333333333333314829e-01"},
                                     {"123456789012345678.0", "1.23456789012345680004e+17"},
                                     {"-1e22/7", "-1.42857142857142868381e+21"},
                                     {"7089149146228265984.0", "7.08914914622826598409e+18"}}) {
    run("INSERT INTO t VALUES("s + number + ")");
    expected += "INSERT INTO \"t\" VALUES("s + text + ");\n";
  }
  EXPECT_EQ(body(), expected);
}

// Which numbers these are depends on the version of SQLite.
TEST_F(DumpTest, NumbersThatQuoteDoesNotSayExactlySurvive) {
  run("CREATE TABLE t(x)");
  run("BEGIN");
  for (int exponent = -1074; exponent < 1024; exponent++) {
    const double power = std::ldexp(1.0, exponent);
    for (const double value : {power, std::nextafter(power, 0.0), -std::nextafter(power, 2 * power),
                               power + power / 3}) {
      database_.insert("INSERT INTO t VALUES(?)", {ValueView::of_real(value)});
    }
  }
  run("COMMIT");
  expect_reload_equals(database_);
}

TEST_F(DumpTest, IndexesTriggersAndViewsComeLastInTheOrderOfTheSchema) {
  run("CREATE TABLE t(a UNIQUE, b);"
      "CREATE VIEW v AS SELECT 1;"
      "CREATE TRIGGER tr AFTER INSERT ON t BEGIN SELECT 1; SELECT 2; END;"
      "CREATE INDEX i ON t(b)");
  EXPECT_EQ(body(),
            "CREATE TABLE t(a UNIQUE, b);\n"
            "CREATE VIEW v AS SELECT 1;\n"
            "CREATE TRIGGER tr AFTER INSERT ON t BEGIN SELECT 1; SELECT 2; END;\n"
            "CREATE INDEX i ON t(b);\n");
}

TEST_F(DumpTest, TheFilterTakesTablesByTheirNamesAndNothingElse) {
  run("CREATE TABLE a(x); CREATE TABLE b(x); CREATE INDEX i ON b(x); CREATE VIEW v AS SELECT 1;"
      "INSERT INTO a VALUES(1); INSERT INTO b VALUES(2)");
  const std::string a = "CREATE TABLE a(x);\nINSERT INTO \"a\" VALUES(1);\n";
  EXPECT_EQ(body({"a"}), a);
  EXPECT_EQ(body({"a", "a"}), a);
  EXPECT_EQ(body({"A"}), a) << "SQL does not tell them apart";
  for (const std::string name : {"unknown", "i", ""}) {
    const std::vector<std::string> tables{"a", name};
    const auto no_text = [](std::string_view) { return Status(Code::kFailed, "there is text"); };
    EXPECT_EQ(write_dump(database_.reader(), tables, no_text),
              invalid("no such table or view: " + name));
  }
}

TEST_F(DumpTest, GeneratedColumnsAreLeftOut) {
  run("CREATE TABLE t(g AS (a + 1), a, s AS (a * 2) STORED, b); INSERT INTO t VALUES(1, 2)");
  EXPECT_EQ(body(),
            "CREATE TABLE t(g AS (a + 1), a, s AS (a * 2) STORED, b);\n"
            "INSERT INTO \"t\" VALUES(1,2);\n");
  expect_reload_equals(database_);
}

TEST_F(DumpTest, SqlitesOwnTablesHaveTheirOwnFirstLines) {
  run("CREATE TABLE a(id INTEGER PRIMARY KEY AUTOINCREMENT, x); CREATE INDEX i ON a(x);"
      "CREATE TABLE z(y); INSERT INTO a(x) VALUES('q'); DELETE FROM a;"
      "INSERT INTO a(x) VALUES('r'); ANALYZE");
  EXPECT_EQ(body(),
            "CREATE TABLE a(id INTEGER PRIMARY KEY AUTOINCREMENT, x);\n"
            "INSERT INTO \"a\" VALUES(2,'r');\n"
            "DELETE FROM \"sqlite_sequence\";;\n"
            "INSERT INTO \"sqlite_sequence\" VALUES('a',2);\n"
            "ANALYZE \"sqlite_master\";;\n"
            "INSERT INTO \"sqlite_stat1\" VALUES('a','i','1 1');\n"
            "CREATE TABLE z(y);\n"
            "CREATE INDEX i ON a(x);\n");
  EXPECT_EQ(body({"z"}), "CREATE TABLE z(y);\n");
  expect_reload_equals(database_);
}

TEST_F(DumpTest, RowsComeInTheOrderInWhichTheyAreStored) {
  // SQLite would prefer the indexes, which hold all columns and are smaller.
  run("CREATE TABLE a(id INTEGER PRIMARY KEY, x, y AS (1)); CREATE INDEX ai ON a(x);"
      "CREATE TABLE b(k, x, PRIMARY KEY(k DESC)) WITHOUT ROWID; CREATE INDEX bi ON b(x, k);"
      "INSERT INTO a VALUES(1,'c'),(2,'b'),(3,'a'); INSERT INTO b VALUES(1,'a'),(2,'b'),(3,'c')");
  const std::string text = body();
  EXPECT_LT(text.find("VALUES(1,'c')"), text.find("VALUES(2,'b')"));
  EXPECT_LT(text.find("VALUES(2,'b')"), text.find("VALUES(3,'a')"));
  EXPECT_LT(text.find("VALUES(3,'c')"), text.find("VALUES(1,'a')"));
  expect_reload_equals(database_);
}

// What other dumps get wrong.

TEST_F(DumpTest, RowsSurviveEveryName) {
  for (const std::string name : {"it's", "a\"b", "sel ect", "select", "\"", "'", "%_", "-- x",
                                 "new\nline", "[x]", "`", "ünï", "\xff\xfe"}) {
    run("CREATE TABLE " + sql::quoted_name(name) + "(" + sql::quoted_name("1" + name) + ", " +
        sql::quoted_name(name) + " INTEGER PRIMARY KEY)");
    run("INSERT INTO " + sql::quoted_name(name) + " VALUES('x', 7)");
  }
  EXPECT_NE(body().find("INSERT INTO \"a\"\"b\" VALUES('x',7);\n"), std::string::npos);
  EXPECT_NE(body().find("INSERT INTO \"it's\" VALUES('x',7);\n"), std::string::npos);
  expect_reload_equals(database_);
}

TEST_F(DumpTest, TextWithNulSurvives) {
  run("CREATE TABLE t(x)");
  for (const std::string& text :
       {"\0"s, "a\0b"s, "\0\0'"s, "\\0\0"s, "\\\0000\\1"s, "12\0"s, std::string(3000, '\0')}) {
    database_.insert("INSERT INTO t VALUES(?1)", {ValueView::of_text(text)});
  }
  EXPECT_TRUE(
      body().starts_with("CREATE TABLE t(x);\n"
                         "INSERT INTO \"t\" VALUES(replace('\\0','\\0',char(0)));\n"
                         "INSERT INTO \"t\" VALUES(replace('a\\0b','\\0',char(0)));\n"));
  expect_reload_equals(database_);
}

TEST_F(DumpTest, NoToolChangesCarriageReturns) {
  run("CREATE TABLE t(x)");
  for (const std::string& text : {"a\r\nb"s, "\r"s, "\\r\r\\r0\n"s, "\r'\0\\\r0"s}) {
    database_.insert("INSERT INTO t VALUES(?1)", {ValueView::of_text(text)});
  }
  const std::string text = database_.dump();
  EXPECT_EQ(text.find('\r'), std::string::npos);
  EXPECT_NE(text.find("VALUES(replace('a\\r0\nb','\\r0',char(13)));\n"), std::string::npos) << text;
  expect_reload_equals(database_);
}

TEST_F(DumpTest, RowsThatAreNotUtf8LeaveTheTextUtf8) {
  run("CREATE TABLE t(x)");
  for (const std::string& text : {"caf\xe9"s, "\xff\0\r"s}) {
    database_.insert("INSERT INTO t VALUES(?1)", {ValueView::of_text(text)});
  }
  EXPECT_TRUE(check_utf8(database_.dump()).ok());
  expect_reload_equals(database_);
}

TEST_F(DumpTest, FilteredDumpHasOnlyIndexesAndTriggersOfItsTables) {
  run("CREATE TABLE a(x); CREATE TABLE b(y); CREATE VIEW v AS SELECT * FROM b;"
      "CREATE INDEX ai ON a(x); CREATE INDEX bi ON b(y);"
      "CREATE TRIGGER at AFTER INSERT ON a BEGIN SELECT 1; END;"
      "CREATE TRIGGER vt INSTEAD OF INSERT ON v BEGIN SELECT 1; END");
  EXPECT_EQ(body({"a"}),
            "CREATE TABLE a(x);\nCREATE INDEX ai ON a(x);\n"
            "CREATE TRIGGER at AFTER INSERT ON a BEGIN SELECT 1; END;\n");
  EXPECT_EQ(body({"v"}),
            "CREATE VIEW v AS SELECT * FROM b;\n"
            "CREATE TRIGGER vt INSTEAD OF INSERT ON v BEGIN SELECT 1; END;\n");
}

TEST_F(DumpTest, ATextThatEndsInACommentGetsItsEndOutsideOfIt) {
  run("CREATE TABLE t(x)");
  run("CREATE INDEX i ON t(x) -- note");
  run("CREATE VIEW v AS SELECT 1 /* open");
  run("CREATE VIEW w AS SELECT ';' -- one; two");
  EXPECT_EQ(body(),
            "CREATE TABLE t(x);\nCREATE INDEX i ON t(x) -- note\n;\n"
            "CREATE VIEW v AS SELECT 1 /* open*/;\nCREATE VIEW w AS SELECT ';' -- one; two\n;\n");
  DumpedDatabase copy;
  EXPECT_EQ(copy.run(database_.dump()), "");
}

TEST_F(DumpTest, SequencesComeBehindTheFirstTableThatHasOne) {
  run("CREATE TABLE a(x); CREATE TABLE u(id INTEGER PRIMARY KEY autoIncrement);"
      "CREATE TABLE v(x); INSERT INTO u VALUES(5)");
  EXPECT_EQ(body(),
            "CREATE TABLE a(x);\nCREATE TABLE u(id INTEGER PRIMARY KEY autoIncrement);\n"
            "INSERT INTO \"u\" VALUES(5);\nCREATE TABLE v(x);\n"
            "DELETE FROM \"sqlite_sequence\";;\nINSERT INTO \"sqlite_sequence\" VALUES('u',5);\n");
  expect_reload_equals(database_);
  run("DROP TABLE u");
  EXPECT_EQ(body(), "CREATE TABLE a(x);\nCREATE TABLE v(x);\n");
  EXPECT_EQ(body({"sqlite_sequence"}), "DELETE FROM \"sqlite_sequence\";;\n");
}

TEST_F(DumpTest, VirtualTablesAreFilledByTheirModuleWhenTheyAreLoaded) {
  run("CREATE TABLE zoo(id INTEGER PRIMARY KEY, body);"
      "INSERT INTO zoo VALUES(3,'three words here'),(9,'nine')");
  run("CREATE VIRTUAL TABLE docs USING fts5(title, body)");
  run("INSERT INTO docs(rowid, title, body) VALUES(5,'it''s','hello world'),(70,'b','world')");
  run("CREATE VIRTUAL TABLE ext USING fts5(body, content=zoo, content_rowid=id)");
  run("INSERT INTO ext(rowid, body) SELECT id, body FROM zoo");
  run("CREATE TRIGGER tr AFTER INSERT ON zoo BEGIN"
      " INSERT INTO ext(rowid, body) VALUES(new.id, new.body); END");
  run("CREATE VIRTUAL TABLE old USING fts4(content=\"zoo\")");
  run("INSERT INTO old(docid, body) SELECT id, body FROM zoo");
  run("CREATE VIRTUAL TABLE words USING fts5vocab(docs, row)");
  run("CREATE VIRTUAL TABLE boxes USING rtree(id, x0, x1, +label)");
  run("INSERT INTO boxes VALUES(8, 1.5, 2.1, 'b')");
  const std::string text = body();
  EXPECT_TRUE(text.starts_with(
      "CREATE TABLE zoo(id INTEGER PRIMARY KEY, body);\n"
      "INSERT INTO \"zoo\" VALUES(3,'three words here');\nINSERT INTO \"zoo\" VALUES(9,'nine');\n"
      "CREATE VIRTUAL TABLE boxes USING rtree(id, x0, x1, +label);\n"
      "INSERT INTO \"boxes\"(rowid,\"id\",\"x0\",\"x1\",\"label\") VALUES(8,8,1.5,"))
      << text;
  EXPECT_NE(text.find("CREATE VIRTUAL TABLE docs USING fts5(title, body);\n"
                      "INSERT INTO \"docs\"(rowid,\"title\",\"body\") "
                      "VALUES(5,'it''s','hello world');\n"),
            std::string::npos)
      << text;
  EXPECT_NE(text.find("CREATE VIRTUAL TABLE words USING fts5vocab(docs, row);\nCREATE TRIGGER"),
            std::string::npos)
      << text;
  expect_reload_equals(database_);

  DumpedDatabase copy;
  ASSERT_EQ(copy.run(database_.dump()), "");
  for (DumpedDatabase* one : {&database_, &copy}) {
    EXPECT_EQ(one->rows("SELECT rowid FROM docs('world') ORDER BY rowid"),
              (std::vector<std::string>{"integer 5|", "integer 70|"}));
    EXPECT_EQ(one->rows("SELECT rowid FROM ext('nine')"), (std::vector<std::string>{"integer 9|"}));
    EXPECT_EQ(one->rows("SELECT rowid FROM old WHERE old MATCH 'words'"),
              (std::vector<std::string>{"integer 3|"}));
    EXPECT_EQ(one->rows("SELECT id FROM boxes WHERE x0 < 2"),
              (std::vector<std::string>{"integer 8|"}));
  }
}

TEST_F(DumpTest, AVirtualTableThatCannotBeReadIsNoReasonToGiveUp) {
  run("CREATE TABLE a(x); INSERT INTO a VALUES(1);"
      "CREATE VIRTUAL TABLE e USING fts5(x, content=gone);"
      "INSERT INTO e(rowid, x) VALUES(1, 'indexed');"
      "CREATE VIRTUAL TABLE f USING fts5(y); INSERT INTO f VALUES('kept')");
  const std::string text = body();
  EXPECT_NE(text.find("content=gone);\n-- rows that cannot be read: "), std::string::npos) << text;
  EXPECT_TRUE(text.ends_with("VALUES(1,'kept');\n")) << text;
  DumpedDatabase copy;
  EXPECT_EQ(copy.run(database_.dump()), "");
}

TEST(DumpOfVacuumedTest, ShadowTablesAreKnownWhereverTheyStand) {
  // VACUUM places them before the tables that they belong to.
  DumpedDatabase database(
      "CREATE VIRTUAL TABLE docs USING fts5(x); INSERT INTO docs VALUES('a'); VACUUM;");
  EXPECT_EQ(database.body(),
            "CREATE VIRTUAL TABLE docs USING fts5(x);\n"
            "INSERT INTO \"docs\"(rowid,\"x\") VALUES(1,'a');\n");
}

TEST(DumpOfUtf16Test, TextIsTheSameInAnyEncoding) {
  for (const char* encoding : {"PRAGMA encoding='UTF-16le'; CREATE TABLE t(x)",
                               "PRAGMA encoding='UTF-16be'; CREATE TABLE t(x)"}) {
    DumpedDatabase original(encoding);
    const std::string text = "ä\0'\xf0\x9f\x90\x9f"s;
    original.insert("INSERT INTO t VALUES(?1)", {ValueView::of_text(text)});
    EXPECT_EQ(original.rows("SELECT x FROM t"), std::vector<std::string>{"text " + text + "|"});
    expect_reload_equals(original);
    // The reverse: load the dump into such a database.
    DumpedDatabase copy(encoding);
    ASSERT_EQ(copy.run("DROP TABLE t;" + original.dump()), "");
    EXPECT_EQ(copy.content(), original.content());
  }
}

// Consistency, memory and failures.

TEST_F(DumpTest, AllIsOfOneMoment) {
  run("CREATE TABLE a(x); CREATE TABLE b(x);"
      "WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM c LIMIT 20000)"
      "INSERT INTO a SELECT i FROM c");
  const std::string before = database_.dump();
  std::string text;
  const Status status = write_dump(database_.reader(), {}, [&](std::string_view piece) {
    EXPECT_EQ(database_.run("INSERT INTO b VALUES(1); DELETE FROM a WHERE x % 2"), "");
    text += piece;
    return Status();
  });
  EXPECT_TRUE(status.ok());
  EXPECT_EQ(text, before);
  EXPECT_NE(database_.dump(), before);
}

TEST_F(DumpTest, ASinkThatRefusesIsNotAskedAgainAndItsReasonIsTheResult) {
  run("CREATE TABLE a(x); INSERT INTO a VALUES(zeroblob(500000)), ('x')");
  for (int good = 0; good < 16; good++) {
    int pieces = 0;
    const Status status = write_dump(database_.reader(), {}, [&](std::string_view) {
      return pieces++ < good ? Status() : Status(Code::kTooLarge, "client is gone");
    });
    EXPECT_EQ(status, Status(Code::kTooLarge, "client is gone"));
    EXPECT_EQ(pieces, good + 1);
    EXPECT_TRUE(database_.reader().is_autocommit());
  }
}

TEST_F(DumpTest, InterruptEndsTheDump) {
  run("CREATE TABLE a(x); INSERT INTO a VALUES(zeroblob(500000)), ('x')");
  const Status status = write_dump(database_.reader(), {}, [&](std::string_view) {
    database_.reader().interrupt();
    return Status();
  });
  EXPECT_EQ(status, Status(Code::kUnavailable, "dump: interrupted"));
  EXPECT_TRUE(database_.reader().is_autocommit());
  EXPECT_EQ(database_.rows("SELECT count(*) FROM a"), std::vector<std::string>{"integer 2|"});
}

// SQLite counts its memory only if that is configured before its first use.
const int kCountsMemory = sqlite3_config(SQLITE_CONFIG_MEMSTATUS, 1);

TEST_F(DumpTest, AHugeValueIsHeldOnce) {
  ASSERT_EQ(kCountsMemory, SQLITE_OK);
  constexpr std::int64_t kSize = 16 << 20;
  run("CREATE TABLE a(x); INSERT INTO a VALUES(zeroblob(16777216))");
  const std::string quotes(kSize, '\'');
  database_.insert("INSERT INTO a VALUES(?1)", {ValueView::of_text(quotes)});
  const std::int64_t before = sqlite3_memory_used();
  ASSERT_GT(before, 0);
  sqlite3_memory_highwater(1);
  std::int64_t size = 0;
  const Status status = write_dump(database_.reader(), {}, [&size](std::string_view piece) {
    size += static_cast<std::int64_t>(piece.size());
    return Status();
  });
  EXPECT_TRUE(status.ok());
  EXPECT_GT(size, 4 * kSize);
  EXPECT_LT(sqlite3_memory_highwater(0) - before, kSize * 5 / 4);
}

TEST_F(DumpTest, DamageIsAnErrorAndNotAMissingRow) {
  DumpedDatabase damaged(
      "PRAGMA page_size=512; CREATE TABLE a(x); WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL "
      "SELECT i+1 FROM c LIMIT 200) INSERT INTO a SELECT zeroblob(100) FROM c");
  std::fstream file(damaged.path(), std::ios::in | std::ios::out | std::ios::binary);
  file.seekp(512 * 20);
  file << std::string(512, '\xee');
  file.close();
  const Status status = write_dump(damaged.reader(), {}, [](std::string_view) { return Status(); });
  EXPECT_EQ(status, Status(Code::kFailed, "dump: database disk image is malformed"));
  EXPECT_TRUE(damaged.reader().is_autocommit());
}

// Random databases.

TEST(DumpOfAnythingTest, AnEmptyDatabaseThatRanTheDumpEqualsTheOriginal) {
  for (const std::uint64_t seed : seeds(60)) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    DumpedDatabase original;
    RandomDatabase(seed).fill(original);
    expect_reload_equals(original);
    if (::testing::Test::HasFailure()) break;
  }
}

// The alarm keeps interrupting a read that must end for as long as it runs, including its last
// statement.
TEST_F(DumpTest, AnInterruptNeverLeavesItsTransactionOpen) {
  run("CREATE TABLE t(a)");
  std::atomic<bool> done{false};
  std::thread other([this, &done] {
    while (!done) database_.reader().interrupt();
  });
  int interrupted = 0;
  // On a busy machine, the other thread begins late.
  constexpr int kTriesMax = 1'000'000;
  for (int i = 0; i < 1000 || (interrupted == 0 && i < kTriesMax); i++) {
    const Status status =
        write_dump(database_.reader(), {}, [](std::string_view) { return Status(); });
    if (!status.ok()) interrupted++;
    EXPECT_TRUE(database_.reader().is_autocommit()) << status.text();
  }
  done = true;
  other.join();
  EXPECT_GT(interrupted, 0);
}

}  // namespace
}  // namespace rqlite::sqlite
