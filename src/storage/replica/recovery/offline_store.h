#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "common/base/clock.h"
#include "common/base/file_system.h"
#include "common/base/slot_file.h"
#include "common/base/worker.h"
#include "storage/dedup/client_sessions.h"
#include "storage/dedup/outcome_journal.h"
#include "storage/execution/writer.h"
#include "storage/raft/core.h"
#include "storage/raft/segment_log.h"
#include "storage/raft/state_machine.h"
#include "storage/replica/change_sink.h"
#include "storage/replica/reads/applied_index.h"
#include "storage/replica/recovery/skipped_requests.h"
#include "storage/snapshot/database_files.h"
#include "storage/snapshot/set_aside.h"
#include "storage/snapshot/snapshot_record.h"
#include "storage/snapshot/snapshotter.h"
#include "storage/sqlite/extensions.h"

namespace rqlite::replica {

class Machine;

// Opens the database and the log of a closed store, and applies the whole log, whether its entries
// were committed or not. Afterwards the node must not act as a member, unless the result becomes a
// snapshot of a new cluster. Not thread-safe.
class OfflineStore {
 public:
  struct Options {
    raft::RaftId raft_id;
    sqlite::ConnectionSettings connection = {};
    std::uint64_t log_segment_bytes = 16 << 20;
    // Get the changed rows, or null: nobody wants them.
    sqlite::ChangeCapture* capture = nullptr;
    ChangeSink* changes = nullptr;
    SkippedRequests skipped = {};            // those of the file DatabaseFiles::skipped_requests()
    snapshot::Observer* observer = nullptr;  // may be null
  };

  // `slot` holds `record`, which is complete. All but `options` must outlive it.
  static Result<std::unique_ptr<OfflineStore>> open(Options options, FileSystem& files,
                                                    const snapshot::DatabaseFiles& paths,
                                                    SlotFile& slot, const Clock& clock,
                                                    const snapshot::SnapshotRecord& record);

  ~OfflineStore();

  // The last entry's index, or the snapshot's if the log is empty.
  [[nodiscard]] raft::Index last() const { return core_->status().last; }

  // Blocks until the whole log is applied.
  Status apply_all();

  // The state as of the last applied entry.
  [[nodiscard]] const snapshot::AppliedState& applied() const;

  // Takes a snapshot of the applied state with the metadata `as`, whose index and term must be
  // those of applied().
  Status take_snapshot(const snapshot::AppliedState& as);
  // Empties the log, which continues after this entry. Precondition: the snapshot is at this entry.
  Status empty_log(raft::Index index, raft::Term term) { return log_->restart_after(index, term); }

 private:
  OfflineStore(Options options, FileSystem& files, const snapshot::DatabaseFiles& paths,
               SlotFile& slot);

  Status open_database(const Clock& clock, const snapshot::SnapshotRecord& record);
  Status open_log(const snapshot::SnapshotRecord& record);
  raft::Committed to_committed(const raft::EntryView& entry);

  const Options options_;
  FileSystem& files_;
  const snapshot::DatabaseFiles& paths_;
  SlotFile& slot_;
  snapshot::SetAside set_aside_;

  InlineExecutor executor_;
  AppliedIndex applied_;
  dedup::ClientSessions outcomes_;
  std::unique_ptr<dedup::OutcomeJournal> journal_;
  sqlite::WalVfs vfs_{options_.connection.base_vfs};
  std::unique_ptr<execution::Writer> writer_;
  std::unique_ptr<snapshot::Snapshotter> snapshotter_;
  std::unique_ptr<Machine> machine_;
  std::unique_ptr<raft::SegmentLog> log_;
  std::unique_ptr<raft::Core> core_;
};

}  // namespace rqlite::replica
