#include "storage/replica/propose/preflight_check.h"

#include <gtest/gtest.h>

#include "fakes/machine_fixture.h"
#include "storage/command/request.h"

namespace rqlite::replica {
namespace {

// It adds nothing, but changes a row on each of 200 pages.
constexpr const char* kScattered = "UPDATE t SET n = 1";
constexpr command::StreamPlace kQueued{.member = 1, .epoch = 5, .first = 5};

class PreflightCheckTest : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(machine_.open().ok());
    ASSERT_TRUE(
        machine_
            .apply({{{"CREATE TABLE t(id INTEGER PRIMARY KEY AUTOINCREMENT, n, v)",
                      "INSERT INTO t(n, v) WITH c(i) AS (SELECT 1 UNION ALL SELECT i + 1 "
                      "FROM c LIMIT 200) SELECT 0, zeroblob(3000) FROM c",
                      "CREATE TABLE fires(a)",
                      "CREATE TRIGGER r AFTER INSERT ON fires BEGIN UPDATE t SET n = 1; END"}}})
            .ok());
    files_.set_capacity(files_.used_bytes() + 200'000);
  }

  // For each request "ok" or "refused", or the error of the batch.
  std::string check(const std::vector<std::string>& requests,
                    const std::optional<command::StreamPlace>& place = std::nullopt) {
    TestEntry entry;
    for (const std::string& sql : requests) entry.push_back({{sql}});
    Bytes batch = batch_of(entry);
    const Status status = check_.run(machine_.machine(), header_, resources_, place, batch, [this] {
      asked_++;
      return Status();
    });
    if (!status.ok()) return status.text();
    std::string text;
    command::any_request(batch, [&text](BytesView request) {
      text += command::RequestReader(request).refusal().empty() ? "ok " : "refused ";
      return false;
    });
    return text;
  }

  SimFileSystem files_;
  MachineOnDisk machine_{files_, {}};
  command::Header header_;
  Resources resources_{.free_bytes = 1 << 30};
  PreflightCheck check_{[this] { return Resources{.free_bytes = *files_.free_bytes("/data")}; }};
  int asked_ = 0;  // grows with each dry run
};

TEST_F(PreflightCheckTest, WriteThatChangesTooManyPagesIsRefused) {
  const std::string before = machine_.dump();
  EXPECT_EQ(check({kScattered}), "apply: disk is full");
  EXPECT_EQ(check({"INSERT INTO fires VALUES(1)"}), "apply: disk is full");
  EXPECT_EQ(check({"UPDATE t SET n = 1 WHERE id < 5"}), "ok ");
  EXPECT_EQ(machine_.dump(), before);
}

TEST_F(PreflightCheckTest, LeaderEnforcesTheBudgetThatAnEntryBelowLevel4CannotHave) {
  constexpr const char* kEndless =
      "WITH c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c) SELECT count(*) FROM c";
  resources_.write_timeout = std::chrono::seconds(1);
  resources_.steps_per_second = 100'000;
  EXPECT_TRUE(PreflightCheck::is_needed({.level = command::kThirdLevel}, resources_, 0));
  EXPECT_FALSE(PreflightCheck::is_needed({.level = command::kFourthLevel}, resources_, 0));
  EXPECT_EQ(check({kEndless}), "refused ");
  EXPECT_EQ(check({"SELECT count(*) FROM t", kEndless, "INSERT INTO t(n) VALUES(1)"}, kQueued),
            "ok refused ok ");
}

TEST_F(PreflightCheckTest, LeaderEnforcesTheLimitOfAValueBelowLevel4) {
  resources_.write_timeout = std::chrono::seconds(1);
  resources_.steps_per_second = 100'000'000;
  resources_.memory_bytes = 6'000'000;
  EXPECT_EQ(check({"SELECT max(length(hex(zeroblob(id * 10000)))) FROM t"}), "refused ");
  EXPECT_EQ(check({"SELECT max(length(hex(zeroblob(id)))) FROM t"}), "ok ");
}

TEST_F(PreflightCheckTest, StatementsWithoutLoopsDoNotRunTwice) {
  EXPECT_EQ(check({"INSERT INTO t(n) VALUES(1)", "UPDATE t SET n = 1 WHERE id = 7",
                   "INSERT INTO t(id) VALUES(7) ON CONFLICT DO UPDATE SET n = n + 1"}),
            "ok ok ok ");
  EXPECT_EQ(asked_, 0);
}

TEST_F(PreflightCheckTest, LargeWriteMustFitInLogWalAndMainFile) {
  const auto check_value = [this](std::size_t bytes, std::uint64_t free_bytes) {
    files_.set_capacity(files_.used_bytes() + free_bytes);
    resources_.free_bytes = free_bytes;
    return check({"INSERT INTO t(v) VALUES('" + std::string(bytes, 'x') + "')"});
  };
  EXPECT_EQ(check_value(900'000, 500'000), "apply: disk is full");
  EXPECT_EQ(check_value(3'000'000, 5'000'000), "disk is full");
  EXPECT_EQ(check_value(17'000'000, 40'000'000), "disk is full");
  EXPECT_EQ(check_value(17'000'000, 55'000'000), "ok ");
}

TEST_F(PreflightCheckTest, QueuedWriteFailsAloneAndOnce) {
  const std::vector<std::string> batch = {"INSERT INTO t(n) VALUES(1)", kScattered};
  EXPECT_EQ(check(batch, kQueued), "ok refused ");
  asked_ = 0;
  EXPECT_EQ(check(batch, kQueued), "ok refused ");
  EXPECT_EQ(asked_, 0);
}

TEST_F(PreflightCheckTest, EstimateIsLoweredOnlyForAWriteThatNeedsThat) {
  const auto estimate_after = [this](const std::string& sql, command::StreamPlace place) {
    header_ = {.level = command::kFourthLevel,
               .budget = {.disk_bytes = 1'800'000, .rewritten_bytes = 5'000'000}};
    EXPECT_EQ(check({sql}, place), "ok ");
    return header_.budget.rewritten_bytes;
  };
  files_.set_capacity(files_.used_bytes() + 2'000'000);
  const std::uint64_t measured = estimate_after(kScattered, kQueued);
  EXPECT_GT(measured, 300'000U);
  EXPECT_LT(measured, 1'800'000U);
  EXPECT_EQ(estimate_after(kScattered, kQueued), measured) << "the queue sends it again";
  EXPECT_EQ(estimate_after("UPDATE t SET n = 1 WHERE id < 50", {1, 5, 6}), 5'000'000U);
}

TEST_F(PreflightCheckTest, PagesOfABatchMustFitTogether) {
  files_.set_capacity(files_.used_bytes() + 700'000);
  const auto part = [](int number) {
    return "UPDATE t SET n = 1 WHERE id % 4 = " + std::to_string(number);
  };
  EXPECT_EQ(check({part(0), part(1), part(2), part(3)}, kQueued), "ok ok ok refused ");
  EXPECT_EQ(check({part(0), part(1), part(0), part(1), part(0)}, kQueued), "ok ok ok ok ok ");
}

TEST_F(PreflightCheckTest, QueuedWriteWaitsIfTheDiskIsFullForAll) {
  resources_.free_bytes = 200'000;
  EXPECT_EQ(check({kScattered}, kQueued), "apply: disk is full");
  files_.set_capacity(std::nullopt);
  EXPECT_EQ(check({kScattered}, kQueued), "ok ");
}

}  // namespace
}  // namespace rqlite::replica
