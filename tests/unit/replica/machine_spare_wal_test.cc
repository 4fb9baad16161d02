// How a member whose space is short shares commits, and still has space for each entry.
#include <gtest/gtest.h>

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "fakes/machine_fixture.h"
#include "storage/command/command.h"
#include "storage/replica/propose/resource_gauge.h"
#include "storage/replica/propose/write_plan.h"

namespace rqlite::replica {
namespace {

// The database has 8 MB, and 58 MB are free. So any budget leaves space for a WAL of 3.6 MB, and
// that of a tentative entry for 12 MB.
class SpareWalTest : public ::testing::Test {
 protected:
  // Each changes 2.5 MB of pages.
  static constexpr const char* kUpdate = "UPDATE t SET n = n + 1 WHERE rowid <= 600";

  void SetUp() override {
    ASSERT_TRUE(member_.open().ok());
    ASSERT_TRUE(member_
                    .apply({{{"CREATE TABLE t(n, v)",
                              "INSERT INTO t WITH c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c "
                              "LIMIT 2000) SELECT 0, zeroblob(3000) FROM c"}}})
                    .ok());
    ASSERT_TRUE(member_.snapshot().ok());
    member_.close();
    ASSERT_TRUE(member_.open().ok());
    files_.set_capacity(files_.used_bytes() + 58'000'000);
    gauge_.emplace(files_, paths_, member_.clock(), ResourceGauge::Options());
    const Resources now = gauge_->measure(member_.machine());
    ASSERT_TRUE(now.is_short_of_space());
    command::Header header;
    header.level = command::kLevelMax;
    planned_ = plan_write(header, now, {.bytes = 100, .is_queued = true}).header;
    // As release 0.7.0 plans it.
    whole_ = planned_;
    whole_.budget = now.budget_for(100);
  }

  // Each pair is a batch of one statement.
  void apply(const std::vector<std::pair<std::string, command::Header>>& batches) {
    std::vector<raft::Committed> entries;
    for (const auto& [sql, header] : batches) {
      raft::Committed& entry = entries.emplace_back();
      entry.index = raft::Index(next_++);
      entry.term = raft::Term(1);
      const command::StreamPlace place{1, first_number(next_), first_number(next_)};
      entry.data = command::encode_command(batch_of({{.sql = {sql}}}), header, place);
    }
    ASSERT_EQ(member_.machine().apply(std::move(entries)).text(), "");
    ASSERT_EQ(member_.machine().make_space(/*for_job=*/false).text(), "");
  }
  // Takes the WAL to 7.5 MB.
  void fill_wal() {
    for (int i = 0; i < 3; i++) apply({{kUpdate, planned_}});
    ASSERT_GT(wal_bytes(), 7'000'000U);
  }
  // Inserts nearly as much as this budget allows, and moves it to the main file.
  void expect_space_for(const command::Header& header) {
    const std::uint64_t rows = header.budget.disk_bytes / 2 / 4096 * 95 / 100;
    const std::string insert =
        "INSERT INTO t WITH c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c LIMIT " +
        std::to_string(rows / 25) + ") SELECT 0, zeroblob(25 * 4090) FROM c";
    apply({{kUpdate, planned_}, {insert, header}});
    ASSERT_EQ(member_.machine().make_space(/*for_job=*/true).text(), "");
    EXPECT_EQ(wal_bytes(), 0U);
    EXPECT_GT(files_.stamp(paths_.main())->size, 25'000'000U);
  }
  std::uint64_t wal_bytes() {
    const Resources now = gauge_->measure(member_.machine());
    return member_.snapshotter().last().index == member_.machine().now().index ? 0 : now.wal_bytes;
  }

  SimFileSystem files_;
  const snapshot::DatabaseFiles paths_{"/data"};
  std::optional<ResourceGauge> gauge_;
  MachineOnDisk member_{files_, {.measure = [this] {
                          return gauge_ ? gauge_->measure(member_.machine()) : Resources();
                        }}};
  command::Header planned_;
  command::Header whole_;
  std::uint64_t next_ = 3;
};

TEST_F(SpareWalTest, BatchesShareACommitWhileTheirRealPagesFit) {
  const std::uint64_t commits = member_.writer().commits();
  apply(std::vector<std::pair<std::string, command::Header>>(20, {kUpdate, planned_}));
  EXPECT_EQ(member_.writer().commits(), commits + 1);
}

TEST_F(SpareWalTest, EntryThatUsesItsBudgetFitsBesideALargeWal) {
  fill_wal();
  expect_space_for(planned_);
}

TEST_F(SpareWalTest, EntryWithTheWholeBudgetBeginsWithASmallWal) {
  fill_wal();
  expect_space_for(whole_);
}

TEST_F(SpareWalTest, JobBeginsWithASmallWal) {
  fill_wal();
  ASSERT_TRUE(member_.machine().make_space(/*for_job=*/true).ok());
  EXPECT_EQ(wal_bytes(), 0U);
}

}  // namespace
}  // namespace rqlite::replica
