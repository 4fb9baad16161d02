// The journal of savepoints stays small, and still restores what it has to.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "fakes/machine_fixture.h"
#include "fakes/seeds.h"
#include "storage/execution/writer.h"

namespace rqlite::execution {
namespace {

// Each row of `t` and of `fresh` fills a page.
class SavepointJournalTest : public ::testing::Test {
 protected:
  static constexpr std::size_t kRows = 60;

  void SetUp() override {
    ASSERT_TRUE(machine_.open().ok());
    const std::string rows =
        "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT i, 0, zeroblob(3000) FROM n";
    const std::string columns = "(k INTEGER PRIMARY KEY, v CHECK(v >= 0), padding)";
    apply({"CREATE TABLE t" + columns, "CREATE TABLE fresh" + columns,
           fmt::format("INSERT INTO t {} LIMIT {}", rows, kRows),
           "INSERT INTO fresh " + rows + " LIMIT 200",
           // So each statement changes a page that no savepoint has copied yet.
           ("CREATE TRIGGER touch AFTER UPDATE ON t WHEN new.k = 1 BEGIN UPDATE fresh SET v = 2 "
            "WHERE k = (SELECT min(k) FROM fresh WHERE v = 0); END")});
  }

  void apply(const std::vector<std::string>& sql) {
    ASSERT_EQ(machine_.apply({{.sql = sql, .unified = true}}).text(), "");
    ASSERT_EQ(machine_.results[0][0].error, "");
  }
  std::int64_t number_of(const std::string& query) {
    apply({query});
    return command::ValuesReader(machine_.results[0][0].statements.at(0).rows->values)
        .next()
        .integer;
  }

  SimFileSystem files_;
  replica::MachineOnDisk machine_{files_, {}};
};

TEST_F(SavepointJournalTest, DoesNotGrowWithEachStatement) {
  std::vector<std::string> sql = {"BEGIN", "SAVEPOINT a"};
  sql.insert(sql.end(), 200, "UPDATE t SET v = v + 1");  // 50 MB of earlier versions
  sql.emplace_back("COMMIT");
  apply(sql);
  EXPECT_LT(machine_.take_largest_temporary_bytes(), 2'000'000U);
  EXPECT_EQ(number_of("SELECT min(v) FROM t"), 200);
}

TEST_F(SavepointJournalTest, RollbacksRestoreWhatAModelDoes) {
  std::vector<std::int64_t> values(kRows);
  for (const std::uint64_t seed : seeds(10)) {
    Random random(seed);
    std::vector<std::vector<std::int64_t>> saved;
    std::vector<std::string> sql = {"UPDATE fresh SET v = 0", "BEGIN"};
    for (int i = 0; i < 150; i++) {
      if (saved.empty() || random.chance(0.04)) {
        sql.push_back(fmt::format("SAVEPOINT s{}", saved.size()));
        saved.push_back(values);
      } else if (const std::size_t target = random.below(saved.size()); random.chance(0.03)) {
        sql.push_back(fmt::format("RELEASE s{}", target));
        saved.resize(target);
      } else if (random.chance(0.04)) {
        sql.push_back(fmt::format("ROLLBACK TO s{}", target));
        saved.resize(target + 1);
        values = saved.back();
      } else if (random.chance(0.1)) {
        sql.push_back(fmt::format("UPDATE t SET v = iif(k = {}, -1, v + 1)", kRows));  // fails
      } else {
        const std::size_t last = 1 + random.below(kRows);
        sql.push_back(fmt::format("UPDATE t SET v = v + {} WHERE k <= {}", i, last));
        for (std::size_t row = 0; row < last; row++) values[row] += i;
      }
    }
    sql.emplace_back("COMMIT");
    apply(sql);
    for (std::size_t row = 0; row < kRows; row++) {
      ASSERT_EQ(number_of(fmt::format("SELECT v FROM t WHERE k = {}", row + 1)), values[row])
          << "seed " << seed;
    }
  }
}

}  // namespace
}  // namespace rqlite::execution
