#pragma once

#include <cstdint>
#include <functional>

#include "common/base/clock.h"
#include "common/base/file_system.h"
#include "common/base/slot_file.h"
#include "common/base/worker.h"
#include "storage/dedup/client_sessions.h"
#include "storage/dedup/outcome_journal.h"
#include "storage/execution/writer.h"
#include "storage/snapshot/observer.h"
#include "storage/snapshot/snapshot_record.h"

namespace rqlite::snapshot {

// What the Snapshotter and its parts use of their node. All of it must outlive them.
struct SnapshotDependencies {
  FileSystem& files;
  Executor& helper;
  Executor& copier;  // for copying the main file, which may take minutes
  execution::Writer& writer;
  SlotFile& slot;
  dedup::ClientSessions& outcomes;
  dedup::OutcomeJournal& journal;
  const Clock& clock;
  // Makes the apply thread call Snapshotter::poll() soon. Thread-safe.
  std::function<void()> wake;
  // Called with the record of each complete snapshot. `replaced`: the snapshot is not the result of
  // the entries before it, which are no longer needed.
  std::function<void(const SnapshotRecord&, bool replaced)> on_taken;
  // keep_out(true) keeps all others from opening the database until keep_out(false).
  std::function<void(bool)> keep_out;
  // Ends reads that have run for a while.
  std::function<void()> end_reads;
  // Makes durable what is kept elsewhere of the entries that a snapshot replaces. On the apply
  // thread or the helper's. Empty: there is nothing.
  std::function<Status()> save_changes = {};
  Observer* observer = nullptr;  // null: there is none
  // The space that snapshots may use. Empty: all that is free.
  std::function<std::uint64_t()> free_bytes = {};
  // Between the two calls of keep_out(): blocks until the running reads of this process have ended,
  // by themselves or as in end_reads(). Empty: snapshots never wait for reads.
  std::function<void()> await_reads = {};
};

}  // namespace rqlite::snapshot
