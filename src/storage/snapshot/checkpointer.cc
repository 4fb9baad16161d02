#include "storage/snapshot/checkpointer.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "common/base/check.h"
#include "common/base/disk_space.h"
#include "common/base/log.h"
#include "storage/snapshot/frozen_main.h"
#include "storage/snapshot/wal_drain.h"
#include "storage/snapshot/wal_format.h"
#include "storage/sqlite/files/wal_lock.h"

namespace rqlite::snapshot {
namespace {

using namespace std::chrono_literals;

// Each attempt makes the reads of this node wait, and another program may read for long.
constexpr std::chrono::milliseconds kDrainAgainAfter = 10s;

// Enough for short reads. An erasure can wait for the others, so it ends none.
constexpr std::chrono::milliseconds kEmptyingWaitsForReads = 200ms;

// A restart empties the writer's cache, unless the writer does it with its next write.
constexpr std::chrono::milliseconds kRestartAfter = 1s;

Status reads_block_drain() {
  return {Code::kDiskFull, "disk is full, and a read keeps the WAL from being moved in pieces"};
}

}  // namespace

Checkpointer::Checkpointer(const SnapshotDependencies& deps, const DatabaseFiles& paths,
                           const SnapshotOptions& options, SnapshotCounters& counters,
                           sqlite::WalVfs& vfs)
    : deps_(deps),
      paths_(paths),
      options_(options),
      counters_(counters),
      past_(std::make_shared<Past>(options.past_bytes_max)),
      main_syncs_(sqlite::DatabaseFile::kMain, options.unsynced_main_bytes_max, at_once_,
                  past_.get()),
      wal_syncs_(sqlite::DatabaseFile::kWal, options.unsynced_wal_bytes_max, deps_.helper, nullptr),
      open_(deps_.files, paths, vfs, wal_syncs_) {
  deps_.writer.set_watcher(past_.get());
}

Status Checkpointer::open() {
  RETURN_IF_ERROR(open_.open());
  use_open_files();
  return {};
}

void Checkpointer::use_open_files() {
  past_->open(open_.main(), open_.wal());
  main_syncs_.open(open_.main());
  wal_syncs_.open(open_.wal_file());
}

void Checkpointer::detach() {
  deps_.writer.set_watcher(nullptr);
  past_->close("its node has stopped");
}

Status Checkpointer::replace_files(std::uint64_t number, const execution::SessionState& session) {
  past_->close("the database's files were replaced");
  main_syncs_.close();
  wal_syncs_.close();
  RETURN_IF_ERROR(open_.replace_by(number, deps_.writer, session));
  use_open_files();
  return {};
}

void Checkpointer::note_new_files() {
  shrinker_.set_file_bytes(0);
  moved_commits_ = deps_.writer.connection().wal_position().commits;
  moved_wal_header_.clear();
  missed_restart_ = false;
}

Status Checkpointer::renew_guard() {
  return open_.renew_guard(deps_.writer.connection().wal_position().commits);
}

std::uint64_t Checkpointer::wal_bytes_now() const {
  return wal_bytes(deps_.writer.connection().wal_position().frames, open_.page_bytes());
}

bool Checkpointer::wal_has_news() const {
  return deps_.writer.connection().wal_position().commits != moved_commits_;
}

std::uint64_t Checkpointer::free_bytes() const {
  return deps_.free_bytes ? deps_.free_bytes()
                          : DiskSpace(deps_.files, paths_.directory).free_bytes();
}

std::uint64_t Checkpointer::main_growth_bytes() const {
  const std::uint64_t after = deps_.writer.connection().checkpointed_bytes();
  const Result<std::uint64_t> now = open_.main()->size();
  return now.ok() ? after - std::min(after, *now) : 0;
}

std::uint64_t Checkpointer::main_surplus_bytes() const {
  const std::uint64_t after = deps_.writer.connection().checkpointed_bytes();
  const Result<std::uint64_t> now = open_.main()->size();
  return now.ok() && after > 0 ? *now - std::min(after, *now) : 0;
}

Status Checkpointer::describe_wal(SnapshotRecord& intent) const {
  intent.wal_bytes = wal_bytes_now();
  intent.wal_header.resize(kWalHeaderBytes);
  Result<std::size_t> got =
      open_.wal()->read(0, intent.wal_header.data(), intent.wal_header.size());
  if (!got.ok()) return got.error();
  return *got == kWalHeaderBytes ? Status() : Status(Code::kFailed, "the WAL has no header");
}

Status Checkpointer::copy_in_pieces(const SnapshotRecord& intent) {
  RETURN_IF_ERROR(checkpoint(intent, main_syncs_));
  return sync(main_syncs_, &WriteBehind::sync_data_in_pieces);
}

Status Checkpointer::copy_all(SnapshotRecord& intent) {
  const std::uint64_t bytes = intent.wal_bytes;
  RETURN_IF_ERROR(checkpoint_or_drain(intent));
  counters_.last_bytes = bytes;
  moved_commits_ = deps_.writer.connection().wal_position().commits;
  moved_at_ = deps_.clock.now();
  missed_restart_ = std::exchange(moved_wal_header_, intent.wal_header) == intent.wal_header &&
                    !intent.wal_header.empty();
  if (missed_restart_) counters_.missed_restarts++;
  if (Result<std::uint64_t> size = open_.wal()->size(); size.ok()) shrinker_.set_file_bytes(*size);
  return {};
}

Status Checkpointer::checkpoint_or_drain(SnapshotRecord& intent) {
  const std::uint64_t free = free_bytes();
  const bool can_drain = free >= options_.drain_free_bytes_min;
  // The WAL's file keeps its size after a copy, so a large one must leave space for the next write.
  constexpr std::uint64_t kLargeBytes = DiskSpace::kReserveBytesMin;
  const std::uint64_t growth = main_growth_bytes();
  if (!can_drain || growth + (growth < kLargeBytes ? 0 : kLargeBytes) < free) {
    Status copied = checkpoint(intent, *past_);  // no syncs in between, because writes wait
    if (copied.ok()) return sync(main_syncs_, &WriteBehind::sync_data);
    if (!can_drain || copied.code() != Code::kDiskFull) return copied;
  }
  if (deps_.clock.now() < drain_not_before_) return reads_block_drain();
  open_.close_guard();
  deps_.keep_out(true);
  Status status = drain(intent);
  if (status.code() == Code::kFailed) return status;  // reads would find half a database
  deps_.keep_out(false);
  if (!status.ok()) RETURN_IF_ERROR(renew_guard());
  return status;
}

Status Checkpointer::checkpoint(const SnapshotRecord& intent, sqlite::FileWatcher& watcher) {
  open_.watch_checkpoints(watcher);
  const TimePoint start = deps_.clock.now();
  const Result<std::uint64_t> main_bytes = open_.main()->size();
  if (!main_bytes.ok()) return main_bytes.error();
  past_->begin_checkpoint(intent.wal_bytes);
  const Result<sqlite::Connection::Checkpoint> done = open_.checkpointer().checkpoint_passive();
  if (done.status().code() == Code::kDiskFull) {
    // The new pages stay in the WAL, so their copies would only keep the disk full.
    (void)open_.main()->truncate(*main_bytes);
  }
  past_->end_checkpoint();
  counters_.last_checkpoint_ns = (deps_.clock.now() - start).count();
  counters_.checkpoints++;
  if (!done.ok()) {
    counters_.failed_checkpoints++;
    return done.error();
  }
  if (done->copied_frames < 0) return readers_in_the_way();
  count(intent, *done);
  const std::uint64_t copied =
      wal_bytes(static_cast<std::uint64_t>(done->copied_frames), open_.page_bytes());
  CHECK(copied <= intent.wal_bytes);  // the guard reads at N, so no later frame is copied
  return copied == intent.wal_bytes ? Status() : readers_in_the_way();
}

Status Checkpointer::drain(SnapshotRecord& intent) {
  sqlite::WalLock lock(open_.checkpointer());
  if (!lock.take(options_.drain_waits_for_reads, deps_.end_reads)) {
    drain_not_before_ = deps_.clock.now() + kDrainAgainAfter;
    return reads_block_drain();
  }
  log("snapshot", "moving the WAL in pieces, because the disk has no space for a copy. Reads wait");
  past_->close("the disk had no space for its pages");
  const Status moved = WalDrain(*open_.main(), *open_.wal(), deps_.slot, intent).run([this] {
    return free_bytes();
  });
  if (!moved.ok() && intent.phase != SnapshotRecord::Phase::kIntent) {
    lock.keep();
    return {Code::kFailed, "moving the WAL: " + moved.text() + ". The next start continues"};
  }
  past_->open(open_.main(), open_.wal());
  RETURN_IF_ERROR(moved);
  lock.restart_wal();
  sqlite::Connection& writer = deps_.writer.connection();
  writer.set_wal_position({0, writer.wal_position().commits});
  counters_.drained++;
  return {};
}

void Checkpointer::count(const SnapshotRecord& intent, const sqlite::Connection::Checkpoint& done) {
  if (done.copied_frames != done.wal_frames) counters_.partial_checkpoints++;
  // Copied frames stay counted until the WAL restarts with another header.
  if (intent.wal_header != counted_wal_header_) {
    counted_wal_header_ = intent.wal_header;
    counted_frames_ = 0;
  }
  const std::uint64_t before = counted_frames_;
  counted_frames_ = std::max(before, static_cast<std::uint64_t>(done.copied_frames));
  counters_.moved_frames += counted_frames_ - before;
}

Status Checkpointer::flush_and_sync_wal(Status (WriteBehind::*how)()) {
  // Unlike a sync, a flush may be tried again.
  RETURN_IF_ERROR(open_.wal()->flush());
  return sync(wal_syncs_, how);
}

Status Checkpointer::sync(WriteBehind& file, Status (WriteBehind::*how)()) {
  const TimePoint start = deps_.clock.now();
  Status status = (file.*how)();
  sync_time_ += deps_.clock.now() - start;
  return status;
}

TimePoint Checkpointer::shrink_wal() {
  const bool is_large =
      wal_bytes_now() > std::min(options_.wal_bytes_kept, wal_bytes_for_reads_ / 4);
  // Views would have to keep what is cut off. After an error, the next call tries again.
  if (is_large && !wal_has_news() && deps_.clock.now() >= moved_at_ + kRestartAfter && !has_views())
    (void)restart_wal();
  const sqlite::Connection::WalPosition at = deps_.writer.connection().wal_position();
  const WalShrinker::Wal wal{wal_bytes(at.frames, open_.page_bytes()), at.commits};
  if (const std::optional<std::uint64_t> size =
          shrinker_.cut(deps_.clock.now(), wal, [this] { return free_bytes(); })) {
    past_->before_truncate(sqlite::DatabaseFile::kWal, *size);
    // If this fails, the file keeps its size until the next snapshot.
    if (!open_.wal()->truncate(*size).ok()) shrinker_.set_file_bytes(0);
  }
  return shrinker_.due();
}

Status Checkpointer::restart_wal(std::chrono::milliseconds timeout) {
  if (wal_has_news()) return {Code::kUnavailable, "the WAL has new writes"};
  sqlite::Connection& writer = deps_.writer.connection();
  RETURN_IF_ERROR(sqlite::status_of(writer.end_stray_read(), "restart the WAL"));
  // The lock needs a connection that has read the database.
  RETURN_IF_ERROR(sqlite::status_of(open_.checkpointer().refresh_schema(), "restart the WAL"));
  // While the record is an intent, the guard is in the way.
  sqlite::WalLock lock(open_.checkpointer());
  if (!lock.take(timeout, [] {})) return readers_in_the_way();
  past_->note_wal_restart();
  lock.restart_wal();
  writer.set_wal_position({0, writer.wal_position().commits});
  missed_restart_ = false;
  return {};
}

Status Checkpointer::empty_wal() {
  deps_.keep_out(true);
  const Status restarted = restart_wal(kEmptyingWaitsForReads);
  deps_.keep_out(false);
  RETURN_IF_ERROR(restarted);
  past_->before_truncate(sqlite::DatabaseFile::kWal, 0);
  shrinker_.set_file_bytes(0);
  RETURN_IF_ERROR(open_.wal()->truncate(0));
  return sync_wal();
}

Result<std::unique_ptr<View>> Checkpointer::take_view(raft::Index index,
                                                      std::uint64_t extra_bytes) {
  execution::Writer& writer = deps_.writer;
  std::optional<sqlite::WalIndex> wal = writer.connection().wal_index();
  if (!wal) return Status(Code::kUnavailable, "the index of the WAL cannot be read");
  return past_->take_view(std::move(wal->regions), wal_bytes(wal->frames, open_.page_bytes()),
                          {index, writer.schema_generation(), writer.shared_foreign_keys(),
                           writer.connection().counters()},
                          extra_bytes);
}

}  // namespace rqlite::snapshot
