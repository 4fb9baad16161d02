#include "storage/replica/data_directory.h"

#include <utility>

#include "storage/command/command.h"
#include "storage/dedup/packed_keys.h"
#include "storage/replica/apply/apply_thread.h"
#include "storage/replica/consensus.h"
#include "storage/replica/members/cluster_view.h"
#include "storage/replica/propose/proposer.h"
#include "storage/replica/reads/applied_index.h"

namespace rqlite::replica {

DataDirectory::DataDirectory(const Parts& parts, const snapshot::SnapshotRecord& last,
                             std::uint64_t default_trailing)
    : parts_(parts),
      default_trailing_(default_trailing),
      last_snapshot_{last.index, last.term, snapshot_written_at()} {}

std::string DataDirectory::scratch_path() {
  return parts_.paths.scratch() + "/" + std::to_string(++scratch_files_);
}

void DataDirectory::snapshot(std::optional<std::uint64_t> trailing,
                             snapshot::Snapshotter::Callback done) {
  // An apply thread that waits for disk space takes no snapshots, perhaps for a long time.
  if (Status stalled = parts_.apply_thread.stalled(); !stalled.ok()) return done({stalled, false});
  {
    MutexLock lock(mutex_);
    trailing_ = trailing;
  }
  parts_.snapshotter.request(
      [this, done = std::move(done)](const snapshot::Snapshotter::Outcome& outcome) {
        {
          MutexLock lock(mutex_);
          trailing_.reset();  // in case no snapshot was needed
        }
        done(outcome);
      });
}

void DataDirectory::on_snapshot(const snapshot::SnapshotRecord& record, bool replaced) {
  const WallTime at = snapshot_written_at();
  std::uint64_t trailing = default_trailing_;
  {
    MutexLock lock(mutex_);
    last_snapshot_ = {record.index, record.term, at};
    trailing = std::exchange(trailing_, std::nullopt).value_or(trailing);
  }
  // After a replacement, no member needs the entries that built the old database.
  parts_.consensus.snapshot_taken(record, replaced ? 0 : trailing);
}

DataDirectory::LastSnapshot DataDirectory::last_snapshot() {
  MutexLock lock(mutex_);
  return last_snapshot_;
}

WallTime DataDirectory::snapshot_written_at() const {
  return modified_at(parts_.paths.snapshot()).value_or(parts_.clock.wall_now());
}

void DataDirectory::freeze(std::chrono::nanoseconds timeout, snapshot::MainFileReader reader,
                           snapshot::FreezeCallback done) {
  if (Status stalled = parts_.apply_thread.stalled(); !stalled.ok()) return done(stalled);
  parts_.snapshotter.freeze(timeout, reader, std::move(done));
}

Status DataDirectory::may_replace_database() {
  RETURN_IF_ERROR(parts_.proposer.may_write());
  // Wait until the entries of an earlier run are applied.
  if (!parts_.view.is_ready(parts_.applied.value())) return {Code::kUnavailable, "store not ready"};
  return {};
}

void DataDirectory::replace(const std::string& path, command::Replacement replacement,
                            sqlite::CheckDepth depth, std::unique_ptr<WriteCallback> callback) {
  if (const Status status = may_replace_database(); !status.ok()) {
    parts_.set_aside.discard(path);
    return callback->failed(status);
  }
  parts_.replacer.replace(path, parts_.view.level(), parts_.view.membership().entries().size() > 1,
                          std::move(callback), std::move(replacement), depth);
}

void DataDirectory::replace_database(const std::string& path,
                                     std::unique_ptr<WriteCallback> callback) {
  replace(path, {}, sqlite::CheckDepth::kIndexes, std::move(callback));
}

void DataDirectory::restore(const std::string& path, sqlite::CheckDepth depth, std::string origin,
                            BytesView keys, std::unique_ptr<WriteCallback> callback) {
  // Every member would stop at an entry whose keys it cannot read.
  if (!dedup::unpack_keys(keys)) {
    parts_.set_aside.discard(path);
    return callback->failed(invalid("its idempotency keys are malformed"));
  }
  replace(path, {.is_awaited = true, .origin = std::move(origin), .keys = keys}, depth,
          std::move(callback));
}

void DataDirectory::begin_empty(std::unique_ptr<WriteCallback> callback) {
  parts_.proposer.put(command::Replacement{.file = 0, .bytes = 0, .is_awaited = true},
                      std::move(callback));
}

void DataDirectory::erase_history(std::unique_ptr<WriteCallback> callback) {
  parts_.proposer.put(command::HistoryErasure(), std::move(callback));
}

void DataDirectory::empty_wal(std::function<void(Status)> done) {
  snapshot(std::nullopt,
           [this, done = std::move(done)](const snapshot::Snapshotter::Outcome& taken) {
             done(taken.status.ok() ? parts_.snapshotter.empty_wal() : taken.status);
           });
}

void DataDirectory::erase_log(raft::Index erasure, std::function<void(Status)> done) {
  using Erasure = raft::Driver::Erasure;
  parts_.consensus.erase_log(erasure, [this, done = std::move(done)](const Result<Erasure>& state) {
    if (!state.ok() || *state == Erasure::kDone) return done(state.status());
    if (*state == Erasure::kWaits)
      return done({Code::kUnavailable, "its entries are still in use"});
    parts_.snapshotter.request([](const snapshot::Snapshotter::Outcome&) {});
    done({Code::kUnavailable, "no snapshot has its entries yet"});
  });
}

}  // namespace rqlite::replica
