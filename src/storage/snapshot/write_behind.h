#pragma once

#include <cstdint>
#include <memory>

#include "common/base/file_system.h"
#include "common/base/worker.h"
#include "storage/sqlite/files/entry_vfs.h"

namespace rqlite::snapshot {

// Syncs one file of the database from time to time while SQLite writes much to it. Otherwise
// gigabytes would pile up in the system's cache, and the system would write them all at once, at a
// moment of its own choice. Each sync of the log would then wait behind them.
//
// Failure: the system reports a lost write only once. So all syncs of the file go through this
// class, and after one has failed, all do.
//
// Threads: the syncs may be called beside each other and beside the writes. open() and close() may
// not.
class WriteBehind final : public sqlite::FileWatcher {
 public:
  // Starts a sync on `executor` whenever `unsynced_bytes_max` have been written since the last one.
  // `next`, unless it is null, hears of all changes too. It must outlive *this, as must `executor`.
  WriteBehind(sqlite::DatabaseFile which, std::uint64_t unsynced_bytes_max, Executor& executor,
              sqlite::FileWatcher* next);

  void open(std::shared_ptr<File> file);
  void close() { file_.reset(); }

  // As those of File.
  Status sync_data();
  Status sync_data_in_pieces();

  void before_write(sqlite::DatabaseFile file, std::uint64_t offset, std::uint64_t size) override;
  void before_truncate(sqlite::DatabaseFile file, std::uint64_t size) override {
    if (next_ != nullptr) next_->before_truncate(file, size);
  }

 private:
  class SyncedFile;

  const sqlite::DatabaseFile which_;
  const std::uint64_t unsynced_bytes_max_;
  Executor& executor_;
  sqlite::FileWatcher* const next_;
  std::shared_ptr<SyncedFile> file_;  // shared with a sync that has not ended
};

}  // namespace rqlite::snapshot
