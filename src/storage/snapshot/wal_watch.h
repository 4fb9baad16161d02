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
  // Both must outlive it.
  WalWatch(FileSystem& files, const DatabaseFiles& paths) : files_(files), paths_(paths) {}

  // Call this at intervals. `blocked`: how often readers have blocked a snapshot or a restart of
  // the WAL so far. A warning comes at a quarter of `wal_bytes_max`, and again after each further
  // quarter.
  void look(std::uint64_t blocked, std::uint64_t wal_bytes_max);

 private:
  FileSystem& files_;
  const DatabaseFiles& paths_;
  std::uint64_t warned_bytes_ = 0;  // the WAL's size at the last warning
  std::uint64_t blocked_ = 0;
};

}  // namespace rqlite::snapshot
