#pragma once

#include <atomic>
#include <cstdint>
#include <functional>

#include "common/base/clock.h"
#include "common/base/disk_space.h"
#include "common/base/file_system.h"
#include "storage/replica/propose/resources.h"
#include "storage/snapshot/database_files.h"

namespace rqlite::replica {

class Machine;

// Measures what this node has for applying writes. Thread-safe.
class ResourceGauge {
 public:
  struct Options {
    Nanos write_timeout{0};
    std::function<std::uint64_t()> memory_bytes = {};  // of the node; null: no limit
    bool captures_changes = false;
  };

  // The references must outlive *this, and the scratch directory must exist.
  ResourceGauge(FileSystem& files, const snapshot::DatabaseFiles& paths, const Clock& clock,
                Options options);

  // As of the end of the last apply round of `machine`. Makes a few system calls.
  [[nodiscard]] Resources measure(Machine& machine);

 private:
  FileSystem& files_;
  const snapshot::DatabaseFiles& paths_;
  const DiskSpace disk_;
  const Clock& clock_;
  const Options options_;
  std::uint64_t device_ = 0;  // constant after construction
  std::atomic<std::uint64_t> file_bytes_max_{UINT64_MAX};
  std::atomic<TimePoint> limit_found_at_{};
};

}  // namespace rqlite::replica
