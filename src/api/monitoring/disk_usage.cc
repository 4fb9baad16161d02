#include "api/monitoring/disk_usage.h"

#include <algorithm>
#include <utility>

#include "common/base/file_system.h"
#include "common/base/spare_space.h"
#include "storage/replica/store.h"

namespace rqlite::monitoring {

DiskUsage read_disk_usage(replica::Store& store, bool with_details) {
  const snapshot::DatabaseFiles& paths = store.paths();
  DiskUsage usage;
  // What df shows: history counts as used.
  if (const auto free = posix_file_system_without_spare_space().free_bytes(paths.directory);
      free.ok()) {
    usage.free_bytes = *free;
  }
  usage.wal_bytes = bytes_in(paths.wal());
  if (!with_details) return usage;
  DiskUsage::Details details;
  details.main_bytes = bytes_in(paths.main());
  details.log_bytes = bytes_in(paths.log());
  details.directory_bytes = bytes_in(paths.directory);
  // Writes are in the WAL until a snapshot moves them, and the latest ones only in its buffer.
  details.modified = std::max(
      {modified_at(paths.main()), modified_at(paths.wal()), std::optional(store.changed_at())});
  if (const std::optional<execution::ReaderPool::Reader> reader = store.database().try_reader()) {
    details.figures = sqlite::read_figures(reader->connection());
  }
  usage.details = std::move(details);
  return usage;
}

void DiskMeter::refresh(bool with_details, std::function<void()> then) {
  bool hangs = false;
  {
    MutexLock lock(mutex_);
    hangs = reads_since_ && clock_.now() - *reads_since_ >= kPatience;
    if (!hangs) {
      wants_details_ = wants_details_ || with_details;
      waiting_.push_back(then);
      if (waiting_.size() > 1) return;  // the first has posted the reading
    }
  }
  hangs ? then() : executor_.post([this] { read(); });
}

DiskUsage DiskMeter::last() const {
  MutexLock lock(mutex_);
  return last_;
}

void DiskMeter::read() {
  std::vector<std::function<void()>> waiting;
  bool with_details = false;
  {
    MutexLock lock(mutex_);
    waiting.swap(waiting_);
    with_details = std::exchange(wants_details_, false);
    reads_since_ = clock_.now();
  }
  DiskUsage usage = read_(with_details);
  {
    MutexLock lock(mutex_);
    if (!with_details) usage.details = std::move(last_.details);
    last_ = std::move(usage);
    reads_since_.reset();
  }
  for (const std::function<void()>& each : waiting) each();
}

}  // namespace rqlite::monitoring
