#include "storage/replica/propose/long_writes.h"

#include <gtest/gtest.h>

#include <cerrno>
#include <chrono>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "fakes/machine_fixture.h"
#include "storage/command/effect.h"

namespace rqlite::replica {
namespace {

using namespace std::chrono_literals;

constexpr const char* kAddsRow = "INSERT INTO t VALUES(1)";
constexpr const char* kAddsSlowly =
    "INSERT INTO t WITH c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c LIMIT 20000) "
    "SELECT max(i) FROM c";
constexpr const char* kNeverEnds =
    "INSERT INTO t WITH c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c) SELECT max(i) FROM c";
constexpr command::Origin kLongOrigin{.member = 1, .epoch = 1, .number = 1, .answered_below = 1};

// A leader that is its own majority. The parameter is the largest group.
class LongWritesTest : public ::testing::TestWithParam<std::size_t> {
 protected:
  void SetUp() override {
    ASSERT_TRUE(node_.open().ok());
    ASSERT_TRUE(node_.apply({{{"CREATE TABLE t(n)"}}}).ok());
    last_ = machine().now().index;
  }
  Machine& machine() { return node_.machine(); }
  static command::Header header() { return {.level = command::kSixthLevel}; }

  // Its outcome goes to `told_`: the rows that each statement has changed, or an error.
  void write(const TestEntry& entry, std::optional<command::Origin> origin = std::nullopt,
             std::optional<command::StreamPlace> place = std::nullopt) {
    const auto tell = [this](const Result<Applied>& outcome) {
      std::string& text = told_.emplace_back(outcome.status().text());
      if (outcome.status().code() == Code::kUnknown) text += "?";
      if (!outcome.ok()) return;
      text += outcome->results.front().error;
      for (const command::StatementResult& each : outcome->results.front().statements)
        text += (each.error.empty() ? std::to_string(each.rows_affected) : each.error) + ";";
    };
    command::Header first = header();
    first.first_steps = 1000;
    gate_.pass(origin ? command::encode_command(batch_of(entry), first, *origin)
                      : command::encode_command(batch_of(entry), first, place),
               continue_if_deferred(on_outcome(tell), 0, [this](DeferredWrite deferred) {
                 writes_.open(std::move(deferred), plan_);
               }));
  }

  void append(Bytes command, std::unique_ptr<WriteCallback> callback) {
    raft::Committed& entry = log_.emplace_back();
    entry.index = last_ = last_.next();
    entry.term = raft::Term(1);
    entry.proposal = std::make_unique<WriteProposal>(std::move(command), std::move(callback));
  }
  // Applies the next entry. If it is open, runs it, and calls `meanwhile_` now and then.
  void apply_next() {
    std::vector<raft::Committed> entries;
    entries.push_back(std::move(log_.front()));
    log_.pop_front();
    entries.front().proposal->committed();
    ASSERT_EQ(machine().apply(std::move(entries)).text(), "");
    const auto must_stop = [this] {
      if (meanwhile_) meanwhile_();
      return false;
    };
    if (machine().phase() != Phase::kOpenEntry) return;
    ASSERT_EQ(machine().run_ahead(must_stop).text(), "");
  }
  void apply_all() {
    while (!log_.empty()) apply_next();
  }
  bool cancel() {
    return writes_.cancel(
        [](raft::Index, BytesView) { return true; },
        [this](const Status& status) { told_.push_back("done" + status.text()); });
  }
  // As other connections see them.
  std::string rows() {
    auto reader = sqlite::Connection::open_reader(node_.paths().main(), false, node_.vfs_name());
    sqlite::Error error;
    std::string_view sql = "SELECT n FROM t";
    sqlite::Statement read = (*reader)->prepare(sql, false, error);
    std::string text;
    while (read.step(error) == sqlite::Statement::Step::kRow)
      text += std::to_string(read.column(0).integer) + " ";
    return text;
  }

  using Told = std::vector<std::string>;
  SimFileSystem files_;
  Told told_;
  Status leads_;
  std::function<void()> meanwhile_;
  WritePlan plan_{.header = {.level = command::kSixthLevel, .is_open = true}};
  raft::Index last_;
  WriteGate gate_{std::bind_front(&LongWritesTest::append, this)};
  MachineOnDisk node_{files_, {.group_max = GetParam()}};
  std::deque<raft::Committed> log_;
  LongWrites writes_{{gate_, std::bind_front(&LongWritesTest::append, this), header,
                      [this] { return leads_; }, [] { return Resources{.free_bytes = 10}; },
                      node_.clock()}};
};

TEST_P(LongWritesTest, OpenEntryTakesEffectOnlyWithItsKeep) {
  write({{{kAddsRow, kAddsSlowly}}});
  apply_next();
  write({{{"INSERT INTO t VALUES(2)"}}});
  ASSERT_EQ(log_.size(), 1u);
  apply_next();
  EXPECT_EQ(machine().phase(), Phase::kRanAhead);
  EXPECT_EQ(rows(), "");
  EXPECT_EQ(told_, Told());
  EXPECT_FALSE(cancel());
  apply_all();
  EXPECT_EQ(told_, (Told{"1;1;", "1;"}));
  EXPECT_EQ(rows(), "1 20000 2 ");
}

TEST_P(LongWritesTest, AnyOtherEntryUndoesARunThatHasFinished) {
  write({{.sql = {kAddsRow, kAddsSlowly, "VACUUM"}, .key = "k"}});
  apply_next();
  meanwhile_ = [this] {
    if (log_.empty()) append({}, nullptr);  // of a new leader
  };
  apply_all();
  EXPECT_EQ(told_, Told{"another entry has interrupted the write: nothing is stored"});
  EXPECT_EQ(rows(), "");
  meanwhile_ = nullptr;
  write({{.sql = {kAddsRow}, .key = "k"}});
  apply_all();
  EXPECT_EQ(rows(), "1 ");
}

TEST_P(LongWritesTest, EndOfTheLogDropsAnOpenEntry) {
  write({{{kAddsSlowly}}});
  apply_next();
  apply_next();
  ASSERT_TRUE(machine().undo_run_ahead().ok());
  ASSERT_TRUE(machine().end_log().ok());
  EXPECT_EQ(machine().now().index.next(), last_);
  EXPECT_EQ(rows(), "");
}

TEST_P(LongWritesTest, CancelledWriteStaysCancelledForItsCopies) {
  write({{{kAddsRow, kNeverEnds}}}, kLongOrigin);
  write({{{kAddsRow, kNeverEnds}}}, kLongOrigin);
  apply_next();
  EXPECT_FALSE(cancel());  // its entry is not committed
  int looks = 0;
  meanwhile_ = [&] {
    if (++looks == 10) cancel();
  };
  apply_all();
  EXPECT_EQ(told_, (Told{command::kCancelled, "done", command::kCancelled}));
  EXPECT_EQ(rows(), "");
}

TEST_P(LongWritesTest, StepLimitUndoesEarlierStatements) {
  plan_.header.budget.steps = 50'000;
  write({{{kAddsRow, kNeverEnds}}});
  apply_all();
  ASSERT_EQ(told_.size(), 1u);
  EXPECT_TRUE(told_.front().starts_with("execute timeout: the request exceeds")) << told_.front();
  EXPECT_EQ(rows(), "");
}

TEST_P(LongWritesTest, TimeoutKeepsTheStatementsThatHaveFinished) {
  plan_.time_limit = 1s;
  meanwhile_ = [this] { node_.clock().advance(1ms); };
  write({{{kAddsRow, kNeverEnds, kAddsRow}}});
  write({{{"BEGIN", kAddsRow, kNeverEnds, "COMMIT"}}});
  apply_all();
  ASSERT_EQ(told_.size(), 2u);
  EXPECT_EQ(told_.front(), "1;execute timeout;execute timeout;");
  EXPECT_TRUE(told_.back().ends_with("1;execute timeout;execute timeout;")) << told_.back();
  EXPECT_EQ(rows(), "1 ");
}

TEST_P(LongWritesTest, ManyStatementsShareOneCommit) {
  plan_.header.level = command::kEighthLevel;
  std::vector<std::string> sql(20, kAddsRow);
  sql.front() = kAddsSlowly;
  const std::uint64_t before = node_.writer().commits();
  write({{sql}});
  apply_all();
  EXPECT_EQ(node_.writer().commits() - before, GetParam() == 0 ? 20U : 1U);
  EXPECT_EQ(rows().size(), std::string("20000 ").size() + 19 * 2);
}

TEST_P(LongWritesTest, SharedCommitKeepsWhatSingleOnesWould) {
  plan_.header.level = command::kEighthLevel;
  plan_.time_limit = 1s;
  meanwhile_ = [this] { node_.clock().advance(1ms); };
  for (const char* last : {"INSERT OR ROLLBACK INTO t(rowid) VALUES(1)", kNeverEnds}) {
    std::vector<std::string> sql(20, "DELETE FROM t WHERE n = 0");
    sql.front() = kAddsSlowly;
    sql.back() = last;
    write({{sql}});
    apply_all();
  }
  EXPECT_TRUE(told_.front().ends_with("0;UNIQUE constraint failed: t.rowid;")) << told_.front();
  EXPECT_TRUE(told_.back().ends_with("0;execute timeout;")) << told_.back();
  EXPECT_EQ(rows(), "20000 20000 ");
}

TEST_P(LongWritesTest, SecondTimeoutRunsNothing) {
  plan_.time_limit = 1s;
  const raft::Index second_attempt = last_.next().next().next();
  meanwhile_ = [&] { node_.clock().advance(last_ == second_attempt ? 100ms : 1ms); };
  write({{{kAddsSlowly, kNeverEnds}}});
  apply_all();
  EXPECT_EQ(told_, Told{"execute timeout;execute timeout;"});
  EXPECT_EQ(rows(), "");
}

TEST_P(LongWritesTest, WriteThatDoesNotFitIsDroppedWithoutAnotherWrite) {
  plan_.disk = {.reserved_bytes = 100};
  write({{{kAddsSlowly}}});
  apply_all();
  EXPECT_EQ(told_, Told{kDoesNotFit});
  EXPECT_EQ(machine().now().index, last_);
  EXPECT_EQ(rows(), "");
}

TEST_P(LongWritesTest, QueueCanRepeatAWriteAfterAnErrorOfTheLeader) {
  constexpr command::StreamPlace kPlace{.member = 2, .epoch = 1, .first = 1};
  ASSERT_TRUE(node_.apply({member_comes(kPlace.member)}).ok());
  last_ = machine().now().index;
  write({{{kAddsSlowly}}}, std::nullopt, kPlace);
  apply_next();
  files_.fail_after(0, EIO);
  apply_all();
  EXPECT_EQ(rows(), "");
  write({{{kAddsSlowly}}}, std::nullopt, kPlace);
  apply_all();
  EXPECT_EQ(told_, (Told{"apply: disk I/O error", "1;"}));
  EXPECT_EQ(rows(), "20000 ");
}

TEST_P(LongWritesTest, DeposedLeaderKnowsThatNothingIsStored) {
  write({{{kNeverEnds}}});
  apply_next();
  meanwhile_ = [this] {
    leads_ = {Code::kNotLeader, "not leader"};
    writes_.look();
  };
  apply_all();
  EXPECT_EQ(told_, Told{"not leader"});
  EXPECT_FALSE(cancel());
}

TEST_P(LongWritesTest, LostKeepLeavesTheOutcomeUnknown) {
  write({{{kAddsSlowly}}});
  apply_next();
  apply_next();
  log_.front().proposal->failed({Code::kUnknown, "lost"});
  EXPECT_EQ(told_, Told{"lost?"});
}

INSTANTIATE_TEST_SUITE_P(Groups, LongWritesTest,
                         ::testing::Values(0, execution::GroupApply::kGroupMax));

}  // namespace
}  // namespace rqlite::replica
