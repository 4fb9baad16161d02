#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "common/base/worker.h"
#include "storage/sqlite/maintenance.h"

namespace rqlite::replica {
class Store;
}

namespace rqlite::monitoring {

// What `/metrics` and `/status` can learn only from the disk.
struct DiskUsage {
  std::optional<std::uint64_t> free_bytes;
  std::uint64_t wal_bytes = 0;

  // Only for `/status`, because they take longer.
  struct Details {
    std::uint64_t main_bytes = 0;
    std::uint64_t log_bytes = 0;
    std::uint64_t directory_bytes = 0;
    std::optional<WallTime> modified;        // the database
    std::optional<sqlite::Figures> figures;  // nullopt: no reader was free
  };
  std::optional<Details> details;
};

// Blocks.
DiskUsage read_disk_usage(replica::Store& store, bool with_details);

// Reads the disk's usage on another thread. Operators need monitoring most when the disk hangs, so
// a request waits for kPatience at most, and is then answered with what was read last.
//
// Thread-safe.
class DiskMeter {
 public:
  static constexpr std::chrono::seconds kPatience{1};

  using Read = std::function<DiskUsage(bool with_details)>;
  // Both references must outlive it, and `executor` must be idle when it is destroyed.
  DiskMeter(Read read, Executor& executor, const Clock& clock)
      : read_(std::move(read)), executor_(executor), clock_(clock) {}

  // Calls `then`, on the executor, after a reading that began after this call. If an earlier one
  // hangs, calls it at once, so that requests do not pile up.
  void refresh(bool with_details, std::function<void()> then) EXCLUDES(mutex_);
  [[nodiscard]] DiskUsage last() const EXCLUDES(mutex_);

 private:
  void read() EXCLUDES(mutex_);

  const Read read_;
  Executor& executor_;
  const Clock& clock_;

  mutable Mutex mutex_;
  DiskUsage last_ GUARDED_BY(mutex_);
  std::optional<TimePoint> reads_since_ GUARDED_BY(mutex_);
  std::vector<std::function<void()>> waiting_ GUARDED_BY(mutex_);  // for the next reading
  bool wants_details_ GUARDED_BY(mutex_) = false;                  // one of them does
};

}  // namespace rqlite::monitoring
