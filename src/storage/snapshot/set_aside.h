#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "common/base/file_system.h"
#include "common/base/mutex.h"
#include "common/base/result.h"
#include "storage/command/command.h"
#include "storage/snapshot/database_files.h"
#include "storage/snapshot/snapshot_record.h"
#include "storage/sqlite/extensions.h"
#include "storage/sqlite/files/file_check.h"

namespace rqlite::snapshot {

// Databases that are to replace the current one. Each was checked by the member that received it,
// and is kept on disk under a number until its entry is applied.
//
// Thread-safe. take() blocks while it reads and syncs.
class SetAside {
 public:
  // All arguments must outlive *this.
  SetAside(FileSystem& files, const DatabaseFiles& paths, const char* base_vfs,
           const sqlite::Extensions& extensions)
      : files_(files), paths_(paths), base_vfs_(base_vfs), extensions_(extensions) {}

  // Takes over the file at `path`, which is gone from there even on failure. Returns kInvalid, with
  // a text for the client, if it is not a sound database. `level` is the cluster's.
  Status take(const std::string& path, std::uint32_t level, command::Replacement& replacement,
              sqlite::CheckDepth depth = sqlite::CheckDepth::kIndexes) EXCLUDES(mutex_);

  // Returns a path for a file that another member sends, and sets its number.
  std::string reserve(command::Replacement& replacement) EXCLUDES(mutex_);

  // Writes a piece of a file, durably. The piece at offset 0 creates the file. Does nothing for a
  // file that take() accepted, which is complete. kDiskFull: may be retried.
  Status write(std::uint64_t file, std::uint64_t offset, BytesView bytes) EXCLUDES(mutex_);
  // Reads a part of what has arrived of a file. kUnavailable: it is no longer here.
  Result<std::size_t> read(std::uint64_t file, std::uint64_t offset, char* to, std::size_t size)
      EXCLUDES(reads_);
  // Call before the file replaces the database: ends all use of read().
  void leaves(std::uint64_t file) EXCLUDES(reads_);
  // Gives `part`, which another member sent, the name and the role of `file`, of which it is the
  // first part.
  Status adopt(const command::Replacement& part, std::uint64_t file) EXCLUDES(mutex_);
  // Registers a file whose first pieces arrived before a restart.
  void expect(std::uint64_t file) EXCLUDES(mutex_);
  // The file is no longer needed. It is kept as long as a restart may write to it again.
  void let_go(std::uint64_t file) EXCLUDES(mutex_);
  // Does the same for all files of an earlier run, now that its log has been applied.
  void let_go_of_leftovers() EXCLUDES(mutex_);
  // Deletes files that were let go, except those that the last snapshot or the current state needs.
  void remove_old(const std::optional<IncomingFile>& in_snapshot,
                  const std::optional<IncomingFile>& now) EXCLUDES(mutex_);

  // Deletes a file without looking at it.
  void discard(const std::string& path);
  // The file's entry was applied, or never will be.
  void settled(std::uint64_t file) EXCLUDES(mutex_);

 private:
  Status prepare(const std::string& path, std::uint32_t level, command::Replacement& replacement,
                 sqlite::CheckDepth depth);
  void forget(std::uint64_t file) REQUIRES(mutex_);

  FileSystem& files_;
  const DatabaseFiles& paths_;
  const char* const base_vfs_;
  const sqlite::Extensions& extensions_;

  // Held while a file is open for read(): once the file is the database, closing a descriptor of it
  // would release SQLite's locks.
  Mutex reads_;
  std::uint64_t leaving_ GUARDED_BY(reads_) = 0;

  Mutex mutex_;
  std::set<std::uint64_t> pending_ GUARDED_BY(mutex_);  // their entries may still be applied
  std::set<std::uint64_t> taken_ GUARDED_BY(mutex_);    // those of pending_ that take() accepted
  std::set<std::uint64_t> old_ GUARDED_BY(mutex_);      // let go
};

// A database that replaces the current one and arrives through the log in pieces, so that every
// member has the whole file when it applies the entry that puts it in place.
//
// Decisions depend only on applied entries, so all members decide alike. One file arrives at a
// time, in order and without gaps, from one leader in one term. Any other first piece, a gap, or an
// entry of a later leader discards what has arrived.
//
// Threads: the apply thread.
class IncomingDatabase {
 public:
  // `set_aside` must outlive it.
  IncomingDatabase(SetAside& set_aside, const std::optional<IncomingFile>& file);

  // Takes the next piece in the log, from an entry of `term`, and writes it durably. Returns
  // whether the piece continues what came before. On an error nothing has changed, and the call may
  // be retried.
  Result<bool> take(const command::Piece& piece, raft::Term term);
  // Whether the whole file has arrived, so that an entry of `term` may put it in place.
  [[nodiscard]] bool is_whole(const command::Replacement& replacement, raft::Term term) const;
  // An entry of `term` was applied.
  void passed(raft::Term term);
  // What has arrived is no longer of use, or has replaced the database.
  void drop();
  // Another member's snapshot says what has arrived. Precondition: drop() was called, and the file
  // is set aside.
  void go_on_with(const std::optional<IncomingFile>& file) { file_ = file; }

  [[nodiscard]] const std::optional<IncomingFile>& file() const { return file_; }

 private:
  SetAside& set_aside_;
  std::optional<IncomingFile> file_;
};

}  // namespace rqlite::snapshot
