#pragma once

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
  // `files` and `paths` must outlive *this, and the scratch directory must exist. `memory_bytes`
  // returns the node's memory; null: no limit.
  ResourceGauge(FileSystem& files, const snapshot::DatabaseFiles& paths, Nanos write_timeout,
                std::function<std::uint64_t()> memory_bytes);

  // As of the end of the last apply round of `machine`. Makes a few system calls.
  [[nodiscard]] Resources measure(Machine& machine) const;

 private:
  FileSystem& files_;
  const snapshot::DatabaseFiles& paths_;
  const DiskSpace disk_;
  const Nanos write_timeout_;
  const std::function<std::uint64_t()> memory_bytes_;
  std::uint64_t device_ = 0;
  std::uint64_t file_bytes_max_ = UINT64_MAX;
};

}  // namespace rqlite::replica
