#include <gmock/gmock.h>

#include <bit>
#include <string>

#include "sqlite/connection_fixture.h"
#include "storage/sqlite/functions/vector.h"

namespace rqlite::sqlite {
namespace {

using ::testing::HasSubstr;
using AddedFunctionsTest = ConnectionTest;

constexpr const char* kPoints =
    "CREATE TABLE p(id INTEGER PRIMARY KEY, v F32_BLOB(2), shown);"
    "INSERT INTO p VALUES(1, vector('[1,0]'), 0), (2, '[0,1]', 1), (3, vector('[5,5]'), 1),"
    "(4, NULL, 1), (5, vector('[0,0]'), 0);"
    "CREATE INDEX angle ON p(libsql_vector_idx(v));"
    "CREATE INDEX near ON p(libsql_vector_idx(v, 'metric=l2', 'alpha=1.2')) WHERE p.shown -- why";

TEST_F(AddedFunctionsTest, VectorsHaveTheBytesOfLibsql) {
  EXPECT_EQ(apply("SELECT hex(vector(' [1, -2.]')), hex(vector64(vector32('[+1]'))), "
                  "hex(vector('[]')), vector_extract('[0.1, 1234567, -0, 1e999]')"),
            "0000803F000000C0|000000000000F03F02||[0.1,1.23457e+06,0,Inf]");
  for (const char* wrong : {"'[1,]'", "'[nan]'", "'[+-1]'", "'[1'", "'[1]]'", "'1'", "1", "NULL",
                            "x'0000'", "x'0000803f02'", "x'0000803f05'", "zeroblob(262148)"}) {
    EXPECT_THAT(apply(std::string("SELECT vector(") + wrong + ")"), HasSubstr("error: vector: "));
  }
  EXPECT_THAT(apply("SELECT vector8('[1]')"), HasSubstr("compressed types are not supported"));
}

TEST_F(AddedFunctionsTest, MeasuresOnlyVectorsOfOneTypeAndSize) {
  EXPECT_EQ(apply("SELECT vector_distance_l2('[0,0]', '[3,4]'), vector_distance_cos('[1,0]', "
                  "'[-2,0]'), vector_distance_cos('[0]', '[1]')"),
            "5.000000|2.000000|NULL");
  EXPECT_THAT(apply("SELECT vector_distance_l2('[1]', '[1,2]')"), HasSubstr("length: 1 != 2"));
  EXPECT_THAT(apply("SELECT vector_distance_l2('[1]', vector64('[1]'))"),
              HasSubstr("type: 1 != 2"));
}

// Members with another processor or compiler must store the same. A sum from left to right, or with
// fused multiplications, gives other bits.
TEST(VectorTest, DistancesHaveFixedBits) {
  std::string a = "[1", b = "[1";
  for (int i = 1; i < 1003; i++) {
    a += "," + std::to_string(i * 7919 % 1009) + ".1e-3";
    b += "," + std::to_string(i * 7919 % 1009 + i % 5) + ".3e-3";
  }
  const Bytes x = *parse_vector(a + "]", Vector::Type::kFloat32);
  const Bytes y = *parse_vector(b + "]", Vector::Type::kFloat32);
  EXPECT_EQ(std::bit_cast<std::uint32_t>(cosine_distance({.numbers = x}, {.numbers = y})),
            0x369a617fU);
  EXPECT_EQ(std::bit_cast<std::uint32_t>(euclidean_distance({.numbers = x}, {.numbers = y})),
            0x3da974c3U);
}

TEST_F(AddedFunctionsTest, SearchUsesTheMetricAndTheConditionOfItsIndex) {
  ASSERT_EQ(apply(kPoints), "");
  EXPECT_EQ(apply("SELECT * FROM vector_top_k('angle', '[1,1]', 9)"), "3,1,2,5");
  EXPECT_EQ(apply("SELECT * FROM vector_top_k('main.near', '[1,1]', 9)"), "2,3");
  EXPECT_EQ(apply("SELECT * FROM vector_top_k('near', '[1,1]', 0)"), "");
  EXPECT_EQ(run(replica_.reader(),
                "SELECT p.id, k.id FROM p, vector_top_k('near', p.v, 1) k "
                "WHERE p.id IN (1, 3)"),
            "1|2,3|3");
  for (const auto& [arguments, why] :
       {std::pair("'angle', '[1]', 1", "dimensions are different: 1 != 2"),
        {"'angle', '[1,1]', -1", "non-negative integer"},
        {"'angle', '[1,1]'", "got 2 parameters"},
        {"'p', '[1,1]', 1", "no such vector index: p"}}) {
    EXPECT_THAT(apply(std::string("SELECT * FROM vector_top_k(") + arguments + ")"),
                HasSubstr(why));
  }
  EXPECT_EQ(apply("DELETE FROM p WHERE id IN vector_top_k('angle', '[1,1]', 2); SELECT id FROM p "
                  "ORDER BY id; PRAGMA integrity_check"),
            "2,4,5,ok");
}

TEST_F(AddedFunctionsTest, IndexRefusesVectorsOfAnotherSizeOnEveryPath) {
  ASSERT_EQ(apply(kPoints), "");
  ASSERT_EQ(apply("CREATE TABLE inbox(v F32_BLOB(2)); CREATE TRIGGER g AFTER INSERT ON inbox BEGIN "
                  "INSERT INTO p(v) VALUES(new.v); END;"
                  "CREATE TABLE k(name PRIMARY KEY, v F64_BLOB(2)) WITHOUT ROWID;"
                  "CREATE INDEX ki ON k(libsql_vector_idx(v));"
                  "CREATE TABLE old(v FLOAT32(2)); INSERT INTO old VALUES('[1]')"),
            "");
  for (const char* write :
       {"INSERT INTO p(v) VALUES('[1]')", "UPDATE p SET v = vector('[1]') WHERE id = 1",
        "UPDATE p SET v = '[1]'", "REPLACE INTO p VALUES(1, '[1]', 0)",
        "INSERT INTO p(id) VALUES(1) ON CONFLICT DO UPDATE SET v = '[1]'",
        "INSERT INTO p(v) SELECT v FROM old", "INSERT INTO inbox VALUES('[1]')",
        "INSERT INTO k VALUES('a', vector64('[1]'))",
        "CREATE INDEX o ON old(libsql_vector_idx(v))"}) {
    EXPECT_THAT(apply(write), HasSubstr("dimensions are different: 1 != 2")) << write;
  }
  EXPECT_EQ(apply("INSERT INTO k VALUES('a', vector64('[1,2]')); ALTER TABLE k RENAME v TO w"), "");
  EXPECT_EQ(apply("SELECT * FROM vector_top_k('ki', vector64('[1,1]'), 1)"), "a");
}

TEST_F(AddedFunctionsTest, RefusesIndexesThatCannotWork) {
  ASSERT_EQ(apply("CREATE TABLE t(v F32_BLOB(2), b BLOB, c F8_BLOB(2))"), "");
  for (const auto& [columns, why] :
       {std::pair("libsql_vector_idx(b)", "unexpected vector column type: BLOB"),
        {"libsql_vector_idx(c)", "compressed"},
        {"libsql_vector_idx(v), b", "exactly one column"},
        {"b, libsql_vector_idx(v)", "exactly one column"},
        {"libsql_vector_idx(v, 'metric=dot')", "parameter 'metric=dot'"}}) {
    EXPECT_THAT(apply(std::string("CREATE INDEX i ON t(") + columns + ")"), HasSubstr(why));
  }
}

TEST_F(AddedFunctionsTest, LimitedUserMustReadTheSearchedTable) {
  ASSERT_EQ(apply(kPoints), "");
  for (const std::string table : {"p", "other"}) {
    const Bytes limits = UserLimits::encode({{table, {Right::kRead}}});
    writer().limit_user(UserLimits(limits));
    EXPECT_EQ(
        apply("SELECT median(id) FROM vector_top_k('near', '[1,1]', 1), generate_series(1, 2)"),
        table == "p" ? "2.000000"
                     : R"(error: not authorized: the user lacks the right "read" on "p")");
    writer().limit_user(std::nullopt);
  }
}

TEST_F(AddedFunctionsTest, SeriesIsThatOfTheProgramSqlite3) {
  for (const auto& [rest, values] :
       {std::pair("(1, 3)", "1,2,3"),
        {"(10, 1, -4)", "10,6,2"},
        {"(1, 2, 0)", "1,2"},
        {"(3, 1)", ""},
        {"(1, 3, -1)", ""},
        {"(NULL, 3)", ""},
        {"(1, NULL, -1)", ""},
        {"(5) ORDER BY value LIMIT 2", "5,6"},
        {"(1, 9, 2) ORDER BY value DESC LIMIT 2", "9,7"},
        {"(1, 9e18, 5) WHERE value BETWEEN 5000000000.5 AND 5000000010", "5000000001,5000000006"},
        {"(9, -9, -3) WHERE value < 3 AND value >= -3.5", "0,-3"},
        {" WHERE value > -2 AND value < 1", "-1,0"},
        {" WHERE start = 2 AND stop = 3", "2,3"},
        {"(9223372036854775806, 9223372036854775807, 2)", "9223372036854775806"}}) {
    EXPECT_EQ(apply(std::string("SELECT value FROM generate_series") + rest), values) << rest;
  }
  EXPECT_EQ(apply("SELECT count(*) FROM generate_series(1, a.value), generate_series(1, 3) a"),
            "6");
  EXPECT_THAT(apply("SELECT * FROM generate_series"), HasSubstr("first argument"));
  EXPECT_EQ(apply("CREATE TABLE generate_series AS SELECT 7; SELECT * FROM generate_series"), "7");
}

TEST_F(AddedFunctionsTest, HasPercentilesAlsoInWindows) {
  EXPECT_EQ(apply("SELECT median(value), percentile(value, 25), percentile_cont(value, .25), "
                  "percentile_disc(value, .25) FROM generate_series(4, 1, -1)"),
            "2.500000|1.750000|1.750000|1.000000");
  EXPECT_EQ(apply("SELECT median(value) OVER (ROWS 1 PRECEDING) FROM generate_series(1, 5, 2)"),
            "1.000000,2.000000,4.000000");
}

TEST_F(AddedFunctionsTest, SchemaMayCallThemWithOtherArguments) {
  ASSERT_EQ(apply("CREATE TABLE t(a, CHECK(median(a, 1, 2) AND vector()))"), "");
  replica_.reopen();
  EXPECT_EQ(apply("INSERT INTO t VALUES(1)"),
            "error: wrong number of arguments to function median()");
}

TEST_F(AddedFunctionsTest, CurrentUserIsReadAtEachRun) {
  ASSERT_EQ(apply("CREATE TABLE t(who DEFAULT (current_user())); CREATE TABLE audit(who);"
                  "CREATE TRIGGER noted AFTER INSERT ON t BEGIN "
                  "INSERT INTO audit VALUES(current_user()); END"),
            "");
  std::string_view text = "INSERT INTO t DEFAULT VALUES";
  Error error;
  Statement insert = writer().prepare(text, true, error);
  for (const std::string_view name : {"ann", "", "b'ob"}) {
    writer().name_user(name);
    ASSERT_EQ(insert.step(error), Statement::Step::kDone);
    insert.reset();
  }
  EXPECT_EQ(apply("SELECT quote(who) FROM t UNION ALL SELECT quote(who) FROM audit"),
            "'ann',NULL,'b''ob','ann',NULL,'b''ob'");
}

TEST_F(AddedFunctionsTest, NothingStoredMayDependOnCurrentUser) {
  ASSERT_EQ(apply("CREATE TABLE t(a)"), "");
  for (const char* each : {"CREATE INDEX i ON t(a || current_user())",
                           "CREATE UNIQUE INDEX i ON t(a) WHERE a = CURRENT_USER ( )",
                           "CREATE TABLE u(a DEFAULT 1 CHECK (a = current_user()))",
                           "CREATE TEMP TABLE u(a, b AS (current_user()) STORED)",
                           "ALTER TABLE t ADD COLUMN b GENERATED ALWAYS AS (current_user())",
                           "ALTER TABLE t ADD COLUMN b CHECK (b = current_user())"}) {
    EXPECT_THAT(apply(each), HasSubstr("current_user() cannot be used")) << each;
  }
  EXPECT_EQ(apply("CREATE TABLE v(a CHECK (a > 0), b DEFAULT (current_user()));"
                  "CREATE TABLE w AS WITH c AS (SELECT current_user()) SELECT * FROM c;"
                  "CREATE TABLE current_user(id); CREATE INDEX j ON current_user(id)"),
            "");
  // The early check does not know this spelling.
  ASSERT_EQ(apply(R"(CREATE TABLE x(a CHECK (a = "current_user"())))"), "");
  replica_.reopen();
  EXPECT_EQ(apply("INSERT INTO x VALUES(1)"),
            "error: non-deterministic use of current_user() in a CHECK constraint");
}

TEST_F(AddedFunctionsTest, LimitedUserSearchesItsOwnRowsByIndex) {
  ASSERT_EQ(apply("CREATE TABLE r(device, time, PRIMARY KEY(device, time));"
                  "INSERT INTO r VALUES('ann', 1), ('ann', 9), ('bob', -9223372036854775808);"
                  "CREATE VIEW mine AS SELECT time FROM r WHERE device = current_user();"
                  "CREATE VIEW united AS SELECT time FROM r WHERE device = current_user() "
                  "UNION SELECT time FROM r WHERE device = 'all'"),
            "");
  const Bytes limits = UserLimits::encode({{"mine", {Right::kRead}}, {"united", {Right::kRead}}});
  writer().name_user("ann");
  writer().limit_user(UserLimits(limits));
  for (const std::string view : {"mine", "united"}) {
    EXPECT_EQ(apply("SELECT * FROM " + view + " WHERE time > 5"), "9");
    EXPECT_THAT(apply("EXPLAIN QUERY PLAN SELECT * FROM " + view + " WHERE time > 5"),
                HasSubstr("(device=? AND time>?)"));
    // It would overflow for the hidden row.
    EXPECT_EQ(apply("SELECT * FROM " + view + " WHERE abs(time) > 5"), "9");
  }
  writer().limit_user(std::nullopt);
}

TEST_F(AddedFunctionsTest, AreMissingBelowTheirLevel) {
  ASSERT_EQ(apply(kPoints), "");
  ASSERT_TRUE(writer().offer_added_functions(AddedFunctions::Set::kNone).ok());
  EXPECT_EQ(apply("SELECT median(1)"), "error: no such function: median");
  EXPECT_EQ(apply("SELECT * FROM generate_series(1)"), "error: no such table: generate_series");
  EXPECT_THAT(apply("INSERT INTO p(v) VALUES('[1,1]')"), HasSubstr("unknown function"));
  ASSERT_TRUE(writer().offer_added_functions(AddedFunctions::Set::kWithoutCurrentUser).ok());
  EXPECT_EQ(apply("SELECT current_user()"), "error: no such function: current_user");
  EXPECT_EQ(apply("INSERT INTO p(v) VALUES('[1,1]'); SELECT median(1)"), "1.000000");
}

}  // namespace
}  // namespace rqlite::sqlite
