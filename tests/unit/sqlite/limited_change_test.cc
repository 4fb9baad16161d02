#include "storage/sqlite/text/limited_change.h"

#include <gtest/gtest.h>

#include <memory>

#include "storage/sqlite/connection.h"

namespace rqlite::sqlite {
namespace {

class LimitedChangeTest : public ::testing::Test {
 protected:
  void SetUp() override {
    auto opened = Connection::open_writer(":memory:", vfs_, false);
    ASSERT_TRUE(opened.ok()) << opened.error().text();
    connection_ = std::move(*opened);
    run("CREATE TABLE t(a, b TEXT); INSERT INTO t VALUES(1, 'e'), (2, 'd'), (3, 'c'), (4, 'b')");
  }

  // Returns all rows of all statements, with "|" between values. `values` are the parameters.
  std::string run(std::string_view sql, const std::vector<std::int64_t>& values = {}) {
    std::string rows;
    while (!sql.empty()) {
      Error error;
      Statement statement = connection_->prepare(sql, false, error);
      if (!error.ok()) return "error: " + error.text;
      if (!statement.has_value()) break;
      for (int i = 1; i <= statement.parameter_count(); i++) {
        const ValueView value = ValueView::of_integer(values.at(static_cast<std::size_t>(i - 1)));
        if (!statement.bind(i, value).ok()) return "error: bind";
      }
      while (statement.step(error) == Statement::Step::kRow) {
        for (int i = 0; i < statement.column_count(); i++) {
          const ValueView value = statement.column(i);
          rows += value.type == ValueType::kInteger ? std::to_string(value.integer)
                                                    : std::string(value.bytes);
          rows += '|';
        }
      }
      if (!error.ok()) return "error: " + error.text;
    }
    return rows;
  }

  EntryVfs vfs_;
  std::unique_ptr<Connection> connection_;
};

TEST_F(LimitedChangeTest, DeletesTheFirstRowsInOrder) {
  EXPECT_EQ(run("DELETE FROM t ORDER BY b LIMIT 2; SELECT a FROM t"), "1|2|");
  EXPECT_EQ(run("DELETE FROM t LIMIT 0; SELECT a FROM t"), "1|2|");
  EXPECT_EQ(run("delete from t where a < 9 -- a comment\n order by a desc limit 1 offset 1;"
                "SELECT a FROM t"),
            "2|");
}

TEST_F(LimitedChangeTest, ParenthesesEndWhereTheyBegan) {
  for (const char* sql : {"DELETE FROM t ORDER BY a LIMIT 1) OR (1", "DELETE FROM t LIMIT 1)",
                          "DELETE FROM t LIMIT (1", "UPDATE t SET a = 0 LIMIT 1) OR (b"}) {
    EXPECT_TRUE(run(sql).ends_with(": syntax error")) << run(sql);
  }
  EXPECT_EQ(run("SELECT a FROM t"), "1|2|3|4|");
}

TEST_F(LimitedChangeTest, UpdatesTheFirstRowsInOrder) {
  EXPECT_EQ(run("UPDATE t SET a = a + 10, b = (SELECT 'x' LIMIT 1) WHERE a IS DISTINCT FROM 3 "
                "ORDER BY a DESC LIMIT 2; SELECT a FROM t ORDER BY a"),
            "1|3|12|14|");
  EXPECT_EQ(run("UPDATE OR IGNORE main.t AS q SET a = 0 WHERE q.a > 3 LIMIT 1; "
                "SELECT count(*) FROM t WHERE a = 0"),
            "1|");
}

TEST_F(LimitedChangeTest, ReturnsRowsAndKeepsParametersInTheirPlaces) {
  EXPECT_EQ(run("DELETE FROM t WHERE a > ? RETURNING a, ? + ?1 ORDER BY b LIMIT ?", {1, 70, 2}),
            "3|71|4|71|");
  EXPECT_EQ(run("UPDATE t SET a = ? RETURNING a, :x ORDER BY b LIMIT :y", {8, 7, 1}), "8|7|");
}

TEST_F(LimitedChangeTest, FindsWhatTellsRowsApart) {
  run("CREATE TABLE k(a, b, c, PRIMARY KEY(b, a)) WITHOUT ROWID;"
      "INSERT INTO k VALUES(1, 1, 1), (1, 2, 2), (2, 1, 3)");
  EXPECT_EQ(run("DELETE FROM k ORDER BY c DESC LIMIT 2; SELECT c FROM k"), "1|");
  run("CREATE TABLE r(rowid, _rowid_); INSERT INTO r VALUES(1, 1), (1, 1)");
  EXPECT_EQ(run("DELETE FROM r LIMIT 1; SELECT count(*) FROM r"), "1|");
  EXPECT_EQ(run("CREATE TABLE s(rowid, _rowid_, oid); DELETE FROM s LIMIT 1"),
            "error: ORDER BY and LIMIT need a table with rowids that have a name: s");
}

TEST_F(LimitedChangeTest, ACommonTableExpressionMayStandInFront) {
  EXPECT_EQ(run("WITH w(x) AS (SELECT 2 UNION SELECT 3 ORDER BY 1 LIMIT 5) "
                "DELETE FROM t WHERE a IN (SELECT x FROM w) ORDER BY a LIMIT 1; SELECT a FROM t"),
            "1|3|4|");
}

TEST_F(LimitedChangeTest, InvalidStatementNamesReason) {
  EXPECT_EQ(run("DELETE FROM t ORDER BY a"), "error: ORDER BY without LIMIT on UPDATE or DELETE");
  EXPECT_EQ(run("DELETE FROM nowhere LIMIT 1"), "error: no such table: nowhere");
  EXPECT_EQ(run("DELETE FROM t WHERE c = 1 LIMIT 1"), "error: no such column: c");
  EXPECT_EQ(run("UPDATE t SET a = u.a FROM t AS u LIMIT 1"),
            "error: UPDATE with FROM takes neither ORDER BY nor LIMIT");
  EXPECT_EQ(run("INSERT INTO t VALUES(1, 2) LIMIT 1"), "error: near \"LIMIT\": syntax error");
  EXPECT_EQ(run("SELECT 1 LIMIT LIMIT"), "error: near \"LIMIT\": syntax error");
  EXPECT_EQ(run("SELECT count(*) FROM t"), "4|");
}

}  // namespace
}  // namespace rqlite::sqlite
