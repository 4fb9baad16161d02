// How a member applies entries that fit on its disk only one at a time.
#include <gtest/gtest.h>

#include <vector>

#include "fakes/machine_fixture.h"

namespace rqlite::replica {
namespace {

constexpr std::uint64_t kDatabaseBytes = 4'200'000;

class LowSpaceTest : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(machine_.open().ok());
    ASSERT_TRUE(machine_
                    .apply({{{"CREATE TABLE t(n, v)",
                              "INSERT INTO t WITH c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c "
                              "LIMIT 1000) SELECT 0, zeroblob(3000) FROM c"}}})
                    .ok());
    ASSERT_TRUE(machine_.snapshot().ok());
    machine_.close();
    ASSERT_TRUE(machine_.open().ok());
  }

  SimFileSystem files_;
  MachineOnDisk machine_{files_, {.measure = [this] {
                           return Resources{.free_bytes = *files_.free_bytes("/data"),
                                            .database_bytes = kDatabaseBytes};
                         }}};
};

TEST_F(LowSpaceTest, RequestRunsAloneIfTheJournalOfItsGroupDoesNotFit) {
  files_.set_capacity(files_.used_bytes() + kDatabaseBytes * 3 / 2);
  EXPECT_EQ(machine_.apply({{{"UPDATE t SET n = abs(n + 1)"}}}).text(), "");
  EXPECT_EQ(machine_.results[0][0].statements[0].rows_affected, 1000);
}

TEST_F(LowSpaceTest, EntriesThatRewriteTheDatabaseDoNotFillTheDiskTogether) {
  files_.set_capacity(files_.used_bytes() + kDatabaseBytes * 3 / 2);
  // The second statement keeps it out of a group, whose commit would write each page only once.
  const TestEntry rewrite = {{{"UPDATE t SET n = n + 1", "PRAGMA user_version"}}};
  const TestEntry insert = {{{"INSERT INTO t VALUES(0, 0)"}}};
  EXPECT_EQ(machine_.apply_batch({insert, rewrite, rewrite, insert, insert, rewrite}).text(), "");
  EXPECT_EQ(machine_.apply(rewrite).text(), "");
  files_.set_capacity(std::nullopt);
  ASSERT_TRUE(machine_.apply({{{"DELETE FROM t WHERE n = 4"}}}).ok());
  EXPECT_EQ(machine_.results[0][0].statements[0].rows_affected, 1001);
}

TEST_F(LowSpaceTest, EntriesThatWriteNothingDoNotFillTheLog) {
  files_.set_capacity(files_.used_bytes() + kDatabaseBytes);
  const TestEntry large = {{{"SELECT 1 -- " + std::string(600'000, 'x')}}};
  for (int i = 0; i < 3; i++) ASSERT_TRUE(machine_.apply(large).ok());
  EXPECT_GE(machine_.snapshot_index(), 3U);
}

TEST_F(LowSpaceTest, FreePagesAreKnownAfterADropAndAfterAStart) {
  ASSERT_TRUE(machine_.apply({{{"PRAGMA cache_size = 10", "DROP TABLE t"}}}).ok());
  EXPECT_GT(machine_.machine().extent().free_page_bytes, 4'000'000U);
  ASSERT_TRUE(machine_.snapshot().ok());
  machine_.close();
  ASSERT_TRUE(machine_.open().ok());
  EXPECT_GT(machine_.machine().extent().free_page_bytes, 4'000'000U);
}

}  // namespace
}  // namespace rqlite::replica
