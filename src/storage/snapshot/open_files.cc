#include "storage/snapshot/open_files.h"

#include <utility>

#include "storage/snapshot/direct_access.h"
#include "storage/snapshot/recovery.h"

namespace rqlite::snapshot {

Status OpenFiles::open() {
  Result<std::unique_ptr<sqlite::Connection>> guard =
      sqlite::Connection::open_reader(paths_.main(), false, vfs_.name());
  if (!guard.ok()) return guard.error();
  guard_ = std::move(*guard);
  Result<std::unique_ptr<sqlite::Connection>> checkpointer =
      sqlite::Connection::open_writer(paths_.main(), checkpoint_vfs_, false);
  if (!checkpointer.ok()) return checkpointer.error();
  checkpointer_ = std::move(*checkpointer);
  Result<std::uint64_t> page_bytes = guard_->page_bytes();
  if (!page_bytes.ok()) return page_bytes.error();
  page_bytes_ = *page_bytes;
  Result<std::unique_ptr<File>> main = files_.open(paths_.main(), FileSystem::Open::kExisting);
  if (!main.ok()) return main.error();
  main_ = std::move(*main);
  Result<std::unique_ptr<File>> wal = files_.open(paths_.wal(), FileSystem::Open::kExisting);
  if (!wal.ok()) return wal.error();
  wal_file_ = std::move(*wal);
  wal_ = vfs_.buffer();
  wal_->open(wal_file_, wal_watcher_);
  if (vfs_.has_files_of_system()) grant_group_access(paths_);
  // Where the file system allows it. Later, the second name must not be that of an earlier WAL.
  (void)files_.link(paths_.wal(), paths_.kept_wal());
  RETURN_IF_ERROR(files_.sync_directory(paths_.raft()));
  RETURN_IF_ERROR(main_->sync_data());
  return files_.sync_directory(paths_.directory);
}

Status OpenFiles::replace_by(std::uint64_t number, execution::Writer& writer,
                             const execution::SessionState& session) {
  writer.close();
  checkpointer_.reset();
  if (guard_->is_open_elsewhere()) {
    disconnect_readers(paths_);
    replaced_.push_back({std::move(main_), std::move(guard_)});
  }
  guard_.reset();
  main_.reset();
  close_wal();
  RETURN_IF_ERROR(put_in_place(files_, paths_, number));
  RETURN_IF_ERROR(writer.reopen(session));
  return open();
}

void OpenFiles::close_wal() {
  if (wal_) wal_->close();
  wal_.reset();
  wal_file_.reset();
  vfs_.renew_buffer();
}

void OpenFiles::close_replaced() {
  std::erase_if(replaced_, [](const Replaced& each) { return !each.guard->is_open_elsewhere(); });
}

Status OpenFiles::renew_guard(std::uint64_t commits) {
  // If nothing was written since, a new guard might find all frames copied and not hold the WAL.
  if (is_guarding_ && commits == guarded_commits_) return {};
  close_guard();
  is_guarding_ = true;
  guarded_commits_ = commits;
  // A transaction's view begins with its first read. This one does not parse the schema.
  return sqlite::status_of(guard_->execute("BEGIN; PRAGMA schema_version"), "snapshot");
}

void OpenFiles::close_guard() {
  if (!std::exchange(is_guarding_, false)) return;
  // An error here cannot leave the read transaction open.
  (void)guard_->execute("ROLLBACK");
}

}  // namespace rqlite::snapshot
