#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "common/base/clock.h"
#include "common/base/top_list.h"
#include "storage/execution/database_counts.h"
#include "storage/execution/reader_pool.h"
#include "storage/raft/core.h"
#include "storage/replica/damage.h"
#include "storage/replica/data_directory.h"
#include "storage/replica/maintenance.h"
#include "storage/replica/members/cluster_view.h"
#include "storage/replica/reads/reads.h"
#include "storage/replica/store.h"
#include "storage/snapshot/counters.h"

namespace rqlite::replica {

// What the status and the metrics show of a store.
struct Store::Report {
  raft::Core::Status raft;
  bool stuck;    // this node leads, but no majority stores its entries
  bool stalled;  // entries cannot be stored or applied now, e.g. on a full disk
  raft::Index applied;
  raft::Term applied_term;  // of that entry, or of a slightly earlier one
  // The last applied entry with a command, and the last that could change the database; or a
  // snapshot's index if there was none after it.
  raft::Index last_command;
  raft::Index last_write;
  DataDirectory::LastSnapshot snapshot;
  WallTime applied_at;                       // when `applied` was applied
  WallTime appended_at;                      // when the leader appended it; WallTime(): unknown
  bool resumed;                              // this start continued with existing data
  std::chrono::nanoseconds opening_took;     // of the writing connection
  std::chrono::nanoseconds last_apply_took;  // of one batch
  std::uint64_t proposed;                    // commands that this node handed to consensus
  std::uint64_t proposed_bytes;              // of these
  Reads::Report reads;
  std::uint64_t snapshots_taken;
  std::uint64_t snapshots_blocked;
  std::chrono::nanoseconds longest_snapshot_hold;
  const snapshot::SnapshotCounters* snapshots;  // lives as long as the store
  execution::DatabaseCounts wrote;              // `reads` has what only read
  std::vector<TopList::Entry> most_written;     // tables, with their rows
  execution::ReaderPool::Counts readers;
  // PRAGMA values of the writing connection, sorted by name.
  std::vector<std::pair<std::string, std::string>> writer_settings;
  Maintenance::Report maintenance;
  ClusterView::Report cluster;
  Damage::Report damage;
  bool shut_down = false;  // removed as the leader, and configured to stop then
};

}  // namespace rqlite::replica
