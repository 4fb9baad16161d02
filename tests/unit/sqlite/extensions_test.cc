#include "storage/sqlite/extensions.h"

#include <gtest/gtest.h>

#include <fstream>
#include <memory>
#include <string>

#include "fakes/temporary_folder.h"
#include "storage/sqlite/connection.h"
#include "storage/sqlite/files/file_check.h"

namespace rqlite::sqlite {
namespace {

// Returns the rows of the last statement of `sql`, with "|" between values and "," between rows, or
// "error: " and the message.
std::string run_on(Connection& connection, std::string_view sql) {
  std::string rows;
  while (!sql.empty()) {
    Error error;
    rows.clear();
    Statement statement = connection.prepare(sql, false, error);
    while (error.ok() && statement.step(error) == Statement::Step::kRow) {
      rows += rows.empty() ? "" : ",";
      for (int i = 0; i < statement.column_count(); i++) {
        const ValueView value = statement.column(i);
        rows += i == 0 ? "" : "|";
        rows += value.type == ValueType::kInteger ? std::to_string(value.integer)
                                                  : std::string(value.bytes);
      }
    }
    if (!error.ok()) return "error: " + error.text;
  }
  return rows;
}

// A database whose connections load the test's extension.
class ExtensionsTest : public ::testing::Test {
 protected:
  void SetUp() override {
    auto writer = Connection::open_writer(path(), vfs_, false, {TEST_EXTENSION});
    ASSERT_TRUE(writer.ok()) << writer.error().text();
    writer_ = std::move(*writer);
  }

  [[nodiscard]] std::string path() const { return folder_ + "/db"; }
  std::string write(std::string_view sql) { return run_on(*writer_, sql); }

  const TemporaryFolder temporary_{"extensions"};
  const std::string folder_ = temporary_.path();
  EntryVfs vfs_;
  std::unique_ptr<Connection> writer_;
};

TEST_F(ExtensionsTest, FunctionsWorkForWriting) {
  EXPECT_EQ(write("CREATE TABLE t(x COLLATE backwards, y AS (rot13(x)));"
                  "CREATE INDEX i ON t(rot13(x));"
                  "INSERT INTO t VALUES('ab'), ('za');"
                  "SELECT * FROM t ORDER BY x"),
            "za|mn,ab|no");
}

TEST_F(ExtensionsTest, RandomBytesAreNewInEachCallAndFollowFromTheSeed) {
  EXPECT_EQ(write("SELECT token() = token()"), "1") << "below level 6";
  writer_->give_extensions_new_bytes(true);
  EXPECT_EQ(write("SELECT token() = token()"), "0");
  writer_->seed(7);
  const std::string tokens = write("SELECT hex(token()), hex(token())");
  writer_->seed(7);
  EXPECT_EQ(write("SELECT hex(randomblob(16)), hex(randomblob(16))"), tokens);
}

TEST_F(ExtensionsTest, FunctionsWorkForReading) {
  EXPECT_EQ(write("CREATE TABLE t(x); INSERT INTO t VALUES('uryyb')"), "");
  auto reader = Connection::open_reader(path(), false, nullptr, {TEST_EXTENSION});
  ASSERT_TRUE(reader.ok()) << reader.error().text();
  EXPECT_EQ(run_on(**reader, "SELECT rot13(x) FROM t"), "hello");
}

TEST_F(ExtensionsTest, SqlItselfLoadsNothing) {
  const std::string load = std::string("SELECT load_extension('") + TEST_EXTENSION + "')";
  EXPECT_EQ(write(load), "error: not authorized");
  auto reader = Connection::open_reader(path(), false, nullptr, {TEST_EXTENSION});
  ASSERT_TRUE(reader.ok());
  EXPECT_EQ(run_on(**reader, load), "error: not authorized");
}

TEST_F(ExtensionsTest, CannotReplaceWhatReplicasAgreeOn) {
  writer_->seed(7);
  const std::string first = write("SELECT random()");
  EXPECT_NE(first, "4");
  writer_->seed(7);
  EXPECT_EQ(write("SELECT random()"), first);
}

TEST_F(ExtensionsTest, AFunctionThatRunsSqlCannotEndATransactionOfOthers) {
  EXPECT_EQ(write("CREATE TABLE t(x); BEGIN; SAVEPOINT request; INSERT INTO t VALUES(1)"), "");
  for (const char* sql :
       {"COMMIT", "ROLLBACK", "BEGIN", "RELEASE request", "rollback to Request"}) {
    EXPECT_EQ(write(std::string("SELECT run_sql('") + sql + "')"), "not authorized") << sql;
  }
  EXPECT_EQ(write("SELECT run_sql('INSERT INTO t VALUES(2)')"), "ok");
  EXPECT_EQ(write("SELECT run_sql('SAVEPOINT mine; INSERT INTO t VALUES(3); RELEASE mine')"), "ok");
  EXPECT_EQ(write("SELECT run_sql('PRAGMA journal_mode=DELETE')"), "not authorized");
  EXPECT_EQ(write("SELECT run_sql('ATTACH ''x'' AS x')"), "not authorized");
  EXPECT_EQ(write("ROLLBACK; SELECT count(*) FROM t"), "0");
}

TEST_F(ExtensionsTest, TransactionControlStillRunsAfterSqliteReprepares) {
  Error error;
  std::vector<Statement> control;
  for (std::string_view sql : {"BEGIN", "SAVEPOINT request", "RELEASE request", "COMMIT"}) {
    control.push_back(writer_->prepare(sql, true, error));
    ASSERT_TRUE(error.ok()) << error.text;
  }
  // This invalidates all prepared statements.
  EXPECT_EQ(write("CREATE TABLE t(x); CREATE INDEX i ON t(x); DROP INDEX i; ANALYZE"), "");
  for (Statement& statement : control) {
    EXPECT_EQ(statement.step(error), Statement::Step::kDone) << error.text;
  }
}

TEST_F(ExtensionsTest, VacuumStillHasItsOwnTransaction) {
  EXPECT_EQ(write("CREATE TABLE t(x COLLATE backwards UNIQUE); INSERT INTO t VALUES('a')"), "");
  writer_->authorizer().rules().allows_vacuum = true;
  EXPECT_EQ(write("VACUUM"), "");
  EXPECT_EQ(write("SELECT x FROM t"), "a");
}

TEST_F(ExtensionsTest, FullTextSearchStillHasItsOwnSavepoints) {
  EXPECT_EQ(write("CREATE VIRTUAL TABLE f USING fts4(x); INSERT INTO f VALUES('a b');"
                  "INSERT INTO f(f) VALUES('optimize'); SELECT x FROM f WHERE f MATCH 'b'"),
            "a b");
}

TEST_F(ExtensionsTest, ConnectionsCloseWhateverStatementsAnExtensionKeeps) {
  EXPECT_EQ(write("SELECT doubled(21)"), "42");
  writer_.reset();
  auto writer = Connection::open_writer(path(), vfs_, false, {TEST_EXTENSION});
  ASSERT_TRUE(writer.ok());
  writer_ = std::move(*writer);
  EXPECT_EQ(write("CREATE TABLE t(x); INSERT INTO t VALUES(doubled(4)); SELECT x FROM t"), "8");
  write("SELECT forgotten()");
  writer_.reset();
}

TEST_F(ExtensionsTest, FileThatNeedsExtensionsPassesTheCheckWithThem) {
  EXPECT_EQ(write("CREATE TABLE t(x COLLATE backwards, y AS (rot13(x)) NOT NULL);"
                  "CREATE INDEX i ON t(rot13(x)); INSERT INTO t(x) VALUES('ab')"),
            "");
  writer_->authorizer().rules().allows_vacuum = true;
  EXPECT_EQ(write("VACUUM INTO '" + folder_ + "/copy'"), "");
  const auto check = [this](const Extensions& extensions) {
    return check_file(posix_file_system(), folder_ + "/copy", CheckDepth::kIndexes, nullptr,
                      extensions);
  };
  EXPECT_EQ(check({TEST_EXTENSION}).text(), "");
  EXPECT_EQ(check({}).code(), Code::kInvalid);
  EXPECT_EQ(check({folder_ + "/none.so"}).code(), Code::kFailed);
}

TEST_F(ExtensionsTest, UnloadableExtensionFailsConnection) {
  std::ofstream(folder_ + "/broken.so") << "not a library";
  for (const char* name : {"/broken.so", "/missing.so"}) {
    const auto failed =
        Connection::open_writer(path(), vfs_, false, {TEST_EXTENSION, folder_ + name});
    ASSERT_FALSE(failed.ok());
    EXPECT_EQ(failed.error().code(), Code::kFailed);
    EXPECT_TRUE(failed.error().text().starts_with("open " + path() + ": extension " + folder_ +
                                                  name + " does not load: " + folder_ + name))
        << failed.error().text();
  }
}

TEST(NamesOfExtensionsTest, AreWithoutTheirFolder) {
  EXPECT_EQ(names_of({"/a/b.so", "c.so"}), (std::vector<std::string>{"b.so", "c.so"}));
}

}  // namespace
}  // namespace rqlite::sqlite
