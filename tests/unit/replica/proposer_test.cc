#include "storage/replica/propose/proposer.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "fakes/machine_fixture.h"

namespace rqlite::replica {
namespace {

constexpr const char* kShortInsert = "INSERT INTO t VALUES(1)";
constexpr const char* kLongInsert =
    "INSERT INTO t SELECT max(value) FROM generate_series(1, 200000)";

class IgnoredChanges final : public ChangeSink {
 public:
  Status add(const std::vector<EntryChanges>&, raft::Index) override { return {}; }
  Status sync() override { return {}; }
  Status skip(raft::Index) override { return {}; }
};

// A leader that is its own majority, and captures changes.
class ProposerTest : public ::testing::Test, private Proposer::Log {
 protected:
  void SetUp() override {
    ASSERT_TRUE(node_.open().ok());
    ASSERT_TRUE(node_.apply({{{"CREATE TABLE t(v)"}}}).ok());
    view_.begin(raft::RaftId(1), false);
    view_.set_level(command::kLevelMax);
    raft::Core::Status status;
    status.role = raft::Role::kLeader;
    view_.core_changed(status);
    Proposer::Log& own = *this;
    proposer_.emplace(
        own, view_, [this](std::string_view) { return limit_in_file_; }, node_.clock(), false);
  }

  // Its outcome goes to `told_`: "ok" or an error for each request.
  std::unique_ptr<WriteCallback> tell() {
    return on_outcome([this](const Result<Applied>& outcome) {
      if (!outcome.ok()) return told_.push_back(outcome.error().text());
      for (const command::RequestResult& each : outcome->results)
        told_.push_back(each.ok() ? "ok" : text_of(each));
    });
  }
  void write(const std::string& sql, std::optional<command::Origin> origin = std::nullopt) {
    proposer_->write_request(batch_of({{{sql}}}), {origin}, tell());
  }

  // Applies the next entry, or runs the jobs that wait. False: there is neither.
  bool step() {
    Machine& machine = node_.machine();
    if (is_between_rounds(machine.phase()) && !jobs_.empty()) {
      for (Applier::Job& job : std::exchange(jobs_, {})) job(&machine);
      return true;
    }
    if (log_.empty()) return false;
    std::vector<raft::Committed> entries(1);
    entries.front().index = machine.open_entry().value_or(machine.now().index).next();
    entries.front().term = raft::Term(1);
    entries.front().proposal = std::move(log_.front());
    log_.pop_front();
    entries.front().proposal->committed();
    EXPECT_EQ(machine.apply(std::move(entries)).text(), "");
    if (machine.phase() == Phase::kOpenEntry) {
      EXPECT_EQ(machine.run_ahead([] { return false; }).text(), "");
    }
    return true;
  }
  // Fails the entries that are not applied yet, as the end of a term does.
  void lose_log() {
    for (const auto& each : std::exchange(log_, {})) each->failed({Code::kUnknown, "lost"});
  }
  // Returns the kinds of all entries since the last call.
  std::string finish() {
    while (step()) continue;
    return std::exchange(entries_, {});
  }

  using Told = std::vector<std::string>;
  SimFileSystem files_;
  IgnoredChanges changes_;
  MachineOnDisk node_{files_, {.changes = &changes_}};
  ClusterView view_{node_.clock()};
  Resources resources_{.first_attempt_steps = 1'000'000};
  Nanos limit_in_file_{0};  // of each user
  std::uint64_t followers_free_bytes_ = UINT64_MAX;
  Status stalled_;
  Told told_;
  std::optional<Proposer> proposer_;

 private:
  void propose(Bytes command, std::unique_ptr<WriteCallback> callback) override {
    const command::Command entry = command::decode_command(command).value_or(command::Command());
    entries_ += entry.header.is_open                                ? "open "
                : std::holds_alternative<command::Keep>(entry.task) ? "keep "
                : entry.requests.empty()                            ? "barrier "
                                                                    : "write ";
    log_.push_back(std::make_unique<WriteProposal>(std::move(command), std::move(callback)));
  }
  void propose_change(raft::ChangeKind, raft::RaftId, Bytes, std::unique_ptr<WriteCallback>,
                      WriteGate::Hold) override {
    entries_ += "change ";
  }
  void run_between(Applier::Job job) override { jobs_.push_back(std::move(job)); }
  Status stalled() override { return stalled_; }
  Resources measure() override { return resources_; }
  // So that the proposer measures for each write.
  std::int64_t growth() override { return INT32_MAX; }
  bool is_majority_full() override { return resources_.is_majority_full; }
  std::uint64_t majority_free_bytes() override { return followers_free_bytes_; }

  std::deque<std::unique_ptr<WriteProposal>> log_;
  std::vector<Applier::Job> jobs_;
  std::string entries_;
};

TEST_F(ProposerTest, LongSqlIsForgottenOnlyAfterAMuchShorterRun) {
  const auto run = [this](int rows) {
    write("INSERT INTO t SELECT max(value) FROM generate_series(1, " + std::to_string(rows) + ")");
    return finish();
  };
  EXPECT_EQ(run(200'000), "write open keep ");
  EXPECT_EQ(run(60'000), "open keep ");
  EXPECT_EQ(run(10'000), "open keep ");
  EXPECT_EQ(run(60'000), "write ");
}

TEST_F(ProposerTest, SqlThatWasLongIsOpenedAtOnce) {
  write(kLongInsert);
  EXPECT_EQ(finish(), "write open keep ");
  write(kShortInsert);
  write(kLongInsert);
  EXPECT_EQ(finish(), "write open keep ");
  write("INSERT INTO t SELECT max(value) FROM generate_series(2, 210000)");
  EXPECT_EQ(finish(), "open keep ");
  EXPECT_EQ(told_, Told(4, "ok"));
}

TEST_F(ProposerTest, WriteHasTheLowestOfItsTimeLimits) {
  using std::chrono::seconds;
  const Bytes limits = sqlite::UserLimits::encode({});
  Bytes batch;
  command::RequestBuilder(batch, {}).set_user({"sensor", limits, seconds(3)});
  const command::UserView user = command::RequestReader(command::first_request(batch)).user();
  EXPECT_EQ(proposer_->time_limit_of(user, {}), seconds(3));
  EXPECT_EQ(proposer_->time_limit_of(user, seconds(9)), seconds(3));
  EXPECT_EQ(proposer_->time_limit_of(user, seconds(1)), seconds(1));
  limit_in_file_ = seconds(5);
  EXPECT_EQ(proposer_->time_limit_of(user, {}), seconds(3));
  limit_in_file_ = seconds(2);
  EXPECT_EQ(proposer_->time_limit_of(user, {}), seconds(2));
}

TEST_F(ProposerTest, DeleteMustFitIntoTheReserveOfFullFollowers) {
  write("INSERT INTO t SELECT zeroblob(900) FROM generate_series(1, 12000)");
  finish();
  resources_.is_majority_full = true;
  followers_free_bytes_ = resources_.reserve_bytes() / 2;
  write("DELETE FROM t WHERE rowid % 4 = 0");
  write("DELETE FROM t WHERE rowid % 4 = 0 AND rowid < 4000");
  finish();
  EXPECT_EQ(told_, (Told{"ok", does_not_fit(/*is_disk_full=*/true).text(), "ok"}));
}

TEST_F(ProposerTest, DeleteMustFitOnFollowersThatHaveOnlyFreePages) {
  write("INSERT INTO t SELECT zeroblob(900) FROM generate_series(1, 12000)");
  finish();
  resources_.free_bytes = 1'000'000'000;
  resources_.database_bytes = 40'000'000;
  resources_.free_page_bytes = 20'000'000;
  followers_free_bytes_ = 9'000'000;
  write("DELETE FROM t WHERE rowid % 4 = 0");
  finish();
  write("DELETE FROM t WHERE rowid % 4 = 0 AND rowid < 4000");
  write(kShortInsert);
  finish();
  EXPECT_EQ(told_, (Told{"ok", kDoesNotFit, "ok", "ok"}));
}

TEST_F(ProposerTest, OneLongRunOpensOnlyOneShortOne) {
  const char* const sql = "DELETE FROM t WHERE (SELECT max(value) FROM generate_series(1, v)) > 1";
  write("INSERT INTO t VALUES(200000)");
  write(sql);
  finish();
  write(sql);
  write(sql);
  EXPECT_EQ(finish(), "write open keep ");
  write(sql);
  EXPECT_EQ(finish(), "write ");
}

TEST_F(ProposerTest, BatchOfLongRequestsHasOneFirstAttempt) {
  proposer_->write(batch_of(TestEntry(3, {{kLongInsert}})), {{1, 5000, 5000}}, tell());
  EXPECT_EQ(finish(), "write open keep open keep open keep ");
  EXPECT_EQ(told_, Told(3, "ok"));
}

TEST_F(ProposerTest, OpenEntryThatWillNotBeAdmittedDoesNotRun) {
  write(kLongInsert);
  finish();
  proposer_->write(batch_of({{{kLongInsert}}}), {{1, 5000, 5001}}, tell());
  ASSERT_TRUE(step() && step());
  EXPECT_NE(node_.machine().phase(), Phase::kRanAhead);
  finish();
  EXPECT_EQ(told_, (Told{"ok", "a batch before it is missing"}));
}

TEST_F(ProposerTest, DeferredWriteOutlivesTheWaitOfItsFollower) {
  write(kLongInsert, {{.member = 1, .epoch = 1, .number = 1, .answered_below = 1}});
  write(kShortInsert, {{.member = 1, .epoch = 1, .number = 2, .answered_below = 2}});
  EXPECT_EQ(finish(), "write write open keep ");
  EXPECT_EQ(told_, Told(2, "ok"));
  write(kShortInsert, {{.member = 1, .epoch = 1, .number = 3, .answered_below = 3}});
  finish();
  EXPECT_EQ(node_.outcomes().forwarded().records().size(), 1U);
}

TEST_F(ProposerTest, ChangeOfMembersWaitsForALongWriteUnlessItIsWithdrawn) {
  const auto change = [this] {
    return proposer_->change_members(raft::ChangeKind::kRemove, raft::RaftId(2), {}, tell());
  };
  write(kLongInsert);
  ASSERT_TRUE(step() && step());
  EXPECT_TRUE(change()());
  const auto withdraw = change();
  write(kShortInsert);
  EXPECT_EQ(finish(), "write open keep change write ");
  EXPECT_FALSE(withdraw());
  EXPECT_EQ(told_, Told(2, "ok"));
}

TEST_F(ProposerTest, FullDiskTakesOnlyWritesThatAddNoRows) {
  write("CREATE VIRTUAL TABLE words USING fts5(w, tokenize=trigram)");
  write("INSERT INTO words SELECT hex(randomblob(30)) FROM generate_series(1, 500)");
  write(kShortInsert);
  finish();
  told_.clear();
  resources_.free_bytes = 10'000'000;
  write(kShortInsert);
  write("UPDATE t SET v = 1");
  // Its index marks what is deleted, and so grows.
  write("WITH old AS (SELECT rowid FROM words LIMIT 100) DELETE FROM words WHERE rowid IN old");
  EXPECT_EQ(finish(), "open open keep open keep barrier ");
  EXPECT_EQ(told_, (Told{kOnlyReserveLeft, "ok", "ok"}));
}

TEST_F(ProposerTest, DeleteIsKeptOnlyIfItsCapturedChangesFit) {
  write("INSERT INTO t SELECT printf('%.2000000c', 'x') FROM generate_series(1, 12)");
  finish();
  for (const std::uint64_t free_bytes : {10'000'000, 20'000'000}) {  // full, and only short
    told_.clear();
    resources_ = {.free_bytes = free_bytes, .database_bytes = 24'000'000, .captures_changes = true};
    write("DELETE FROM t");
    finish();
    write("DELETE FROM t WHERE rowid = (SELECT min(rowid) FROM t)");
    finish();
    ASSERT_EQ(told_.size(), 2U);
    EXPECT_TRUE(told_.front().starts_with(kDoesNotFit)) << told_.front();
    EXPECT_EQ(told_.back(), "ok");
  }
}

TEST_F(ProposerTest, LargeDeleteMayUseTheReserveBeforeTheDiskIsFull) {
  for (const std::uint64_t free_bytes : {18'000'000, 17'000'000, 16'000'000}) {
    resources_.free_bytes = free_bytes;
    write("DELETE FROM t -- " + std::string(800'000, 'x'));
    finish();
  }
  EXPECT_EQ(told_, Told(3, "ok"));
}

TEST_F(ProposerTest, RequestThatTheLogCannotTakeNeverReachesIt) {
  resources_.free_bytes = 20'000'000;
  const std::string large = "SELECT 1 -- " + std::string(15'000'000, 'x');
  write(large);
  EXPECT_EQ(finish(), "");
  proposer_->write(batch_of({{{large}}, {{kShortInsert}}}), {{1, 5000, 5000}}, tell());
  EXPECT_EQ(finish(), "write write ");
  EXPECT_LT(proposer_->proposed_bytes(), 1000U);
  ASSERT_EQ(told_.size(), 3U);
  EXPECT_EQ(told_[0], kDoesNotFit);
  EXPECT_NE(told_[1].find(kDoesNotFit), std::string::npos);
  EXPECT_EQ(told_[2], "ok");
}

// The disk is so short that batches of 512 KiB may be in flight before another one.
class BatchesInFlightTest : public ProposerTest {
 protected:
  static constexpr const char* kTooMany = "the batches in flight may need the free disk space";

  BatchesInFlightTest() { resources_.free_bytes = 18'500'000; }

  // Proposes the batch of 200 kB that begins with the request `number`.
  void send(std::uint64_t number) {
    const std::string sql = "SELECT 1 -- " + std::string(200'000, 'x');
    proposer_->write(batch_of({{{sql}}}), {{1, 5000, 5000 + number}}, tell());
  }
  // Expects that exactly three more batches may be in flight.
  void expect_none_in_flight(std::uint64_t next) {
    finish();
    told_.clear();
    for (std::uint64_t i = 0; i < 4; i++) send(next + i);
    finish();
    EXPECT_EQ(told_, (Told{kTooMany, "ok", "ok", "ok"}));
  }
};

TEST_F(BatchesInFlightTest, StoredAndRefusedOnesNoLongerCount) {
  expect_none_in_flight(0);
  expect_none_in_flight(3);
}

TEST_F(BatchesInFlightTest, LostOnesNoLongerCount) {
  send(0);
  send(1);
  lose_log();
  EXPECT_EQ(told_, Told(2, "lost"));
  expect_none_in_flight(0);
}

TEST_F(BatchesInFlightTest, OneThatCameEarlyNoLongerCounts) {
  send(1);
  finish();
  EXPECT_EQ(told_, Told{"a batch before it is missing"});
  expect_none_in_flight(0);
}

TEST_F(BatchesInFlightTest, OneThatMetAStallNoLongerCounts) {
  stalled_ = {Code::kDiskFull, "no space"};
  send(0);
  stalled_ = {};
  EXPECT_EQ(told_, Told{"disk is full"});
  expect_none_in_flight(0);
}

}  // namespace
}  // namespace rqlite::replica
