// libSQL's ALTER TABLE … ALTER COLUMN … TO …: src/storage/sqlite/amalgamation/alter_column.c.
#include <gtest/gtest.h>

#include <string>

#include "connection_fixture.h"
#include "storage/sqlite/changes/change_capture.h"
#include "storage/sqlite/connection.h"
#include "storage/sqlite/text/sql_text.h"

namespace rqlite::sqlite {
namespace {

class AlterColumnTest : public ConnectionTest {
 protected:
  AlterColumnTest() { writer().allow_alter_column(true); }

  void given(const std::string& sql) { ASSERT_EQ(apply("DROP TABLE IF EXISTS t;" + sql), ""); }

  // Gives a column of t the `definition`, which begins with its name. The database must stay
  // intact, and unchanged after an error.
  std::string alter(const std::string& definition) {
    const std::string state =
        "SELECT sql FROM sqlite_schema; PRAGMA table_xinfo(t); SELECT * FROM t";
    const std::string before = apply(state);
    const std::string name = definition.substr(0, definition.find(' '));
    const std::string result = apply("ALTER TABLE t ALTER COLUMN " + name + " TO " + definition);
    if (!result.empty()) {
      EXPECT_EQ(replica_.fault(), Fault::kStatement) << definition;
      EXPECT_EQ(apply(state), before) << definition;
    }
    EXPECT_EQ(apply("PRAGMA integrity_check"), "ok") << definition;
    return result;
  }
  // The reason in the error "cannot alter column t.…: reason".
  std::string refusal(const std::string& definition) {
    const std::string error = alter(definition);
    if (!error.starts_with("error: cannot alter column t.")) return "unexpected: " + error;
    return error.substr(error.find(": ", error.find('.')) + 2);
  }

  std::string definition() { return apply("SELECT sql FROM sqlite_schema WHERE name = 't'"); }
  std::string values() { return apply("SELECT quote(a) FROM t NOT INDEXED"); }

  void given_many_rows() {
    given(
        "CREATE TABLE t(a INT); WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n "
        "WHERE i < 5000) INSERT INTO t SELECT i FROM n");
  }
};

TEST_F(AlterColumnTest, ReplacesTheWholeDefinition) {
  given("CREATE TABLE t(id, a TEXT DEFAULT 'user' CHECK(a <> '')); INSERT INTO t(id) VALUES(1)");
  EXPECT_EQ(apply(R"(ALTER TABLE `t` ALTER COLUMN "a" TO "a" text NOT NULL DEFAULT 'guest')"), "");
  EXPECT_EQ(definition(), "CREATE TABLE t(id, a text NOT NULL DEFAULT 'guest')");
  apply("INSERT INTO t(id) VALUES(2)");
  EXPECT_EQ(values(), "'user','guest'");
  EXPECT_EQ(apply("ALTER TABLE main.t ALTER a TO A; SELECT 1"), "1");
  EXPECT_EQ(definition(), "CREATE TABLE t(id, a)");
}

TEST_F(AlterColumnTest, KeepsCommentsAndQuotesAroundTheColumn) {
  given("CREATE TABLE t /* ( */ (\"x,)\" DEFAULT (max(1, 2)), /* , */ [a] INT -- ), b\n, 'b')");
  EXPECT_EQ(alter("a /* one */ DECIMAL(5, 2) -- two\n DEFAULT ',' -- three"), "");
  EXPECT_EQ(definition(),
            "CREATE TABLE t /* ( */ (\"x,)\" DEFAULT (max(1, 2)), /* , */ [a] DECIMAL(5, 2) -- "
            "two\n DEFAULT ',' -- ), b\n, 'b')");
}

TEST_F(AlterColumnTest, AddsAndRemovesAForeignKey) {
  given("CREATE TABLE p(id INTEGER PRIMARY KEY); CREATE TABLE t(a INT); PRAGMA foreign_keys=ON");
  EXPECT_EQ(alter("a INT REFERENCES p(id) ON DELETE CASCADE"), "");
  EXPECT_EQ(apply("INSERT INTO t VALUES(1)"), "error: FOREIGN KEY constraint failed");
  EXPECT_EQ(alter("a INT"), "");
  EXPECT_EQ(apply("INSERT INTO t VALUES(1)"), "");
}

TEST_F(AlterColumnTest, RowsOlderThanTheColumnKeepTheirValue) {
  for (const std::string kind : {"", " WITHOUT ROWID"}) {
    given("CREATE TABLE t(x, v AS (k + 1), k INTEGER PRIMARY KEY)" + kind +
          "; INSERT INTO t VALUES('x', 1); ALTER TABLE t ADD a DEFAULT 'old';"
          "ALTER TABLE t ADD b; ALTER TABLE t ADD c REAL DEFAULT 3; CREATE INDEX i ON t(a, b);"
          "INSERT INTO t(k, a) VALUES(2, NULL)");
    const std::string before = apply("SELECT * FROM t");
    EXPECT_EQ(alter("a DEFAULT 'new'"), "");
    EXPECT_EQ(alter("b DEFAULT 5"), "");
    EXPECT_EQ(alter("c REAL"), "");
    EXPECT_EQ(apply("SELECT * FROM t"), before);
  }
}

TEST_F(AlterColumnTest, ANewTypeConvertsValues) {
  given("CREATE TABLE t(a TEXT); INSERT INTO t VALUES('1'), ('2.0'), ('0.1'), ('x'), (x'31')");
  EXPECT_EQ(alter("a INTEGER"), "");
  EXPECT_EQ(values(), "1,2,0.1,'x',X'31'");
  EXPECT_EQ(alter("a REAL"), "");
  EXPECT_EQ(alter("a"), "");
  EXPECT_EQ(values(), "1.0,2.0,0.1,'x',X'31'");
  EXPECT_EQ(alter("a TEXT"), "");
  EXPECT_EQ(values(), "'1.0','2.0','0.1','x',X'31'");
}

TEST_F(AlterColumnTest, RefusesAConversionThatLosesSomething) {
  given("CREATE TABLE t(a TEXT); INSERT INTO t VALUES('1'), ('007')");
  EXPECT_EQ(refusal("a INT"), "the new type would not preserve the value '007'");
  given("CREATE TABLE t(a INT); INSERT INTO t VALUES(9007199254740993)");
  EXPECT_EQ(refusal("a REAL"), "the new type would not preserve the value '9007199254740993'");
}

TEST_F(AlterColumnTest, RefillsIndexesAfterANewTypeOrCollation) {
  given(
      "CREATE TABLE t(a TEXT UNIQUE, b); INSERT INTO t VALUES('10', 1), ('9', 2), ('a', 3), "
      "('B', 4); CREATE INDEX plain ON t(b, a); CREATE INDEX computed ON t(typeof(a));"
      "CREATE INDEX partial ON t(b) WHERE a > 'a'");
  EXPECT_EQ(alter("a INT UNIQUE"), "");
  EXPECT_EQ(alter("a INT UNIQUE COLLATE NOCASE"), "");
  EXPECT_EQ(apply("SELECT a FROM t ORDER BY a"), "9,10,a,B");
}

TEST_F(AlterColumnTest, RefusesRowsThatViolateTheNewDefinition) {
  given(
      "CREATE TABLE t(b CHECK(b), a TEXT, CONSTRAINT upper CHECK(a <> 'b')); CREATE UNIQUE INDEX "
      "i ON t(a); INSERT INTO t VALUES(1, NULL), (1, 'a'), (1, 'A'), (1, 'B'); BEGIN");
  EXPECT_EQ(alter("a TEXT NOT NULL DEFAULT ''"), "error: NOT NULL constraint failed: t.a");
  EXPECT_EQ(alter("a TEXT CHECK(b > 1)"), "error: CHECK constraint failed: b > 1");
  EXPECT_EQ(alter("a TEXT COLLATE NOCASE"), "error: CHECK constraint failed: upper");
  apply("DELETE FROM t WHERE a = 'B'");
  EXPECT_EQ(alter("a TEXT COLLATE NOCASE"), "error: UNIQUE constraint failed: t.a");
  EXPECT_EQ(apply("COMMIT; SELECT count(*) FROM t"), "3");
}

TEST_F(AlterColumnTest, StrictTablesStayStrict) {
  given("CREATE TABLE t(a ANY) STRICT; INSERT INTO t VALUES('1'), (2.5)");
  EXPECT_EQ(alter("a INT"), "error: cannot store REAL value in INT column t.a");
  EXPECT_EQ(alter("a BLOB"), "error: cannot store TEXT value in BLOB column t.a");
  EXPECT_EQ(refusal("a DATE"), "unknown datatype for t.a: \"DATE\"");
  EXPECT_EQ(alter("a REAL"), "");
  EXPECT_EQ(values(), "1.0,2.5");
}

TEST_F(AlterColumnTest, KeepsAPrimaryKeyThatIsNotRepeated) {
  given("CREATE TABLE t(a integer CONSTRAINT k PRIMARY KEY ON CONFLICT FAIL AUTOINCREMENT NULL)");
  EXPECT_EQ(alter("a integer NOT NULL"), "");
  EXPECT_EQ(definition(),
            "CREATE TABLE t(a integer NOT NULL CONSTRAINT k PRIMARY KEY ON CONFLICT FAIL "
            "AUTOINCREMENT)");
  given("CREATE TABLE t(a text PRIMARY KEY DESC NOT NULL); INSERT INTO t VALUES('1')");
  EXPECT_EQ(alter("a int DEFAULT 0"), "");
  EXPECT_EQ(definition(), "CREATE TABLE t(a int DEFAULT 0 PRIMARY KEY DESC)");
}

TEST_F(AlterColumnTest, KeysNeitherAppearNorVanish) {
  given("CREATE TABLE t(id INTEGER PRIMARY KEY, u UNIQUE, a)");
  EXPECT_EQ(refusal("a PRIMARY KEY"), "PRIMARY KEY cannot be added");
  EXPECT_EQ(refusal("a UNIQUE"), "UNIQUE cannot be added; use CREATE UNIQUE INDEX");
  EXPECT_EQ(refusal("u TEXT"), "UNIQUE cannot be removed; repeat it in the new definition");
  EXPECT_EQ(refusal("id INT"), "it is the rowid, so it must stay an INTEGER PRIMARY KEY");
  EXPECT_EQ(refusal("id INTEGER PRIMARY KEY AUTOINCREMENT"),
            "AUTOINCREMENT cannot be added or removed");
  given("CREATE TABLE t(id INT PRIMARY KEY, a COLLATE NOCASE UNIQUE, UNIQUE(a COLLATE NOCASE))");
  EXPECT_EQ(refusal("id INTEGER"),
            "as an INTEGER PRIMARY KEY it would become the rowid; use the type INT");
  for (const char* each : {"id INT PRIMARY KEY DESC", "a UNIQUE"}) {
    EXPECT_EQ(refusal(each), "the table's PRIMARY KEY or UNIQUE constraints would change");
  }
  given("CREATE TABLE t(a UNIQUE, UNIQUE(a COLLATE NOCASE)); INSERT INTO t VALUES(1)");
  EXPECT_EQ(refusal("a COLLATE NOCASE UNIQUE"),
            "the table's PRIMARY KEY or UNIQUE constraints would change");
}

TEST_F(AlterColumnTest, TheKeyOfATableWithoutRowidKeepsItsOrder) {
  given("CREATE TABLE t(a INT, k TEXT, PRIMARY KEY(k)) WITHOUT ROWID; INSERT INTO t VALUES(1, 2)");
  for (const char* each : {"k INT", "k TEXT COLLATE NOCASE"}) {
    EXPECT_EQ(refusal(each),
              "the key of a WITHOUT ROWID table cannot change its affinity or collation");
  }
  EXPECT_EQ(alter("k VARCHAR(9) DEFAULT ''"), "");
  EXPECT_EQ(alter("a TEXT"), "");
  EXPECT_EQ(values(), "'1'");
}

TEST_F(AlterColumnTest, GeneratedColumnsKeepTheirValues) {
  given("CREATE TABLE t(a INT, g AS (a + 1), b); INSERT INTO t VALUES(1, 1)");
  for (const char* each : {"g NOT NULL", "g AS (a + 2)", "b AS (1)"}) {
    EXPECT_EQ(refusal(each),
              "the expression of a generated column cannot be added, changed or removed");
  }
  EXPECT_EQ(refusal("g AS (a + 1) STORED"),
            "a generated column cannot change between VIRTUAL and STORED");
  EXPECT_EQ(refusal("g TEXT AS (a + 1)"), "a generated column cannot change its affinity");
  EXPECT_EQ(refusal("a REAL"),
            "a generated column uses it, so it cannot change its affinity or collation");
  EXPECT_EQ(alter("g NOT NULL GENERATED ALWAYS AS (A+1)"), "");
  EXPECT_EQ(alter("a BIGINT DEFAULT 0"), "");
}

TEST_F(AlterColumnTest, RefusesAnInvalidDefinition) {
  given("CREATE TABLE t(a, b)");
  EXPECT_EQ(refusal("a COLLATE none"), "no such collation sequence: none");
  EXPECT_EQ(refusal("a CHECK(c)"), "no such column: c");
  EXPECT_EQ(refusal("a CHECK(none(a))"), "unknown function: none()");
  EXPECT_EQ(refusal("a DEFAULT (b)"), "default value of column [a] is not constant");
  EXPECT_EQ(refusal("a DEFAULT (?)"), "parameters are not allowed");
  EXPECT_EQ(alter("a CHECK(count(*))"),
            "error: error in table t after alter column: misuse of aggregate function count()");
  EXPECT_EQ(alter("a INT, c"), "error: near \",\": syntax error");
  EXPECT_EQ(alter("c"), "error: no such column: c");
  EXPECT_EQ(apply("ALTER TABLE t ALTER a TO c"),
            "error: cannot alter column t.a: the name cannot change; use RENAME COLUMN");
}

TEST_F(AlterColumnTest, AltersOnlyOrdinaryTables) {
  given("CREATE VIEW v AS SELECT 1 a; CREATE VIRTUAL TABLE f USING fts5(a)");
  EXPECT_EQ(apply("ALTER TABLE v ALTER a TO a"), "error: cannot alter a column of view \"v\"");
  EXPECT_EQ(apply("ALTER TABLE f ALTER a TO a"),
            "error: cannot alter a column of virtual table \"f\"");
  EXPECT_EQ(apply("ALTER TABLE f_data ALTER id TO id"), "error: table f_data may not be altered");
  EXPECT_EQ(apply("ALTER TABLE sqlite_schema ALTER sql TO sql"),
            "error: table sqlite_master may not be altered");
}

TEST_F(AlterColumnTest, AltersATemporaryTable) {
  given("CREATE TABLE t(a); CREATE TEMP TABLE t(a); INSERT INTO t VALUES(1)");
  EXPECT_EQ(alter("a TEXT"), "");
  EXPECT_EQ(values(), "'1'");
  EXPECT_EQ(definition(), "CREATE TABLE t(a)");
}

TEST_F(AlterColumnTest, RewritingRowsHasNoOtherEffect) {
  given(
      "PRAGMA foreign_keys=ON; CREATE TABLE t(a INT UNIQUE); CREATE TABLE child(a REFERENCES "
      "t(a) ON UPDATE SET NULL ON DELETE CASCADE); CREATE TRIGGER r AFTER UPDATE ON t BEGIN "
      "SELECT RAISE(ABORT, 'fired'); END; INSERT INTO t VALUES(1), (2); INSERT INTO child "
      "VALUES(1)");
  ChangeCapture capture({});
  writer().set_capture(&capture);
  EXPECT_EQ(alter("a TEXT UNIQUE"), "");
  EXPECT_EQ(capture.size(), 0);
  EXPECT_EQ(apply("SELECT a, changes(), total_changes(), last_insert_rowid() FROM child"),
            "1|1|3|1");
  replica_.reopen();  // the connection must not outlive `capture`
}

TEST_F(AlterColumnTest, ARollbackUndoesIt) {
  given("CREATE TABLE t(a INT); INSERT INTO t VALUES(1); BEGIN");
  EXPECT_EQ(alter("a TEXT"), "");
  apply("ROLLBACK; INSERT INTO t VALUES('2')");
  EXPECT_EQ(values(), "1,2");
}

TEST_F(AlterColumnTest, ObeysTheBudget) {
  given_many_rows();
  writer().meter().start({.steps = 100'000});
  EXPECT_NE(apply("ALTER TABLE t ALTER a TO a TEXT"), "");
  EXPECT_EQ(writer().meter().exceeded(), Meter::Limit::kSteps);
  writer().meter().start({});
  EXPECT_EQ(definition(), "CREATE TABLE t(a INT)");
  EXPECT_EQ(apply("SELECT DISTINCT typeof(a) FROM t"), "integer");
}

TEST_F(AlterColumnTest, CountsAsAChangeOfTheSchema) {
  given("CREATE TABLE t(a)");
  writer().authorizer().take_schema_changed();
  std::string_view sql = "ALTER TABLE t ALTER a TO a INT";
  Error error;
  EXPECT_FALSE(writer().prepare(sql, false, error).is_read_only());
  EXPECT_TRUE(writer().authorizer().take_schema_changed());
}

TEST_F(AlterColumnTest, OtherFormsOfAlterTableStillWork) {
  given("CREATE TABLE t(a); ALTER TABLE t ALTER COLUMN a SET NOT NULL");
  EXPECT_EQ(definition(), "CREATE TABLE t(a NOT NULL)");
  EXPECT_EQ(apply("ALTER TABLE t ALTER a DROP NOT NULL; ALTER TABLE t RENAME a TO b"), "");
  EXPECT_EQ(definition(), "CREATE TABLE t(b)");
}

TEST_F(AlterColumnTest, IsASyntaxErrorUnlessAllowedEvenIfPrepared) {
  given("CREATE TABLE t(a)");
  std::string_view sql = "ALTER TABLE t ALTER a TO a INT";
  EXPECT_EQ(syntax_error(writer(), sql), std::nullopt);
  Error error;
  Statement prepared = writer().prepare(sql, true, error);
  writer().allow_alter_column(false);
  EXPECT_EQ(prepared.step(error), Statement::Step::kError);
  EXPECT_EQ(error.text, "near \"TO\": syntax error");
  EXPECT_EQ(alter("a INT"), "error: near \"TO\": syntax error");
}

}  // namespace
}  // namespace rqlite::sqlite
