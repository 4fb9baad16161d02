#pragma once

#include <optional>
#include <vector>

#include "common/base/file_system.h"
#include "common/base/status.h"
#include "services/history/interval.h"
#include "storage/snapshot/database_files.h"
#include "storage/snapshot/snapshot_record.h"

namespace rqlite::history {

// What an earlier run has left of history, and fits its last snapshot.
struct StoredIntervals {
  // Oldest first. Each ends where the next begins, and the last at the snapshot, even if its file
  // goes on.
  std::vector<Interval> closed;
  std::optional<Interval> open;  // begins at the snapshot; only its start block counts
  Status loss;                   // why older files are of no use; ok if there are none
};

// Changes nothing. `trusts_main`: also if another program seems to have changed the main file.
StoredIntervals find_intervals(FileSystem& files, const snapshot::DatabaseFiles& paths,
                               const snapshot::SnapshotRecord& record, bool trusts_main);

}  // namespace rqlite::history
