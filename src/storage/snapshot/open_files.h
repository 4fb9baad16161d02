#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "common/base/file_system.h"
#include "common/base/status.h"
#include "storage/execution/writer.h"
#include "storage/snapshot/database_files.h"
#include "storage/sqlite/connection.h"
#include "storage/sqlite/files/entry_vfs.h"
#include "storage/sqlite/files/wal_vfs.h"

namespace rqlite::snapshot {

// What snapshots keep open of the database, and how other files take its place.
//
// The files are opened once and stay open: closing any descriptor of a file releases all locks that
// this process holds on it, including SQLite's.
//
// Threads: one at a time, except that another may use the files or the checkpointer meanwhile.
class OpenFiles {
 public:
  // All must outlive *this.
  // `wal_watcher` hears of the writes that reach the WAL's file.
  OpenFiles(FileSystem& files, const DatabaseFiles& paths, sqlite::WalVfs& vfs,
            sqlite::FileWatcher& wal_watcher)
      : files_(files), paths_(paths), vfs_(vfs), wal_watcher_(wal_watcher) {}
  ~OpenFiles() { close_wal(); }
  OpenFiles(const OpenFiles&) = delete;
  OpenFiles& operator=(const OpenFiles&) = delete;

  // The database must exist. Afterwards its main file and both file names are durable.
  Status open();
  // Puts the file that was set aside as `number` in the place of the database, and opens it, also
  // for `writer`, which gets `session`. After an error, only a restart opens the database again.
  Status replace_by(std::uint64_t number, execution::Writer& writer,
                    const execution::SessionState& session);
  // Closes the replaced databases that no other program has open any more.
  void close_replaced();

  [[nodiscard]] const std::shared_ptr<File>& main() const { return main_; }
  // The WAL as this process sees it, and its file, which lacks what is in the buffer.
  [[nodiscard]] const std::shared_ptr<sqlite::WalBuffer>& wal() const { return wal_; }
  [[nodiscard]] const std::shared_ptr<File>& wal_file() const { return wal_file_; }
  [[nodiscard]] std::uint64_t page_bytes() const { return page_bytes_; }

  // A connection that runs no statements.
  [[nodiscard]] sqlite::Connection& checkpointer() { return *checkpointer_; }
  void watch_checkpoints(sqlite::FileWatcher& watcher) { checkpoint_vfs_.set_watcher(&watcher); }

  // The guard is a read transaction: the WAL cannot restart, and no checkpoint can pass its end.
  // Makes it read at the end of the WAL, after `commits` commits. No write may come in between.
  Status renew_guard(std::uint64_t commits);
  void close_guard();
  // Its connection, which keeps this process's locks on the files.
  [[nodiscard]] const sqlite::Connection& guard() const { return *guard_; }

 private:
  void close_wal();

  // A replaced database that another program still has open. When it closes that, SQLite there
  // deletes the WAL by its name, which is now that of the new WAL, unless this process has it open,
  // too.
  struct Replaced {
    std::shared_ptr<File> main;  // closing it would release the guard's lock
    std::unique_ptr<sqlite::Connection> guard;
  };

  FileSystem& files_;
  const DatabaseFiles& paths_;
  sqlite::WalVfs& vfs_;
  sqlite::FileWatcher& wal_watcher_;
  std::uint64_t page_bytes_ = 4096;
  std::shared_ptr<File> main_;
  std::shared_ptr<File> wal_file_;
  std::shared_ptr<sqlite::WalBuffer> wal_;
  sqlite::EntryVfs checkpoint_vfs_{vfs_.name()};
  std::unique_ptr<sqlite::Connection> checkpointer_;
  // It stays open, which keeps SQLite's shared memory in place while the writer's connection is
  // replaced.
  std::unique_ptr<sqlite::Connection> guard_;
  bool is_guarding_ = false;
  std::uint64_t guarded_commits_ = 0;
  std::vector<Replaced> replaced_;
};

}  // namespace rqlite::snapshot
