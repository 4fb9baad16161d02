#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "services/transactions/host.h"
#include "storage/sqlite/rights/user_limits.h"
#include "transactions/hosted_machine.h"

namespace rqlite::transactions {
namespace {

using ::testing::HasSubstr;
using Changed = sqlite::ChangeCounts::Tables;

class HostDryRunTest : public ::testing::Test {
 protected:
  HostDryRunTest() {
    node.write({"CREATE TABLE t(id INTEGER PRIMARY KEY, n)", "INSERT INTO t VALUES(1, 10), (2, 20)",
                "CREATE TABLE secret(s)"});
  }

  void start(DryRunCall call) {
    reply.reset();
    node.host->dry_run(std::move(call), [this](Result<DryRunReply> outcome) {
      error = outcome.status();
      if (outcome.ok()) reply = *std::move(outcome);
    });
  }
  [[nodiscard]] Changed changes() const {
    return reply ? reply->changes.tables : Changed{{"failed", {}}};
  }

  HostedMachine node{{.limits = {.open_max = 1}}};
  Status error;
  std::optional<DryRunReply> reply;
};

TEST_F(HostDryRunTest, ReservesNoRowidAndKeepsNothing) {
  start({.request = request_of({"INSERT INTO t(n) VALUES(30)"})});
  EXPECT_EQ(changes(), (Changed{{"t", {.inserted = 1}}}));
  EXPECT_EQ(node.host->report().held_bytes, 0);
  EXPECT_EQ(node.log.size(), 1);
  EXPECT_EQ(node.run(node.begin(), {"INSERT INTO t(n) VALUES(30) RETURNING id"}), "3");
}

TEST_F(HostDryRunTest, TakesThePlaceOfATransactionAndKeepsItsView) {
  node.held.emplace();
  start({.request = request_of({"DELETE FROM t"})});
  EXPECT_THAT(node.call({}).why, HasSubstr("1 transactions are open already"));
  node.write({"INSERT INTO t VALUES(3, 30)"});
  auto held = std::exchange(node.held, std::nullopt);
  for (auto& work : *held) work();
  EXPECT_EQ(changes(), (Changed{{"t", {.deleted = 2}}}));

  ASSERT_NE(node.begin(), "");
  start({.request = request_of({"DELETE FROM t"})});
  EXPECT_EQ(error.code(), Code::kFull);
}

TEST_F(HostDryRunTest, FailedReadNeverChangesTheResult) {
  node.write({"CREATE VIRTUAL TABLE f USING fts5(a)"});
  for (std::uint64_t reads = 0;; reads++) {
    node.files.fail_read_after(reads);
    start({.request = request_of(
               {"INSERT INTO secret SELECT 1 FROM pragma_table_list('f') WHERE ncol = 3"})});
    const bool none_failed = node.files.fail_read_after(std::nullopt).has_value();
    if (reply || none_failed) {
      EXPECT_EQ(changes(), (Changed{{"secret", {.inserted = 1}}})) << reads;
    }
    if (none_failed) return;
  }
}

TEST_F(HostDryRunTest, EndsWhenItIsNotWanted) {
  int asked = 0;
  start({.request = request_of({"WITH c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c) "
                                "INSERT INTO secret SELECT max(i) FROM c"}),
         .is_wanted = [&asked] { return ++asked < 100; }});
  EXPECT_FALSE(error.ok());
  EXPECT_EQ(node.host->report().open, 0);
}

TEST_F(HostDryRunTest, HoldsAUserToItsLimits) {
  using enum sqlite::Right;
  const Bytes limits = sqlite::UserLimits::encode({{"t", {kRead, kUpdate, kDelete}}}, 3);
  const auto start_limited = [&](const Texts& texts) {
    Bytes request;
    {
      command::RequestBuilder builder(request, {.unified = true});
      builder.set_user({"agent", limits});
      for (const std::string& sql : texts) builder.begin_statement(sql);
    }
    start({.request = request});
    return reply ? reply->result.error + values_in(reply->result) : error.text();
  };
  EXPECT_THAT(start_limited({"DELETE FROM t", "SELECT s FROM secret"}), HasSubstr("lacks"));
  EXPECT_EQ(changes(), (Changed{{"t", {.deleted = 2}}}));
  EXPECT_THAT(start_limited({"DROP TABLE t"}), HasSubstr("not authorized"));
  EXPECT_EQ(changes(), Changed());
  EXPECT_THAT(start_limited({"UPDATE t SET n = 0", "DELETE FROM t"}), HasSubstr("max_rows"));
  EXPECT_EQ(changes(), Changed());
}

}  // namespace
}  // namespace rqlite::transactions
