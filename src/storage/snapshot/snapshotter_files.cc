// How a snapshotter replaces the files of the database.
#include <utility>

#include "common/base/log.h"
#include "common/base/random.h"
#include "storage/snapshot/outside_readers.h"
#include "storage/snapshot/recovery.h"
#include "storage/snapshot/snapshotter.h"
#include "storage/snapshot/wal_format.h"

namespace rqlite::snapshot {
namespace {

using namespace std::chrono_literals;

// After a failed attempt to move to new files.
constexpr auto kMoveAgainAfter = 1min;

}  // namespace

Status Snapshotter::check_set_aside(const command::Replacement& file) {
  const std::string path = paths_.set_aside(file.file);
  Result<std::unique_ptr<File>> opened = deps_.files.open(path, FileSystem::Open::kReadOnly);
  if (!opened.ok()) return opened.error();
  Result<std::uint64_t> size = (*opened)->size();
  if (!size.ok()) return size.error();
  if (*size == file.bytes) return {};
  return {Code::kFailed, path + " is not the file that was to replace the database"};
}

Status Snapshotter::replace_database(const Applied& applied,
                                     const command::Replacement& replacement) {
  RETURN_IF_ERROR(check_set_aside(replacement));
  abandon_this();
  SnapshotRecord record;
  RETURN_IF_ERROR(note_state(applied, record));
  // The budgets of the next entries still refer to the growth.
  record.state.session = {
      .counters = {}, .foreign_keys = {}, .growth = applied.state.session.growth};
  RETURN_IF_ERROR(exchange(record, replacement, Lineage::kLoaded));
  return taken_over(std::move(record), /*replaced=*/true);
}

Status Snapshotter::install(const ReceivedSnapshot& received) {
  if (received.file) RETURN_IF_ERROR(check_set_aside(*received.file));
  abandon_this();
  if (!deps_.outcomes.replace(received.record.state.positions, known_nodes(received.record.state),
                              received.kept))
    return dedup::unknown_outcomes();
  RETURN_IF_ERROR(deps_.journal.rewrite(deps_.outcomes.take_all()));
  SnapshotRecord record = received.record;
  record.state.journal = deps_.journal.extent();
  if (received.file) {
    RETURN_IF_ERROR(exchange(record, *received.file, Lineage::kInstalled));
  } else {
    RETURN_IF_ERROR(deps_.slot.replace(encode_snapshot_record(record)));
  }
  return taken_over(std::move(record), /*replaced=*/true);
}

Status Snapshotter::exchange(SnapshotRecord record, const command::Replacement& file,
                             Lineage lineage) {
  record.phase = SnapshotRecord::Phase::kReplace;
  record.replacement = file.file;
  note_wal_pages();
  RETURN_IF_ERROR(put_record(record, lineage));

  // The point of no return: after a crash, the next start completes the replacement.
  deps_.keep_out(true);
  past_->close("the database's files were replaced");
  deps_.writer.close();
  leave_old_files();
  Status status = put_in_place(deps_.files, paths_, file.file);
  if (status.ok()) status = deps_.writer.reopen(record.state.session);
  if (status.ok()) status = open_files();
  record.complete();
  if (status.ok()) status = deps_.slot.replace(encode_snapshot_record(record));
  if (!status.ok()) return {Code::kFailed, "replacing the database: " + status.text()};
  deps_.keep_out(false);
  return {};
}

void Snapshotter::leave_old_files() {
  checkpointer_.reset();
  main_syncs_.close();
  wal_syncs_.close();
  if (guard_->is_open_elsewhere()) left_.push_back({std::move(main_file_), std::move(guard_)});
  guard_.reset();
  main_file_.reset();
  wal_file_.reset();
}

Status Snapshotter::taken_over(SnapshotRecord record, bool replaced) {
  if (replaced) counters_.exchanged++;
  last_ = std::move(record);
  log_bytes_ = copied_bytes_ = 0;
  shrinker_.set_file_bytes(0);
  moved_commits_ = deps_.writer.connection().wal_position().commits;
  moved_wal_header_.clear();
  missed_restart_ = false;
  over_limit_since_.reset();
  return announce(replaced);
}

void Snapshotter::end_or_leave_reads() {
  if (wal_bytes_now() < options_.wal_bytes_for_reads) return;
  deps_.end_reads();
  const TimePoint now = deps_.clock.now();
  if (!over_limit_since_) over_limit_since_ = now;
  moves_ = now >= *over_limit_since_ + options_.reads_end_within && now >= move_not_before_;
}

Status Snapshotter::begin_move() {
  moves_ = false;
  if (Status status = renew_guard(); !status.ok()) return give_up(status);
  move_to_ = random_from_system();
  copy_ = std::make_shared<MergedCopy>(deps_.files, paths_.set_aside(move_to_), page_bytes_);
  phase_ = Phase::kMoving;
  run_on(deps_.copier, [this, frames = deps_.writer.connection().wal_position().frames] {
    return copy_->begin(*main_file_, *wal_file_, frames);
  });
  return {};
}

Status Snapshotter::go_on_moving(const Applied& applied) {
  const std::uint64_t frames = deps_.writer.connection().wal_position().frames;
  const std::uint64_t left = wal_bytes(frames - copy_->frames(), page_bytes_);
  if (left > options_.held_bytes_max && ++rounds_ <= options_.rounds_max) {
    run_on(deps_.copier, [this, frames] { return copy_->add(*wal_file_, frames); });
    return {};
  }
  const TimePoint start = deps_.clock.now();
  SnapshotRecord record;
  Status status = copy_->add(*wal_file_, frames);
  if (status.ok()) status = note_state(applied, record);
  const Result<std::uint64_t> size = copy_->close();
  if (status.ok()) status = size.status();
  if (status.ok()) status = deps_.files.sync_directory(paths_.set_aside());
  if (!status.ok()) return give_up_moving(status);
  close_guard();
  const std::string who = outside_readers(deps_.files, paths_.shm());
  status = exchange(record, {move_to_, *size}, Lineage::kApplied);
  if (status.code() == Code::kDiskFull) return give_up_moving(status);
  RETURN_IF_ERROR(status);
  copy_.reset();
  warn("snapshot",
       "moved to new database files, because a read by {} blocked the old ones. They take up disk "
       "space until that program has closed them",
       who.empty() ? "another program" : who);
  counters_.moved++;
  RETURN_IF_ERROR(taken_over(std::move(record), /*replaced=*/false));
  note_taken(start);
  return {};
}

Status Snapshotter::give_up_moving(const Status& why) {
  warn(
      "snapshot",
      "cannot move to new database files: {}. {} grows until all programs that read {} have exited",
      why.text(), paths_.wal(), paths_.main());
  drop_copy();
  move_not_before_ = deps_.clock.now() + kMoveAgainAfter;
  return give_up(readers_in_the_way());
}

void Snapshotter::drop_copy() {
  if (!copy_) return;
  deps_.copier.post([copy = std::exchange(copy_, nullptr)] { copy->discard(); });
}

}  // namespace rqlite::snapshot
