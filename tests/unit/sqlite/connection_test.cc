#include "storage/sqlite/connection.h"

#include <gtest/gtest.h>
#include <sqlite3.h>

#include <map>
#include <string>
#include <vector>

#include "fakes/temporary_folder.h"
#include "sqlite/connection_fixture.h"
#include "storage/sqlite/files/entry_vfs.h"

namespace rqlite::sqlite {
namespace {

// What is refused.

TEST_F(ConnectionTest, StatementsThatBelongToTheServerAreRefused) {
  for (const char* sql :
       {"PRAGMA journal_mode=DELETE", "PRAGMA main.synchronous=FULL", "PRAGMA wal_checkpoint",
        "PRAGMA query_only=1", "PRAGMA writable_schema=1", "ATTACH ':memory:' AS m", "DETACH main",
        "EXPLAIN PRAGMA journal_mode=DELETE"}) {
    EXPECT_EQ(apply(sql), "error: not authorized") << sql;
    EXPECT_EQ(replica_.fault(), Fault::kStatement);
  }
  EXPECT_EQ(apply("PRAGMA journal_mode"), "wal");
  EXPECT_EQ(apply("PRAGMA synchronous"), "0");
}

TEST_F(ConnectionTest, NothingShowsOrChangesMemoryOfTheProcess) {
  for (const char* sql : {"SELECT hex(fts3_tokenizer('simple'))", "SELECT fts3_tokenizer(?)",
                          "SELECT fts3_tokenizer('x', x'0011223344556677')"}) {
    EXPECT_TRUE(apply(sql).starts_with("error: not authorized to use function")) << sql;
    EXPECT_TRUE(run(replica_.reader(), sql).starts_with("error: not authorized")) << sql;
  }
  EXPECT_EQ(apply("SELECT count(*) FROM sqlite_stmt"), "error: no such table: sqlite_stmt");
}

TEST_F(ConnectionTest, ConnectionStateCannotBeStored) {
  apply("CREATE TABLE t(x)");
  apply("CREATE VIEW v AS SELECT data_version AS x FROM pragma_data_version");
  for (const char* sql :
       {"INSERT INTO t SELECT data_version FROM pragma_data_version",
        "INSERT INTO t SELECT file FROM pragma_database_list", "INSERT INTO t SELECT x FROM v",
        "UPDATE t SET x = (SELECT count(*) FROM pragma_module_list)",
        "CREATE TABLE u AS SELECT * FROM pragma_cache_size"}) {
    EXPECT_TRUE(apply(sql).starts_with("error: a statement that writes cannot read")) << sql;
  }
  EXPECT_NE(apply("SELECT count(*) FROM pragma_module_list"), "0");
  EXPECT_EQ(apply("INSERT INTO t SELECT name FROM pragma_table_info('t')"), "");
  EXPECT_EQ(apply("SELECT * FROM t"), "x");
}

// SQLite would open the file anyway, as read-only.
TEST_F(ConnectionTest, AWriterNeedsAFileThatItCanWrite) {
  apply("CREATE TABLE t(x)");
  EntryVfs vfs;
  auto opened = Connection::open_writer("file:" + replica_.path() + "?mode=ro", vfs, false);
  ASSERT_FALSE(opened.ok());
  EXPECT_TRUE(opened.error().text().ends_with(": the file cannot be written"));
}

TEST_F(ConnectionTest, VacuumRunsOnceItIsAllowed) {
  apply("CREATE TABLE t(x)");
  EXPECT_EQ(apply("VACUUM"), "error: authorization denied");
  writer().authorizer().rules().allows_vacuum = true;
  EXPECT_EQ(apply("VACUUM"), "");
  writer().authorizer().rules().allows_vacuum = false;
  EXPECT_EQ(apply("ATTACH ':memory:' AS m"), "error: not authorized");
}

TEST_F(ConnectionTest, AReaderCannotWrite) {
  apply("CREATE TABLE t(x)");
  for (const char* sql : {"INSERT INTO t VALUES(1)", "CREATE TABLE u(x)", "DROP TABLE t",
                          "PRAGMA user_version=1", "ANALYZE", "CREATE TEMP TABLE u(x)"}) {
    Fault fault = Fault::kNone;
    EXPECT_EQ(run(replica_.reader(), sql, &fault), "error: attempt to write a readonly database")
        << sql;
    EXPECT_EQ(fault, Fault::kReadOnly) << sql;
  }
  EXPECT_EQ(run(replica_.reader(), "PRAGMA query_only=0"), "error: not authorized");
  EXPECT_EQ(run(replica_.reader(), "SELECT count(*) FROM t"), "0");
}

TEST_F(ConnectionTest, TheSchemaCannotBeDamagedThroughSql) {
  apply("CREATE TABLE t(x)");
  EXPECT_EQ(apply("DELETE FROM sqlite_master"), "error: table sqlite_master may not be modified");
}

// What is noticed.

TEST_F(ConnectionTest, NoticesWhatChangesTheSession) {
  apply("CREATE TABLE t(x)");
  for (const char* sql : {"CREATE TEMP TABLE a(x)", "CREATE TEMP VIEW b AS SELECT 1",
                          "CREATE TEMP TRIGGER c AFTER INSERT ON main.t BEGIN SELECT 1; END",
                          "CREATE TRIGGER temp.d AFTER INSERT ON t BEGIN SELECT 1; END",
                          "SELECT * FROM sqlite_temp_master", "PRAGMA case_sensitive_like=ON",
                          "PRAGMA foreign_keys=ON", "PRAGMA cache_size=100",
                          "CREATE VIRTUAL TABLE temp.f USING fts5(x)"}) {
    EntryVfs vfs;
    const auto fresh = Connection::open_writer(replica_.path(), vfs, false);
    ASSERT_TRUE(fresh.ok());
    (*fresh)->hide_history(true);
    EXPECT_FALSE((*fresh)->session_changed());
    EXPECT_EQ(run(**fresh, sql), "") << sql;
    EXPECT_TRUE((*fresh)->session_changed()) << sql;
  }
}

TEST_F(ConnectionTest, DatabaseChangesAreNoSessionChanges) {
  for (const char* sql :
       {"CREATE TABLE t(x)", "INSERT INTO t VALUES(1)", "PRAGMA user_version=7",
        "PRAGMA application_id(3)", "PRAGMA table_info(t)", "PRAGMA foreign_keys",
        "PRAGMA integrity_check(1)", "CREATE VIEW v AS SELECT 1", "SELECT * FROM v ORDER BY 1"}) {
    apply(sql);
    EXPECT_FALSE(writer().session_changed()) << sql;
  }
}

class VirtualTableTest : public ConnectionTest {
 protected:
  VirtualTableTest() {
    apply("CREATE TABLE t(x)");
    apply("CREATE VIRTUAL TABLE Docs USING fts5(body)");
    writer().authorizer().take_virtual_table_written();
  }
  // Whether `sql` counts as a write to a virtual table.
  bool writes(const char* sql) {
    EXPECT_EQ(apply(sql).rfind("error", 0), std::string::npos) << sql;
    return writer().authorizer().take_virtual_table_written();
  }
};

TEST_F(VirtualTableTest, NoticesWritesToOne) {
  EXPECT_TRUE(writes("INSERT INTO docs VALUES('a')"));
  EXPECT_TRUE(writes("UPDATE DOCS SET body = 'b'"));
  EXPECT_TRUE(writes("DELETE FROM \"docs\""));
  EXPECT_TRUE(writes("DROP TABLE docs"));
  EXPECT_TRUE(writes("CREATE VIRTUAL TABLE r USING rtree(id, a, b)"));
  EXPECT_TRUE(writes("INSERT INTO r VALUES(1, 2, 3)"));
}

TEST_F(VirtualTableTest, NoticesWritesThroughTriggers) {
  apply("CREATE TRIGGER tr AFTER INSERT ON t BEGIN INSERT INTO docs VALUES(new.x); END");
  EXPECT_TRUE(writes("INSERT INTO t VALUES('a')"));
}

TEST_F(VirtualTableTest, ReadsAndOtherTablesAreNoWrites) {
  EXPECT_FALSE(writes("SELECT * FROM docs"));
  EXPECT_FALSE(writes("INSERT INTO t VALUES(1)"));
  EXPECT_FALSE(writes("INSERT INTO t SELECT body FROM docs"));
}

TEST_F(VirtualTableTest, KnowsThoseThatWereThereWhenItOpened) {
  replica_.reopen();
  EXPECT_FALSE(writes("SELECT 1"));
  EXPECT_TRUE(writes("INSERT INTO docs VALUES('a')"));
}

TEST_F(VirtualTableTest, KnowsThemByTheirNewNames) {
  apply("ALTER TABLE docs RENAME TO papers");
  writer().authorizer().take_virtual_table_written();
  EXPECT_TRUE(writes("INSERT INTO papers VALUES('a')"));
}

TEST(ForeignKeysTest, DeferredViolationsAreSeenBeforeTheCommit) {
  Replica replica(/*foreign_keys=*/true);
  EXPECT_TRUE(replica.writer().foreign_keys());
  replica.apply("CREATE TABLE p(id INTEGER PRIMARY KEY)");
  replica.apply("CREATE TABLE c(p REFERENCES p DEFERRABLE INITIALLY DEFERRED)");
  replica.apply("BEGIN; INSERT INTO c VALUES(1)");
  EXPECT_TRUE(replica.writer().has_deferred_violations());
  EXPECT_FALSE(replica.writer().is_autocommit());
  replica.apply("INSERT INTO p VALUES(1)");
  EXPECT_FALSE(replica.writer().has_deferred_violations());
  EXPECT_EQ(replica.apply("COMMIT"), "");
  EXPECT_TRUE(replica.writer().is_autocommit());
}

// Faults.

TEST_F(ConnectionTest, ATableWithoutAnIdLeftIsTheStatementsOwnFault) {
  apply("CREATE TABLE t(id INTEGER PRIMARY KEY AUTOINCREMENT)");
  apply("INSERT INTO t VALUES(9223372036854775807)");
  EXPECT_EQ(apply("INSERT INTO t VALUES(NULL)"), "error: database or disk is full");
  EXPECT_EQ(replica_.fault(), Fault::kStatement);
}

// The default VFS, except that writes find no space once it is told so. One at a time.
class FullDisk {
 public:
  FullDisk() {
    base_ = sqlite3_vfs_find(nullptr);
    vfs_ = *base_;
    vfs_.zName = "full-disk";
    vfs_.xOpen = [](sqlite3_vfs*, const char* path, sqlite3_file* file, int flags, int* out) {
      const int code = base_->xOpen(base_, path, file, flags, out);
      if (code == SQLITE_OK) file->pMethods = watched(file->pMethods);
      return code;
    };
    EXPECT_EQ(sqlite3_vfs_register(&vfs_, 0), SQLITE_OK);
  }
  ~FullDisk() { sqlite3_vfs_unregister(&vfs_); }
  FullDisk(const FullDisk&) = delete;

  void set_full(bool full) { is_full_ = full; }

 private:
  // Different kinds of files have different tables, all with the same write method.
  static const sqlite3_io_methods* watched(const sqlite3_io_methods* original) {
    write_ = original->xWrite;
    sqlite3_io_methods& table = tables_.try_emplace(original, *original).first->second;
    table.xWrite = [](sqlite3_file* file, const void* from, int size, sqlite3_int64 offset) {
      return is_full_ ? SQLITE_FULL : write_(file, from, size, offset);
    };
    return &table;
  }

  sqlite3_vfs vfs_{};
  static inline sqlite3_vfs* base_ = nullptr;
  static inline decltype(sqlite3_io_methods::xWrite) write_ = nullptr;
  static inline std::map<const sqlite3_io_methods*, sqlite3_io_methods> tables_;
  static inline bool is_full_ = false;
};

TEST(DiskTest, AFullDiskIsThisNodesFaultAndPasses) {
  const TemporaryFolder folder("full-disk");
  FullDisk disk;
  EntryVfs vfs("full-disk");
  auto writer = Connection::open_writer(folder.path() + "/db", vfs, false);
  ASSERT_TRUE(writer.ok());
  EXPECT_EQ(run(**writer, "CREATE TABLE t(id INTEGER PRIMARY KEY AUTOINCREMENT)"), "");
  disk.set_full(true);
  Fault fault = Fault::kNone;
  EXPECT_EQ(run(**writer, "INSERT INTO t VALUES(1)", &fault), "error: database or disk is full");
  EXPECT_EQ(fault, Fault::kDiskFull);
  disk.set_full(false);
  EXPECT_EQ(run(**writer, "INSERT INTO t VALUES(9223372036854775807)"), "");
  // The earlier full disk must not affect this error.
  run(**writer, "INSERT INTO t VALUES(NULL)", &fault);
  EXPECT_EQ(fault, Fault::kStatement);
}

TEST_F(ConnectionTest, AnInterruptedStatementSaysSo) {
  std::string_view sql =
      "WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x+1 FROM c) SELECT x FROM c";
  Error error;
  Statement statement = writer().prepare(sql, false, error);
  ASSERT_EQ(statement.step(error), Statement::Step::kRow);
  writer().interrupt();
  Statement::Step step = Statement::Step::kRow;
  while (step == Statement::Step::kRow) step = statement.step(error);
  EXPECT_EQ(error.fault, Fault::kInterrupt);
}

// A virtual table may keep a statement open like this one.
TEST_F(ConnectionTest, RollbackOutlastsALateInterrupt) {
  ASSERT_TRUE(writer().execute("BEGIN; CREATE TABLE t(a); INSERT INTO t VALUES(1), (2)").ok());
  std::string_view sql = "SELECT a FROM t";
  Error error;
  Statement open = writer().prepare(sql, false, error);
  ASSERT_EQ(open.step(error), Statement::Step::kRow);
  writer().interrupt();
  EXPECT_TRUE(writer().roll_back().ok());
  EXPECT_TRUE(writer().is_autocommit());
}

TEST(OpenTest, SaysWhyAFileCannotBeOpened) {
  EntryVfs vfs;
  auto writer = Connection::open_writer("/nonexistent/db", vfs, false);
  ASSERT_FALSE(writer.ok());
  EXPECT_EQ(writer.error(),
            Status(Code::kFailed, "open /nonexistent/db: unable to open database file"));
  EXPECT_FALSE(Connection::open_reader("/nonexistent/db", false).ok());
}

// The log of changes.

TEST_F(ConnectionTest, CheckpointsOnlyWhenAsked) {
  apply("CREATE TABLE t(x)");
  const std::uint64_t commits = writer().wal_position().commits;
  for (int i = 0; i < 2000; i++) apply("INSERT INTO t VALUES(zeroblob(1000))");
  EXPECT_EQ(writer().wal_position().commits, commits + 2000);
  EXPECT_GT(writer().wal_position().frames, 2000u);
  const auto checkpoint = writer().checkpoint_passive();
  ASSERT_TRUE(checkpoint.ok());
  EXPECT_EQ(checkpoint->wal_frames, static_cast<int>(writer().wal_position().frames));
  EXPECT_EQ(checkpoint->copied_frames, checkpoint->wal_frames);
}

TEST_F(ConnectionTest, AReaderHoldsTheCheckpointBack) {
  apply("CREATE TABLE t(x)");
  run(replica_.reader(), "BEGIN; SELECT count(*) FROM t");
  apply("INSERT INTO t VALUES(1)");
  const auto checkpoint = writer().checkpoint_passive();
  ASSERT_TRUE(checkpoint.ok());
  EXPECT_LT(checkpoint->copied_frames, checkpoint->wal_frames);
  EXPECT_EQ(run(replica_.reader(), "COMMIT; SELECT count(*) FROM t"), "1");
}

TEST_F(ConnectionTest, TellsItsPageSize) { EXPECT_EQ(*writer().page_bytes(), 4096u); }

}  // namespace
}  // namespace rqlite::sqlite
