#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/status.h"
#include "storage/sqlite/files/entry_vfs.h"

struct sqlite3;

namespace rqlite::sqlite {

// The cause of an error that SQLite reports.
enum class Fault {
  kNone,
  kStatement,  // the statement's: the same on every member
  kReadOnly,   // the statement's: it would write through a read-only connection
  kInterrupt,  // it was interrupted from outside
  kBusy,       // another connection holds a lock
  kDiskFull,   // this node's: the disk is full
  kTemporary,  // this node's: a temporary file cannot be created, written or read
  kStorage,    // this node's: input/output, memory, or a damaged file
};

// SQLite's own numbers for an error, for programs that read the result. Zero: SQLite is not the
// cause.
struct ErrorCodes {
  int extended = 0;      // an extended result code; its lowest byte is the primary one
  int system_errno = 0;  // of a file that could not be opened, read or written

  friend bool operator==(const ErrorCodes&, const ErrorCodes&) = default;
};

// Codes of errors that the server reports as SQLite would.
inline constexpr ErrorCodes kGenericError{1};
inline constexpr ErrorCodes kBusyError{5};
inline constexpr ErrorCodes kReadOnlyError{8};
inline constexpr ErrorCodes kTooBigError{18};
inline constexpr ErrorCodes kNotAuthorizedError{23};
inline constexpr ErrorCodes kParameterError{25};
inline constexpr ErrorCodes kCommitRefusedError{531};
inline constexpr ErrorCodes kForeignKeyError{787};

// Whether an error with these codes comes from a limit or a rule of the server, so that SQLite
// alone might not have reported it.
constexpr bool is_server_error(int extended_code) {
  return extended_code == 0 || extended_code == kTooBigError.extended ||
         extended_code == kNotAuthorizedError.extended ||
         extended_code == kCommitRefusedError.extended;
}

struct Error {
  Fault fault = Fault::kNone;
  std::string text;  // SQLite's message, without code or prefix
  // A constraint was violated. The statement's changes are undone, except with OR FAIL. After other
  // errors inside a transaction, SQLite does not promise that.
  bool is_constraint = false;
  ErrorCodes codes = {};

  [[nodiscard]] bool ok() const { return fault == Fault::kNone; }
};

// Classifies an error. SQLite's codes are not sufficient, so `trouble` has what the VFS of the
// writing connection recorded. Read-only connections have none, and their errors concern only their
// query.
//
//   SQLite's code                       on the writing connection
//   FULL                                kTemporary for a temporary file; kDiskFull if a write found
//                                       no space; else a table has no rowid left: kStatement
//   IOERR, CANTOPEN                     kTemporary for a temporary file; kDiskFull with ENOSPC,
//                                       EDQUOT or EFBIG; else kStorage
//   NOMEM                               kStorage if the system had no memory; else the statement
//                                       needs a larger allocation than SQLite allows: kStatement
//   READONLY                            kStorage if the file cannot be written, else kReadOnly
//   BUSY, PROTOCOL                      kBusy
//   CORRUPT_VTAB                        kStatement: it is about a client's own shadow tables
//   CORRUPT_INDEX, CORRUPT_SEQUENCE     kStatement: the pages are sound, but an index disagrees
//                                       with its table, or sqlite_sequence has another form. SQL
//                                       or a loaded database can cause that on every member
//   other CORRUPT, NOTADB, NOLFS        kStorage
//   INTERRUPT                           kInterrupt
//   all others                          kStatement
//
// A statement that fails with kStatement does so on every member. kInterrupt comes from a timeout
// or from a node that shuts down. kBusy, kDiskFull and kTemporary may be temporary: the node waits
// and applies the entry again. After kStorage it stops.
Error error_of(sqlite3* database, int code, const std::optional<EntryVfs::Trouble>& trouble);

// For the server's own operations, which no client statement can cause to fail.
Status status_of(const Error& error, const std::string& what);

// SQLite's general text for an extended result code: "constraint failed".
std::string_view error_name(std::uint32_t code);

}  // namespace rqlite::sqlite
