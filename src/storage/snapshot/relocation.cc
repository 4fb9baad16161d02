#include "storage/snapshot/relocation.h"

#include <chrono>
#include <utility>

#include "common/base/log.h"
#include "common/base/random.h"
#include "storage/snapshot/wal_format.h"

namespace rqlite::snapshot {
namespace {

constexpr std::chrono::minutes kRelocateAgainAfter{1};

}  // namespace

void Relocation::note_blocked() {
  if (!checkpointer_.is_wal_over_limit()) return note_unblocked();
  deps_.end_reads();
  const TimePoint now = deps_.clock.now();
  if (!over_limit_since_) over_limit_since_ = now;
  is_due_ = now >= *over_limit_since_ + options_.reads_end_within && now >= not_before_;
}

void Relocation::note_unblocked() {
  over_limit_since_.reset();
  is_due_ = false;
}

bool Relocation::take_due() {
  // The WAL may have restarted since. And without news it could restart while it is copied.
  return std::exchange(is_due_, false) && checkpointer_.wal_has_news() &&
         checkpointer_.is_wal_over_limit();
}

void Relocation::begin(BackgroundJob& job) {
  rounds_ = 0;
  number_ = random_from_system();
  copy_ =
      std::make_shared<MergedCopy>(deps_.files, paths_.set_aside(number_), files().page_bytes());
  const std::uint64_t database_bytes = deps_.writer.connection().checkpointed_bytes();
  job.start(deps_.copier, [this, frames = wal_frames(), database_bytes] {
    return copy_->begin(*files().main(), *files().wal(), frames, database_bytes);
  });
}

bool Relocation::catch_up(BackgroundJob& job) {
  const std::uint64_t frames = wal_frames();
  const std::uint64_t left = wal_bytes(frames - copy_->frames(), files().page_bytes());
  if (left <= options_.held_bytes_max || ++rounds_ > options_.rounds_max) return false;
  job.start(deps_.copier, [this, frames] { return copy_->add(*files().wal(), frames); });
  return true;
}

Result<command::Replacement> Relocation::finish(RecordKeeper& records, const AppliedState& applied,
                                                SnapshotRecord& record) {
  Status status = copy_->add(*files().wal(), wal_frames());
  if (status.ok()) status = records.prepare(applied, record);
  const Result<std::uint64_t> size = copy_->close();
  RETURN_IF_ERROR(status);
  if (!size.ok()) return size.error();
  RETURN_IF_ERROR(deps_.files.sync_directory(paths_.set_aside()));
  return command::Replacement{number_, *size};
}

void Relocation::cancel() {
  if (copy_) copy_->cancel();
}

void Relocation::drop_copy() {
  if (!copy_) return;
  deps_.copier.post([copy = std::exchange(copy_, nullptr)] { copy->discard(); });
}

void Relocation::give_up(const Status& why) {
  warn(
      "snapshot",
      "cannot move to new database files: {}. {} grows until all programs that read {} have exited",
      why.text(), paths_.wal(), paths_.main());
  drop_copy();
  not_before_ = deps_.clock.now() + kRelocateAgainAfter;
}

}  // namespace rqlite::snapshot
