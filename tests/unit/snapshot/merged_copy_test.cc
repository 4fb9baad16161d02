#include "storage/snapshot/merged_copy.h"

#include <gtest/gtest.h>
#include <sqlite3.h>

#include "fakes/sim_file_system.h"
#include "fakes/sim_vfs.h"
#include "storage/sqlite/connection.h"
#include "storage/sqlite/files/entry_vfs.h"

namespace rqlite::snapshot {
namespace {

constexpr const char* kMain = "/data/main";
constexpr const char* kCopy = "/data/copy";
constexpr const char* kInsert =
    "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 300) "
    "INSERT INTO t(v) SELECT hex(randomblob(400)) FROM n";

class MergedCopyTest : public ::testing::Test {
 protected:
  MergedCopyTest() {
    EXPECT_TRUE(files_.make_directories("/data").ok());
    auto opened = sqlite::Connection::open_writer(kMain, entry_vfs_, false);
    EXPECT_TRUE(opened.ok());
    writer_ = std::move(*opened);
    run("CREATE TABLE t(id INTEGER PRIMARY KEY, v)");
    run(kInsert);
    EXPECT_TRUE(writer_->checkpoint_passive().ok());
    main_ = *files_.open(kMain, FileSystem::Open::kExisting);
    wal_ = *files_.open(std::string(kMain) + "-wal", FileSystem::Open::kExisting);
  }

  void run(const std::string& sql) { ASSERT_TRUE(writer_->execute(sql).ok()) << sql; }
  std::uint64_t frames() { return writer_->wal_position().frames; }

  // The rows of the database at `path`, or its damage.
  std::string content(const char* path) {
    sqlite3* database = nullptr;
    EXPECT_EQ(sqlite3_open_v2(path, &database, SQLITE_OPEN_READWRITE, vfs_.name()), SQLITE_OK);
    std::string text;
    for (const char* sql : {"PRAGMA integrity_check", "SELECT id || v FROM t"}) {
      sqlite3_exec(
          database, sql,
          [](void* to, int, char** values, char**) {
            static_cast<std::string*>(to)->append(values[0]).append("\n");
            return 0;
          },
          &text, nullptr);
    }
    sqlite3_close(database);
    return text;
  }

  SimFileSystem files_;
  SimVfs vfs_{files_};
  sqlite::EntryVfs entry_vfs_{vfs_.name()};
  std::unique_ptr<sqlite::Connection> writer_;
  std::unique_ptr<File> main_;
  std::unique_ptr<File> wal_;
  MergedCopy copy_{files_, kCopy, 4096};
};

TEST_F(MergedCopyTest, IsSyncedPieceByPiece) {
  run("INSERT INTO t(v) VALUES(zeroblob(5000000))");
  ASSERT_TRUE(copy_.begin(*main_, *wal_, frames(), 0).ok());
  EXPECT_EQ(files_.most_bytes_in_a_sync(), 1u << 20);
}

TEST_F(MergedCopyTest, HasTheContentOfTheMainFileAndTheWal) {
  run(kInsert);
  ASSERT_TRUE(copy_.begin(*main_, *wal_, frames(), 0).ok());
  run(kInsert);
  run("DELETE FROM t WHERE id % 7 > 0");
  ASSERT_TRUE(copy_.add(*wal_, frames()).ok());
  run("VACUUM");
  ASSERT_TRUE(copy_.add(*wal_, frames()).ok());
  const std::uint64_t size = *copy_.close();
  EXPECT_LT(size, *main_->size());
  const std::string expected = content(kMain);
  EXPECT_TRUE(expected.starts_with("ok\n7"));
  EXPECT_EQ(content(kCopy), expected);
}

TEST_F(MergedCopyTest, RestartedWalIsRefused) {
  run(kInsert);
  ASSERT_TRUE(copy_.begin(*main_, *wal_, frames(), 0).ok());
  ASSERT_TRUE(writer_->checkpoint_passive().ok());
  const std::uint64_t before = frames();
  while (frames() <= before) run(kInsert);
  EXPECT_EQ(copy_.add(*wal_, frames()).code(), Code::kUnavailable);
}

TEST_F(MergedCopyTest, CancelledCopyLeavesNoFile) {
  run(kInsert);
  copy_.cancel();
  EXPECT_EQ(copy_.begin(*main_, *wal_, frames(), 0).code(), Code::kUnavailable);
  copy_.discard();
  EXPECT_FALSE(*files_.exists(kCopy));
}

TEST_F(MergedCopyTest, TooLittleDiskSpaceIsADiskFull) {
  run(kInsert);
  files_.set_capacity(files_.used_bytes() + (10 << 20));
  EXPECT_EQ(copy_.begin(*main_, *wal_, frames(), 90 << 20).code(), Code::kDiskFull);
}

}  // namespace
}  // namespace rqlite::snapshot
