#include "api/hrana/pipeline.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/json/json.h"
#include "hrana/scripted_database.h"
#include "storage/sqlite/rights/user_limits.h"

namespace rqlite::hrana {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using transactions::State;

class PipelineTest : public ::testing::Test {
 protected:
  // Sends the requests on the stream of the last ones, and returns the response's body.
  std::string send(const std::string& requests, Client client = {}) {
    const net::Response response = database->ask(
        {R"({"baton":)" + baton + R"(,"requests":[)" + requests + "]}"}, std::move(client));
    EXPECT_EQ(check_json(response.body).text(), "");
    status = response.status;
    const std::size_t begin = response.body.find(':') + 1;
    if (status == 200) baton = response.body.substr(begin, response.body.find(',') - begin);
    return response.body;
  }
  std::string execute(const std::vector<std::string>& texts) {
    std::string requests;
    for (const std::string& sql : texts) {
      requests +=
          (requests.empty() ? "" : ",") + (R"({"type":"execute","stmt":{"sql":")" + sql + "\"}}");
    }
    return send(closes ? requests + R"(,{"type":"close"})" : requests);
  }
  std::string script(const std::string& sql, Client client = {}) {
    return send(R"({"type":"sequence","sql":")" + sql + "\"}", std::move(client));
  }

  std::shared_ptr<ScriptedDatabase> database = std::make_shared<ScriptedDatabase>();
  std::string baton = "null";
  int status = 0;
  bool closes = false;  // execute() ends with a close
};

TEST_F(PipelineTest, TransactionBeginsWithFirstStatementAndContinuesWithBaton) {
  execute({"BEGIN"});
  EXPECT_THAT(database->asked, IsEmpty());
  execute({"a"});
  execute({"b", "COMMIT", "c"});
  EXPECT_THAT(database->asked, ElementsAre("begin a", "step b", "commit", "run c"));
}

TEST_F(PipelineTest, ReadsEndWithTheirClientOnlyIfNoWriteFollows) {
  const auto protected_steps = [this](const std::vector<std::string>& texts) {
    database->asked.clear();
    execute(texts);
    return database->asked_before_reads_end;
  };
  EXPECT_EQ(protected_steps({"SELECT 1", "DELETE FROM t", "SELECT 2"}), 1U);
  EXPECT_EQ(protected_steps({"BEGIN", "SELECT 1", "COMMIT"}), 0U);
  EXPECT_EQ(protected_steps({"BEGIN", "DELETE FROM t", "SELECT 1", "COMMIT"}), 2U);
}

TEST_F(PipelineTest, NoStatementRunsOutsideTransactionThatCannotBegin) {
  database->begins_fail = {Code::kFull, "too many"};
  EXPECT_THAT(execute({"BEGIN", "a", "b", "ROLLBACK", "SAVEPOINT s", "c"}),
              HasSubstr("SQLITE_BUSY"));
  EXPECT_THAT(database->asked, ElementsAre("begin a", "begin b", "begin SAVEPOINT s"));
}

TEST_F(PipelineTest, ImmediateTransactionAsksForTheLock) {
  execute({"BEGIN EXCLUSIVE"});
  execute({"a", "COMMIT", "BEGIN", "b"});
  EXPECT_THAT(database->asked, ElementsAre("lock a", "commit", "begin b"));
}

TEST_F(PipelineTest, ImmediateTransactionThatGetsNoLockCommitsNothing) {
  database->begins_fail = {Code::kFull, "no lock"};
  EXPECT_THAT(execute({"BEGIN IMMEDIATE", "debit"}), HasSubstr("SQLITE_BUSY"));
  database->begins_fail = {};
  EXPECT_THAT(execute({"credit", "COMMIT", "later"}), HasSubstr("cannot commit"));
  EXPECT_THAT(database->asked, ElementsAre("lock debit", "run later"));
}

TEST_F(PipelineTest, ExpiredTransactionFailsAllStatementsUntilItIsEnded) {
  for (const char* end : {"ROLLBACK", "COMMIT"}) {
    database = std::make_shared<ScriptedDatabase>();
    execute({"BEGIN", "a"});
    database->steps_end = State::kGone;
    EXPECT_THAT(execute({"b", "c"}), HasSubstr("STREAM_EXPIRED"));
    EXPECT_EQ(status, 200);
    EXPECT_THAT(execute({"d"}), HasSubstr("send ROLLBACK"));
    EXPECT_EQ(execute({end}).find("error") == std::string::npos, end == std::string("ROLLBACK"));
    execute({"e"});
    EXPECT_THAT(database->asked, ElementsAre("begin a", "step b", "run e"));
  }
}

TEST_F(PipelineTest, ClientIsNotInvitedToRepeatRequestThatHasWritten) {
  database->steps_end = State::kGone;
  EXPECT_THAT(execute({"a", "BEGIN", "b", "c", "ROLLBACK"}), HasSubstr("TRANSACTION_ABORTED"));
  database->begins_fail = {Code::kNoLeader, "leader not found"};
  closes = true;
  EXPECT_THAT(execute({"a", "BEGIN", "b"}), HasSubstr("SERVER_UNAVAILABLE"));
  EXPECT_EQ(status, 200);
  execute({"BEGIN", "b"});
  EXPECT_EQ(status, 503);
}

TEST_F(PipelineTest, StreamThatStaysOpenSurvivesATimeWithoutLeader) {
  database->runs_fail = {Code::kNoLeader, "leader not found"};
  EXPECT_THAT(execute({"a"}), HasSubstr("SERVER_UNAVAILABLE"));
  EXPECT_EQ(status, 200);
}

TEST_F(PipelineTest, RequestThatFindsNoLeaderAfterItsCommitNeverGets503) {
  database->runs_fail = {Code::kNoLeader, "leader not found"};
  closes = true;
  for (const State outcome : {State::kCommitted, State::kUnknown}) {
    database->commits_end = outcome;
    EXPECT_THAT(execute({"BEGIN", "a", "COMMIT", "b"}), HasSubstr("SERVER_UNAVAILABLE"));
    EXPECT_EQ(status, 200);
  }
}

TEST_F(PipelineTest, WriteWithoutAnswerHasUnknownOutcome) {
  database->runs_fail = {Code::kUnknown, "leadership lost"};
  EXPECT_THAT(execute({"a"}), HasSubstr("OUTCOME_UNKNOWN"));
  database->commits_end = State::kUnknown;
  EXPECT_THAT(execute({"BEGIN", "a", "COMMIT"}), HasSubstr("OUTCOME_UNKNOWN"));
}

TEST_F(PipelineTest, RepeatedRequestGetsOutcomeOfItsCommit) {
  execute({"BEGIN", "a"});
  const std::string open = baton;
  for (const auto& [state, code] : {std::pair(State::kCommitted, "TRANSACTION_COMMITTED"),
                                    {State::kUnknown, "OUTCOME_UNKNOWN"},
                                    {State::kConflict, "STREAM_EXPIRED"},
                                    {State::kGone, "STREAM_EXPIRED"}}) {
    database->ended = {state, "why"};
    EXPECT_THAT(execute({"b", "COMMIT"}), HasSubstr(code));
    EXPECT_EQ(database->asked.back(), "step b");
    baton = open;
  }
  EXPECT_THAT(execute({"COMMIT"}), HasSubstr("STREAM_EXPIRED"));
}

TEST_F(PipelineTest, RollbackAfterLostCommitFailsAndCloseDoesNot) {
  execute({"BEGIN", "a"});
  const std::string open = baton;
  for (const auto& [state, words] :
       {std::pair(State::kCommitted, "is committed"), {State::kUnknown, "OUTCOME_UNKNOWN"}}) {
    database->ended = {state, "why"};
    EXPECT_THAT(execute({"ROLLBACK"}), HasSubstr(words));
    baton = open;
    EXPECT_THAT(send(R"({"type":"close"})"), Not(HasSubstr("error")));
    baton = open;
  }
}

TEST_F(PipelineTest, ForgottenTransactionHasUnknownOutcomeOnlyIfRequestCommitsIt) {
  send(R"({"type":"store_sql","sql_id":1,"sql":"END"})");
  execute({"SAVEPOINT s"});
  database->is_forgotten = true;
  const std::string open = baton;
  const auto expect_code = [&](const std::string& response, const char* code) {
    EXPECT_THAT(response, HasSubstr(code));
    baton = open;
  };
  expect_code(execute({"b"}), "STREAM_EXPIRED");
  expect_code(execute({"COMMIT"}), "OUTCOME_UNKNOWN");
  expect_code(execute({"b", "COMMIT"}), "OUTCOME_UNKNOWN");
  expect_code(execute({"RELEASE s"}), "OUTCOME_UNKNOWN");
  expect_code(script("b; COMMIT"), "OUTCOME_UNKNOWN");
  expect_code(
      send(R"({"type":"execute","stmt":{"sql":"b"}},{"type":"execute","stmt":{"sql_id":1}})"),
      "OUTCOME_UNKNOWN");
  baton = "null";
  EXPECT_THAT(execute({"BEGIN", "a", "b", "COMMIT"}), HasSubstr("STREAM_EXPIRED"));
}

TEST_F(PipelineTest, ConflictIsBusyAndOneRollbackSucceedsAfterIt) {
  database->commits_end = State::kConflict;
  EXPECT_THAT(execute({"BEGIN", "a", "COMMIT"}), HasSubstr("SQLITE_BUSY"));
  EXPECT_THAT(execute({"ROLLBACK"}), Not(HasSubstr("error")));
  EXPECT_THAT(execute({"ROLLBACK"}), HasSubstr("cannot rollback - no transaction is active"));
}

TEST_F(PipelineTest, LastReleaseCommitsTransactionThatSavepointBegan) {
  execute({"SAVEPOINT s", "a", "RELEASE s", "BEGIN", "SAVEPOINT t", "RELEASE t"});
  send(R"({"type":"close"})");
  EXPECT_THAT(database->asked, ElementsAre("begin SAVEPOINT s", "step a", "commit",
                                           "begin SAVEPOINT t", "step RELEASE t", "rollback"));
  EXPECT_EQ(baton, "null");
}

TEST_F(PipelineTest, LastReleaseThatIsRefusedKeepsAllSavepoints) {
  database->commits_end = State::kOpen;
  execute({"SAVEPOINT s", "SAVEPOINT S", "RELEASE s", "SAVEPOINT t", "RELEASE s"});
  database->commits_end = State::kCommitted;
  execute({"RELEASE [S]", "a"});
  EXPECT_THAT(database->asked,
              ElementsAre("begin SAVEPOINT s", "step SAVEPOINT S", "step RELEASE s",
                          "step SAVEPOINT t", "commit", "commit", "run a"));
}

TEST_F(PipelineTest, DeferralReachesOnlyTheNextTransaction) {
  const std::string pragma = "PRAGMA defer_foreign_keys=1";
  execute({pragma});
  execute({"BEGIN", "a", "b", "COMMIT", "BEGIN", "c", "COMMIT", pragma, "d", "BEGIN", "e"});
  EXPECT_THAT(database->asked,
              ElementsAre("run " + pragma, "begin " + pragma + " a", "step b", "commit", "begin c",
                          "commit", "run " + pragma, "run d", "begin e"));
}

TEST_F(PipelineTest, WholeTransactionInScriptIsOneRequest) {
  script("a; BEGIN; b; c; COMMIT; BEGIN; d");
  EXPECT_THAT(database->asked, ElementsAre("run a;", "atomic b; c;", "begin d"));
}

TEST_F(PipelineTest, FailedWholeTransactionCannotBeCommittedLater) {
  EXPECT_THAT(script("BEGIN; a; bad; COMMIT; b"), HasSubstr("SQLite error: failed"));
  EXPECT_THAT(execute({"c"}), HasSubstr("send ROLLBACK"));
  EXPECT_THAT(execute({"COMMIT"}), HasSubstr("cannot commit"));
  EXPECT_THAT(database->asked, ElementsAre("run BEGIN; a; bad; COMMIT; b"));
}

TEST_F(PipelineTest, BatchWhoseStepsGoOnAfterErrorUsesBranch) {
  send(R"({"type":"batch","batch":{"steps":[{"stmt":{"sql":"BEGIN"}},{"stmt":{"sql":"bad"}},
      {"condition":{"type":"ok","step":1},"stmt":{"sql":"a"}},
      {"condition":{"type":"or","conds":[{"type":"is_autocommit"},{"type":"error","step":1}]},"stmt":{"sql":"COMMIT"}},
      {"condition":{"type":"error","step":2},"stmt":{"sql":"b"}}]}})");
  EXPECT_THAT(database->asked, ElementsAre("begin bad", "commit"));
}

TEST_F(PipelineTest, UserWhoMayNotWriteOnlyReads) {
  script("a; BEGIN; b; COMMIT", {.user = "", .may_write = false});
  EXPECT_THAT(database->asked, ElementsAre("read a;", "read b;"));
}

TEST_F(PipelineTest, StoredTextsAndForeignKeysTravelInBaton) {
  send(R"({"type":"store_sql","sql_id":5,"sql":"a"})");
  execute({"PRAGMA foreign_keys = ON", "BEGIN", "PRAGMA foreign_keys = 0", "COMMIT"});
  EXPECT_EQ(
      state_in(baton.substr(1, baton.size() - 2)).value_or(StreamState()).session.foreign_keys,
      true);
  const std::string use = R"({"type":"execute","stmt":{"sql_id":5}})";
  EXPECT_THAT(send(use + R"(,{"type":"close_sql","sql_id":5},)" + use),
              HasSubstr("no text is stored"));
  EXPECT_THAT(database->asked, ElementsAre("begin PRAGMA foreign_keys = 0", "commit", "run a"));
}

TEST_F(PipelineTest, PragmaForeignKeysInTransactionReachesItsBranch) {
  execute({"BEGIN", "PRAGMA foreign_keys=0", "a", "PRAGMA foreign_keys=1", "COMMIT"});
  EXPECT_THAT(database->asked, ElementsAre("begin PRAGMA foreign_keys=0", "step a",
                                           "step PRAGMA foreign_keys=1", "commit"));
}

TEST_F(PipelineTest, EachRequestAndCallCarriesItsSender) {
  const Client limited{.user = "ann", .sender = {"ann", sqlite::UserLimits::encode({}, 1)}};
  script("a", limited);
  script("b; c", limited);
  script("BEGIN; d; COMMIT; BEGIN; e", limited);
  script("f; COMMIT", limited);
  send(R"({"type":"describe","sql":"g"})", limited);
  EXPECT_THAT(database->asked, ElementsAre("run a", "run b; c", "atomic d;", "begin e", "step f;",
                                           "commit", "run g"));
  EXPECT_THAT(database->senders, ::testing::Each(limited.sender));
}

TEST_F(PipelineTest, RequestThatFailsAsAWholeHasNoStepThatSucceeded) {
  database->request_error = "too many rows";
  EXPECT_THAT(send(R"({"type":"batch","batch":{"steps":[{"stmt":{"sql":"BEGIN"}},
                  {"condition":{"type":"ok","step":0},"stmt":{"sql":"a"}},
                  {"condition":{"type":"ok","step":1},"stmt":{"sql":"COMMIT"}}]}})"),
              HasSubstr(R"("step_results":[null,null,null])"));
  EXPECT_THAT(script("BEGIN; a; COMMIT"), HasSubstr("too many rows"));
  EXPECT_THAT(execute({"ROLLBACK"}), Not(HasSubstr("error")));
}

TEST_F(PipelineTest, MalformedRequestRunsNothing) {
  const std::string first = R"({"type":"execute","stmt":{"sql":"a"}},)";
  const auto with_argument = [](const std::string& value) {
    return R"({"type":"execute","stmt":{"sql":"?","args":[)" + value + "]}}";
  };
  for (const std::string& bad :
       {std::string("{"), std::string("{}"), std::string(R"({"type":"new"})"),
        std::string(R"({"type":"batch"})"), with_argument(R"({"type":"integer","value":1})"),
        with_argument(R"({"type":"integer","value":"9223372036854775808"})"),
        with_argument(R"({"type":"blob","base64":"A"})"), with_argument("1"),
        std::string(
            R"({"type":"batch","batch":{"steps":[{"condition":{"type":"ok","step":0}}]}})")}) {
    EXPECT_THAT(send(first + bad), HasSubstr("PROTO_ERROR")) << bad;
    EXPECT_EQ(status, 400);
  }
  baton = R"("no baton")";
  EXPECT_THAT(execute({"a"}), HasSubstr("BATON_INVALID"));
  EXPECT_THAT(database->asked, IsEmpty());
}

}  // namespace
}  // namespace rqlite::hrana
