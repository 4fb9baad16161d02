#include "tools/shell/session.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "fakes/captured_log.h"
#include "output/string_sink.h"
#include "shell/fake_http_sender.h"

namespace rqlite::shell {
namespace {

using ::testing::ElementsAre;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::StartsWith;

class SessionTest : public ::testing::Test {
 protected:
  // What the shell writes for a line.
  std::string run(std::string_view line) {
    EXPECT_TRUE(session_.run(line));
    session_.script().forget_failure();  // as for a program that waits for each result
    return out_.take();
  }
  // The same if the server responds like this.
  std::string run(std::string_view line, int status, const Bytes& body) {
    sender_.respond(status, body);
    return run(line);
  }

  CapturedLog log_;
  FakeHttpSender sender_;
  NodeClient node_{sender_, {.hosts = {"a:1", "b:2"}}};
  output::StringSink out_;
  output::StringSink errors_;
  Console console_{out_, errors_, false};
  Session session_{node_, console_};
};

TEST_F(SessionTest, ALineIsSentAsItIs) {
  EXPECT_EQ(run(" INSERT INTO t VALUES('\"é') ; ", 200, R"({"results":[{"rows_affected":2}]})"),
            "2 rows affected\n");
  EXPECT_THAT(sender_.take_requests(),
              ElementsAre("POST http://a:1/db/script?session=&bail=&verbatim=&raft_index= "
                          "[\"\",\"INSERT INTO t VALUES('\\\"é') ;\"]"));
  EXPECT_FALSE(session_.has_failed());
}

TEST_F(SessionTest, ArgumentsThatACommandCannotUseAreRefused) {
  for (const char* line : {".ready x", ".leader x", ".reap 1", ".show mode", ".extensions x",
                           "\\x auto", ".schema --indent", ".indices --all", ".dump --data-only",
                           ".help nothing", ".separator , ;"}) {
    EXPECT_THAT(run(line), StartsWith("ERR! ")) << line;
  }
  EXPECT_TRUE(sender_.take_requests().empty());
  EXPECT_THAT(run(".show ; -- all"), HasSubstr("mode: column"));
}

TEST_F(SessionTest, RefusedTransactionSetsTheExitStatus) {
  run("INSERT INTO t VALUES(1)", 503, "no leader");
  EXPECT_EQ(session_.exit_status(), 0) << "as in rqlite";
  run("BEGIN; INSERT INTO t VALUES(1); COMMIT", 413, "too large");
  EXPECT_EQ(session_.exit_status(), 1);
}

TEST_F(SessionTest, SettingsChangeTheRequest) {
  run(".timer on");
  run(".forcewrites on");
  EXPECT_EQ(run("VACUUM", 200, R"({"results":[{"time":0.5}]})"), "0 row affected (0.500000 sec)\n");
  run(".forcewrites off");
  run(".mode insert");
  run("SELECT 1", 200, R"({"results":[{}]})");
  run(".consistency strong");
  run(".blobarray on");
  run(".tables", 200, R"({"results":[{}]})");
  EXPECT_THAT(
      sender_.take_requests(),
      ElementsAre(
          "POST http://a:1/db/execute?verbatim=&raft_index=&timings= [\"VACUUM\"]",
          "POST http://a:1/db/script?session=&bail=&verbatim=&raft_index=&timings=&blob_array= "
          "[\"\",\"SELECT 1\"]",
          "GET http://a:1/db/query?level=strong&q=SELECT%20name%20FROM%20sqlite_master%20"
          "WHERE%20type%20%3D%20%27table%27%20ORDER%20BY%20name&timings=&blob_array= "));
}

TEST_F(SessionTest, DropTableLooksAheadOnce) {
  run("INSERT INTO n SELECT * FROM t", 200, R"({"results":[{"error":"no such table: n"}]})");
  run("BEGIN");
  int peeks = 0;
  session_.run("DROP TABLE t", {}, [&](std::size_t) {
    peeks++;
    return "ALTER TABLE n RENAME TO t";
  });
  EXPECT_EQ(peeks, 1);
}

TEST_F(SessionTest, HistoryOptionsBecomeParameters) {
  sender_.respond(200, R"({"jobs":[]})");
  run(".history --noleader --user 'a &b' --since 1 --until 2 --min-rows 3 --from 4.5;", 200,
      R"({"writes":[]})");
  EXPECT_THAT(
      sender_.take_requests(),
      ElementsAre("GET http://a:1/db/history/jobs?noleader ",
                  "GET "
                  "http://a:1/db/"
                  "history?user=a%20%26b&since=1&until=2&min_rows=3&from=4.5&limit=20&noleader "));
}

TEST_F(SessionTest, MistypedUndoSendsNothing) {
  for (const std::string argument : {"", "7 8", "../load", "''", "7 --tables a", "7 --table",
                                     "7 --table a --table b", "7 --sql"}) {
    EXPECT_TRUE(session_.run(".undo " + argument + " --confirm", {.is_typed = true}));
    EXPECT_THAT(out_.take(), StartsWith("ERR! ")) << argument;
  }
  EXPECT_THAT(sender_.take_requests(), ElementsAre());
}

TEST_F(SessionTest, AlternativeWithoutHistoryGetsNoReadOfThePast) {
  sender_.respond(200, R"({"jobs":[]})");
  EXPECT_EQ(run(".at before 7 --inexact", 200, R"({"results":[{}]})"), "");
  EXPECT_THAT(sender_.last.url, EndsWith("&before=7&inexact"));
  sender_.dead_hosts = {"a:1"};
  for (const char* read : {"SELECT 1", ".tables", ".backup /dev/null", ".dump /dev/null t"}) {
    sender_.respond(404, "");
    session_.run(read, {.is_typed = true});
    EXPECT_THAT(out_.take(), StartsWith("ERR! b:2 does not support history"));
    EXPECT_EQ(sender_.last.url, "http://b:2/db/history/jobs");
  }
}

TEST_F(SessionTest, QueueListsDeadLettersWithEscapes) {
  const Bytes letter = R"({"sequence_number":18446744073709551615,"time":"T","error":"a\n\u001b",)"
                       R"("transaction":true,"may_have_been_stored":true,)"
                       R"("statements":[["b\n\u009b",1.0,null,{"c":"d"}],["e"]]})"
                       "\n";
  EXPECT_EQ(run(".queue failed 1", 200, letter + letter),
            R"(18446744073709551615  T  (transaction)  (may have been stored)
  error: a\n\x1b
  ["b\n\x9b", 1.0, null, {"c": "d"}]
  ["e"]
There are more. .queue failed N lists the first N.
)");
  EXPECT_EQ(sender_.last.url, "http://a:1/db/queue/failed?limit=2");
}

TEST_F(SessionTest, QueueSummarizesTheDeadLettersOfAllNodes) {
  EXPECT_EQ(
      run(".queue", 200,
          R"({"node":"1","last_failures":[{"sequence_number":5,"error":"e\n"}],"other_nodes":{)"
          R"("2":{"dead_letter_summary":[{"error":"e","table":"t","rows":9}],)"
          R"("dead_letters":3,"last_dead_letter":"7"},)"
          R"("3":{"error":"refused"}}})"),
      "node: 1\nlast_failures:\n  5: e\\n\ndead_letter_summary:\n"
      "  node 2: 3 in all, up to 7\n    9 rows of t: e\n  node 3 does not respond: refused\n");
  EXPECT_EQ(run(".queue resend all", 200, R"({"stored":2})"),
            "all nodes: 2 stored, 0 failed, 0 skipped\n");
  EXPECT_EQ(sender_.last.url, "http://a:1/db/queue/failed?all");
  EXPECT_THAT(run(".queue discard --to 7 --node 2", 200, "{}"), HasSubstr("need release 0.8.0"));
  sender_.respond(400, "user is empty");
  EXPECT_EQ(run(".queue discard --to 7 --node a&b", 200, R"({"removed":1})"),
            "node a&b: 1 discarded\n");
  EXPECT_EQ(sender_.last.url, "http://a:1/db/queue/failed?to=7&node=a%26b");
}

TEST_F(SessionTest, QueueAsksNoOtherHost) {
  sender_.dead_hosts = {"a:1"};
  for (const std::string rest : {"", "1", "failed", "resend 1", "discard --to 1"}) {
    EXPECT_THAT(run(".queue " + rest), StartsWith("ERR! no complete response from a:1"));
    EXPECT_THAT(sender_.take_requests(), ElementsAre(HasSubstr("//a:1/")));
  }
}

TEST_F(SessionTest, QueueSendsNothingForWrongArguments) {
  for (const std::string rest :
       {"failed 0", "failed 1 2", "resend", "resend --force", "resend --to", "discard 1 2",
        "discard 1 --to 2", "discard -1", "discard all", "resend all 1", "failed --node",
        "discard 1 --force", "discard 18446744073709551616"}) {
    EXPECT_THAT(run(".queue " + rest), StartsWith("ERR! usage:"));
  }
  EXPECT_THAT(sender_.take_requests(), ElementsAre());
}

TEST_F(SessionTest, QueueExplainsErrors) {
  EXPECT_THAT(run(".queue failed", 404, ""), HasSubstr("404 Not Found"));
  EXPECT_THAT(run(".queue failed", 401, ""), HasSubstr("permissions query and execute"));
  EXPECT_THAT(run(".queue resend 1", 503, "leader not found"), HasSubstr("leader not found"));
  EXPECT_THAT(run(".queue resend 1", 200, R"({"failed":1,"skipped":1})"),
              HasSubstr("--force resends"));
  EXPECT_EQ(run(".queue resend --to 7 --force", 503, R"({"stored":2,"error":"timeout"})"),
            "a:1: 2 stored, 0 failed, 0 skipped\n"
            "ERR! the resend was interrupted, so repeat it: timeout\n");
  EXPECT_EQ(sender_.last.url, "http://a:1/db/queue/failed?to=7&force");
}

TEST_F(SessionTest, ErrorsOfStatements) {
  EXPECT_EQ(run("x", 200, R"({"results":[{"error":"near \"x\": syntax error"}]})"),
            "Error: near \"x\": syntax error\n");
  EXPECT_TRUE(session_.has_failed());
  EXPECT_EQ(run("x", 200, R"({"results":[],"error":"disallowed attach"})"),
            "ERR! disallowed attach\n");
  EXPECT_EQ(run("x", 503, "leader not found\n"),
            "ERR! server responded with 503 Service Unavailable: leader not found\n\n");
  EXPECT_EQ(run("x", 200, R"({"results":[{},{}]})"), "ERR! unexpected results length: 2\n");
  EXPECT_EQ(run("x", 200, "json: unsupported value: +Inf\n"),
            "ERR! unexpected server response: json: unsupported value: +Inf\n");
  EXPECT_EQ(run("\xff"),
            "ERR! the statement is not UTF-8: line 1, column 1: the byte 0xff is not UTF-8\n");
  sender_.respond(401, "");
  sender_.respond(401, "");
  EXPECT_EQ(run("x", 401, ""), "ERR! server responded with 401 Unauthorized: \n");
}

TEST_F(SessionTest, ErrorsOfCommands) {
  EXPECT_EQ(run(".nodes", 401, ""), "ERR! unauthorized\n");
  EXPECT_EQ(run(".schema", 401, ""), "ERR! server responded with 401 Unauthorized: \n");
  EXPECT_EQ(run(".tables", 200, R"({"results":[{"error":"locked"}]})"), "ERR! locked\n");
  EXPECT_EQ(run(".ready", 401, ""), "not ready\n");
  EXPECT_EQ(run(".remove 3", 500, "no leader"),
            "ERR! server responded with: 500 Internal Server Error\n");
  EXPECT_EQ(run(".backup /dev/null", 500, "no leader"),
            "ERR! server responded with: 500 Internal Server Error\n");
  EXPECT_EQ(run(".reap", 500, "busy\n"),
            "ERR! server responded with 500 Internal Server Error: busy\n");
  EXPECT_EQ(run(".sysdump /dev/null", 401, ""), "ERR! EOF\n");
  EXPECT_EQ(run(".leader", 200, R"({"1":{"leader":false}})"), "ERR! no leader found\n");
  EXPECT_EQ(run(".restore /dev/null", 200, "{}"),
            "ERR! unexpected server response: store status not found\n");
}

TEST_F(SessionTest, TheLeaderAndRemovalsAreAskedForById) {
  run(".stepdown 2");
  run(".remove 2");
  EXPECT_THAT(sender_.take_requests(),
              ElementsAre("POST http://a:1/leader?wait=true {\"id\":\"2\"}",
                          "DELETE http://a:1/remove {\"id\":\"2\"}"));
}

TEST_F(SessionTest, ACommandSaysNothingWhenTheHostChanges) {
  sender_.dead_hosts = {"a:1"};
  EXPECT_EQ(run(".ready"), "");
  EXPECT_EQ(run(".ready"), "ready\n");
  sender_.dead_hosts = {"b:2"};
  EXPECT_EQ(run("SELECT 1", 200, R"({"results":[{}]})"), "0 row affected\n");
}

TEST_F(SessionTest, WithoutAHostThereIsAnError) {
  sender_.dead_hosts = {"a:1", "b:2"};
  EXPECT_EQ(run("SELECT 1"), "ERR! no host available to perform the request\n");
  EXPECT_TRUE(session_.has_failed());
}

TEST_F(SessionTest, AnUnknownCommandIsNotSentAsSql) {
  EXPECT_EQ(run(".haeders on"),
            "ERR! unknown command .haeders. Did you mean .headers? .help lists all commands\n");
  EXPECT_EQ(run("\\connect x"), "ERR! unknown command \\connect. .help lists all commands\n");
  EXPECT_THAT(sender_.take_requests(), ElementsAre());
}

TEST_F(SessionTest, CommandsOfOtherShells) {
  run("\\dt");
  run(".schema 'My t'");
  run(".tables o%");
  EXPECT_THAT(sender_.take_requests(),
              ElementsAre(EndsWith("ORDER%20BY%20name "),
                          HasSubstr("AND%20tbl_name%20COLLATE%20NOCASE%20%3D%20%27My%20t%27"),
                          HasSubstr("AND%20name%20LIKE%20%27o%25%27")));
  run("\\x");
  EXPECT_EQ(run(".mode"), "line\n");
  EXPECT_THAT(run("help;"), StartsWith(".at ["));
}

TEST_F(SessionTest, ATransactionWithoutAResponseIsNotSaidToBeRolledBack) {
  run("BEGIN");
  run("DELETE FROM t");
  sender_.dead_hosts = {"a:1", "b:2"};
  EXPECT_EQ(run("COMMIT"), "ERR! no host available to perform the request\n");
}

TEST_F(SessionTest, EachRequestTakesTheLastSessionAlong) {
  run("PRAGMA foreign_keys=OFF", 200, R"({"results":[{}],"session":"-- session 0 0 off"})");
  run("SELECT 1", 200, R"({"results":[{}]})");
  sender_.take_requests();
  run("DELETE FROM t", 200, R"({"results":[{}]})");
  EXPECT_THAT(sender_.take_requests(),
              ElementsAre(EndsWith(R"(["-- session 0 0 off","DELETE FROM t"])")));
}

TEST_F(SessionTest, ErrorsNameFileAndLine) {
  sender_.respond(200, R"({"results":[{}]})");
  sender_.respond(200, R"({"results":[{"error":"no such table: t"}]})");
  session_.run("SELECT\n1; DELETE FROM t", {std::make_shared<const std::string>("up.sql"), 7});
  EXPECT_EQ(out_.take(), "0 row affected\nError: no such table: t\n");
  EXPECT_EQ(errors_.take(), "up.sql, line 8: no such table: t\n");
}

TEST_F(SessionTest, AScriptStopsIfItsForeignKeysMayStillBeOn) {
  sender_.respond(503, "leader not found");
  EXPECT_FALSE(session_.run("PRAGMA foreign_keys=OFF; DROP TABLE parent"));
  EXPECT_THAT(out_.take(), HasSubstr("the script stops here"));
  EXPECT_EQ(sender_.take_requests().size(), 1U);
}

TEST_F(SessionTest, AScriptStopsAfterAWriteWithoutAResult) {
  sender_.respond(503, "leader not found");
  sender_.respond(503, "leader not found");
  EXPECT_TRUE(session_.run("SELECT 1"));
  EXPECT_TRUE(session_.run("INSERT INTO archive SELECT * FROM t"));
  EXPECT_FALSE(session_.run("DELETE FROM t"));
  EXPECT_EQ(sender_.take_requests().size(), 2U);
}

TEST_F(SessionTest, ANodeWithoutSessionsGetsPlainRequests) {
  sender_.respond(404, "");
  EXPECT_EQ(run("DELETE FROM t", 200, R"({"results":[{"rows_affected":1}]})"), "1 row affected\n");
  run("BEGIN; DELETE FROM a; ROLLBACK");
  run("BEGIN; DELETE FROM b; COMMIT", 200, R"({"results":[{}]})");
  EXPECT_THAT(
      sender_.take_requests(),
      ElementsAre(HasSubstr("db/script"), HasSubstr("db/request"),
                  EndsWith(R"(db/execute?transaction=&verbatim=&raft_index= ["DELETE FROM b;"])")));
  EXPECT_FALSE(session_.run("CREATE TEMP TABLE k AS SELECT * FROM t; DROP TABLE t"));
  EXPECT_THAT(out_.take(), HasSubstr("needs to run rqlite++"));
  EXPECT_THAT(sender_.take_requests(), ElementsAre());
}

TEST_F(SessionTest, WithoutSessionsARebuildIsCheckedOnCommittedRows) {
  sender_.respond(404, "");
  for (const char* value : {"1", R"("main")", R"("SELECT 'child'")", R"("child"],["CASCADE")"}) {
    sender_.respond(200, std::string(R"({"results":[{"columns":["a"],"types":[""],"values":[[)") +
                             value + "]]}]}");
  }
  EXPECT_FALSE(
      session_.run("BEGIN; UPDATE child SET a = 1; DROP TABLE parent; ALTER TABLE next RENAME TO "
                   "parent; COMMIT"));
  EXPECT_THAT(out_.take(), HasSubstr("the rows of child"));
  EXPECT_THAT(sender_.take_requests(), testing::Each(testing::Not(HasSubstr("UPDATE"))));
}

TEST_F(SessionTest, QuitCommandsEndSession) {
  for (const char* word : {"exit", ".EXIT", "quit now", ".quit", "exit;", "\\q"}) {
    EXPECT_FALSE(session_.run(word)) << word;
  }
  EXPECT_TRUE(session_.run("")) << "an empty line does nothing";
}

TEST_F(SessionTest, OnATerminalStatus401SaysHowToGiveAUser) {
  Console console(out_, errors_, true);
  Session session(node_, console);
  sender_.respond(401, "");
  session.run(".schema");
  EXPECT_TRUE(out_.take().ends_with("\nGive a user who may do this, with -u or RQLITE_USER.\n"));
}

TEST_F(SessionTest, OnATerminalDataCannotControlIt) {
  Console console(out_, errors_, true);
  Session session(node_, console);
  sender_.respond(200, R"({"results":[{"columns":["c"],"values":[["\u001b[2J"]]}]})");
  session.run(".mode line");
  session.run("SELECT 1");
  EXPECT_EQ(out_.take(), "c = \\x1b[2J\n");
  sender_.respond(500, "\033[2J");
  session.run(".remove 1");
  EXPECT_EQ(out_.take(),
            "\\x1b[2J\n\033[31mERR!\033[0m server responded with: 500 Internal Server Error\n");
}

}  // namespace
}  // namespace rqlite::shell
