#include "storage/sqlite/error.h"

#include <sqlite3.h>

#include <string_view>

#include "storage/sqlite/amalgamation/additions.h"

namespace rqlite::sqlite {
namespace {

Fault fault_of(int extended, int system_error, bool cannot_write,
               const EntryVfs::Trouble& trouble) {
  switch (extended & 0xff) {
    case SQLITE_INTERRUPT:
      return Fault::kInterrupt;
    case SQLITE_READONLY:
      return cannot_write ? Fault::kStorage : Fault::kReadOnly;
    case SQLITE_BUSY:
    case SQLITE_PROTOCOL:
      return Fault::kBusy;
    case SQLITE_FULL:
      if (trouble.temporary_file) return Fault::kTemporary;
      return trouble.disk_full ? Fault::kDiskFull : Fault::kStatement;
    case SQLITE_IOERR:
    case SQLITE_CANTOPEN:
      if (trouble.temporary_file || extended == SQLITE_IOERR_GETTEMPPATH) return Fault::kTemporary;
      return trouble.disk_full || is_no_room(system_error) ? Fault::kDiskFull : Fault::kStorage;
    case SQLITE_NOMEM:
      return rqlite_take_out_of_memory() != 0 ? Fault::kStorage : Fault::kStatement;
    case SQLITE_CORRUPT:
      return extended == SQLITE_CORRUPT ? Fault::kStorage : Fault::kStatement;
    case SQLITE_NOTADB:
    case SQLITE_NOLFS:
      return Fault::kStorage;
    default:
      return Fault::kStatement;
  }
}

// A message can quote a value of any size, and is copied often on its way. Below cluster level 4,
// a writer must have the same text as earlier releases.
std::string message_of(sqlite3* database, bool is_writer) {
  constexpr std::size_t kMessageBytesMax = 1 << 20;
  const std::string_view message = sqlite3_errmsg(database);
  const bool is_cut = !is_writer || rqlite_hides_history(database) != 0;
  return std::string(is_cut ? message.substr(0, kMessageBytesMax) : message);
}

}  // namespace

Error error_of(sqlite3* database, int code, const std::optional<EntryVfs::Trouble>& trouble) {
  const int primary = code & 0xff;
  if (primary == SQLITE_OK || primary == SQLITE_ROW || primary == SQLITE_DONE) return {};
  const int extended = database != nullptr ? sqlite3_extended_errcode(database) : code;
  const int system_error = database != nullptr ? sqlite3_system_errno(database) : 0;
  const int known = (extended & 0xff) == primary ? extended : code;
  // An extension's tables may be read-only in a writable file.
  const bool cannot_write =
      trouble.has_value() && database != nullptr &&
      (known != SQLITE_READONLY || sqlite3_db_readonly(database, "main") == 1);
  const bool is_about_file = primary == SQLITE_IOERR || primary == SQLITE_CANTOPEN;
  return {fault_of(known, system_error, cannot_write, trouble.value_or(EntryVfs::Trouble())),
          database != nullptr ? message_of(database, trouble.has_value()) : sqlite3_errstr(code),
          primary == SQLITE_CONSTRAINT && known != SQLITE_CONSTRAINT_DATATYPE,
          {known, is_about_file ? system_error : 0}};
}

Status status_of(const Error& error, const std::string& what) {
  switch (error.fault) {
    case Fault::kNone:
      return {};
    case Fault::kInterrupt:
    case Fault::kBusy:
      return {Code::kUnavailable, what + ": " + error.text};
    case Fault::kDiskFull:
      return {Code::kDiskFull, what + ": disk is full"};
    case Fault::kTemporary:
      return {Code::kUnavailable, what + ": a temporary file cannot be written: " + error.text};
    case Fault::kStatement:
    case Fault::kReadOnly:
    case Fault::kStorage:
      return {Code::kFailed, what + ": " + error.text};
  }
  return {Code::kFailed, what};
}

std::string_view error_name(std::uint32_t code) { return sqlite3_errstr(static_cast<int>(code)); }

}  // namespace rqlite::sqlite
