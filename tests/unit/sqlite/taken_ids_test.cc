#include "storage/sqlite/changes/taken_ids.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "storage/sqlite/connection.h"

namespace rqlite::sqlite {
namespace {

// "t:1-3,7 u:?"
std::string describe_ids(BytesView encoded, std::int64_t base) {
  std::string text;
  const auto add = [&text](std::string_view table, std::span<const IdRun> runs) {
    text += fmt::format("{}{}:{}", text.empty() ? "" : " ", table, runs.empty() ? "?" : "");
    for (const auto& [first, last] : runs) {
      text += fmt::format("{}{}", text.ends_with(':') ? "" : ",", first);
      if (last != first) text += fmt::format("-{}", last);
    }
  };
  return TakenIds::decode(encoded, base, add) ? text : "unknown";
}

std::string ids_taken_by(std::string_view sql) {
  EntryVfs vfs;
  WriteSummary summary;
  const std::unique_ptr<Connection> connection = *Connection::open_writer(":memory:", vfs, true);
  EXPECT_EQ(connection
                ->execute("CREATE TABLE t (id INTEGER PRIMARY KEY, a UNIQUE);"
                          "CREATE TABLE u (id INTEGER PRIMARY KEY, a UNIQUE);"
                          "INSERT INTO t VALUES (1, 1), (2, 2), (5, 5)")
                .text,
            "");
  connection->summarize_in(&summary);
  EXPECT_EQ(connection->execute(sql).text, "");
  return describe_ids(summary.ids.encode(3), 3);
}

TEST(TakenIdsTest, InsertsTakeIds) {
  EXPECT_EQ(ids_taken_by("INSERT INTO t (a) VALUES (6), (7); INSERT INTO t VALUES (-3, 8)"),
            "t:6-7,-3");
  EXPECT_EQ(ids_taken_by("INSERT INTO u SELECT * FROM t"), "u:1-2,5");
  EXPECT_EQ(
      ids_taken_by("CREATE TRIGGER x AFTER INSERT ON t BEGIN INSERT INTO u (a) VALUES (NULL); "
                   "END; INSERT INTO t (a) VALUES (6), (7)"),
      "t:6-7 u:1-2");
}

TEST(TakenIdsTest, UpdateTakesOnlyAnotherId) {
  EXPECT_EQ(ids_taken_by("UPDATE t SET id = id, a = -a"), "");
  EXPECT_EQ(ids_taken_by("UPDATE t SET id = iif(id = 2, 3, id)"), "t:3");
  EXPECT_EQ(ids_taken_by("INSERT INTO t VALUES (9, 1) ON CONFLICT DO UPDATE SET id = 4"), "t:4");
}

TEST(TakenIdsTest, ReplaceTakesOnlyAFreeId) {
  EXPECT_EQ(ids_taken_by("REPLACE INTO t VALUES (1, 'x'), (2, 2)"), "");
  EXPECT_EQ(ids_taken_by("CREATE TABLE c (t REFERENCES t); REPLACE INTO t VALUES (1, 'x')"), "");
  EXPECT_EQ(ids_taken_by("REPLACE INTO t VALUES (1, 2)"), "");
  EXPECT_EQ(ids_taken_by("REPLACE INTO t VALUES (3, 1), (1, 'x')"), "t:3,1");
}

TEST(TakenIdsTest, IgnoresTablesWithoutIdsAndOtherDatabases) {
  EXPECT_EQ(
      ids_taken_by("CREATE TABLE k (a PRIMARY KEY); INSERT INTO k VALUES (1);"
                   "CREATE TEMP TABLE m (id INTEGER PRIMARY KEY); INSERT INTO m VALUES (1);"
                   "ALTER TABLE m RENAME TO n; DROP TABLE n;"
                   "CREATE VIRTUAL TABLE f USING fts5(a); INSERT INTO f VALUES ('a'); VACUUM"),
      "");
}

TEST(TakenIdsTest, IdsOfDroppedOrRenamedTableAreUnknown) {
  EXPECT_EQ(ids_taken_by("DROP TABLE t; ALTER TABLE u RENAME TO t"), "t:? u:?");
  EXPECT_EQ(ids_taken_by("ALTER TABLE t ADD b; ALTER TABLE t RENAME b TO c; ALTER TABLE t DROP c"),
            "");
}

TEST(TakenIdsTest, KeepsExtremeIdsApart) {
  TakenIds ids;
  for (const std::int64_t id : {INT64_MAX - 1, INT64_MAX, INT64_MIN}) ids.add("", id);
  EXPECT_EQ(describe_ids(ids.encode(-1), -1),
            fmt::format(":{}-{},{}", INT64_MAX - 1, INT64_MAX, INT64_MIN));
}

TEST(TakenIdsTest, TooManyRunsMakeAllUnknownUntilItIsCleared) {
  TakenIds ids;
  for (std::size_t i = 0; i <= TakenIds::kRunsMax; i++) ids.add("t", 1);
  EXPECT_EQ(describe_ids(ids.encode(0), 0), "unknown");
  ids.clear();
  ids.add("u", 1);
  EXPECT_EQ(describe_ids(ids.encode(0), 0), "u:1");
}

TEST(TakenIdsTest, TruncatedEncodingIsUnknown) {
  TakenIds ids;
  ids.add("t", 1000);
  ids.add("t", 5);
  const Bytes whole = ids.encode(0);
  for (std::size_t size = 1; size < whole.size(); size++) {
    EXPECT_EQ(describe_ids(Bytes(whole, 0, size), 0), "unknown") << size;
  }
}

}  // namespace
}  // namespace rqlite::sqlite
