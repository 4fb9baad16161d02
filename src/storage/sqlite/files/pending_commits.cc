#include "storage/sqlite/files/pending_commits.h"

#include <sqlite3.h>

#include <algorithm>

#include "common/base/check.h"
#include "storage/sqlite/amalgamation/additions.h"

namespace rqlite::sqlite {
namespace {

// How many obsolete frames are worth rewriting all `frames` for. Up to twice as many stay.
std::uint32_t obsolete_frames_min(std::uint32_t frames, std::uint64_t disk_bytes, int page_bytes) {
  constexpr std::uint32_t kFew = 512;
  constexpr std::uint64_t kPartOfDisk = 32;
  const std::uint32_t worth_it = std::max(kFew, frames / 4);
  if (disk_bytes == 0) return worth_it;
  const std::uint64_t affordable =
      disk_bytes / kPartOfDisk / static_cast<std::uint64_t>(page_bytes);
  return static_cast<std::uint32_t>(std::clamp<std::uint64_t>(affordable, 1, worth_it));
}

}  // namespace

Status PendingCommits::begin(Connection& connection) {
  CHECK(!is_active());
  examined_of_all_ = 0;
  return attach(connection);
}

Status PendingCommits::attach(Connection& connection) {
  const int goes_on = is_active() ? 1 : 0;
  if (rqlite_hold_commits(connection.database_, &headers_, goes_on) == 0) {
    // The first read opens the WAL.
    RETURN_IF_ERROR(status_of(connection.refresh_schema(), "read the schema"));
    const int has_wal = rqlite_hold_commits(connection.database_, &headers_, goes_on);
    CHECK(has_wal != 0);
  }
  connection_ = &connection;
  return {};
}

Status PendingCommits::publish() {
  constexpr int kWaitMaxMs = 60'000;
  if (!is_active()) return {};
  int code = rqlite_publish_commits(connection_->database_);
  for (int waited_ms = 0; code == SQLITE_BUSY && waited_ms < kWaitMaxMs;
       waited_ms += sqlite3_sleep(1)) {
    code = rqlite_publish_commits(connection_->database_);
  }
  if (code != SQLITE_OK)
    return {Code::kFailed, std::string("publish commits: ") + sqlite3_errstr(code)};
  connection_ = nullptr;
  return {};
}

Status PendingCommits::move_to(Connection& connection) {
  if (!is_active()) return {};
  RETURN_IF_ERROR(attach(connection));
  // It has read the published schema.
  connection.authorizer().set_knows_virtual_tables(false);
  Error error = connection.forget_schema();
  if (error.ok()) error = connection.refresh_schema();
  return status_of(error, "read the schema");
}

std::vector<std::uint32_t> PendingCommits::written_pages() const {
  using Pages = std::vector<std::uint32_t>;
  // No exception may pass through SQLite, so the memory comes first.
  std::size_t count = 0;
  const auto add_one = [](void* sum, std::uint32_t) { ++*static_cast<std::size_t*>(sum); };
  rqlite_written_pages(connection_->database_, add_one, &count);
  Pages pages;
  pages.reserve(count);
  const auto add = [](void* to, std::uint32_t page) { static_cast<Pages*>(to)->push_back(page); };
  rqlite_written_pages(connection_->database_, add, &pages);
  return pages;
}

std::uint64_t PendingCommits::uncommitted_bytes() const {
  constexpr int kFrameHeaderBytes = 24;
  const int frame_bytes = rqlite_wal_page_bytes(connection_->database_) + kFrameHeaderBytes;
  const auto in_cache = static_cast<std::uint64_t>(connection_->dirty_pages().count);
  return (written_pages().size() + in_cache) * static_cast<std::uint64_t>(frame_bytes);
}

Status PendingCommits::set_undo_point(std::uint64_t disk_bytes) {
  if (const Error error = compact(From::kLastPublished, examined_of_all_, disk_bytes);
      !error.ok()) {
    return {Code::kFailed, "compact the WAL: " + error.text};
  }
  rqlite_set_undo_point(&headers_);
  undo_position_ = connection_->wal_position();
  examined_since_undo_point_ = 0;
  return {};
}

Error PendingCommits::compact(std::uint64_t disk_bytes) {
  return compact(From::kUndoPoint, examined_since_undo_point_, disk_bytes);
}

Error PendingCommits::compact(From from, std::uint32_t& examined, std::uint64_t disk_bytes) {
  sqlite3* const database = connection_->database_;
  const int after_undo_point = from == From::kUndoPoint ? 1 : 0;
  const std::uint32_t frames = rqlite_pending_frames(database, after_undo_point);
  if (frames <= examined) return {};
  const std::uint32_t obsolete_min =
      obsolete_frames_min(frames, disk_bytes, rqlite_wal_page_bytes(database));
  if (frames - examined < obsolete_min) return {};
  const std::uint64_t commits = connection_->wal_position().commits;
  const int code = rqlite_compact_wal(database, frames, obsolete_min);
  // A reader has the write lock, or a write that found the disk full has left the connection's copy
  // of the header outdated until its next read. A later call compacts these frames too.
  if (code == SQLITE_BUSY) return {};
  if (code != SQLITE_OK) {
    // SQLite has run no statement, so the connection has no text for the error.
    const Fault fault = code == SQLITE_FULL ? Fault::kDiskFull : Fault::kStorage;
    return {fault, sqlite3_errstr(code)};
  }
  connection_->set_wal_position({static_cast<std::uint32_t>(rqlite_wal_frames(database)), commits});
  connection_->cut_wal();  // the checkpoint may need that space
  examined = rqlite_pending_frames(database, after_undo_point);
  return {};
}

bool PendingCommits::undo() {
  if (rqlite_undo_commits(connection_->database_) == 0) return false;
  (void)connection_->wal_position();  // so that SQLite reports none of them later
  connection_->set_wal_position(undo_position_);
  return true;
}

}  // namespace rqlite::sqlite
