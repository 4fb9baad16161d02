#include "storage/execution/read_cache.h"

#include <gtest/gtest.h>

#include <optional>
#include <string_view>

#include "sqlite/connection_fixture.h"

namespace rqlite::execution {
namespace {

class ReadCacheTest : public sqlite::ConnectionTest {
 protected:
  static constexpr std::size_t kBytes = std::size_t{16} << 20;
  static constexpr std::string_view kByIndex =
      "SELECT sum(length(v)) FROM t INDEXED BY i WHERE device >= 0";

  // 6 MB, in which the rows of each device are far apart.
  void SetUp() override {
    ASSERT_EQ(apply("CREATE TABLE t(device, v); CREATE INDEX i ON t(device);"
                    "INSERT INTO t SELECT value % 50, printf('%100s', '') "
                    "FROM generate_series(1, 55000)"),
              "");
  }

  // Whether the cache has grown while the query ran.
  bool enlarges_for(std::string_view sql) {
    sqlite::Connection& reader = replica_.reader();
    ReadCache cache(reader, {budget_, kBytes});
    reader.watch([&cache] {
      cache.note_steps();
      return false;
    });
    EXPECT_EQ(sqlite::run(reader, sql), "5500000");
    reader.end_watch();
    EXPECT_EQ(budget_.report().bytes, cache.is_enlarged() || other_ ? kBytes : 0);
    return cache.is_enlarged();
  }

  MemoryBudget budget_{kBytes};
  std::optional<MemoryBudget::Share> other_;
};

TEST_F(ReadCacheTest, GrowsForAScanInTheOrderOfAnIndexAndShrinksAfterwards) {
  EXPECT_TRUE(enlarges_for(kByIndex));
  EXPECT_EQ(budget_.report().bytes, 0U);
  // The next read misses as often, so it has the small cache again.
  EXPECT_TRUE(enlarges_for(kByIndex));
}

TEST_F(ReadCacheTest, StaysSmallForAScanOfTheTable) {
  EXPECT_FALSE(enlarges_for("SELECT sum(length(v)) FROM t NOT INDEXED WHERE device >= 0"));
}

TEST_F(ReadCacheTest, StaysSmallWhileOtherReadsHaveTheMemory) {
  ASSERT_TRUE(other_.emplace(budget_).try_hold(kBytes));
  EXPECT_FALSE(enlarges_for(kByIndex));
}

}  // namespace
}  // namespace rqlite::execution
