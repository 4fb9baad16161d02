#pragma once

#include <cstdint>

#include "common/base/file_system.h"
#include "storage/snapshot/database_files.h"

namespace rqlite::snapshot {

// Warns when other processes read an old version of the database for so long that the WAL gets
// large: the node cannot end their reads.
//
// Threads: one.
class WalWatch {
 public:
  // Both references must outlive it. A warning comes at a quarter of `wal_bytes_max`, and again
  // after each further quarter.
  WalWatch(FileSystem& files, const DatabaseFiles& paths, std::uint64_t wal_bytes_max)
      : files_(files), paths_(paths), step_bytes_(wal_bytes_max / 4), next_bytes_(step_bytes_) {}

  // Call this at intervals. `blocked`: how often readers have blocked a snapshot or a restart of
  // the WAL so far.
  void look(std::uint64_t blocked);

 private:
  FileSystem& files_;
  const DatabaseFiles& paths_;
  const std::uint64_t step_bytes_;
  std::uint64_t next_bytes_;  // the WAL's size at the next warning
  std::uint64_t blocked_ = 0;
};

}  // namespace rqlite::snapshot
