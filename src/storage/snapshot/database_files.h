#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "common/base/file_system.h"
#include "common/base/result.h"

namespace rqlite::snapshot {

// The paths in a data directory.
struct DatabaseFiles {
  explicit DatabaseFiles(std::string data_directory) : directory(std::move(data_directory)) {}

  std::string directory;

  [[nodiscard]] std::string main() const { return directory + "/db.sqlite"; }
  [[nodiscard]] std::string wal() const { return directory + "/db.sqlite-wal"; }
  // A second name of the WAL: other programs may delete the first one when they close the database.
  [[nodiscard]] std::string kept_wal() const { return directory + "/raft/wal"; }
  [[nodiscard]] std::string shm() const { return directory + "/db.sqlite-shm"; }
  // A database that is to replace the main one; `number` is in its log entry.
  [[nodiscard]] std::string set_aside() const { return directory + "/aside"; }
  [[nodiscard]] std::string set_aside(std::uint64_t number) const {
    return set_aside() + "/" + std::to_string(number) + ".sqlite";
  }
  // A backup that a new node has downloaded. The folder exists until the node has tried to load it.
  [[nodiscard]] std::string restore() const { return directory + "/restore"; }
  // For temporary files. A restart deletes them.
  [[nodiscard]] std::string scratch() const { return directory + "/scratch"; }
  // A mark that the data here is to be moved away, and where it is kept until new data replaces it.
  [[nodiscard]] std::string fresh_start() const { return directory + "/fresh-start"; }
  [[nodiscard]] std::string put_away() const { return directory + "/removed"; }
  // Shared libraries, copied and unpacked.
  [[nodiscard]] std::string extensions() const { return directory + "/extensions"; }
  // The times of the last VACUUM and similar maintenance.
  [[nodiscard]] std::string maintenance() const { return directory + "/maintenance"; }
  // The changes that their receiver does not have yet.
  [[nodiscard]] std::string changes() const { return directory + "/cdc"; }
  // Past writes and overwritten pages.
  [[nodiscard]] std::string history() const { return directory + "/history"; }
  // The spool of queued writes, and their dead letters.
  [[nodiscard]] std::string queue() const { return directory + "/queue"; }
  // The highest sequence number of queued writes.
  [[nodiscard]] std::string queue_numbers() const { return directory + "/queue-numbers"; }
  // An empty file that says that the node has asked its clients for credentials.
  [[nodiscard]] std::string needs_auth() const { return directory + "/needs-auth"; }
  // The original rqlite has its log in a file of this name, and empties the database if there is
  // none. A directory of this name makes it exit.
  [[nodiscard]] std::string log_of_rqlite() const { return directory + "/raft.db"; }
  [[nodiscard]] std::string lock() const { return directory + "/lock"; }
  [[nodiscard]] std::string raft() const { return directory + "/raft"; }
  [[nodiscard]] std::string log() const { return directory + "/raft/log"; }
  [[nodiscard]] std::string identity() const { return directory + "/raft/identity"; }
  // The index of the last erasure that this node has completed.
  [[nodiscard]] std::string erased() const { return directory + "/raft/erased"; }
  // Records that a recovery with other members was done.
  [[nodiscard]] std::string recovery_mark() const { return directory + "/raft/recovery"; }
  // The peers of that recovery, while it is still being requested.
  [[nodiscard]] std::string recovered_peers() const { return directory + "/raft/recovered"; }
  // An operator's list of requests that the next recovery leaves out.
  [[nodiscard]] std::string skipped_requests() const { return directory + "/raft/skip"; }
  // Whose automatic backups those of the cluster may replace, beside its own.
  [[nodiscard]] std::string backup_origins() const { return directory + "/raft/backup-origins"; }
  // The automatic backup that a copy of this cluster has made, which must not be replaced.
  [[nodiscard]] std::string backup_forks() const { return directory + "/raft/backup-forks"; }
  // The ID of the cluster before a recovery, and the index of the last entry that this node kept.
  [[nodiscard]] std::string recovered_from() const { return directory + "/raft/recovered-from"; }
  // A mark that a later cluster has all writes of this one, through the storage of the backups.
  [[nodiscard]] std::string handed_over() const { return directory + "/raft/handed-over"; }
  // A mark that another program may have changed the database.
  [[nodiscard]] std::string suspect() const { return directory + "/raft/suspect"; }
  // What this node has promised to the nodes with which it founds a cluster.
  [[nodiscard]] std::string founding() const { return directory + "/raft/founding"; }
  [[nodiscard]] std::string snapshot() const { return directory + "/raft/snapshot"; }

  // Whether the server makes files or folders with this name in the data directory itself.
  static bool has(const std::string& name);
};

// Keeps a second process from using a data directory. The operating system releases the lock when
// the process ends, however it ends.
class DirectoryLock {
 public:
  // Returns kUnavailable if another process holds the lock.
  static Result<DirectoryLock> take(const std::string& path);

  ~DirectoryLock();
  DirectoryLock(DirectoryLock&& other) noexcept;
  DirectoryLock& operator=(DirectoryLock&&) = delete;

 private:
  explicit DirectoryLock(int fd) : fd_(fd) {}
  int fd_;
};

}  // namespace rqlite::snapshot
