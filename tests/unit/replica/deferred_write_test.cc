#include "storage/replica/propose/deferred_write.h"

#include <gtest/gtest.h>

#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "fakes/machine_fixture.h"

namespace rqlite::replica {
namespace {

// The worst case of each changed row is 32 KiB, and an entry has about 3 MiB for them.
constexpr const char* kAddsToAll = "UPDATE t SET n = n + 1";
constexpr const char* kAddsToSome = "UPDATE t SET n = n + 1 WHERE rowid <= 60";
constexpr const char* kNotesSum = "INSERT INTO sums SELECT sum(n) FROM t";
constexpr command::StreamPlace kStreamBegin{.member = 1, .epoch = 5000, .first = 5000};

// The parameter is the largest group.
class DeferredWriteTest : public ::testing::TestWithParam<std::size_t> {
 protected:
  void SetUp() override {
    ASSERT_TRUE(machine_.open().ok());
    ASSERT_TRUE(machine_
                    .apply({{{"CREATE TABLE sums(n)",
                              "CREATE TABLE t AS WITH c(i) AS (SELECT 1 UNION ALL SELECT i + 1 "
                              "FROM c LIMIT 200) SELECT 0 AS n FROM c"}}})
                    .ok());
  }

  // Its outcome goes to `told_`: the rows that each statement has changed, or an error.
  void write(const TestEntry& entry, std::optional<command::StreamPlace> place,
             std::optional<command::Origin> origin = std::nullopt) {
    const auto tell = [this](const Result<Applied>& outcome) {
      std::string& text = told_.emplace_back(outcome.status().text());
      if (outcome.status().code() == Code::kUnknown) text += "?";
      if (!outcome.ok()) return;
      for (const command::RequestResult& request : outcome->results) {
        indexes_.push_back(request.index == 0 ? outcome->index.value() : request.index);
        text += "[" + request.error;
        for (const command::StatementResult& each : request.statements)
          text += (each.error.empty() ? std::to_string(each.rows_affected) : each.error) + ";";
        text += "]";
      }
    };
    waiting_.push_back({batch_of(entry), place, origin, on_outcome(tell)});
  }

  // Applies all writes that wait, together.
  void apply_waiting() {
    std::vector<raft::Committed> entries;
    raft::Index index = machine_.machine().now().index;
    for (DeferredWrite& each : std::exchange(waiting_, {})) {
      command::Header header{.level = command::kFifthLevel,
                             .budget = {.disk_bytes = 1 << 20, .rewritten_bytes = 1 << 30},
                             .growth = machine_.machine().extent().growth,
                             .is_tentative = true};
      if (each.deferrals > 0) {
        measured_++;
        header.budget.rewritten_bytes = 0;
        header.spare_bytes = 1000;
      }
      raft::Committed& entry = entries.emplace_back();
      entry.index = index = index.next();
      entry.term = raft::Term(1);
      entry.kind = raft::EntryKind::kNormal;
      entry.proposal = std::make_unique<WriteProposal>(
          each.origin ? command::encode_command(each.batch, header, *each.origin)
                      : command::encode_command(each.batch, header, each.place),
          continue_if_deferred(
              std::move(each.callback), each.deferrals,
              [this](DeferredWrite rest) { waiting_.push_back(std::move(rest)); }));
    }
    ASSERT_EQ(machine_.machine().apply(std::move(entries)).text(), "");
  }
  void apply_all() {
    while (!waiting_.empty()) apply_waiting();
  }

  // The numbers that kNotesSum has stored.
  std::string sums() {
    sqlite::Error error;
    std::string_view sql = "SELECT n FROM sums";
    sqlite::Statement read = machine_.writer().connection().prepare(sql, false, error);
    std::string text;
    while (read.step(error) == sqlite::Statement::Step::kRow)
      text += std::to_string(read.column(0).integer) + " ";
    return text;
  }

  using Told = std::vector<std::string>;
  SimFileSystem files_;
  MachineOnDisk machine_{files_, {.group_max = GetParam()}};
  std::deque<DeferredWrite> waiting_;
  Told told_;
  std::vector<std::uint64_t> indexes_;  // of the entry that has run each request
  int measured_ = 0;
};

TEST_P(DeferredWriteTest, DeferredRequestLeavesNoRowAndUsesUpNeitherKeyNorOrigin) {
  const command::Origin origin{.member = 1, .epoch = 1, .number = 1, .answered_below = 1};
  const TestEntry entry = {{.sql = {kNotesSum, kAddsToAll, kNotesSum}, .key = "k"}};
  write(entry, std::nullopt, origin);
  write(entry, std::nullopt, origin);
  apply_waiting();
  EXPECT_EQ(sums(), "");
  apply_all();
  EXPECT_EQ(told_, (Told{"[1;200;1;]", "[1;200;1;]"}));
  EXPECT_EQ(sums(), "0 200 ");
}

TEST_P(DeferredWriteTest, QueuedRequestsKeepTheirOrder) {
  write({{{kNotesSum}}, {{kAddsToAll}}, {{kNotesSum}}}, kStreamBegin);
  write({{{kNotesSum}}}, {{1, 5000, 5003}});
  apply_all();
  EXPECT_EQ(told_, (Told{"a batch before it is missing", "[1;][200;][1;]"}));
  EXPECT_EQ(sums(), "0 200 ");
  EXPECT_EQ(measured_, 1);
  EXPECT_EQ(indexes_, (std::vector<std::uint64_t>{3, 6, 7}));
}

TEST_P(DeferredWriteTest, QueueHearsThatItsOnlyRequestWasDeferred) {
  std::uint64_t index = 0;
  waiting_.push_back({batch_of({{{kAddsToAll}}}), kStreamBegin, std::nullopt,
                      on_outcome([&index](const Result<Applied>& outcome) {
                        index = outcome->results.at(0).index;
                      })});
  apply_all();
  EXPECT_EQ(index, 4U);
}

TEST_P(DeferredWriteTest, LeaderProposesABatchInParts) {
  write({{{kAddsToSome}}, {{kNotesSum}}, {{kNotesSum}}}, kStreamBegin);
  defer_beyond(1, waiting_.front(),
               [this](DeferredWrite rest) { waiting_.push_back(std::move(rest)); });
  apply_all();
  EXPECT_EQ(told_, (Told{"[60;][1;][1;]"}));
  EXPECT_EQ(indexes_, (std::vector<std::uint64_t>{3, 4, 4}));
}

TEST_P(DeferredWriteTest, RequestsThatFitOnlyApartNeedNoMeasuring) {
  write({{{kAddsToSome}}, {{kAddsToSome}}, {{kAddsToSome}}, {{kNotesSum}}}, kStreamBegin);
  apply_waiting();
  EXPECT_EQ(told_, Told());
  apply_all();
  EXPECT_EQ(sums(), "180 ");
  EXPECT_EQ(measured_, 0);
}

TEST_P(DeferredWriteTest, NextLeaderAppliesOnlyTheRestOfABatch) {
  const TestEntry batch = {{{kNotesSum}}, {{"DROP TABLE x"}}, {{kAddsToAll}}, {{kNotesSum}}};
  write(batch, kStreamBegin);
  apply_waiting();
  waiting_.front().callback->failed({Code::kNotLeader, "not leader"});
  waiting_.clear();
  ASSERT_TRUE(machine_.snapshot().ok());
  machine_.close();
  ASSERT_TRUE(machine_.open().ok());
  write(batch, kStreamBegin);
  apply_all();
  EXPECT_EQ(told_, (Told{"not leader?", "[][no such table: x;][200;][1;]"}));
  EXPECT_EQ(sums(), "0 200 ");
}

TEST_P(DeferredWriteTest, RequestIsMeasuredAgainIfOthersTookItsSpace) {
  write({{{kAddsToAll}}}, std::nullopt);
  apply_waiting();
  write({{{"INSERT INTO t VALUES(zeroblob(2000))"}}}, std::nullopt);
  std::swap(waiting_.front(), waiting_.back());
  apply_all();
  EXPECT_EQ(told_, (Told{"[1;]", "[201;]"}));
  EXPECT_EQ(measured_, 2);
}

TEST(TentativeEntryTest, IsNeverPromisedToBeApplied) {
  Status told;
  WriteProposal proposal(
      {}, continue_if_deferred(on_done([&told](const Status& why) { told = why; }), 0, nullptr));
  proposal.not_applied_yet("disk is full");
  EXPECT_EQ(told.code(), Code::kUnknown);
  EXPECT_TRUE(told.text().starts_with("disk is full: the outcome is unknown")) << told.text();
}

INSTANTIATE_TEST_SUITE_P(Groups, DeferredWriteTest, ::testing::Values(0, 2, SIZE_MAX));

}  // namespace
}  // namespace rqlite::replica
