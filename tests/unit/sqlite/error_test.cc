#include "storage/sqlite/error.h"

#include <gtest/gtest.h>
#include <sqlite3.h>

namespace rqlite::sqlite {
namespace {

// On a connection that writes.
Fault fault_of(int code, EntryVfs::Trouble trouble = {}) {
  return error_of(nullptr, code, trouble).fault;
}

TEST(ErrorTest, SuccessHasThreeCodes) {
  for (int code : {SQLITE_OK, SQLITE_ROW, SQLITE_DONE})
    EXPECT_TRUE(error_of(nullptr, code, std::nullopt).ok());
}

TEST(ErrorTest, DeterministicErrorsBelongToStatement) {
  for (int code :
       {SQLITE_ERROR, SQLITE_CONSTRAINT, SQLITE_CONSTRAINT_UNIQUE, SQLITE_MISMATCH, SQLITE_TOOBIG,
        SQLITE_AUTH, SQLITE_RANGE, SQLITE_LOCKED, SQLITE_CORRUPT_VTAB, SQLITE_NOMEM}) {
    EXPECT_EQ(fault_of(code), Fault::kStatement) << sqlite3_errstr(code);
  }
}

TEST(ErrorTest, LocalErrorsBelongToStorage) {
  for (int code : {SQLITE_IOERR, SQLITE_IOERR_FSYNC, SQLITE_IOERR_READ, SQLITE_CORRUPT,
                   SQLITE_NOTADB, SQLITE_CANTOPEN}) {
    EXPECT_EQ(fault_of(code), Fault::kStorage) << sqlite3_errstr(code);
  }
}

TEST(ErrorTest, IndexThatDisagreesWithItsTableFailsOnlyTheStatement) {
  EXPECT_EQ(fault_of(SQLITE_CORRUPT_INDEX), Fault::kStatement);
}

TEST(ErrorTest, FullMeansTheDiskOnlyIfItWas) {
  EXPECT_EQ(fault_of(SQLITE_FULL, {.disk_full = true}), Fault::kDiskFull);
  EXPECT_EQ(fault_of(SQLITE_FULL), Fault::kStatement);
  EXPECT_EQ(fault_of(SQLITE_IOERR_WRITE, {.disk_full = true}), Fault::kDiskFull);
}

TEST(ErrorTest, TroubleWithATemporaryFileIsNoneOfTheDatabase) {
  for (int code : {SQLITE_FULL, SQLITE_IOERR_WRITE, SQLITE_CANTOPEN}) {
    EXPECT_EQ(fault_of(code, {.disk_full = true, .temporary_file = true}), Fault::kTemporary);
  }
  EXPECT_EQ(fault_of(SQLITE_IOERR_GETTEMPPATH), Fault::kTemporary);
}

TEST(ErrorTest, OthersHaveTheirOwn) {
  EXPECT_EQ(fault_of(SQLITE_INTERRUPT), Fault::kInterrupt);
  EXPECT_EQ(fault_of(SQLITE_READONLY), Fault::kReadOnly);
  EXPECT_EQ(fault_of(SQLITE_BUSY_SNAPSHOT), Fault::kBusy);
}

TEST(ErrorTest, BecomesAStatusThatSaysWhatToDo) {
  EXPECT_TRUE(status_of({}, "open").ok());
  EXPECT_EQ(status_of({Fault::kStorage, "disk I/O error"}, "open"),
            Status(Code::kFailed, "open: disk I/O error"));
  EXPECT_EQ(status_of({Fault::kDiskFull, "x"}, "open"),
            Status(Code::kDiskFull, "open: disk is full"));
  EXPECT_EQ(status_of({Fault::kTemporary, "unable to open database file"}, "apply"),
            Status(Code::kUnavailable,
                   "apply: a temporary file cannot be written: unable to open database file"));
  EXPECT_EQ(status_of({Fault::kBusy, "database is locked"}, "open").code(), Code::kUnavailable);
}

}  // namespace
}  // namespace rqlite::sqlite
