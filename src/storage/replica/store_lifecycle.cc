// How a store starts and stops.
#include <fmt/format.h>

#include <algorithm>
#include <ctime>
#include <utility>

#include "common/base/file_system.h"
#include "common/base/log.h"
#include "common/base/pause.h"
#include "storage/command/command.h"
#include "storage/raft/members.h"
#include "storage/replica/members/identity.h"
#include "storage/replica/store_parts.h"
#include "storage/snapshot/direct_access.h"
#include "storage/snapshot/recovery.h"
#include "storage/sqlite/extensions.h"
#include "storage/sqlite/maintenance.h"

namespace rqlite::replica {
namespace {

using namespace std::chrono_literals;

// How often to check for expired proposals: often enough that they wait only a little longer.
Nanos look_every(std::chrono::nanoseconds apply_timeout) {
  if (apply_timeout == 0ns) return 1s;
  return std::clamp<Nanos>(apply_timeout / 8, 5ms, 1s);
}

Nanos thread_time() {
  timespec used{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
  return std::chrono::seconds(used.tv_sec) + Nanos(used.tv_nsec);
}

void on_stuck(bool is_stuck) {
  if (is_stuck) {
    log("store",
        "no majority of the members stores this leader's entries: their disks may be full. Writes "
        "are refused until one does");
  } else {
    log("store", "a majority stores this node's entries again, or another node leads");
  }
}

// Shorter reads are not ended when the WAL cannot be truncated.
constexpr Nanos kReadMayHoldWal = 1s;
constexpr const char* kReadEnded =
    "the read was ended, because the write-ahead log could not be cut while it ran";

// For programs that open the file of a stopped node.
void leave_database(const snapshot::DatabaseFiles& paths, SlotFile& slot, raft::Index last_write) {
  const Bytes value(slot.value());
  const auto record = snapshot::decode_snapshot_record(value);
  if (!record || record->phase != snapshot::SnapshotRecord::Phase::kComplete ||
      record->index < last_write) {
    warn("store",
         "{} lacks the last writes until the next start: a reader or the disk prevented a snapshot",
         paths.main());
    return;
  }
  // Another user cannot skip a WAL in this server's format. The record's older copy needs that WAL,
  // so overwrite it first.
  if (has_group_access(paths.directory) && slot.replace(value).ok()) {
    (void)snapshot::reset_wal(paths);  // the next start tries again
  }
}

}  // namespace

Store::Parts::Parts(Store& store, Options options, FileSystem& files, const Clock& clock)
    : options_(std::move(options)),
      store_(store),
      files_(files),
      clock_(clock),
      paths_(options_.directory),
      set_aside_(files, paths_, options_.connection.base_vfs, options_.connection.extensions),
      view_(clock) {}

Status Store::Parts::start(std::optional<snapshot::DirectoryLock> held) {
  if (held) lock_.emplace(std::move(*held));
  RETURN_IF_ERROR(files_.make_directories(paths_.raft()));
  if (!lock_) {
    Result<snapshot::DirectoryLock> lock = snapshot::DirectoryLock::take(paths_.lock());
    if (!lock.ok()) return lock.error();
    lock_.emplace(std::move(*lock));
  }
  RETURN_IF_ERROR(clear_scratch());
  damage_.set_suspect(options_.is_suspect);
  gauge_.emplace(files_, paths_, clock_,
                 ResourceGauge::Options{options_.write_timeout, options_.memory_bytes,
                                        options_.changes != nullptr});
  RETURN_IF_ERROR(found_if_new());
  if (options_.changes != nullptr) {
    sqlite::ChangeCapture::Options capture = options_.capture;
    capture.store = {.files = &files_, .path = paths_.scratch() + "/changed-rows"};
    capture_.emplace(std::move(capture));
  }
  Result<snapshot::SnapshotRecord> record = recover();
  if (!record.ok()) return blame_snapshot_slot(record.error());
  view_.begin(raft_id_, record->index == raft::Index());
  on_members({record->index, record->term, record->conf_state, record->state});

  RETURN_IF_ERROR(open_outcomes(files_, paths_.raft(), record->state, outcomes_, journal_));
  RETURN_IF_ERROR(open_writer(*record));
  RETURN_IF_ERROR(open_snapshotter(*record));
  start_applying(*record);
  open_readers();
  RETURN_IF_ERROR(start_consensus(*record));
  maintenance_ = std::make_unique<Maintenance>(options_.maintenance, files_, paths_.maintenance(),
                                               clock_, maintenance_work_);
  watch_thread_ = Thread("apply-watch", [this] { watch_applying(); });
  return {};
}

sqlite::ConnectionSettings Store::Parts::live_connection() const {
  sqlite::ConnectionSettings settings = options_.connection;
  settings.base_vfs = vfs_.name();
  return settings;
}

Status Store::Parts::open_writer(const snapshot::SnapshotRecord& record) {
  for (const std::string& extension : options_.connection.extensions) {
    RETURN_IF_ERROR(sqlite::check_shared_library(files_, extension)
                        .with_context("failed to create on-disk database"));
  }
  if (options_.changes != nullptr) RETURN_IF_ERROR(options_.changes->skip(record.index));
  // SQLite would let other users read a file that it creates. It gives the WAL the same
  // permissions.
  const Result<bool> has_main = files_.exists(paths_.main());
  if (!has_main.ok()) return has_main.error();
  if (!*has_main) {
    RETURN_IF_ERROR(files_.open(paths_.main(), FileSystem::Open::kCreateOrTruncate).status());
  }
  const TimePoint began = clock_.now();
  Result<std::unique_ptr<execution::Writer>> writer = execution::Writer::open(
      {paths_.main(), live_connection(), options_.slow_log, capture_ ? &*capture_ : nullptr},
      record.state.session);
  if (!writer.ok()) return writer.error().with_context("failed to create on-disk database");
  writer_ = std::move(*writer);
  opening_took_ = clock_.now() - began;
  writer_settings_ = sqlite::read_figures(writer_->connection()).settings;
  writer_foreign_keys_ = writer_->shared_foreign_keys();
  applied_term_ = record.term.value();
  return {};
}

Status Store::Parts::open_snapshotter(const snapshot::SnapshotRecord& record) {
  Result<std::unique_ptr<snapshot::Snapshotter>> snapshotter = snapshot::Snapshotter::open(
      {files_, helper_, copier_, *writer_, *snapshot_slot_, outcomes_, *journal_, clock_,
       [this] { apply_thread_->wake(); },
       [this](const snapshot::SnapshotRecord& taken, bool replaced) {
         on_snapshot(taken, replaced);
       },
       [this](bool out) { readers_->keep_out(out); },
       [this] { readers_->end_reads(clock_.now() - kReadMayHoldWal, kReadEnded); },
       [this] { return options_.changes == nullptr ? Status() : options_.changes->sync(); },
       options_.observer, /*free_bytes=*/nullptr,
       [this] { readers_->await_reads(kReadMayHoldWal, kReadEnded); }},
      paths_, options_.snapshots, record, vfs_);
  if (!snapshotter.ok()) return snapshotter.error();
  snapshotter_ = std::move(*snapshotter);
  return {};
}

void Store::Parts::start_applying(const snapshot::SnapshotRecord& record) {
  machine_ = std::make_unique<Machine>(
      *writer_, *snapshotter_, set_aside_, applied_, outcomes_, record, raft_id_,
      Machine::Options{.level_max = options_.level_max,
                       .on_other_level = options_.on_other_level,
                       .on_members = [this](const snapshot::AppliedState& now) { on_members(now); },
                       .on_batch =
                           [this] {
                             writer_foreign_keys_ = writer_->shared_foreign_keys();
                             readers_->set_foreign_keys(writer_foreign_keys_);
                             readers_->set_schema_generation(writer_->schema_generation());
                             look_at_foreign_keys();
                             look_at_time_zone();
                           },
                       .on_scrub_step =
                           [this](raft::Index at, const command::ScrubStep& step) {
                             scrub_reader_->begin(at, step);
                           },
                       .changes = options_.changes,
                       .measure = [this] { return measure(); },
                       .thread_time = thread_time});
  last_change_ = machine_->last_change();
  Applier::Listener& listener = *this;
  applier_ = std::make_unique<Applier>(*machine_, applied_, clock_, listener,
                                       look_every(options_.consensus.apply_timeout));
  apply_thread_ = std::make_unique<ApplyThread>(*applier_, clock_, listener);
  apply_watch_ = std::make_unique<ApplyWatch>(writer_->running(), clock_, options_.write_timeout);
}

void Store::Parts::open_readers() {
  readers_ = std::make_unique<execution::ReaderPool>(
      execution::ReaderPool::Options{.path = paths_.main(),
                                     .connection = live_connection(),
                                     .connections_max = options_.read_connections_max,
                                     .slow_log = options_.slow_log,
                                     .budget = options_.budget,
                                     .clock = clock_});
  readers_->set_foreign_keys(writer_foreign_keys_);
  readers_->set_level(view_.level());
  readers_->set_time_zone(options_.time_zone.for_reads(view_.time_zone()));
  if (options_.time_zone.is_chosen && !command::has_time_zone(options_.level_max))
    warn("store", "-time-zone has no effect while -cluster-level-max keeps the level below 9");
  scrub_reader_ = std::make_unique<execution::ScrubReader>(*readers_);
}

void Store::Parts::watch_applying() {
  while (watch_pause_.sleep(ApplyWatch::kInterval)) {
    applier_->expire_waiting();
    snapshotter_->let_waiting_programs_in();
    proposer_->long_writes().look();
    const bool is_unstoppable = apply_watch_->look() == ApplyWatch::Finding::kIgnoresInterrupt;
    if (is_unstoppable && is_closing_ && options_.on_unstoppable) options_.on_unstoppable();
  }
}

Result<snapshot::SnapshotRecord> Store::Parts::recover() {
  Result<snapshot::SnapshotRecord> record =
      recover_database(files_, paths_, *snapshot_slot_, options_.connection.base_vfs);
  if (!record.ok() || !options_.recovery) return record;
  PeersRecovery recovery({.node = {raft_id_, options_.node_id, options_.raft_address},
                          .peers = options_.recovery->peers,
                          .file = options_.recovery->file,
                          .done_file = options_.recovery->done_file,
                          .store = {.raft_id = raft_id_,
                                    .connection = options_.connection,
                                    .log_segment_bytes = options_.consensus.log_segment_bytes,
                                    .capture = capture_ ? &*capture_ : nullptr,
                                    .changes = options_.changes,
                                    .skipped = options_.recovery->skipped,
                                    .observer = options_.observer}},
                         files_, paths_, *snapshot_slot_, clock_);
  RETURN_IF_ERROR(recovery.run(*record).with_context("failed to recover node"));
  return recover_database(files_, paths_, *snapshot_slot_, options_.connection.base_vfs);
}

// With a damaged record the store falls back to the previous one, whose files may be gone. Then the
// missing file is not the real cause.
Status Store::Parts::blame_snapshot_slot(const Status& why) const {
  const std::optional<std::uint64_t> at = snapshot_slot_->damaged_at();
  if (why.code() != Code::kFailed || !at) return why;
  return why.with_context(fmt::format("{} is corrupt at byte {}", paths_.snapshot(), *at));
}

Status Store::Parts::clear_scratch() {
  RETURN_IF_ERROR(files_.make_directories(paths_.set_aside()));
  RETURN_IF_ERROR(files_.make_directories(paths_.scratch()));
  Result<std::vector<std::string>> left = files_.list(paths_.scratch());
  if (!left.ok()) return left.error();
  for (const std::string& name : *left) {
    RETURN_IF_ERROR(files_.remove(paths_.scratch() + "/" + name));
  }
  return {};
}

Status Store::Parts::found_if_new() {
  Result<raft::RaftId> id = read_or_make_raft_id(files_, paths_);
  if (!id.ok()) return id.error();
  raft_id_ = *id;
  snapshot::SnapshotRecord record;
  Result<SlotFile> slot = SlotFile::open(files_, paths_.snapshot(), encode_snapshot_record(record));
  if (!slot.ok()) return slot.error();
  snapshot_slot_.emplace(std::move(*slot));
  const std::optional<snapshot::SnapshotRecord> found =
      snapshot::decode_snapshot_record(snapshot_slot_->value());
  resumed_ = found && found->index != raft::Index();
  if (!found || resumed_ || !options_.founds) return {};

  // Create the log first: a node with a snapshot record but no log has lost its log.
  RETURN_IF_ERROR(blame_snapshot_slot(raft::SegmentLog::make(
      files_, helper_,
      {.directory = paths_.log(), .segment_bytes = options_.consensus.log_segment_bytes})));
  RETURN_IF_ERROR(files_.sync_directory(paths_.raft()));
  record = bootstrap_record(
      options_.new_cluster_id.empty() ? make_cluster_id() : options_.new_cluster_id,
      {{raft_id_, snapshot::Member{options_.node_id, options_.raft_address}}});
  record.state.found_at(std::min(command::kLevelMax, options_.level_max), options_.time_zone.zone);
  record.state.secret = make_secret();
  return snapshot_slot_->replace(encode_snapshot_record(record));
}

Status Store::Parts::start_consensus(const snapshot::SnapshotRecord& record) {
  Consensus::Options options = options_.consensus;
  options.id = raft_id_;
  options.log_directory = paths_.log();
  options.on_failure = [this](const Status& why) { on_failure(why); };
  options.on_handover = [this](raft::RaftId to) { on_handover(to); };
  options.on_stuck = on_stuck;
  raft::Transport& transport = options_.transport == nullptr ? no_transport_ : *options_.transport;
  // Its threads may call back before consensus_ is set below. Then has_parts() waits for this lock.
  MutexLock lock(mutex_);
  Result<std::unique_ptr<Consensus>> consensus =
      Consensus::start(std::move(options), files_, transport, *apply_thread_, record);
  if (!consensus.ok()) return blame_snapshot_slot(consensus.error());
  consensus_ = std::move(*consensus);
  machine_->started_after_write(record.index, consensus_->last_write_before_start());
  make_parts(record);
  const raft::Core::Status status = consensus_->status();
  view_.core_started(status);
  log_end_at_start_ = status.last.value();
  // The only voter need not wait for an election timeout.
  if (raft::decode_members(record.conf_state).voters == std::vector{raft_id_}) {
    consensus_->campaign();
  }
  return {};
}

void Store::Parts::make_parts(const snapshot::SnapshotRecord& record) {
  Proposer::Log& own = *this;
  proposer_ = std::make_unique<Proposer>(own, view_, options_.time_limit_of, clock_,
                                         options_.connection.foreign_keys);
  replacer_.emplace(*proposer_, set_aside_, files_, paths_, clock_);
  inbox_.emplace(
      Inbox::Parts{*consensus_, *applier_, view_, applied_, staleness_, set_aside_, clock_});
  integrity_.emplace(Integrity::Parts{*proposer_, *consensus_, view_, *scrub_reader_, *snapshotter_,
                                      damage_, options_.observer});
  member_.emplace(raft_id_, options_.node_id,
                  ClusterMember::Parts{view_, applied_, damage_, *consensus_, *proposer_, *inbox_});
  directory_.emplace(
      DataDirectory::Parts{files_, paths_, set_aside_, *snapshotter_, *apply_thread_, *consensus_,
                           *proposer_, *replacer_, view_, applied_, clock_},
      record, options_.consensus.retention.entries);
  first_snapshot_at_ = directory_->last_snapshot().taken_at;
  database_.emplace(Database::Parts{*member_, view_, *proposer_, *consensus_, *apply_thread_,
                                    *applier_, *machine_, *snapshotter_, applied_, outcomes_,
                                    *readers_, staleness_, *gauge_, options_.connection,
                                    options_.slow_log, clock_});
  inherited_pragma_.emplace(*database_, clock_);
}

void Store::Parts::take_last_snapshot(std::chrono::nanoseconds timeout) {
  if (!apply_thread_->stalled().ok()) return;
  const Awaited<snapshot::Snapshotter::Outcome> taken;
  snapshotter_->request(taken.taker());
  for (Nanos waited{0}; waited < timeout && apply_thread_->stalled().ok();
       waited += ApplyWatch::kInterval) {
    if (taken.wait_for(ApplyWatch::kInterval)) return;
  }
}

void Store::Parts::begin_stop() {
  apply_watch_->begin_stop();
  applied_.begin_stop();
}

void Store::Parts::close(std::chrono::nanoseconds timeout) {
  if (!apply_thread_ || !consensus_) return;
  if (maintenance_) maintenance_->stop();
  is_closing_ = true;
  begin_stop();
  consensus_->stop();  // it remains, to refuse requests from threads that still run
  applier_->expect_no_entries();
  apply_thread_->wake();
  database_->reads().stop();
  // Optional: saves the next start from replaying the log.
  if (timeout > 0s && !failed_) take_last_snapshot(timeout);
  apply_thread_->stop();
  watch_pause_.stop();
  watch_thread_.join();
  applied_.close({Code::kUnavailable, "store not open"});
  readers_->close();
  scrub_reader_->stop();
  consensus_->close();
  snapshotter_.reset();  // waits for its helper, which may wake the apply thread
  apply_thread_.reset();
  const raft::Index last_write = machine_->last_write();
  applier_.reset();
  machine_.reset();
  journal_.reset();
  writer_.reset();
  maintenance_.reset();  // nothing can call it back any more
  if (timeout > 0s && !failed_ && options_.connection.base_vfs == nullptr) {
    leave_database(paths_, *snapshot_slot_, last_write);
  }
  lock_.reset();
}

}  // namespace rqlite::replica
