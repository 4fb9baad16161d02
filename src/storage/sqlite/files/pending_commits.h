#pragma once

#include <cstdint>
#include <vector>

#include "common/base/status.h"
#include "storage/sqlite/amalgamation/pending_commits.h"
#include "storage/sqlite/connection.h"

namespace rqlite::sqlite {

// Commits that only the writing connection sees, until publish(). To its statements they are
// ordinary commits. Since no reader can use their frames in the WAL:
//
// - They can be undone, also those of VACUUM. So a request that meets a full disk starts again from
//   its beginning, and any request can have a dry run.
// - Frames whose pages were written again can be dropped. No checkpoint is possible in the middle
//   of an entry, so the WAL would otherwise grow with each commit of a request.
//
// Threads: that of the connection. No other connection may write while this is active.
class PendingCommits {
 public:
  PendingCommits() = default;
  PendingCommits(const PendingCommits&) = delete;
  PendingCommits& operator=(const PendingCommits&) = delete;

  // `connection` must have a WAL, and exist until publish(), move_to() or abandon().
  Status begin(Connection& connection);
  [[nodiscard]] bool is_active() const { return connection_ != nullptr; }
  // These three do nothing unless is_active().
  // After an error, only abandon() may follow.
  Status publish();
  // Hands the commits over to a new connection. The old one may only be closed afterwards.
  Status move_to(Connection& connection);
  // Drops all commits. The connection may only be closed afterwards.
  void abandon() { connection_ = nullptr; }

  // The pages that this connection has written to the WAL since the undo point, perhaps with
  // repetitions. Precondition: is_active().
  [[nodiscard]] std::vector<std::uint32_t> written_pages() const;
  // The size of their frames, and of those for the changed pages in the cache. Likewise.
  [[nodiscard]] std::uint64_t uncommitted_bytes() const;

  // For the rest, no transaction may be open. `disk_bytes`: the space that a request may use, of
  // which obsolete frames take a small part at most; 0 if that is unknown.

  // Compacts all pending commits first. After an error, only abandon() may follow.
  Status set_undo_point(std::uint64_t disk_bytes);
  // Compacts the commits since then. After an error, only undo() may follow.
  Error compact(std::uint64_t disk_bytes);
  // Returns whether there were commits since then. If so, move_to() must follow.
  [[nodiscard]] bool undo();

 private:
  enum class From : std::uint8_t { kLastPublished, kUndoPoint };

  Status attach(Connection& connection);
  // `examined`: how many frames there were after the last search for obsolete ones.
  Error compact(From from, std::uint32_t& examined, std::uint64_t disk_bytes);

  Connection* connection_ = nullptr;
  RqlitePending headers_{};
  Connection::WalPosition undo_position_;
  std::uint32_t examined_of_all_ = 0;
  std::uint32_t examined_since_undo_point_ = 0;
};

}  // namespace rqlite::sqlite
