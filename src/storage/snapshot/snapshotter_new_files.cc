// The snapshots that put another file in the main file's place: a loaded database, another member's
// snapshot, or a relocated copy. exchange() does that for all three.

#include <memory>
#include <string>
#include <utility>

#include "common/base/file_system.h"
#include "common/base/log.h"
#include "storage/snapshot/outside_readers.h"
#include "storage/snapshot/snapshotter.h"

namespace rqlite::snapshot {

Status Snapshotter::replace_database(const AppliedState& applied,
                                     const command::Replacement& replacement) {
  RETURN_IF_ERROR(check_set_aside(replacement));
  abandon();
  SnapshotRecord record;
  RETURN_IF_ERROR(records_.prepare(applied, record));
  // The budgets of the next entries still refer to the growth.
  record.state.session = {
      .counters = {}, .foreign_keys = {}, .growth = applied.state.session.growth};
  RETURN_IF_ERROR(exchange(record, replacement, Lineage::kLoaded));
  return adopt(std::move(record), /*replaced=*/true);
}

Status Snapshotter::install(const ReceivedSnapshot& received) {
  if (received.file) RETURN_IF_ERROR(check_set_aside(*received.file));
  abandon();
  SnapshotRecord record;
  RETURN_IF_ERROR(records_.prepare_received(received, record));
  if (received.file) {
    RETURN_IF_ERROR(exchange(record, *received.file, Lineage::kInstalled));
  } else {
    RETURN_IF_ERROR(records_.put_alone(record));
  }
  return adopt(std::move(record), /*replaced=*/true);
}

Status Snapshotter::begin_relocation() {
  if (Status status = checkpointer_.renew_guard(); !status.ok()) return give_up(status);
  phase_ = Phase::kRelocating;
  relocation_.begin(job_);
  return {};
}

Status Snapshotter::finish_relocation(const AppliedState& applied) {
  const TimePoint start = deps_.clock.now();
  SnapshotRecord record;
  const Result<command::Replacement> file = relocation_.finish(records_, applied, record);
  if (!file.ok()) return give_up_relocation(file.error());
  checkpointer_.close_guard();
  const std::string who = outside_readers(deps_.files, paths_.shm());
  const Status status = exchange(record, *file, Lineage::kApplied);
  if (status.code() == Code::kDiskFull) return give_up_relocation(status);
  RETURN_IF_ERROR(status);
  relocation_.release_copy();
  warn("snapshot",
       "moved to new database files, because a read by {} blocked the old ones. They take up disk "
       "space until that program has closed them",
       who.empty() ? "another program" : who);
  counters_.moved++;
  RETURN_IF_ERROR(adopt(std::move(record), /*replaced=*/false));
  note_taken(start);
  return {};
}

Status Snapshotter::give_up_relocation(const Status& why) {
  relocation_.give_up(why);
  return give_up(readers_in_the_way());
}

Status Snapshotter::check_set_aside(const command::Replacement& file) {
  const std::string path = paths_.set_aside(file.file);
  Result<std::unique_ptr<File>> opened = deps_.files.open(path, FileSystem::Open::kReadOnly);
  if (!opened.ok()) return opened.error();
  Result<std::uint64_t> size = (*opened)->size();
  if (!size.ok()) return size.error();
  if (*size == file.bytes) return {};
  return {Code::kFailed, path + " is not the file that was to replace the database"};
}

Status Snapshotter::exchange(SnapshotRecord record, const command::Replacement& file,
                             Lineage lineage) {
  RETURN_IF_ERROR(compactor_.stop());
  record.phase = SnapshotRecord::Phase::kReplace;
  record.replacement = file.file;
  records_.note_wal_pages();
  RETURN_IF_ERROR(records_.put(record, lineage));

  // The point of no return: after a crash, the next start completes the replacement.
  deps_.keep_out(true);
  Status status = checkpointer_.replace_files(file.file, record.state.session);
  record.complete();
  if (status.ok()) status = records_.put_alone(record);
  if (!status.ok()) return {Code::kFailed, "replacing the database: " + status.text()};
  deps_.keep_out(false);
  return {};
}

Status Snapshotter::adopt(SnapshotRecord record, bool replaced) {
  if (replaced) counters_.exchanged++;
  schedule_.note_new_files();
  checkpointer_.note_new_files();
  relocation_.note_new_files();
  return records_.announce(std::move(record), replaced);
}

}  // namespace rqlite::snapshot
