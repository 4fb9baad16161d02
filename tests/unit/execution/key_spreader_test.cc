#include "storage/execution/key_spreader.h"

#include <gtest/gtest.h>

#include "execution/request_applier.h"

namespace rqlite::execution {
namespace {

class KeySpreaderTest : public testing::Test {
 protected:
  KeySpreaderTest() {
    member_.apply({"CREATE TABLE t(a, b DEFAULT 'none', more, level AS (more ->> 'level'))"});
  }

  // The row that `json` becomes, or the error.
  std::string stored(BytesView json, BytesView sql = R"(INSERT INTO "t"("more") VALUES(?))") {
    member_.apply({"DELETE FROM t"});
    Bytes batch;
    {
      command::RequestBuilder builder(batch, {.spreads_keys = true});
      builder.begin_statement(sql);
      builder.add_value(sqlite::ValueView::of_text(json));
    }
    EXPECT_EQ(member_.begin_encoded(std::move(batch)).text(), "");
    const std::string result = member_.result();
    return result == "ok" ? member_.read("SELECT concat_ws(' ', quote(a), b, more) FROM t")
                          : result;
  }

  RequestApplier member_;
};

TEST_F(KeySpreaderTest, UnknownKeysKeepTheirJson) {
  EXPECT_EQ(stored(R"({"x":true,"A":true,"y":[1.10],"b":{"c":1}})"),
            R"(1 {"c":1} {"x":true,"y":[1.10]})");
  EXPECT_EQ(stored(R"({"a":"1"})"), "'1' none");
  EXPECT_EQ(stored("{}"), "NULL none");
}

TEST_F(KeySpreaderTest, KeysThatNoInsertCanSetStayInTheObject) {
  const std::string object = R"({"level":1,"more":2,"rowid":3,"a\u0000":4,"":5})";
  EXPECT_EQ(stored(object), "NULL none " + object);
}

TEST_F(KeySpreaderTest, LastOfEqualKeysWins) {
  EXPECT_EQ(stored(R"({"A":0,"a":1,"x":2,"a":3,"x":4})"), R"(3 none {"A":0,"x":4})");
}

TEST_F(KeySpreaderTest, NamesMatchInAnyLetterCase) {
  for (const std::string column : {"userid", "userId", "USERID"}) {
    member_.apply({"DROP TABLE t", "CREATE TABLE t(a, b, More, " + column + ")"});
    for (const std::string key : {"userid", "userId", "UserID"}) {
      EXPECT_EQ(stored(R"({")" + key + R"(":7,"MORE":8})"), R"(NULL {"MORE":8})") << column << key;
      EXPECT_EQ(member_.read("SELECT userid FROM t"), "7") << column << key;
    }
  }
}

TEST_F(KeySpreaderTest, FollowsTheSchema) {
  EXPECT_EQ(stored(R"({"c":1})"), R"(NULL none {"c":1})");
  member_.apply({"ALTER TABLE t ADD c"});
  EXPECT_EQ(stored(R"({"c":1})"), "NULL none");
  EXPECT_EQ(member_.read("SELECT c FROM t"), "1");
}

TEST_F(KeySpreaderTest, WritesToAView) {
  member_.apply(
      {R"(CREATE VIEW "v""" AS SELECT a AS x, more FROM t)",
       R"(CREATE TRIGGER r INSTEAD OF INSERT ON "v""" BEGIN INSERT INTO t(a, more) VALUES(new.x, new.more); END)"});
  EXPECT_EQ(stored(R"({"x":1,"a":2})", R"(INSERT INTO "v"""("more") VALUES(?))"),
            R"(1 none {"a":2})");
}

TEST_F(KeySpreaderTest, MistakesAreErrorsOfTheStatement) {
  EXPECT_EQ(stored("{}", R"(INSERT INTO "u"("more") VALUES(?))"), "no such table: u");
  EXPECT_EQ(stored(R"({"x":1})", R"(INSERT INTO "t"("less") VALUES(?))"),
            "table t has no column named less");
  for (const std::string& error : {stored("{"), stored("[]"), stored("{}", "SELECT ?")}) {
    EXPECT_EQ(error, "the statement does not insert one JSON object");
  }
}

}  // namespace
}  // namespace rqlite::execution
