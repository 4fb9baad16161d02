// A connection's files: their sizes, the WAL and its checkpoints.
#include <sqlite3.h>

#include <cstdint>
#include <string>

#include "storage/sqlite/amalgamation/additions.h"
#include "storage/sqlite/connection.h"

namespace rqlite::sqlite {

Connection::WalPosition Connection::wal_position() {
  // SQLite reports a commit only when a statement runs to its end. A statement that failed may have
  // committed part of its changes (OR FAIL), which would go unreported.
  if (const std::uint64_t frames = rqlite_take_unreported_frames(database_); frames > 0) {
    wal_position_ = {static_cast<std::uint32_t>(frames), wal_position_.commits + 1};
  }
  return wal_position_;
}

std::uint64_t Connection::checkpointed_bytes() const {
  return static_cast<std::uint64_t>(rqlite_wal_database_bytes(database_));
}

std::uint64_t Connection::free_page_bytes() const {
  return static_cast<std::uint64_t>(rqlite_free_page_bytes(database_));
}

void Connection::let_others_leave_wal() {
  // Words of the WAL's index: "WAL-mode File Format", 2.1, and amalgamation/patches/.
  constexpr int kIndexBytes = 32768, kFrames = 4, kCopiedForOthers = 24, kCopied = 33;
  sqlite3_file* file = nullptr;
  sqlite3_file_control(database_, "main", SQLITE_FCNTL_FILE_POINTER, &file);
  volatile void* region = nullptr;
  if (file->pMethods->xShmMap(file, 0, kIndexBytes, 0, &region) != SQLITE_OK) return;
  auto* const words = static_cast<volatile std::uint32_t*>(region);
  if (words != nullptr && words[kCopied] == words[kFrames])
    words[kCopiedForOthers] = words[kFrames];
}

void Connection::cut_wal() {
  constexpr std::int64_t kMuch = 1 << 20;
  sqlite3_file* wal = nullptr;
  sqlite3_int64 bytes = 0;
  sqlite3_file_control(database_, "main", SQLITE_FCNTL_JOURNAL_POINTER, &wal);
  if (wal == nullptr || wal->pMethods == nullptr) return;
  if (wal->pMethods->xFileSize(wal, &bytes) != SQLITE_OK || bytes <= kMuch) return;
  if (vfs_->wal_end() < bytes) return;
  const Result<std::uint64_t> page = page_bytes();
  if (!page.ok()) return;
  // The WAL has a header, and one for each frame: SQLite's "WAL-mode File Format", 4.1.
  const std::uint64_t used = 32 + rqlite_wal_frames(database_) * (24 + *page);
  if (used + kMuch < static_cast<std::uint64_t>(bytes)) {
    wal->pMethods->xTruncate(wal, static_cast<sqlite3_int64>(used));
  }
}

bool Connection::is_open_elsewhere() const { return rqlite_is_open_elsewhere(database_) != 0; }

bool Connection::keep_others_out(bool keeps) const {
  return rqlite_keep_others_out(database_, keeps ? 1 : 0) != 0;
}

Result<bool> Connection::compact_wal(std::uint32_t frames, std::uint32_t obsolete_min) {
  const std::uint64_t commits = wal_position().commits;
  const int code = rqlite_compact_published(database_, frames, obsolete_min);
  if (code == SQLITE_BUSY) return false;
  if (code != SQLITE_OK)
    return Status(Code::kFailed, std::string("compact the WAL: ") + sqlite3_errstr(code));
  wal_position_ = {static_cast<std::uint32_t>(rqlite_wal_frames(database_)), commits};
  return true;
}

Result<std::uint64_t> Connection::page_bytes() { return number_of("PRAGMA page_size"); }

Result<std::uint64_t> Connection::database_bytes() {
  const Result<std::uint64_t> pages = number_of("PRAGMA page_count");
  const Result<std::uint64_t> bytes = pages.ok() ? page_bytes() : pages;
  return bytes.ok() ? *pages * *bytes : bytes;
}

Error Connection::end_stray_read() {
  // The next statement that reads ends it.
  return sqlite3_txn_state(database_, nullptr) == SQLITE_TXN_NONE ? Error() : refresh_schema();
}

Result<Connection::Checkpoint> Connection::checkpoint_passive() {
  Checkpoint result{0, 0};
  int code = SQLITE_OK;
  // It does not begin while another connection is writing the header of the WAL's index.
  for (int waited_ms = 0; waited_ms < 100; waited_ms += sqlite3_sleep(1)) {
    code = sqlite3_wal_checkpoint_v2(database_, nullptr, SQLITE_CHECKPOINT_PASSIVE,
                                     &result.wal_frames, &result.copied_frames);
    if (code != SQLITE_BUSY || result.wal_frames >= 0) break;
  }
  const Error error = error_of(code);
  // A lock held by another connection is the usual reason for a partial checkpoint.
  if (!error.ok() && error.fault != Fault::kBusy) return status_of(error, "checkpoint");
  return result;
}

}  // namespace rqlite::sqlite
