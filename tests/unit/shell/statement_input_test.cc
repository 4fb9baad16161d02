#include "tools/shell/statement_input.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace rqlite::shell {
namespace {

using ::testing::ElementsAre;

// With the number of its first line before each, and then a `?` if it is ambiguous.
std::vector<std::string> pieces_of(std::string_view script) {
  ScriptReader reader = ScriptReader::of_text(script);
  std::vector<std::string> pieces;
  while (const std::optional<ScriptReader::Piece> piece = *reader.next()) {
    pieces.push_back(std::to_string(piece->line) + (piece->is_ambiguous ? "? " : " ") +
                     piece->text);
  }
  return pieces;
}

TEST(ScriptReaderTest, ATokenThatContinuesAStatementBelongsToIt) {
  for (const std::string script :
       {"DELETE FROM t\n-- old\n\nWHERE a < 2;", "DELETE FROM t WHERE a\n > 2",
        "DELETE FROM t\n/* a\nSELECT 1\n*/ WHERE a\nIN (2)", "ALTER TABLE t\n RENAME TO w;",
        "DELETE FROM t\nORDER BY a\nLIMIT 1", "ROLLBACK\nTO\nSAVEPOINT s", "SELECT 1\n;",
        "INSERT INTO t\nSELECT *\nFROM u", "ALTER TABLE t ADD c TIMESTAMP\nWITH TIME ZONE",
        "SELECT a\n, exit\nFROM t", "INSERT INTO t VALUES('a\n.tables\n')"}) {
    EXPECT_THAT(pieces_of(script), ElementsAre("1 " + script));
  }
}

TEST(ScriptReaderTest, NoPartOfAWrongStatementRuns) {
  for (const std::string script : {"DELETE FROM t\nWHRE a = 1", "DELETE FROM t\nWHERE a = = 1",
                                   "EXPLAN\nDELETE FROM t;", "INSERT INTO t VALUES(1)\n(2);"}) {
    EXPECT_THAT(pieces_of(script), ElementsAre("1 " + script));
  }
  EXPECT_THAT(pieces_of("SELECT 1;\nEXPLAN\nDELETE FROM t\nWHERE a;"),
              ElementsAre("1 SELECT 1;", "2 EXPLAN\nDELETE FROM t\nWHERE a;"));
}

TEST(ScriptReaderTest, WithoutSemicolonsALineIsAStatement) {
  EXPECT_THAT(pieces_of("SELECT * FROM t\nBEGIN\nDELETE FROM t\n\n-- done\nEND\nSELEC\nVACUUM\n"
                        "DELETE FROM t\n.tables\nSELECT 1\nexit"),
              ElementsAre("1 SELECT * FROM t", "2 BEGIN", "3 DELETE FROM t", "4 ", "5 -- done",
                          "6 END", "7 SELEC", "8 VACUUM", "9 DELETE FROM t", "10 .tables",
                          "11 SELECT 1", "12 exit"));
}

TEST(ScriptReaderTest, GoOrSlashEndsAStatement) {
  for (const char* line : {"GO", " go\r", "/", "/ -- end", "Go /* end */"}) {
    const std::string rest = std::string("\n") + line + "\nCOMMIT;";
    for (const std::string statement :
         {"SELECT\n1", "DELETE FROM t -- all\n", "ALTER TABLE t\nADD c TEXT -- zip",
          "SELECT 1\n-- a", "SELEC\n1", "SELECT\n(1",
          "CREATE TRIGGER g DELETE ON t BEGIN SELECT 1;\nEND"}) {
      EXPECT_THAT(pieces_of(statement + rest), ElementsAre("1 " + statement + "\n;", "4 COMMIT;"));
    }
    EXPECT_THAT(pieces_of("END; -- a" + rest), ElementsAre("1 END; -- a", "2 ", "3 COMMIT;"));
  }
}

TEST(ScriptReaderTest, GoOrSlashIsSqlWhereSqlite3TakesItForThat) {
  for (const std::string script :
       {"SELECT 'a\nGO\n';", "SELECT 1\n/*\nGO\n*/;", "/*\n/\n*/", "SELECT 4\n/ 2;",
        "SELECT 1\ngo;", "SELECT 1\ngo /*\n*/;", "SELECT 1\ngoal\n;",
        "CREATE TRIGGER g DELETE ON t BEGIN SELECT CASE WHEN 1 THEN 4 END\n/\n2; END;"}) {
    EXPECT_THAT(pieces_of(script), ElementsAre("1 " + script));
  }
}

TEST(ScriptReaderTest, GoOrSlashIsSqlIfNeitherPartIsAStatement) {
  for (const std::string script :
       {"SELECT round(a\n/\nb, 2);", "UPDATE t SET\ngo\n= 1 WHERE id=1;"}) {
    EXPECT_THAT(pieces_of(script), ElementsAre("1 " + script));
  }
}

TEST(ScriptReaderTest, GoOrSlashIsAmbiguousIfTheStatementMayGoOnAfterIt) {
  for (const char* rest :
       {"b\nWHERE id=1;", "\n-- c\n2 WHER id=1;", "replace(b, 'x', '');", "# c\na",
        "/* a\nGO\n*/ .5", "end;", "end", "end\nWHRE id=1;", "go\nWHERE id=1;", "end\n/\n2",
        "SELCT count(*) FROM t\n/", "PROMPT done\n/"}) {
    EXPECT_EQ(pieces_of(std::string("UPDATE t SET a=1\n/\n") + rest)[0], "1? UPDATE t SET a=1\n;")
        << rest;
  }
  for (const char* script :
       {"SELECT a\ngo\nFROM t;", "SELECT 4 -- a\n/\n2;", "SELECT CASE WHEN a THEN\ngo\nEND;",
        "ALTER TABLE t ADD c TEXT\nGO\nPRINT 'added'\nGO"}) {
    EXPECT_THAT(pieces_of(script)[0], ::testing::StartsWith("1? ")) << script;
  }
}

TEST(ScriptReaderTest, GoOrSlashEndsAStatementIfTheJoinedTextFailsFirst) {
  EXPECT_THAT(pieces_of("SELECT 1\n/\nBEGIN\n/\nSELECT 2\n/\nEND\n/"),
              ElementsAre("1 SELECT 1\n;", "3 BEGIN\n;", "5 SELECT 2\n;", "7 END\n;"));
  EXPECT_THAT(pieces_of("SELECT 1\n/\nREPLACE\nINTO t VALUES(1);"),
              ElementsAre("1 SELECT 1\n;", "3 REPLACE\nINTO t VALUES(1);"));
}

TEST(ScriptReaderTest, NoCommentTerminatorOrWholeStatementContinuesAfterGoOrSlash) {
  EXPECT_THAT(pieces_of("SELECT 1\n/\n#next\nCOMMIT;"),
              ElementsAre("1 SELECT 1\n;", "3 #next", "4 COMMIT;"));
  EXPECT_THAT(pieces_of("ALTER TABLE t ADD c\nGO\nGO"),
              ElementsAre("1 ALTER TABLE t ADD c\n;", "3 "));
  EXPECT_THAT(pieces_of("SELECT (1\n/\nBEGIN\n/"), ElementsAre("1 SELECT (1\n;", "3 BEGIN\n;"));
}

TEST(ScriptReaderTest, PeekingTakesNothingAway) {
  ScriptReader reader = ScriptReader::of_text("SELECT 1\nSELECT 2\n.tables\nSELECT (");
  EXPECT_EQ((*reader.next())->text, "SELECT 1");
  EXPECT_EQ(reader.peek(100), "SELECT 2\n.tables\nSELECT (");
  EXPECT_EQ(reader.peek(12), "SELECT 2\n.ta");
  EXPECT_EQ((*reader.next())->text, "SELECT 2");
}

TEST(ScriptReaderTest, ATrickleOfInputDoesNotProlongPeeking) {
  std::chrono::milliseconds waited{0};
  ScriptReader reader(
      [](char* to, std::size_t) -> Result<std::size_t> {
        *to = '\n';
        return 1;
      },
      [&](std::chrono::milliseconds time) {
        waited += time;
        return time.count() > 0;
      });
  EXPECT_FALSE(reader.peek(64 << 10).empty());
  EXPECT_EQ(waited.count(), 250);
}

TEST(ScriptReaderTest, APauseEndsOnlyACompleteStatement) {
  std::deque<std::string> lines{"INSERT INTO t\n", "VALUES(1)\n", "SELECT 1\n", ""};
  std::vector<std::int64_t> waits;
  ScriptReader reader(
      [&lines](char* to, std::size_t size) -> Result<std::size_t> {
        const std::size_t got = lines.front().copy(to, size);
        lines.pop_front();
        return got;
      },
      [&waits](std::chrono::milliseconds time) {
        waits.push_back(time.count());
        return false;
      });
  EXPECT_EQ(reader.next()->value_or(ScriptReader::Piece()).text, "INSERT INTO t\nVALUES(1)");
  EXPECT_EQ(reader.next()->value_or(ScriptReader::Piece()).text, "SELECT 1");
  EXPECT_THAT(waits, ElementsAre(1000, 0)) << "the other program waits for each result";
}

TEST(ScriptReaderTest, APauseEndsNoWriteThatAConditionMayLimit) {
  for (const std::string write :
       {"DELETE FROM t", "UPDATE t SET v = 1", "INSERT INTO t SELECT * FROM u",
        "INSERT INTO t VALUES(1) ON CONFLICT DO UPDATE SET v = 1"}) {
    std::deque<std::string> lines{write + "\n", "WHERE v = 2\n", ""};
    ScriptReader reader(
        [&lines](char* to, std::size_t size) -> Result<std::size_t> {
          const std::size_t got = lines.front().copy(to, size);
          if (got > 0) lines.pop_front();
          return got;
        },
        [](std::chrono::milliseconds) { return false; });
    EXPECT_EQ(reader.next()->value_or(ScriptReader::Piece()).text, write + "\nWHERE v = 2");
  }
}

TEST(TypedStatementTest, AWholeLineIsSentAtOnce) {
  TypedStatement statement;
  EXPECT_TRUE(statement.add(" SELECT * FROM foo ", false));
  EXPECT_EQ(statement.text(), "SELECT * FROM foo");
  statement.clear();
  EXPECT_TRUE(statement.add(".tables", false));
  statement.clear();
  EXPECT_FALSE(statement.add("  ", false)) << "there is nothing to send";
}

TEST(TypedStatementTest, UnfinishedStatementContinuesUntilSemicolonOrEmptyLine) {
  TypedStatement statement;
  EXPECT_FALSE(statement.add("SELECT a,", false));
  EXPECT_FALSE(statement.add("b FROM foo", false));
  EXPECT_TRUE(statement.add("WHERE id = 1;", false));
  EXPECT_EQ(statement.text(), "SELECT a,\nb FROM foo\nWHERE id = 1;");
  statement.clear();
  EXPECT_FALSE(statement.add("DELETE FROM foo", false));
  EXPECT_TRUE(statement.add("", false));
}

TEST(TypedStatementTest, UpdateAndDeleteWaitForTheirSemicolon) {
  for (const char* start :
       {"DELETE FROM t WHERE a", "UPDATE t SET b = 1 WHERE a",
        "WITH c AS (SELECT 1) DELETE FROM t WHERE a", "SELECT 1; DELETE FROM t WHERE a"}) {
    TypedStatement statement;
    EXPECT_FALSE(statement.add(start, false)) << start;
    EXPECT_FALSE(statement.add("AND b", false));
    EXPECT_TRUE(statement.add("AND c;", false));
  }
}

TEST(TypedStatementTest, GoSendsTheStatement) {
  TypedStatement statement;
  EXPECT_FALSE(statement.add("SELECT 'a", false));
  EXPECT_FALSE(statement.add("GO", false));
  EXPECT_FALSE(statement.add("'", false));
  EXPECT_TRUE(statement.add("GO", false));
}

TEST(TypedStatementTest, PastedLinesBelongTogether) {
  TypedStatement statement;
  EXPECT_FALSE(statement.add("SELECT id FROM foo", true));
  EXPECT_FALSE(statement.add("", true));
  EXPECT_FALSE(statement.add("WHERE id = 1;", true));
  EXPECT_FALSE(statement.add(".mode list", true));
  EXPECT_TRUE(statement.add("SELECT 1;", false));
}

}  // namespace
}  // namespace rqlite::shell
