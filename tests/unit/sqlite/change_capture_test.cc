#include "storage/sqlite/changes/change_capture.h"

#include <gtest/gtest.h>

#include <string>

#include "fakes/sim_file_system.h"
#include "fakes/temporary_folder.h"
#include "storage/sqlite/connection.h"
#include "storage/sqlite/files/entry_vfs.h"

namespace rqlite::sqlite {
namespace {

class ChangeCaptureTest : public ::testing::Test {
 protected:
  void observe(ChangeCapture::Options options = {}) {
    capture_.emplace(std::move(options));
    connection_->set_capture(&*capture_);
  }
  // The changes of all of `sql`, whose errors are ignored.
  std::string changes_of(std::string_view sql) {
    while (!sql.empty()) {
      Error error;
      Statement statement = connection_->prepare(sql, false, error);
      if (!statement.has_value()) break;
      while (statement.step(error) == Statement::Step::kRow) {
      }
    }
    EXPECT_TRUE(connection_->is_autocommit());
    std::string changes;
    for (std::size_t at = 0; at < capture_->size();) {
      if (at > 0) changes += ',';
      changes += *capture_->take_rows(at, capture_->size(), bytes_max_);
    }
    capture_->clear();
    return changes;
  }

  std::size_t bytes_max_ = 1 << 20;  // that are taken at once
  EntryVfs vfs_{nullptr};
  const TemporaryFolder folder_{"capture"};
  std::optional<ChangeCapture> capture_;
  const std::unique_ptr<Connection> connection_ =
      *Connection::open_writer(folder_.path() + "/db", vfs_, false);
};

TEST_F(ChangeCaptureTest, ShowsRowsBeforeAndAfter) {
  observe();
  EXPECT_EQ(changes_of("CREATE TABLE users(id INTEGER PRIMARY KEY, name)"), "");
  EXPECT_EQ(changes_of("INSERT INTO users VALUES(7, 'fiona')"),
            R"({"op":"INSERT","table":"users","new_row_id":7,"after":{"id":7,"name":"fiona"}})");
  EXPECT_EQ(changes_of("UPDATE users SET name = 'declan'"),
            R"({"op":"UPDATE","table":"users","new_row_id":7,"old_row_id":7,)"
            R"("before":{"id":7,"name":"fiona"},"after":{"id":7,"name":"declan"}})");
  EXPECT_EQ(changes_of("DELETE FROM users"),
            R"({"op":"DELETE","table":"users","old_row_id":7,"before":{"id":7,"name":"declan"}})");
}

TEST_F(ChangeCaptureTest, ClearingATableShowsTheSameRowsAsDeletingEach) {
  connection_->hide_history(true);
  observe();
  for (const std::string table :
       {"t(id INTEGER PRIMARY KEY, a REAL, g AS (a + 1), b UNIQUE)",
        "t(a REAL, g AS (a + 1), b, id, PRIMARY KEY(id, a)) WITHOUT ROWID"}) {
    const auto changes_by = [&](const std::string& deletion) {
      changes_of("DROP TABLE IF EXISTS t; CREATE TABLE " + table +
                 "; WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 50) "
                 "INSERT INTO t(id, a, b) SELECT i, i, printf('%*d', 100 * i, i) FROM n;"
                 "ALTER TABLE t ADD c DEFAULT 5");
      return changes_of(deletion);
    };
    const std::string of_each = changes_by("DELETE FROM t WHERE +id");
    EXPECT_EQ(count_rows(of_each), 50u);
    EXPECT_EQ(changes_by("DELETE FROM t"), of_each) << table;
    EXPECT_EQ(changes_of("DELETE FROM t"), "");
  }
}

TEST_F(ChangeCaptureTest, ValuesHaveTheirStorageClass) {
  observe();
  changes_of("CREATE TABLE v(z BOOLEAN, a, b, c, d, e, f)");
  EXPECT_EQ(changes_of("INSERT INTO v VALUES(1, 2.0, 1e300, 9e999, x'616263', NULL, '<é>')"),
            R"({"op":"INSERT","table":"v","new_row_id":1,"after":{"a":2,"b":1e+300,"c":null,)"
            R"("d":"YWJj","e":null,"f":"\u003cé\u003e","z":1}})");
}

TEST_F(ChangeCaptureTest, KnowsColumnsOfTheSameTransaction) {
  observe();
  EXPECT_EQ(changes_of("BEGIN; CREATE TABLE n(a); INSERT INTO n VALUES(1); ALTER TABLE n ADD "
                       "COLUMN b DEFAULT 5; UPDATE n SET a = 2; ALTER TABLE n RENAME COLUMN a TO "
                       "z; DELETE FROM n; COMMIT"),
            R"({"op":"INSERT","table":"n","new_row_id":1,"after":{"a":1}},)"
            R"({"op":"UPDATE","table":"n","new_row_id":1,"old_row_id":1,"before":{"a":1,"b":5},)"
            R"("after":{"a":2,"b":5}},)"
            R"({"op":"DELETE","table":"n","old_row_id":1,"before":{"b":5,"z":2}})");
}

TEST_F(ChangeCaptureTest, TablesWithoutRowidsHaveNoIds) {
  observe();
  changes_of("CREATE TABLE w(b, a PRIMARY KEY, g AS (b + 1), s AS (b * 2) STORED) WITHOUT ROWID");
  EXPECT_EQ(changes_of("INSERT INTO w(a, b) VALUES('k', 1); UPDATE w SET b = 2"),
            R"({"op":"INSERT","table":"w","after":{"a":"k","b":1,"s":2}},)"
            R"({"op":"UPDATE","table":"w","before":{"a":"k","b":1,"s":2},)"
            R"("after":{"a":"k","b":2,"s":4}})");
}

TEST_F(ChangeCaptureTest, ARowIdOfZeroIsLeftOut) {
  observe({.row_ids_only = true});
  changes_of("CREATE TABLE t(id INTEGER PRIMARY KEY)");
  EXPECT_EQ(changes_of("INSERT INTO t VALUES(0); UPDATE t SET id = 5"),
            R"({"op":"INSERT","table":"t"},{"op":"UPDATE","table":"t","new_row_id":5})");
}

TEST_F(ChangeCaptureTest, LeavesTablesOut) {
  observe({.row_ids_only = true,
           .wants_table = [](std::string_view table) { return table.starts_with("a"); }});
  changes_of("CREATE TABLE a1(n); CREATE TABLE b(n); CREATE TEMP TABLE a2(n)");
  EXPECT_EQ(changes_of("INSERT INTO b VALUES(1); INSERT INTO a1 VALUES(1); INSERT INTO a2 "
                       "VALUES(1)"),
            R"({"op":"INSERT","table":"a1","new_row_id":1})");
}

TEST_F(ChangeCaptureTest, RolledBackChangesAreNotCaptured) {
  observe({.row_ids_only = true});
  changes_of("CREATE TABLE t(n UNIQUE)");
  const auto insert = [](int id) {
    return R"({"op":"INSERT","table":"t","new_row_id":)" + std::to_string(id) + "}";
  };
  EXPECT_EQ(changes_of("BEGIN; INSERT INTO t VALUES(1); ROLLBACK"), "");
  EXPECT_EQ(changes_of("INSERT INTO t VALUES(1), (1)"), "");
  EXPECT_EQ(changes_of("INSERT OR FAIL INTO t VALUES(1), (1)"), insert(1));
  EXPECT_EQ(changes_of("BEGIN; INSERT INTO t VALUES(2); INSERT INTO t VALUES(3), (3); COMMIT"),
            insert(2));
  EXPECT_EQ(changes_of("BEGIN; INSERT INTO t VALUES(3); INSERT OR ROLLBACK INTO t VALUES(4), (4)"),
            "");
  EXPECT_EQ(changes_of("SAVEPOINT a; INSERT INTO t VALUES(3); SAVEPOINT b; INSERT INTO t "
                       "VALUES(4); SAVEPOINT c; INSERT INTO t VALUES(5); RELEASE c; ROLLBACK TO b; "
                       "INSERT INTO t VALUES(6); RELEASE a"),
            insert(3) + "," + insert(4));
  EXPECT_EQ(changes_of("BEGIN; SAVEPOINT a; INSERT INTO t VALUES(7); ROLLBACK TO a; INSERT INTO t "
                       "VALUES(8); ROLLBACK TO a; COMMIT"),
            "");
}

TEST_F(ChangeCaptureTest, ManyRowsGoToAFile) {
  const std::string path = folder_.path() + "/rows";
  observe({.row_ids_only = true,
           .store = {.files = &posix_file_system(), .path = path, .memory_max = 100}});
  changes_of("CREATE TABLE t(n UNIQUE)");
  std::string all;
  for (int id = 1; id <= 50; id++) {
    all += (id > 1 ? "," : "") +
           (R"({"op":"INSERT","table":"t","new_row_id":)" + std::to_string(id) + "}");
  }
  const std::string numbers =
      "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 50) SELECT i FROM n";
  for (const std::size_t bytes : {1, 100, 1000, 100'000}) {
    bytes_max_ = bytes;
    EXPECT_EQ(
        changes_of("BEGIN; INSERT INTO t " + numbers + "; INSERT INTO t SELECT 1000 - i FROM (" +
                   numbers + ") UNION ALL SELECT 1; COMMIT"),
        all)
        << "the second statement fails at its end";
    EXPECT_FALSE(*posix_file_system().exists(path)) << "the disk space is free again";
    changes_of("DELETE FROM t");
  }
}

TEST_F(ChangeCaptureTest, TransactionFailsIfItsChangesCannotBeStored) {
  SimFileSystem disk;
  ASSERT_TRUE(disk.make_directories("/scratch").ok());
  disk.set_capacity(disk.used_bytes());
  observe({.store = {.files = &disk, .path = "/scratch/rows", .memory_max = 100}});
  changes_of("CREATE TABLE t(n)");
  Error error = connection_->execute("INSERT INTO t VALUES(hex(zeroblob(100)))");
  EXPECT_EQ(error.fault, Fault::kDiskFull) << error.text;
  capture_->clear();
  ASSERT_TRUE(connection_->execute("BEGIN").ok());
  (void)connection_->execute("INSERT INTO t VALUES(hex(zeroblob(100)))");
  if (!connection_->is_autocommit()) error = connection_->commit();
  EXPECT_EQ(error.fault, Fault::kDiskFull) << error.text;
  capture_->clear();
  EXPECT_EQ(changes_of("DELETE FROM t"), "") << "it is empty";
  disk.set_capacity(std::nullopt);
  EXPECT_NE(changes_of("INSERT INTO t VALUES(hex(zeroblob(100)))"), "");
}

}  // namespace
}  // namespace rqlite::sqlite
