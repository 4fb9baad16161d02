#include "storage/execution/query_runner.h"

#include <gtest/gtest.h>

#include <thread>

#include "execution/value_text.h"
#include "fakes/fake_clock.h"
#include "fakes/silent_alarm.h"
#include "fakes/sim_file_system.h"
#include "fakes/sim_vfs.h"
#include "storage/execution/statement_runner.h"
#include "storage/sqlite/files/entry_vfs.h"

namespace rqlite::execution {
namespace {

using namespace std::chrono_literals;

// Collects results as text: "a b: 1|x, 2|y; error: …".
class TextSink final : public QuerySink {
 public:
  // Accepts at most `rows_max` rows, each of which takes `time_of_row`. That time passes between
  // SQLite's steps only if the first row settles the types, as a text does: see FirstRows.
  TextSink(std::uint64_t rows_max, FakeClock& clock, std::chrono::nanoseconds time_of_row)
      : rows_left_(rows_max), clock_(clock), time_of_row_(time_of_row) {}

  void begin(bool may_block) override {
    text = may_block ? "" : "short ";
    statements_ = 0;
  }
  void columns(std::vector<std::string> names, std::vector<std::string> types) override {
    next();
    for (std::size_t i = 0; i < names.size(); i++) {
      text += (i > 0 ? " " : "") + names[i] + (types[i].empty() ? "" : "/" + types[i]);
    }
  }
  bool row(std::span<const sqlite::ValueView> values) override {
    text += rows_++ == 0 ? ": " : ", ";
    for (std::size_t i = 0; i < values.size(); i++)
      text += (i > 0 ? "|" : "") + text_of_value(values[i]).substr(0, 20);
    clock_.advance(time_of_row_);
    return --rows_left_ > 0;
  }
  void done(double) override { open_ = false; }
  void failed(std::string error, sqlite::ErrorCodes /*codes*/) override {
    if (!open_) next();
    text += " error: " + error;
    open_ = false;
  }
  void finished(const Status&, raft::Index) override { FAIL() << "not the runner's business"; }

  std::string text;

 private:
  void next() {
    if (statements_++ > 0) text += "; ";
    open_ = true;
    rows_ = 0;
  }
  std::uint64_t rows_left_;
  FakeClock& clock_;
  const std::chrono::nanoseconds time_of_row_;
  std::uint64_t rows_ = 0;
  std::uint64_t statements_ = 0;
  bool open_ = false;
};

constexpr const char* kEndless =
    "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT max(i) FROM n";

class QueryRunnerTest : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(files_.make_directories("/data").ok());
    auto writer = sqlite::Connection::open_writer("/data/db", entry_vfs_, false);
    ASSERT_TRUE(writer.ok());
    writer_ = std::move(*writer);
    ASSERT_TRUE(writer_
                    ->execute("CREATE TABLE t(a INTEGER PRIMARY KEY, b TEXT);"
                              "INSERT INTO t VALUES(1, 'x'), (2, 'y')")
                    .ok());
    auto reader = sqlite::Connection::open_reader("/data/db", false, vfs_.name(), {}, alarm_);
    ASSERT_TRUE(reader.ok());
    reader_ = std::move(*reader);
  }
  void TearDown() override { cache_.clear(); }

  static Query query_of(const std::vector<std::string>& sql, bool transaction = false) {
    Query query;
    command::RequestBuilder builder(query.request, {.transaction = transaction});
    for (const std::string& each : sql) builder.begin_statement(each);
    return query;
  }

  // The result of run(), after which no transaction may be open.
  std::string run_query(const Query& query, std::uint64_t rows_max = UINT64_MAX) {
    TextSink sink(rows_max, clock_, time_of_row_);
    const Status status = QueryRunner(*reader_, cache_, clock_).run(query, deadline_, sink);
    EXPECT_TRUE(reader_->is_autocommit());
    return status.ok() ? sink.text : "request: " + status.text();
  }
  std::string run(const std::vector<std::string>& sql) { return run_query(query_of(sql)); }

  // The result of a short read, or "long".
  std::string run_short_query(const Query& query) {
    TextSink sink(UINT64_MAX, clock_, time_of_row_);
    Status status;
    const bool was_short =
        QueryRunner(*reader_, cache_, clock_).run_if_short(query, deadline_, sink, status);
    EXPECT_TRUE(reader_->is_autocommit());
    if (!was_short) return "long";
    return status.ok() ? sink.text : "request: " + status.text();
  }
  std::string run_short(const std::vector<std::string>& sql) {
    return run_short_query(query_of(sql));
  }

  SimFileSystem files_;
  SimVfs vfs_{files_};
  SilentAlarm alarm_;
  sqlite::EntryVfs entry_vfs_{vfs_.name()};
  std::unique_ptr<sqlite::Connection> writer_;
  std::unique_ptr<sqlite::Connection> reader_;
  sqlite::StatementCache cache_;
  TimePoint deadline_ = TimePoint::max();
  FakeClock clock_;
  std::chrono::nanoseconds time_of_row_{0};
};

TEST_F(QueryRunnerTest, ReportsColumnsAndRows) {
  EXPECT_EQ(run({"SELECT * FROM t", "SELECT 1.5 AS r WHERE 0", "", "-- nothing"}),
            "a/integer b/text: 1|x, 2|y; r; ");
}

TEST_F(QueryRunnerTest, TypeOfAnExpressionFitsAllItsValues) {
  const auto type_of = [this](const std::string& values) {
    const std::string text = run({"SELECT +column1 AS v FROM (VALUES " + values + ")"});
    return text.substr(0, text.find(':'));
  };
  EXPECT_EQ(type_of("(20), (20.5), (21)"), "v/real");
  EXPECT_EQ(type_of("(NULL), (1), (NULL)"), "v/integer");
  EXPECT_EQ(type_of("(NULL), (1), (0.5)"), "v/real");
  EXPECT_EQ(type_of("(NULL), ('a')"), "v/text");
  EXPECT_EQ(type_of("(NULL), (NULL)"), "v");
  // No type fits these.
  EXPECT_EQ(type_of("(NULL), (1), ('a')"), "v");
  EXPECT_EQ(type_of("(1), (0.5), (x'00')"), "v/integer");
}

TEST_F(QueryRunnerTest, DeclaredTypeStaysWhateverTheValues) {
  ASSERT_TRUE(writer_->execute("CREATE TABLE u(n INTEGER); INSERT INTO u VALUES(1), (1.5)").ok());
  EXPECT_TRUE(run({"SELECT n, +n AS e FROM u"}).starts_with("n/integer e/real: 1|1, "));
}

TEST_F(QueryRunnerTest, RowsBeyondThoseThatGiveTheTypesFollowInOrder) {
  std::string expected = "v/integer: 1";
  for (int i = 2; i <= 10'000; i++) expected += ", " + std::to_string(i);
  EXPECT_EQ(run({"WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 10000) "
                 "SELECT i + 0 AS v FROM n"}),
            expected);
}

TEST_F(QueryRunnerTest, ErrorFollowsTheRowsThatWereHeldBack) {
  EXPECT_EQ(run({"SELECT iif(a = 1, 7, json(b)) AS v FROM t"}),
            "v/integer: 7 error: malformed JSON");
}

TEST_F(QueryRunnerTest, LimitedUserDoesNotGetTheCachedStatementOfAnother) {
  const Bytes limits = sqlite::UserLimits::encode({});
  Query limited;
  {
    command::RequestBuilder builder(limited.request, {});
    builder.set_user({"agent", limits});
    builder.begin_statement("SELECT b FROM t");
  }
  constexpr const char* kDenied =
      R"( error: not authorized: the user lacks the right "read" on "t")";
  EXPECT_EQ(run({"SELECT b FROM t"}), "b/text: x, y");
  EXPECT_EQ(run_query(limited), kDenied);
  EXPECT_EQ(run({"SELECT b FROM t"}), "b/text: x, y");
}

TEST_F(QueryRunnerTest, StatementThatAnotherSchemaCompilesAgainIsCheckedAgain) {
  const Bytes limits = sqlite::UserLimits::encode({});
  Query limited;
  {
    command::RequestBuilder builder(limited.request, {});
    builder.set_user({"agent", limits});
    builder.begin_statement("SELECT count(*) AS n FROM json_each");
  }
  EXPECT_EQ(run_query(limited), "n/integer: 0");
  ASSERT_TRUE(writer_->execute("CREATE TABLE json_each(a)").ok());
  ASSERT_TRUE(reader_->refresh_schema().ok());
  reader_->set_foreign_keys(true);  // which makes SQLite compile all statements again
  EXPECT_EQ(run_query(limited),
            R"( error: not authorized: the user lacks the right "read" on "json_each")");
}

TEST_F(QueryRunnerTest, ErrorDoesNotStopLaterStatements) {
  for (const bool transaction : {false, true}) {
    EXPECT_EQ(run_query(query_of({"SELECT * FROM nowhere", "SELECT ?", "DELETE FROM t",
                                  "SELECT count(*) AS n FROM t"},
                                 transaction)),
              " error: no such table: nowhere;  error: not enough args to execute query: want 1 "
              "got 0;  error: attempt to change database via query operation; n/integer: 2");
  }
}

TEST_F(QueryRunnerTest, CountsWhatItRan) {
  TextSink sink(UINT64_MAX, clock_, time_of_row_);
  QueryRunner runner(*reader_, cache_, clock_);
  const Query query = query_of({"SELECT 1", "SELECT * FROM nowhere", ""}, true);
  // Also the second time.
  for (int i = 0; i < 2; i++) {
    ASSERT_TRUE(runner.run(query, deadline_, sink).ok());
    EXPECT_EQ(runner.counts().queries, 2u);
    EXPECT_EQ(runner.counts().query_errors, 1u);
    EXPECT_EQ(runner.counts().query_transactions, 1u);
    EXPECT_EQ(runner.counts().requests, 0u);
  }
}

TEST_F(QueryRunnerTest, OnlyTheLastStatementOfATextRuns) {
  EXPECT_EQ(run({"SELECT 1; SELECT 2 AS b", "SELECT * FROM nowhere; SELECT 2", "SELECT 1;;"}),
            "b/integer: 2;  error: no such table: nowhere; ");
}

TEST_F(QueryRunnerTest, ATransactionEndsWithItsQuery) {
  EXPECT_EQ(run({"BEGIN", "SELECT count(*) AS n FROM t"}), "; n/integer: 2");
  EXPECT_EQ(run({"SAVEPOINT s", "SELECT count(*) AS n FROM t", "RELEASE s"}), "; n/integer: 2; ");
  EXPECT_EQ(run_query(query_of({"COMMIT", "BEGIN"}, true)), std::string("request: ") + kLeftOpen);
}

TEST_F(QueryRunnerTest, UnfinishedTransactionIsAnError) {
  const std::string left_open = std::string("request: ") + kLeftOpen;
  for (const char* sql : {"BEGIN", "SAVEPOINT s"}) {
    EXPECT_EQ(run({sql}), left_open);
    EXPECT_EQ(run({"SELECT a FROM t", sql}), left_open);
    (void)run_short({sql});  // the first time the statement is not cached
    EXPECT_EQ(run_short({sql}), left_open);
  }
}

TEST_F(QueryRunnerTest, SinkCanStopRows) {
  for (const bool transaction : {false, true}) {
    EXPECT_EQ(run_query(query_of({"SELECT a FROM t", "SELECT 7"}, transaction), 1), "a/integer: 1");
    // The interrupted statement holds no old view of the database.
    ASSERT_TRUE(writer_->execute("DELETE FROM t WHERE a = 1").ok());
    EXPECT_EQ(run({"SELECT a FROM t"}), "a/integer: 2");
    ASSERT_TRUE(writer_->execute("INSERT INTO t VALUES(1, 'x')").ok());
  }
}

TEST_F(QueryRunnerTest, ExpiredDeadlinePreventsExecution) {
  deadline_ = clock_.now();
  EXPECT_EQ(run({"SELECT 1"}), "request: context deadline exceeded");
  EXPECT_EQ(run_short({"SELECT 1"}), "request: context deadline exceeded");
}

TEST_F(QueryRunnerTest, DeadlineInterruptsStatement) {
  const std::string numbers =
      "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) "
      "SELECT CAST(i AS TEXT) AS i FROM n WHERE n.i < 3 OR n.i % 10000 = 0";
  time_of_row_ = 4s;
  deadline_ = clock_.now() + 10s;
  EXPECT_EQ(run({numbers, "SELECT 1"}),
            "i/text: 1, 2, 10000 error: query timeout;  error: query timeout");
  deadline_ = clock_.now() + 10s;
  EXPECT_EQ(run_query(query_of({numbers}, true)),
            "request: sql: transaction has already been committed or rolled back");
  // The limit is for the request, not for each statement.
  deadline_ = clock_.now() + 7s;
  EXPECT_EQ(run({"SELECT 1 AS a", "SELECT 2 AS b", "SELECT 3 AS c"}),
            "a/integer: 1; b/integer: 2;  error: query timeout");
}

TEST_F(QueryRunnerTest, StopInterruptsStatement) {
  reader_->end("store not open");
  EXPECT_EQ(run({kEndless, "SELECT 1"}), "request: store not open");
  EXPECT_EQ(run_query(query_of({kEndless}, true)), "request: store not open");
  reader_->allow();
  EXPECT_EQ(run({"SELECT a FROM t"}), "a/integer: 1, 2");
}

// Short reads.

TEST_F(QueryRunnerTest, ShortReadIsReportedAsShort) {
  EXPECT_EQ(run_short({"SELECT a FROM t", "SELECT b FROM t"}),
            "short a/integer: 1, 2; b/text: x, y");
  EXPECT_EQ(run_short_query(query_of({"SELECT a FROM t"}, true)), "short a/integer: 1, 2");
}

TEST_F(QueryRunnerTest, ManyStepsAreNotShort) {
  for (const bool transaction : {false, true}) {
    EXPECT_EQ(run_short_query(query_of({"SELECT a FROM t", kEndless}, transaction)), "long");
  }
}

TEST_F(QueryRunnerTest, MuchTimeIsNotShort) {
  // It has finished by then, but is not tried as a short read next time.
  time_of_row_ = 1ms;
  EXPECT_EQ(run_short({"SELECT 1 AS a"}), "short a/integer: 1");
  EXPECT_EQ(run_short({"SELECT 1 AS a"}), "long");
  time_of_row_ = 0ms;
  EXPECT_EQ(run_short({"SELECT 1 AS a"}), "long");
  // The runner stops it between steps.
  time_of_row_ = 3ms;
  EXPECT_EQ(run_short({"WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 200) "
                       "SELECT CAST(i AS TEXT) FROM n WHERE i = 1"}),
            "long");
}

TEST_F(QueryRunnerTest, ManyBytesAreNotShort) {
  EXPECT_EQ(run_short({"SELECT hex(zeroblob(10000)) FROM t"}), "long");
  EXPECT_EQ(run_short({"SELECT hex(zeroblob(8000)) AS h FROM t WHERE a = 1"}),
            "short h/text: 00000000000000000000");
  // The limit is for all statements of a request together.
  EXPECT_EQ(run_short({"SELECT hex(zeroblob(8000))", "SELECT hex(zeroblob(8000)), 1",
                       "SELECT hex(zeroblob(8000)), 2"}),
            "long");
}

// The limits of a short read must not affect its values. SQLite's own limit on the size of values
// would: substr() counts backwards from it.
TEST_F(QueryRunnerTest, AShortReadHasTheValuesOfALongOne) {
  for (const char* sql :
       {"SELECT length(zeroblob(300000)) AS n", "SELECT substr('abc', -300000) AS s",
        "SELECT printf('%300000d', 1) IS NULL AS p"}) {
    EXPECT_EQ(run_short({sql}), "short " + run({sql})) << sql;
  }
}

TEST_F(QueryRunnerTest, ManyStatementsAreNotShort) {
  EXPECT_EQ(run_short(std::vector<std::string>(10, "SELECT 1 WHERE 0")).substr(0, 6), "short ");
  EXPECT_EQ(run_short(std::vector<std::string>(100, "SELECT 1 WHERE 0")), "long");
}

TEST_F(QueryRunnerTest, SeveralStatementsInATextAreNotShort) {
  EXPECT_EQ(run_short({"SELECT 1; SELECT 2"}), "long");
}

TEST_F(QueryRunnerTest, LongTextsAreNotShort) {
  EXPECT_EQ(run_short({"SELECT 1 /*" + std::string(20'000, 'x') + "*/"}), "long");
}

TEST_F(QueryRunnerTest, FailingStatementsFinishAsAShortRead) {
  EXPECT_EQ(run_short({"SELECT * FROM nowhere", "DELETE FROM t"}),
            "short  error: no such table: nowhere;  error: attempt to change database via query "
            "operation");
}

TEST_F(QueryRunnerTest, LongStatementIsNotTriedAsShortForAWhile) {
  const std::string sql =
      "SELECT hex(zeroblob(CASE a WHEN 1 THEN 40000 ELSE 1 END)) AS h FROM t "
      "WHERE a = :a";
  auto of = [&](std::int64_t a) {
    Query query;
    command::RequestBuilder builder(query.request, {});
    builder.begin_statement(sql);
    builder.add_value(sqlite::ValueView::of_integer(a));
    return query;
  };
  EXPECT_EQ(run_short_query(of(1)), "long");
  int tries = 0;
  while (run_short_query(of(2)) == "long") tries++;
  EXPECT_GT(tries, 10);
  // The longer it stays long, the more rarely it is tried.
  EXPECT_EQ(run_short_query(of(1)), "long");
  for (int i = 0; i < tries; i++) EXPECT_EQ(run_short_query(of(1)), "long");
  EXPECT_EQ(run_short_query(of(1)), "long");
  int more = 0;
  while (run_short_query(of(2)) == "long") more++;
  EXPECT_GT(more, tries);
}

TEST_F(QueryRunnerTest, AShortReadDoesNotLoadALargeValue) {
  ASSERT_TRUE(writer_->execute("INSERT INTO t VALUES(3, hex(zeroblob(1000000)))").ok());
  // Their results are small. Without memory, printf() would return NULL.
  for (const std::string sql : {"SELECT substr(b, 1, 1) FROM t WHERE a = 3",
                                "SELECT length(printf('%.*c', 2000000, 'x'))"}) {
    EXPECT_EQ(run_short({sql}), "long") << sql;
    EXPECT_EQ(run({sql}).find("error"), std::string::npos) << sql;
  }
  EXPECT_EQ(run_short({"SELECT zeroblob(2000000)"}), "long");
  EXPECT_EQ(run_short({"SELECT 1 AS one"}), "short one/integer: 1");
}

TEST_F(QueryRunnerTest, ASmallReadTakesNeitherMuchTimeNorMuchMemory) {
  const auto is_small = [this](const std::string& sql, Nanos time_of_row = 0s) {
    TextSink sink(UINT64_MAX, clock_, time_of_row);
    Status status;
    return QueryRunner(*reader_, cache_, clock_)
        .run_if_small(query_of({sql}), deadline_, sink, status);
  };
  const std::string rows = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT ";
  EXPECT_TRUE(is_small(rows + "500) SELECT CAST(i AS TEXT) FROM n"));
  EXPECT_FALSE(is_small(rows + "500) SELECT CAST(i AS TEXT) FROM n", 1ms));
  EXPECT_FALSE(is_small(rows + "100000) SELECT i FROM n"));
  EXPECT_FALSE(is_small("SELECT length(randomblob(2000000))"));
}

TEST_F(QueryRunnerTest, AReadHoldsMemoryForItsLargestValue) {
  MemoryBudget budget(10'000'000);
  MemoryBudget::Share memory(budget);
  TextSink sink(UINT64_MAX, clock_, 0s);
  const Query query = query_of({"SELECT length(randomblob(3000000)) AS n"});
  EXPECT_TRUE(QueryRunner(*reader_, cache_, clock_).run(query, deadline_, sink, &memory).ok());
  EXPECT_EQ(sink.text, "n/integer: 3000000");
  EXPECT_EQ(budget.report().bytes / 1000, 3000u);
}

TEST_F(QueryRunnerTest, AReadThatWaitsForMemoryEndsWithItsConnection) {
  MemoryBudget budget(10'000'000);
  MemoryBudget::Share others(budget);
  ASSERT_TRUE(others.wait_to_hold(9'000'000, [] { return true; }));
  std::thread ends([&] {
    while (budget.report().waits == 0) std::this_thread::yield();
    reader_->end("it was ended");
  });
  MemoryBudget::Share memory(budget);
  TextSink sink(UINT64_MAX, clock_, 0s);
  const Query query = query_of({"SELECT zeroblob(3000000)"});
  EXPECT_EQ(QueryRunner(*reader_, cache_, clock_).run(query, deadline_, sink, &memory).text(),
            "it was ended");
  ends.join();
  EXPECT_EQ(budget.report().bytes, 9'000'000u);
}

}  // namespace
}  // namespace rqlite::execution
