#include "storage/snapshot/write_behind.h"

#include <algorithm>
#include <utility>

#include "common/base/mutex.h"

namespace rqlite::snapshot {
namespace {

// The system writes at least this much for each change. At the end of a large transaction, SQLite
// may change a few bytes in each frame.
constexpr std::uint64_t kBlockBytes = 4096;

}  // namespace

class WriteBehind::SyncedFile {
 public:
  explicit SyncedFile(std::shared_ptr<File> file) : file_(std::move(file)) {}

  // Notes a write. Returns whether it brings the unsynced bytes to `bytes_max`.
  bool note(std::uint64_t offset, std::uint64_t size, std::uint64_t bytes_max) EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    const bool was_below = unsynced_.bytes < bytes_max;
    unsynced_.bytes += std::max(size, kBlockBytes);
    unsynced_.begin = std::min(unsynced_.begin, offset);
    unsynced_.end = std::max(unsynced_.end, offset + size);
    return was_below && unsynced_.bytes >= bytes_max;
  }

  Status sync(bool in_pieces) EXCLUDES(sync_mutex_, mutex_) {
    MutexLock syncing(sync_mutex_);
    RETURN_IF_ERROR(failure_);
    Unsynced unsynced;
    {
      MutexLock lock(mutex_);
      std::swap(unsynced, unsynced_);
    }
    failure_ =
        in_pieces ? file_->sync_data_in_pieces(unsynced.begin, unsynced.end) : file_->sync_data();
    return failure_;
  }

 private:
  struct Unsynced {
    std::uint64_t bytes = 0;
    std::uint64_t begin = UINT64_MAX;  // the offsets between which they lie
    std::uint64_t end = 0;
  };

  const std::shared_ptr<File> file_;

  Mutex sync_mutex_;  // held during a sync, so that the next one knows its result; before mutex_
  Status failure_ GUARDED_BY(sync_mutex_);

  Mutex mutex_;
  Unsynced unsynced_ GUARDED_BY(mutex_);
};

WriteBehind::WriteBehind(sqlite::DatabaseFile which, std::uint64_t unsynced_bytes_max,
                         Executor& executor, sqlite::FileWatcher* next)
    : which_(which), unsynced_bytes_max_(unsynced_bytes_max), executor_(executor), next_(next) {}

void WriteBehind::open(std::shared_ptr<File> file) {
  file_ = std::make_shared<SyncedFile>(std::move(file));
}

Status WriteBehind::sync_data() { return file_->sync(/*in_pieces=*/false); }

Status WriteBehind::sync_data_in_pieces() { return file_->sync(/*in_pieces=*/true); }

void WriteBehind::before_write(sqlite::DatabaseFile file, std::uint64_t offset,
                               std::uint64_t size) {
  if (next_ != nullptr) next_->before_write(file, offset, size);
  if (file != which_ || !file_ || !file_->note(offset, size, unsynced_bytes_max_)) return;
  // The next sync returns the error.
  executor_.post([synced = file_] { (void)synced->sync(/*in_pieces=*/true); });
}

}  // namespace rqlite::snapshot
