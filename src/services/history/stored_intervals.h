#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "common/base/file_system.h"
#include "common/base/status.h"
#include "services/history/interval.h"
#include "services/history/main_checksum.h"
#include "storage/snapshot/database_files.h"
#include "storage/snapshot/snapshot_record.h"

namespace rqlite::history {

// What an earlier run has left of history, and fits its last snapshot.
struct StoredIntervals {
  // Oldest first. Each ends where the next begins, and the last at the snapshot, even if its file
  // goes on.
  std::vector<Interval> closed = {};
  std::optional<Interval> open = {};          // begins at the snapshot; only its start block counts
  std::shared_ptr<const Tail> tail = {};      // begins at the snapshot; may be null
  std::optional<MainChecksum> checksum = {};  // of the main file, if it is known
  Status loss = {};                           // why older files are of no use; ok if there are none
};

// Ok if `main` is as the snapshot `record` has left it. Then also sets `checksum`, if there is one.
Status check_main(FileSystem& files, const snapshot::DatabaseFiles& paths,
                  const snapshot::SnapshotRecord& record, File& main,
                  std::optional<MainChecksum>& checksum);

// Changes nothing. Finds no interval that depends on `main`, the main file, if another program has
// changed that. Null: does not check this.
StoredIntervals find_intervals(FileSystem& files, const snapshot::DatabaseFiles& paths,
                               const snapshot::SnapshotRecord& record, File* main);

}  // namespace rqlite::history
