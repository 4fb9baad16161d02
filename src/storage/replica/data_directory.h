#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "common/base/clock.h"
#include "common/base/file_system.h"
#include "common/base/mutex.h"
#include "storage/replica/write.h"
#include "storage/snapshot/database_files.h"
#include "storage/snapshot/frozen_main.h"
#include "storage/snapshot/set_aside.h"
#include "storage/snapshot/snapshot_record.h"
#include "storage/snapshot/snapshotter.h"

namespace rqlite::replica {

class AppliedIndex;
class ApplyThread;
class ClusterView;
class Consensus;
class Proposer;
class Replacer;

// Handles the database as a file: snapshots, backups and loads.
//
// Threads: any. Callbacks run on the store's threads and must not block.
class DataDirectory {
 public:
  // Borrowed from the store, which says what remains usable after it has closed.
  struct Parts {
    FileSystem& files;
    const snapshot::DatabaseFiles& paths;
    snapshot::SetAside& set_aside;
    snapshot::Snapshotter& snapshotter;
    ApplyThread& apply_thread;
    Consensus& consensus;
    Proposer& proposer;
    Replacer& replacer;
    ClusterView& view;
    AppliedIndex& applied;
    const Clock& clock;
  };
  // `last`: the snapshot that the store starts from. `default_trailing`: see snapshot().
  DataDirectory(const Parts& parts, const snapshot::SnapshotRecord& last,
                std::uint64_t default_trailing);

  [[nodiscard]] FileSystem& files() { return parts_.files; }
  // An unused path in the data directory, for a file that a restart deletes.
  [[nodiscard]] std::string scratch_path();

  // Takes a snapshot of everything applied. `done` is called on the apply thread, or immediately
  // with the reason if applying is stalled. In a cluster, `trailing` entries before it stay in the
  // log; nullopt: the default.
  void snapshot(std::optional<std::uint64_t> trailing, snapshot::Snapshotter::Callback done)
      EXCLUDES(mutex_);
  // Truncates the log. The store calls this after each snapshot, whoever has asked for it.
  // `replaced`: the snapshot is of a new database.
  void on_snapshot(const snapshot::SnapshotRecord& record, bool replaced) EXCLUDES(mutex_);

  struct LastSnapshot {
    raft::Index index;
    raft::Term term;
    WallTime taken_at;
  };
  [[nodiscard]] LastSnapshot last_snapshot() EXCLUDES(mutex_);

  // Provides the main file with everything applied, as FrozenMain describes. `done` is called on
  // the apply thread, or immediately with the reason if applying is stalled.
  void freeze(std::chrono::nanoseconds timeout, snapshot::MainFileReader reader,
              snapshot::FreezeCallback done);

  // Replaces the database by the file at `path`, which must be on the data directory's file system.
  // Takes ownership of the file, even on failure. Blocks while the file is checked, synced, and
  // sent through the log if there are other members. Failure: kInvalid, with a text for the client,
  // if the file is not a valid database; kUnavailable if another file is being sent.
  void replace_database(const std::string& path, std::unique_ptr<WriteCallback> callback);
  // Why replace_database() would fail now; ok: this node can begin.
  [[nodiscard]] Status may_replace_database();

  // A cluster can be set up to begin with a backup. Until a database has replaced the empty one,
  // it takes no requests, whoever leads. Any leader may bring the backup with restore(), which is
  // as replace_database(), but has no effect once the cluster has data; or begin_empty() instead.
  // `origin` and `keys`: as in command::Replacement.
  void restore(const std::string& path, sqlite::CheckDepth depth, std::string origin,
               BytesView keys, std::unique_ptr<WriteCallback> callback);
  void begin_empty(std::unique_ptr<WriteCallback> callback);

  // Makes all members delete their history. It begins again at the snapshot that each takes next.
  void erase_history(std::unique_ptr<WriteCallback> callback);
  // Each makes one attempt to remove what this node has stored before the entry `erasure`, which it
  // has applied. After an error, a later attempt may succeed. empty_wal() takes a snapshot first,
  // which also replaces the pages of the main file and the outcomes of requests.
  void empty_wal(std::function<void(Status)> done);
  void erase_log(raft::Index erasure, std::function<void(Status)> done);

 private:
  void replace(const std::string& path, command::Replacement replacement, sqlite::CheckDepth depth,
               std::unique_ptr<WriteCallback> callback);
  // When the last snapshot was taken: its record file's modification time.
  [[nodiscard]] WallTime snapshot_written_at() const;

  const Parts parts_;
  const std::uint64_t default_trailing_;
  std::atomic<std::uint64_t> scratch_files_{0};

  Mutex mutex_;
  LastSnapshot last_snapshot_ GUARDED_BY(mutex_);
  std::optional<std::uint64_t> trailing_ GUARDED_BY(mutex_);  // of the requested snapshot
};

}  // namespace rqlite::replica
