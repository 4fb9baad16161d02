#include "tools/shell/script_runner.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <initializer_list>
#include <string>
#include <utility>
#include <vector>

#include "fakes/captured_log.h"
#include "shell/fake_http_sender.h"

namespace rqlite::shell {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::StartsWith;

// The node does not run the statements, so they are as short as their kind allows.
class ScriptRunnerTest : public ::testing::Test, private ScriptRunner::Listener {
 protected:
  using Lines = std::initializer_list<const char*>;

  static constexpr const char* kDone = R"({"rows_affected":1})";
  // A violated constraint, which sqlite3 would report too.
  static constexpr const char* kFails =
      R"({"error":"failed","error_v2":{"sqlite":{"extended_code":19}}})";
  static constexpr const char* kIsOpen = R"(,"transaction":"t1")";

  // Each of these is one line, numbered from 1.
  void script(Lines lines) {
    for (const char* sql : lines) add(sql, ++line_, /*is_typed=*/false);
  }
  void type(Lines lines) {
    for (const char* sql : lines) {
      add(sql, ++line_, /*is_typed=*/true);
      runner_.catch_up();
    }
  }
  void script_on_one_line(Lines statements) {
    line_++;
    for (const char* sql : statements) add(sql, line_, /*is_typed=*/false);
  }

  // The next response. `more`: its other fields.
  void respond(Lines results, const char* more = "") {
    sender_.respond(200, fmt::format(R"({{"results":[{}]{}}})", fmt::join(results, ","), more));
  }
  // The client checks that the node knows sessions, and then begins.
  void respond_to_begin() { respond({}, kIsOpen); }
  void lose_responses(bool loses) { sender_.dead_hosts.assign(loses ? 1 : 0, "node"); }

  // "path body" of the requests since the last call. A script's body begins with the session.
  std::vector<std::string> requests() {
    std::vector<std::string> all = sender_.take_requests();
    for (std::string& each : all) {
      const std::size_t query = each.find('?');
      each.erase(query, each.find(' ', query) - query);
      each.erase(0, std::string_view("POST http://node/db/").size());
    }
    return all;
  }
  // "line: text" for what the listener has got since the last call. Line 0 is no place.
  std::vector<std::string> shown() { return std::exchange(shown_, {}); }

  CapturedLog log_;
  FakeHttpSender sender_;
  NodeClient node_{sender_, {.hosts = {"node"}}};
  Settings settings_;
  ScriptRunner runner_{node_, settings_, *this};

 private:
  void add(const char* sql, std::uint64_t line, bool is_typed) {
    runner_.add(sql, {.line = line, .is_typed = is_typed, .group = line}, [] { return ""; });
  }
  void show(const Place& place, std::string_view text) {
    shown_.push_back(fmt::format("{}: {}", place.line, text));
  }
  void on_result(const output::SqlResult& result, const Place& place) override {
    show(place, result.error.empty() ? "ok" : result.error);
  }
  void on_error(const Status& error, const Place& place) override { show(place, error.text()); }
  void on_rest_of_line_skipped(const Place& place) override { show(place, "rest skipped"); }

  std::uint64_t line_ = 0;
  std::vector<std::string> shown_;
};

// Units.

TEST_F(ScriptRunnerTest, StatementOutsideATransactionIsOneRequest) {
  respond({kDone});
  respond({kDone});
  script({"DELETE FROM a", "DELETE FROM b"});
  EXPECT_THAT(requests(),
              ElementsAre(R"(script ["","DELETE FROM a"])", R"(script ["","DELETE FROM b"])"));
  EXPECT_THAT(shown(), ElementsAre("1: ok", "2: ok"));
}

TEST_F(ScriptRunnerTest, WholeTransactionIsOneRequest) {
  script({"BEGIN", "DELETE FROM a", "DELETE FROM b"});
  runner_.catch_up();
  EXPECT_THAT(requests(), IsEmpty());
  respond({kDone, kDone, kDone, kDone});
  script({"COMMIT"});
  EXPECT_THAT(requests(),
              ElementsAre(R"(script ["","BEGIN","DELETE FROM a","DELETE FROM b","COMMIT"])"));
  EXPECT_THAT(shown(), ElementsAre("2: ok", "3: ok"));
}

TEST_F(ScriptRunnerTest, TransactionWithoutCommitIsNotSent) {
  script({"BEGIN", "DELETE FROM a"});
  runner_.end();
  EXPECT_THAT(requests(), IsEmpty());
  EXPECT_THAT(shown(), ElementsAre(StartsWith("1: the transaction has no COMMIT")));
}

TEST_F(ScriptRunnerTest, UnitsShareARequestWhileTheSessionIsLarge) {
  const std::string session(5000, 's');
  respond({kDone}, fmt::format(R"(,"session":"{}")", session).c_str());
  script({"CREATE TEMP TABLE t(a)"});
  requests();
  respond({kDone, kDone});
  script({"DELETE FROM a", "DELETE FROM b"});
  runner_.end();
  EXPECT_THAT(requests(), ElementsAre(fmt::format(
                              R"(script ["{}","DELETE FROM a","DELETE FROM b"])", session)));
}

// Errors.

TEST_F(ScriptRunnerTest, ScriptGoesOnAfterAnErrorOutsideATransaction) {
  respond({kFails});
  respond({kDone});
  script({"DELETE FROM a", "DELETE FROM b"});
  EXPECT_THAT(shown(), ElementsAre("1: failed", "2: ok"));
}

TEST_F(ScriptRunnerTest, ErrorSkipsTheRestOfItsLine) {
  respond({kFails});
  respond({kDone});
  script_on_one_line({"DELETE FROM a", "DELETE FROM b", "DELETE FROM c"});
  script({"DELETE FROM d"});
  EXPECT_THAT(requests(), ElementsAre(HasSubstr("FROM a"), HasSubstr("FROM d")));
  EXPECT_THAT(shown(), ElementsAre("1: failed", "1: rest skipped", "2: ok"));
}

TEST_F(ScriptRunnerTest, ErrorInAScriptUndoesItsUnitAndNoChangeFollows) {
  respond({kDone, kFails});
  script({"BEGIN", "DELETE FROM a", "DELETE FROM b", "COMMIT", "DELETE FROM c"});
  EXPECT_THAT(sender_.last.url, HasSubstr("&bail="));  // so that the node skips the rest
  EXPECT_THAT(requests(), ElementsAre(HasSubstr("COMMIT")));
  EXPECT_THAT(shown(), ElementsAre("2: failed", "0: the transaction was rolled back",
                                   StartsWith("2: the script stops here")));
}

TEST_F(ScriptRunnerTest, ErrorInAScriptRollsBackTheServersTransactionAndSkipsItsRest) {
  respond_to_begin();
  respond({kDone}, kIsOpen);
  script({"BEGIN", "SELECT 2"});
  runner_.catch_up();
  requests();

  respond({kFails}, kIsOpen);
  respond({});
  script({"DELETE FROM a", "SELECT 3", "COMMIT"});
  EXPECT_THAT(requests(),
              ElementsAre(R"(transaction/t1 ["DELETE FROM a"])", "transaction/t1/rollback []"));
  EXPECT_THAT(shown(), ElementsAre("2: ok", "3: failed", "0: the transaction was rolled back"));
  EXPECT_FALSE(runner_.is_in_transaction());
}

TEST_F(ScriptRunnerTest, PersonsTransactionGoesOnAfterAnError) {
  respond_to_begin();
  respond({kFails}, kIsOpen);
  respond({kDone}, kIsOpen);
  respond({});
  type({"BEGIN", "DELETE FROM a", "DELETE FROM b", "COMMIT"});
  EXPECT_THAT(requests(),
              ElementsAre(R"(transaction [""])", R"(transaction/t1 ["DELETE FROM a"])",
                          R"(transaction/t1 ["DELETE FROM b"])", "transaction/t1/commit []"));
  EXPECT_THAT(shown(), ElementsAre("2: failed", "3: ok"));
}

// Outcomes in doubt.

TEST_F(ScriptRunnerTest, WriteInDoubtStopsAScriptBeforeItsNextChange) {
  lose_responses(true);
  script({"DELETE FROM a"});
  lose_responses(false);
  respond({kDone});
  script({"SELECT 2", "DELETE FROM b", "SELECT 3"});
  EXPECT_THAT(requests(), ElementsAre(HasSubstr("FROM a"), HasSubstr("SELECT 2")));
  EXPECT_THAT(shown(), Contains(StartsWith("1: the script stops here")));
  EXPECT_TRUE(runner_.is_stopped());
}

TEST_F(ScriptRunnerTest, PersonGoesOnAfterAWriteInDoubt) {
  lose_responses(true);
  type({"DELETE FROM a"});
  lose_responses(false);
  respond({kDone});
  type({"DELETE FROM b"});
  EXPECT_THAT(shown(), ElementsAre(StartsWith("1: no host available"), "2: ok"));
}

TEST_F(ScriptRunnerTest, CommitInDoubtStopsAScriptAndIsNotCalledARollback) {
  respond_to_begin();
  respond({kDone}, kIsOpen);
  script({"BEGIN", "DELETE FROM a RETURNING 1"});
  runner_.catch_up();
  lose_responses(true);
  script({"COMMIT"});
  EXPECT_THAT(shown(), ElementsAre("2: ok", StartsWith("3: no host available"),
                                   StartsWith("3: the script stops here")));
  EXPECT_TRUE(runner_.is_stopped());
}

TEST_F(ScriptRunnerTest, HeldUnitsGoTogetherAndStopTheScriptIfInDoubt) {
  respond({}, R"(,"error":"the session is too large","undone":true)");
  script({"CREATE TEMP TABLE t AS SELECT * FROM a", "DELETE FROM a"});
  requests();
  lose_responses(true);
  runner_.run_rest();
  EXPECT_THAT(sender_.last.url, HasSubstr("&atomic="));
  EXPECT_THAT(
      requests(),
      ElementsAre(R"(script ["","CREATE TEMP TABLE t AS SELECT * FROM a","DELETE FROM a"])"));
  EXPECT_THAT(shown(), Contains(HasSubstr("either all or none of them are stored")));
  EXPECT_TRUE(runner_.is_stopped());
}

}  // namespace
}  // namespace rqlite::shell
