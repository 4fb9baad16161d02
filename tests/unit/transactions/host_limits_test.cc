#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "services/transactions/host.h"
#include "storage/sqlite/rights/user_limits.h"
#include "transactions/hosted_machine.h"

namespace rqlite::transactions {
namespace {

using ::testing::HasSubstr;

command::User agent_with(std::uint64_t max_rows) {
  using enum sqlite::Right;
  return {"agent", sqlite::UserLimits::encode({{"t", {kRead, kUpdate, kDelete}}}, max_rows)};
}

class HostLimitsTest : public ::testing::Test {
 protected:
  HostLimitsTest() {
    node.write({"CREATE TABLE t(id INTEGER PRIMARY KEY, n)", "INSERT INTO t VALUES(1, 10), (2, 20)",
                "CREATE TABLE secret(s)", "INSERT INTO secret VALUES('hidden')"});
  }

  Reply as_agent(const std::string& name, const Texts& texts, Call::End end = Call::End::kNone) {
    return node.call({.name = name, .sender = agent, .request = request_of(texts), .end = end});
  }

  HostedMachine node{{}};
  command::User agent = agent_with(3);
};

TEST_F(HostLimitsTest, BranchOfAnAdministratorKeepsNoStatementForALimitedUser) {
  const Texts read{"SELECT s FROM secret"};
  ASSERT_EQ(values_in(node.commit(node.begin(read), read).result), "hidden");
  const Reply first = as_agent("", read);
  EXPECT_THAT(values_in(first.result), HasSubstr(R"(lacks the right "read" on "secret")"));
  // A later read may run without a thread.
  EXPECT_EQ(values_in(as_agent(first.name, read).result), values_in(first.result));
  EXPECT_EQ(as_agent(first.name, {}, Call::End::kCommit).state, State::kCommitted);
  EXPECT_EQ(node.run(node.begin(), read), "hidden");
}

TEST_F(HostLimitsTest, RowsCountOverAllCalls) {
  const std::string name = as_agent("", {"UPDATE t SET n = 0"}).name;
  const Reply reply = as_agent(name, {"DELETE FROM t"});
  EXPECT_EQ(reply.state, State::kGone);
  EXPECT_THAT(reply.why, HasSubstr("at most 3 (max_rows)"));
  EXPECT_EQ(node.write({"SELECT n FROM t"}), "10 20");
  EXPECT_EQ(as_agent(as_agent("", {}).name, {"DELETE FROM t"}, Call::End::kCommit).state,
            State::kCommitted);
}

TEST_F(HostLimitsTest, LimitsHoldAfterAMoveToANewView) {
  const Texts contested{"SELECT n FROM t WHERE id = 1"};
  const std::string loser = node.begin(contested);
  node.write({"UPDATE t SET n = 11 WHERE id = 1"});
  ASSERT_EQ(node.commit(loser, {"UPDATE t SET n = 0"}).state, State::kConflict);

  const std::string name = as_agent("", {"UPDATE t SET n = 0 WHERE id = 2"}).name;
  node.write({"UPDATE t SET n = 12 WHERE id = 1"});
  ASSERT_EQ(values_in(as_agent(name, contested).result), "12");
  EXPECT_THAT(values_in(as_agent(name, {"SELECT s FROM secret"}).result), HasSubstr("lacks"));
  EXPECT_EQ(as_agent(name, {"UPDATE t SET n = 1"}).state, State::kOpen);
  EXPECT_THAT(as_agent(name, {"DELETE FROM t WHERE id = 1"}).why, HasSubstr("max_rows"));
}

TEST_F(HostLimitsTest, MembersHoldTheCommitToTheSameLimits) {
  const std::string name = as_agent("", {"UPDATE t SET n = 0"}).name;
  node.write({"CREATE TRIGGER copy AFTER UPDATE ON t BEGIN INSERT INTO secret VALUES(1); END"});
  EXPECT_THAT(as_agent(name, {}, Call::End::kCommit).why, HasSubstr("max_rows"));
  EXPECT_EQ(command::RequestReader(command::first_request(node.log.back())).user(), agent.view());
  EXPECT_EQ(node.write({"SELECT n FROM t"}), "10 20");
}

TEST_F(HostLimitsTest, CallWithOtherLimitsEndsTheTransaction) {
  for (const command::User& later : {agent_with(4), command::User{"agent"}}) {
    const std::string name = as_agent("", {"DELETE FROM t"}).name;
    const Reply reply = node.call({.name = name, .sender = later, .end = Call::End::kCommit});
    EXPECT_THAT(reply.why, HasSubstr("the limits of its user have changed"));
  }
  EXPECT_EQ(as_agent(node.begin(), {"DELETE FROM t"}).state, State::kGone);
  EXPECT_EQ(node.write({"SELECT n FROM t"}), "10 20");
}

TEST_F(HostLimitsTest, LimitsInARequestAreNeverIgnored) {
  Bytes request;
  {
    command::RequestBuilder builder(request, {.unified = true});
    builder.set_user(agent.view());
    builder.begin_statement("SELECT n FROM t");
  }
  EXPECT_EQ(node.call({.request = request}).state, State::kGone);
  EXPECT_EQ(node.call({.sender = agent, .request = request}).state, State::kOpen);
}

TEST_F(HostLimitsTest, RollbackNeedsNoLimits) {
  const std::string name = as_agent("", {}).name;
  EXPECT_EQ(node.call({.name = name, .end = Call::End::kRollBack}).state, State::kRolledBack);
}

TEST_F(HostLimitsTest, SessionCanOnlyAddChecks) {
  const auto begin_with = [this](command::Session session) {
    return node.call({.begin = {.native = true, .session = std::move(session)}, .sender = agent});
  };
  EXPECT_EQ(begin_with({.foreign_keys = true}).state, State::kOpen);
  EXPECT_THAT(begin_with({.setup = "CREATE TEMP TABLE copy AS SELECT s FROM secret;"}).why,
              HasSubstr("not authorized"));
  EXPECT_EQ(begin_with({.foreign_keys = false}).state, State::kOpen);
  node.write({"PRAGMA foreign_keys=ON"});
  EXPECT_THAT(begin_with({.foreign_keys = false}).why, HasSubstr("cannot set PRAGMA foreign_keys"));
}

}  // namespace
}  // namespace rqlite::transactions
