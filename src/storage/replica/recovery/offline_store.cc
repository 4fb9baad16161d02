#include "storage/replica/recovery/offline_store.h"

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "storage/replica/apply/machine.h"

namespace rqlite::replica {
namespace {

// The size of a batch.
constexpr std::size_t kBatchBytes = 4 << 20;

}  // namespace

OfflineStore::OfflineStore(Options options, FileSystem& files, const snapshot::DatabaseFiles& paths,
                           SlotFile& slot)
    : options_(std::move(options)),
      files_(files),
      paths_(paths),
      slot_(slot),
      set_aside_(files, paths, options_.connection.base_vfs, options_.connection.extensions) {}

OfflineStore::~OfflineStore() = default;

Result<std::unique_ptr<OfflineStore>> OfflineStore::open(Options options, FileSystem& files,
                                                         const snapshot::DatabaseFiles& paths,
                                                         SlotFile& slot, const Clock& clock,
                                                         const snapshot::SnapshotRecord& record) {
  std::unique_ptr<OfflineStore> made(new OfflineStore(std::move(options), files, paths, slot));
  if (snapshot::Observer* observer = made->options_.observer) observer->before_recovery();
  RETURN_IF_ERROR(made->open_database(clock, record));
  RETURN_IF_ERROR(made->open_log(record));
  return made;
}

Status OfflineStore::open_database(const Clock& clock, const snapshot::SnapshotRecord& record) {
  RETURN_IF_ERROR(open_outcomes(files_, paths_.raft(), record.state, outcomes_, journal_));
  sqlite::ConnectionSettings connection = options_.connection;
  connection.base_vfs = vfs_.name();
  Result<std::unique_ptr<execution::Writer>> writer = execution::Writer::open(
      {.path = paths_.main(), .connection = connection, .capture = options_.capture},
      record.state.session);
  if (!writer.ok()) return writer.error();
  writer_ = std::move(*writer);
  // No client waits during a snapshot here, so it may move everything at once.
  snapshot::SnapshotOptions at_once;
  at_once.held_bytes_max = UINT64_MAX;
  Result<std::unique_ptr<snapshot::Snapshotter>> snapshotter = snapshot::Snapshotter::open(
      {files_, executor_, executor_, *writer_, slot_, outcomes_, *journal_, clock, [] {},
       [](const snapshot::SnapshotRecord&, bool) {}, [](bool) {}, [] {},
       [this] { return options_.changes == nullptr ? Status() : options_.changes->sync(); },
       options_.observer},
      paths_, at_once, record, vfs_);
  if (!snapshotter.ok()) return snapshotter.error();
  snapshotter_ = std::move(*snapshotter);
  machine_ = std::make_unique<Machine>(
      *writer_, *snapshotter_, set_aside_, applied_, outcomes_, record, options_.raft_id,
      Machine::Options{.changes = options_.changes, .skipped = options_.skipped});
  return {};
}

Status OfflineStore::open_log(const snapshot::SnapshotRecord& record) {
  const raft::Snapshot snapshot{record.index, record.term, record.conf_state, {}};
  raft::Core::Builder builder({.id = options_.raft_id}, snapshot);
  raft::RecoveredLog recovered;
  Result<std::unique_ptr<raft::SegmentLog>> log = raft::SegmentLog::open(
      files_, executor_, {.directory = paths_.log(), .segment_bytes = options_.log_segment_bytes},
      snapshot, builder, recovered);
  if (!log.ok()) return log.error();
  log_ = std::move(*log);
  core_ = builder.start(recovered.hard_state.value_or(raft::HardState{}));
  return {};
}

raft::Committed OfflineStore::to_committed(const raft::EntryView& entry) {
  raft::Committed committed;
  committed.index = entry.index;
  committed.term = entry.term;
  committed.kind = entry.kind;
  committed.data = Bytes(entry.data);
  if (entry.kind == raft::EntryKind::kChange) {
    raft::Core::Change change = core_->apply_change(committed.data);
    committed.conf_state = std::move(change.conf_state);
    committed.context = std::move(change.context);
  }
  return committed;
}

Status OfflineStore::apply_all() {
  const raft::Index end = last().next();
  for (raft::Index at = applied().index.next(); at < end;) {
    std::vector<raft::Committed> batch;
    const raft::Log::Reader read = log_->reader(at, end, kBatchBytes);
    RETURN_IF_ERROR(
        read([&](const raft::EntryView& entry) { batch.push_back(to_committed(entry)); }));
    at = batch.back().index.next();
    RETURN_IF_ERROR(machine_->apply(std::move(batch)));
  }
  return machine_->end_log();
}

const snapshot::AppliedState& OfflineStore::applied() const { return machine_->now(); }

Status OfflineStore::take_snapshot(const snapshot::AppliedState& as) {
  if (options_.observer != nullptr) options_.observer->before_new_cluster(as.state.cluster_id);
  if (as.index == snapshotter_->last().index) {
    // The main file already is this snapshot.
    snapshot::SnapshotRecord record = snapshotter_->last();
    record.conf_state = as.conf_state;
    record.state.cluster_id = as.state.cluster_id;
    record.state.members = as.state.members;
    record.state.former = as.state.former;
    return slot_.replace(encode_snapshot_record(record));
  }
  std::optional<Status> outcome;
  snapshotter_->request([&](const snapshot::Snapshotter::Outcome& each) { outcome = each.status; });
  while (!outcome) RETURN_IF_ERROR(snapshotter_->poll(as));
  return *outcome;
}

}  // namespace rqlite::replica
