#include "common/sql/outline.h"

#include <gtest/gtest.h>

namespace rqlite::sql {
namespace {

TEST(OutlineTest, VerbFollowsCommonTableExpressions) {
  EXPECT_EQ(verb_of("/* INSERT */ values(1)"), Verb::kSelect);
  EXPECT_EQ(verb_of("REPLACE INTO t SELECT 1"), Verb::kInsert);
  EXPECT_EQ(
      verb_of("WITH replace(a) AS (SELECT (1)), b AS MATERIALIZED (SELECT ')') DELETE FROM t"),
      Verb::kDelete);
  EXPECT_EQ(verb_of("WITH a AS (SELECT 1) UPDATE t SET v = (SELECT 1)"), Verb::kUpdate);
  EXPECT_EQ(verb_of("EXPLAIN SELECT 1"), Verb::kOther);
  EXPECT_EQ(verb_of("WITH a AS ("), Verb::kOther);
}

TEST(OutlineTest, OnlyDeletesLooksAtEveryStatement) {
  EXPECT_TRUE(only_deletes("WITH old AS (SELECT 1) DELETE FROM t WHERE a IN old"));
  EXPECT_TRUE(only_deletes("/* old */ delete FROM t WHERE a = '; INSERT'; SELECT changes()"));
  EXPECT_TRUE(only_deletes("BEGIN; DROP TABLE t; COMMIT;"));
  EXPECT_FALSE(only_deletes("DELETE FROM t; UPDATE u SET a = NULL"));
  EXPECT_FALSE(only_deletes("WITH old AS (SELECT 1) INSERT INTO t SELECT * FROM old"));
}

TEST(OutlineTest, OnlySelectsLooksAtEveryStatement) {
  EXPECT_TRUE(only_selects("BEGIN; WITH a AS (SELECT 1) SELECT ';DELETE'; VALUES(1); COMMIT"));
  EXPECT_FALSE(only_selects("SELECT 1; WITH a AS (SELECT 1) DELETE FROM t"));
  EXPECT_FALSE(only_selects("PRAGMA user_version=1"));
  EXPECT_FALSE(only_selects("RELEASE a"));
}

TEST(OutlineTest, ParametersAreNumberedAsBySqlite) {
  EXPECT_EQ(parameters_of("SELECT '?', \"?\" -- ?"), ParameterNumbers());
  EXPECT_EQ(parameters_of("SELECT ?, :a, :a, @a"), (ParameterNumbers{3, 1}));
  EXPECT_EQ(parameters_of("SELECT ?5, $a, ?2"), (ParameterNumbers{6, 0}));
  EXPECT_EQ(parameters_of("SELECT ?5, ? 1"), (ParameterNumbers{6, 6}));
}

TEST(OutlineTest, HashIgnoresOnlyLiteralsAndBlanks) {
  const std::size_t hash = hash_without_literals("DELETE FROM t1 WHERE at < 5 AND host = 'a'");
  EXPECT_EQ(hash, hash_without_literals("DELETE FROM t1 WHERE at<-2.5 AND host = 'b''c' -- d"));
  EXPECT_NE(hash, hash_without_literals("DELETE FROM t2 WHERE at < 5 AND host = 'a'"));
  EXPECT_NE(hash, hash_without_literals("DELETE FROM t1 WHERE at = 5 AND host = 'a'"));
}

TEST(OutlineTest, ImmediateAndExclusiveBeginAtOnce) {
  EXPECT_TRUE(begins_immediately("begin /**/ Immediate;"));
  EXPECT_TRUE(begins_immediately("BEGIN EXCLUSIVE TRANSACTION"));
  EXPECT_FALSE(begins_immediately("BEGIN TRANSACTION immediate"));
}

}  // namespace
}  // namespace rqlite::sql
