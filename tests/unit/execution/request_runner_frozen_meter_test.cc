// What the meter counts is a part of cluster level 4: members of different releases must stop a
// request at the same step. If this test fails, even with a new version of SQLite, do not change
// its numbers. Other counts need another level.
#include <gtest/gtest.h>

#include <array>
#include <cstdint>
#include <string_view>

#include "execution/budget_fixture.h"
#include "storage/command/level.h"
#include "storage/sqlite/meter.h"

namespace rqlite::execution {
namespace {

constexpr sqlite::Budget kFrozenBudget{.steps = 500'000,
                                       .disk_bytes = 4'000'000,
                                       .memory_bytes = 2'000'000,
                                       .rewritten_bytes = 500'000,
                                       .database_bytes = 500'000};

// Steps, and the bytes of: the peak on disk, the growth, rewritten pages, their copies, the result.
using MeterCounts = std::array<std::int64_t, 6>;

MeterCounts counts_of(const sqlite::Meter& meter) {
  const RqliteMeter counters = meter.state().current.counters;
  return {static_cast<std::int64_t>(meter.steps_used()),
          counters.disk_bytes_peak,
          meter.growth(),
          counters.rewritten_bytes,
          counters.copies.bytes,
          static_cast<std::int64_t>(meter.budget().result_bytes() - meter.result_bytes_left())};
}

struct FrozenStatement {
  const char* sql;
  MeterCounts counts;
};

// They run in this order on one database. The last three exceed the steps, the disk and the memory.
constexpr auto kFrozenStatements = std::to_array<FrozenStatement>({
    {"CREATE TABLE p(id INTEGER PRIMARY KEY, a, b)", {136, 8352, 8324, 32768, 32768, 0}},
    {"CREATE TABLE w(k PRIMARY KEY, v) WITHOUT ROWID", {138, 8356, 8328, 32768, 32768, 0}},
    {"INSERT INTO p(a, b) VALUES(1, 'one')", {53, 30, 30, 0, 0, 0}},
    {"INSERT INTO p(a) VALUES(2), (3), (4)", {146, 78, 78, 0, 0, 0}},
    {"INSERT INTO p(b) VALUES(zeroblob(3000))", {153, 8192, 8192, 0, 0, 0}},
    {"INSERT INTO p(b) VALUES(randomblob(50000))", {4744, 100352, 100352, 0, 0, 0}},
    {"INSERT INTO p(a, b) SELECT i % 7, hex(i) FROM n LIMIT 300", {41150, 10822, 10798, 0, 0, 0}},
    {"INSERT INTO p VALUES(-1, 0.5, NULL)", {58, 40, 40, 32768, 32768, 0}},
    {"INSERT INTO p VALUES(-2, 0, 0), (1, 0, 0)", {79, 24, 0, 32768, 32768, 30}},
    {"INSERT OR FAIL INTO p VALUES(-2, 0, 0), (1, 0, 0)", {79, 24, 24, 32768, 32768, 30}},
    {"INSERT OR IGNORE INTO p VALUES(1, 0, 0)", {27, 0, 0, 0, 0, 0}},
    {"REPLACE INTO p VALUES(1, 1, 'another')", {84, 38, 8, 32768, 32768, 0}},
    {"INSERT INTO p(id) VALUES(2) ON CONFLICT DO UPDATE SET a = 9", {94, 26, 0, 32768, 32768, 0}},
    {"INSERT INTO p(a) VALUES(5) RETURNING *", {145, 56, 26, 0, 0, 229}},
    {"INSERT INTO w SELECT i * 37 % 101, i FROM n LIMIT 100",
     {16451, 2618, 2596, 3080192, 1000000, 0}},
    {"INSERT INTO w VALUES(zeroblob(2000), 1)", {217, 9216, 9216, 0, 0, 0}},
    {"CREATE INDEX pa ON p(a)", {19004, 18772, 16512, 0, 0, 0}},
    {"INSERT INTO p(a) VALUES(3)", {97, 54, 54, 32768, 32768, 0}},
    {"UPDATE p SET b = b", {27016, 100352, 0, 10237096, 1000000, 0}},
    {"UPDATE p SET b = zeroblob(500) WHERE a = 3", {3910, 51050, 51024, 1527640, 1000000, 0}},
    {"UPDATE p SET b = NULL WHERE a = 3", {3364, 1170, -51480, 1475704, 1000000, 0}},
    {"UPDATE p SET id = -id WHERE id > 290", {3465, 387, 0, 2361464, 1000000, 0}},
    {"UPDATE w SET v = a FROM p WHERE id = k", {13450, 2624, 2, 3281768, 1000000, 0}},
    {"DELETE FROM p WHERE id = 6", {480, 0, -100376, 65536, 65536, 0}},
    {"DELETE FROM p WHERE a < 2 ORDER BY id DESC LIMIT 9", {1348, 216, -558, 589824, 589824, 0}},
    {"SELECT * FROM p ORDER BY b", {14578, 6809, 0, 0, 0, 11219}},
    {"SELECT a, group_concat(id) FROM p GROUP BY a", {4413, 0, 0, 0, 0, 1381}},
    {"SELECT DISTINCT v FROM w UNION SELECT a FROM p", {7100, 249, 0, 0, 0, 147}},
    {"SELECT count(*) FROM w x JOIN w y USING(v)", {16275, 11754, 0, 0, 0, 88}},
    {"SELECT sum(v) OVER (ORDER BY k ROWS 3 PRECEDING) FROM w", {10822, 4196, 0, 0, 0, 1021}},
    {"SELECT max(a) FROM p WHERE id NOT IN (SELECT v FROM w)", {15754, 214, 0, 0, 0, 71}},
    {"SELECT hex(zeroblob(3000)) LIKE '%00001%'", {5704, 0, 0, 0, 0, 114}},
    {"SELECT instr(hex(zeroblob(9000)), '001')", {19134, 0, 0, 0, 0, 113}},
    {"SELECT length(replace(hex(zeroblob(9000)), '00', 'a') || 'b')", {10764, 0, 0, 0, 0, 134}},
    {"SELECT hex(zeroblob(2000)) + 1", {392, 0, 0, 0, 0, 103}},
    {"SELECT value FROM json_each('[1, [2], 3]')", {74, 0, 0, 0, 0, 102}},
    {"CREATE TRIGGER g AFTER INSERT ON w BEGIN INSERT INTO t VALUES(new.k); END",
     {61, 194, 194, 0, 0, 0}},
    {"INSERT INTO w VALUES('a', 1), ('b', 2)", {419, 144, 94, 65536, 65536, 0}},
    {"PRAGMA foreign_keys = ON", {5, 0, 0, 0, 0, 0}},
    {"CREATE TABLE c(id INTEGER PRIMARY KEY AUTOINCREMENT, p REFERENCES p ON DELETE CASCADE)",
     {274, 16810, 16782, 65770, 65770, 0}},
    {"INSERT INTO c(p) SELECT id FROM p WHERE a = 4", {3138, 1134, 1134, 0, 0, 0}},
    {"DELETE FROM p WHERE a = 4", {23121, 0, -3904, 4325376, 1000000, 0}},
    {"BEGIN; INSERT INTO t SELECT b FROM p; UPDATE t SET a = 0; COMMIT",
     {28562, 15474, 15454, 8464424, 1015454, 0}},
    {"BEGIN; INSERT INTO t SELECT b FROM p; DELETE FROM t WHERE rowid % 2; COMMIT",
     {22041, 15454, 14094, 8421376, 1015454, 0}},
    {"SAVEPOINT s; DELETE FROM w WHERE v > 2; ROLLBACK TO s; RELEASE s",
     {2376, 0, 0, 1835008, 1000000, 0}},
    {"CREATE VIRTUAL TABLE f USING fts5(a)", {155, 42122, 42122, 197964, 197964, 0}},
    {"INSERT INTO f SELECT 'word ' || i FROM n LIMIT 50", {8212, 4228, 4192, 66800, 66800, 0}},
    {"SELECT count(*) FROM f('wo*')", {572, 0, 0, 0, 0, 88}},
    {"CREATE VIRTUAL TABLE r USING rtree(id, x, y)", {173, 27308, 27308, 133870, 133870, 0}},
    {"INSERT INTO r SELECT i, i, i + 1 FROM n LIMIT 60", {12054, 7650, 5580, 4214394, 1000000, 0}},
    {"CREATE TABLE d AS SELECT * FROM p", {13149, 25958, 25930, 32768, 32768, 0}},
    {"ALTER TABLE d DROP COLUMN b", {15412, 2840, -10686, 8962458, 1000000, 0}},
    {"DELETE FROM d", {261, 0, -6960, 0, 0, 0}},
    {"DROP TABLE w", {551, 0, -20326, 65536, 65536, 0}},
    {"ANALYZE p", {4337, 8400, 8400, 32838, 32838, 0}},
    {"VACUUM", {24846, 175986, 0, 81920, 81920, 0}},
    {"SELECT count(*) FROM n", {500001, 24, 0, 0, 0, 79}},
    {"SELECT count(DISTINCT zeroblob(90000 + i)) FROM n", {140488, 4168726, 0, 0, 0, 67}},
    {"SELECT max(b), min(b), max(b || 1) FROM (SELECT randomblob(900000) b FROM n)",
     {93791, 20, 0, 0, 0, 65}},
});

using FrozenMeterTest = BudgetFixture;

TEST_P(FrozenMeterTest, CountsOfTheFourthLevelNeverChange) {
  for (const auto& [sql, counts] : kFrozenStatements) {
    ASSERT_TRUE(machine_
                    .apply({{.sql = {sql},
                             .unified = std::string_view(sql).starts_with("SELECT"),
                             .budget = kFrozenBudget,
                             .growth = machine_.machine().extent().growth,
                             .level = command::kFourthLevel}})
                    .ok());
    EXPECT_EQ(counts_of(machine_.writer().connection().meter()), counts) << sql;
  }
}

INSTANTIATE_TEST_SUITE_P(AloneAndInGroups, FrozenMeterTest, ::testing::Bool());

}  // namespace
}  // namespace rqlite::execution
