#include "replica/write_trials.h"

#include <gtest/gtest.h>

#include <chrono>

#include "command/request.h"
#include "fakes/fake_clock.h"
#include "fakes/machine_fixture.h"

namespace rqlite::replica {
namespace {

using namespace std::chrono_literals;

constexpr const char* kEndless =
    "INSERT INTO t(v) WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT i FROM n "
    "WHERE i < 0";
constexpr const char* kCopy = "INSERT INTO t(v) SELECT v FROM t";
constexpr const char* kShort = "INSERT INTO t(v) VALUES(1)";

class WriteTrialsTest : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(member_.open().ok());
    ASSERT_TRUE(member_.apply({{.sql = {"CREATE TABLE t(id INTEGER PRIMARY KEY, v)"}}}).ok());
  }

  // A batch with one request for each text.
  static Bytes batch_of(const std::vector<std::string>& sql) {
    Bytes batch;
    for (const std::string& each : sql) {
      command::RequestBuilder request(batch, {});
      request.begin_statement(each);
    }
    return batch;
  }
  Status run(Bytes& batch) {
    return trials_.run(member_.machine(), {}, batch, [this] {
      clock_.advance(1s);  // between two questions
      return ended_;
    });
  }

  SimFileSystem files_;
  FakeClock clock_;
  MachineOnDisk member_{files_, {}};
  WriteTrials trials_{clock_, [] { return WriteTrials::Room(); }, 10s};
  Status ended_;
};

TEST_F(WriteTrialsTest, EndlessRequestIsLeftOutOfItsBatch) {
  Bytes batch = batch_of({kShort, kEndless, kShort});
  EXPECT_TRUE(trials_.needs_trial(batch));
  ASSERT_TRUE(run(batch).ok());
  std::vector<std::uint64_t> runs;
  command::any_request(batch, [&](BytesView request) {
    runs.push_back(command::RequestReader(request).runs_max());
    return false;
  });
  EXPECT_EQ(runs, (std::vector<std::uint64_t>{UINT64_MAX, 0, UINT64_MAX}));
  EXPECT_TRUE(member_.writer().connection().is_autocommit());
  EXPECT_TRUE(trials_.needs_trial(batch_of({kEndless})));
}

TEST_F(WriteTrialsTest, EndlessTransactionWithSavepointsIsGivenUpAfterSeconds) {
  WriteTrials patient(clock_, [] { return WriteTrials::Room(); }, 10min);
  Bytes batch;
  {
    command::RequestBuilder request(batch,
                                    {.transaction = true, .unified = true, .replayed = true});
    for (const char* sql : {"SAVEPOINT s", kShort, "ROLLBACK TO s", kEndless})
      request.begin_statement(sql);
  }
  const TimePoint start = clock_.now();
  const auto tick = [this] {
    clock_.advance(1s);
    return Status();
  };
  ASSERT_TRUE(patient.run(member_.machine(), {}, batch, tick).ok());
  EXPECT_LT(clock_.now() - start, 20s);
  EXPECT_EQ(command::RequestReader(command::first_request(batch)).runs_max(), 0);
  EXPECT_TRUE(member_.writer().connection().is_autocommit());
}

TEST_F(WriteTrialsTest, WriteWhosePlanHasALimitIsTriedOnceInAWhile) {
  EXPECT_FALSE(trials_.needs_trial(batch_of({kShort, "DELETE FROM t"})));
  Bytes batch = batch_of({kCopy});
  const Bytes before = batch;
  EXPECT_TRUE(trials_.needs_trial(batch));
  ASSERT_TRUE(run(batch).ok());
  EXPECT_EQ(batch, before);
  EXPECT_FALSE(trials_.needs_trial(batch));
  clock_.advance(11s);  // it may lack an index by now
  EXPECT_TRUE(trials_.needs_trial(batch));
}

// Only a lack of room needs the trial, and a migration may take as long as it needs.
TEST_F(WriteTrialsTest, WriteWhosePlanHasALimitHasNoOtherLimitOnAFullDisk) {
  WriteTrials full(clock_, [] { return WriteTrials::Room{.free = 0, .database = 1}; }, 10s);
  Bytes batch;
  {
    command::RequestBuilder request(batch, {});
    for (int i = 0; i < 20; i++) request.begin_statement("UPDATE t SET v = " + std::to_string(i));
  }
  const Bytes before = batch;
  EXPECT_TRUE(full.needs_trial(batch));
  ASSERT_TRUE(full.run(member_.machine(), {}, batch,
                       [this] {
                         clock_.advance(1s);
                         return Status();
                       })
                  .ok());
  EXPECT_EQ(batch, before);
}

// Members that did not try it would see other values.
TEST_F(WriteTrialsTest, TrialLeavesNoTraceThatSqlCanSee) {
  ASSERT_TRUE(member_.apply({{.sql = {"INSERT INTO t(v) VALUES(1), (2)"}}}).ok());
  for (const char* sql : {kCopy, kEndless}) {
    Bytes batch = batch_of({sql});
    ASSERT_TRUE(run(batch).ok());
    EXPECT_EQ(member_.writer().connection().counters(), (sqlite::ChangeCounters{2, 2, 2})) << sql;
  }
}

TEST_F(WriteTrialsTest, TrialEndsWhenTheNodeLeadsNoMore) {
  ended_ = {Code::kNotLeader, "not leader"};
  Bytes batch = batch_of({kEndless});
  EXPECT_EQ(run(batch).code(), Code::kNotLeader);
}

TEST_F(WriteTrialsTest, NothingIsTriedWithoutTimeLimit) {
  WriteTrials none(clock_, [] { return WriteTrials::Room(); }, 0s);
  EXPECT_FALSE(none.needs_trial(batch_of({kEndless, kCopy})));
}

}  // namespace
}  // namespace rqlite::replica
