#include "storage/snapshot/recovery.h"

#include <fmt/format.h>

#include "common/base/disk_space.h"
#include "common/base/log.h"
#include "storage/command/release.h"
#include "storage/raft/log_recovery.h"
#include "storage/snapshot/direct_access.h"
#include "storage/snapshot/wal_drain.h"
#include "storage/snapshot/wal_format.h"
#include "storage/sqlite/connection.h"
#include "storage/sqlite/files/entry_vfs.h"
#include "storage/sqlite/files/file_check.h"

namespace rqlite::snapshot {
namespace {

Status damaged(const std::string& what) {
  return {Code::kFailed,
          fmt::format("{}. The database is corrupt or not this node's, so the node does not start. "
                      "{}",
                      what, raft::kDataIsOfNoUse)};
}

// A program may still have the shared memory open since a run of an earlier release. When it closes
// the database, it would move that run's WAL into it. This makes it believe that there is nothing
// to move; see amalgamation/patches/.
void disarm_other_programs(FileSystem& files, const DatabaseFiles& paths) {
  constexpr std::uint64_t kBackfilled = 96;  // SQLite's "WAL-mode File Format", 2.1
  const Result<std::unique_ptr<File>> shm = files.open(paths.shm(), FileSystem::Open::kExisting);
  if (!shm.ok()) return;
  const Result<std::uint64_t> size = (*shm)->size();
  if (size.ok() && *size > kBackfilled) (void)(*shm)->write(kBackfilled, Bytes(4, '\xff'));
}

// Whether the main file may hold a client's entry. Until then, each start creates it anew, after
// the record was written.
bool has_entries(const SnapshotRecord& record) { return record.index > raft::Index(1); }

Status remove_wal(FileSystem& files, const DatabaseFiles& paths) {
  RETURN_IF_ERROR(files.remove(paths.kept_wal()));
  RETURN_IF_ERROR(files.remove(paths.wal()));
  RETURN_IF_ERROR(files.remove(paths.shm()));
  return files.sync_directory(paths.directory);
}

// Whether the file has the WAL that the intent needs. The WAL of an earlier run may have the same
// header, because its random numbers came from the same log entry.
bool has_wal_of(FileSystem& files, const std::string& path, const SnapshotRecord& intent) {
  const Result<std::unique_ptr<File>> file = files.open(path, FileSystem::Open::kReadOnly);
  if (!file.ok()) return false;
  Bytes header(intent.wal_header.size(), '\0');
  const Result<std::size_t> got = (*file)->read(0, header.data(), header.size());
  const Result<std::uint64_t> size = (*file)->size();
  return got.ok() && size.ok() && header == intent.wal_header && *size >= intent.wal_bytes;
}

// Truncates the WAL to the frames that the intent counts. Later frames may be torn.
Status cut_wal(FileSystem& files, const DatabaseFiles& paths, const SnapshotRecord& intent) {
  if (!has_wal_of(files, paths.wal(), intent) && has_wal_of(files, paths.kept_wal(), intent)) {
    // The second name stays: this start may crash too, and another program delete the WAL again.
    RETURN_IF_ERROR(files.remove(paths.wal()));
    if (!files.link(paths.kept_wal(), paths.wal()).ok()) {
      RETURN_IF_ERROR(files.rename(paths.kept_wal(), paths.wal()));
    }
  }
  Result<std::unique_ptr<File>> wal = files.open(paths.wal(), FileSystem::Open::kExisting);
  if (!wal.ok()) return damaged(wal.error().text());
  Bytes header(kWalHeaderBytes, '\0');
  Result<std::size_t> got = (*wal)->read(0, header.data(), header.size());
  if (!got.ok()) return got.error();
  Result<std::uint64_t> size = (*wal)->size();
  if (!size.ok()) return size.error();
  if (*size < intent.wal_bytes || header != intent.wal_header) {
    return damaged(paths.wal() + " does not hold what the snapshot in progress needs");
  }
  RETURN_IF_ERROR((*wal)->truncate(intent.wal_bytes));
  return (*wal)->sync_data();
}

// Makes SQLite copy the whole WAL into the main file.
Status copy_wal(const DatabaseFiles& paths, const SnapshotRecord& intent, const char* base_vfs) {
  sqlite::EntryVfs vfs(base_vfs);
  Result<std::unique_ptr<sqlite::Connection>> connection =
      sqlite::Connection::open_writer(paths.main(), vfs, false);
  if (!connection.ok()) return connection.error();
  Result<std::uint64_t> page_bytes = (*connection)->page_bytes();
  if (!page_bytes.ok()) return page_bytes.error();
  const std::optional<sqlite::WalIndex> index = (*connection)->wal_index();
  const std::uint64_t frames = index ? index->frames : 0;
  if (wal_bytes(frames, *page_bytes) != intent.wal_bytes) {
    return damaged(fmt::format("{} has {} intact frames, which is not what the snapshot needs",
                               paths.wal(), frames));
  }
  Result<sqlite::Connection::Checkpoint> done = (*connection)->checkpoint_passive();
  if (!done.ok()) return done.error();
  if (done->copied_frames == done->wal_frames) return {};
  return {Code::kFailed, "another program keeps " + paths.wal() + " from being checkpointed"};
}

// Completes a snapshot whose intent is durable, with a checkpoint if the disk has space for one.
Status finish_snapshot(FileSystem& files, const DatabaseFiles& paths, SlotFile& slot,
                       SnapshotRecord& record, const char* base_vfs) {
  log("snapshot", "finishing the snapshot at {} that was in progress", record.index.to_string());
  // The last run's shared-memory file may describe more frames than the truncated WAL has.
  RETURN_IF_ERROR(files.remove(paths.shm()));
  RETURN_IF_ERROR(cut_wal(files, paths, record));
  const bool is_draining = record.phase == SnapshotRecord::Phase::kDrain;
  const Status copied = is_draining ? Status() : copy_wal(paths, record, base_vfs);
  if (!copied.ok() && copied.code() != Code::kDiskFull) return copied;
  Result<std::unique_ptr<File>> main = files.open(paths.main(), FileSystem::Open::kExisting);
  if (!main.ok()) return main.error();
  if (!is_draining && copied.ok()) {
    RETURN_IF_ERROR((*main)->sync_data());
    record.complete();
    return slot.replace(encode_snapshot_record(record));
  }
  Result<std::unique_ptr<File>> wal = files.open(paths.wal(), FileSystem::Open::kExisting);
  if (!wal.ok()) return wal.error();
  WalDrain drain(**main, **wal, slot, record);
  if (!is_draining) RETURN_IF_ERROR(drain.take_back_copies());
  return drain.run([&] { return DiskSpace(files, paths.directory).free_bytes(); });
}

}  // namespace

std::optional<SnapshotRecord> read_snapshot_record(FileSystem& files, const DatabaseFiles& paths) {
  const Result<SlotFile> slot = SlotFile::open(files, paths.snapshot(), {});
  return slot.ok() ? decode_snapshot_record(slot->value()) : std::nullopt;
}

bool is_changed_outside(FileSystem& files, const DatabaseFiles& paths,
                        const SnapshotRecord& record) {
  if (record.phase != SnapshotRecord::Phase::kComplete || !has_entries(record)) return false;
  const Result<FileStamp> main = files.stamp(paths.main());
  const Result<FileStamp> recorded = files.stamp(paths.snapshot());
  return main.ok() && recorded.ok() && main->modified > recorded->modified;
}

Status put_in_place(FileSystem& files, const DatabaseFiles& paths, std::uint64_t number) {
  const std::string aside = paths.set_aside(number);
  Result<bool> exists = files.exists(aside);
  if (!exists.ok()) return exists.error();
  // If the file is not there, it was moved already.
  if (*exists) RETURN_IF_ERROR(files.rename(aside, paths.main()));
  RETURN_IF_ERROR(files.sync_directory(paths.set_aside()));
  return remove_wal(files, paths);
}

Result<SnapshotRecord> recover_database(FileSystem& files, const DatabaseFiles& paths,
                                        SlotFile& slot, const char* base_vfs) {
  if (const std::uint32_t level = level_in_snapshot_record(slot.value());
      level > command::kLevelMax) {
    return Status(Code::kFailed,
                  command::needs_later_release("the data in " + paths.directory, level, ""));
  }
  std::optional<SnapshotRecord> record = decode_snapshot_record(slot.value());
  if (!record) return damaged(paths.snapshot() + " cannot be read");
  disarm_other_programs(files, paths);
  const bool has_real_files = base_vfs == nullptr;
  const bool keeps_main = record->phase == SnapshotRecord::Phase::kComplete && has_entries(*record);
  const bool keeps_wal = has_real_files && keeps_main && reset_wal(paths);
  if (has_real_files && !keeps_wal) RETURN_IF_ERROR(leave_readers_behind(paths));
  if (record->phase == SnapshotRecord::Phase::kIntent ||
      record->phase == SnapshotRecord::Phase::kDrain) {
    RETURN_IF_ERROR(finish_snapshot(files, paths, slot, *record, base_vfs));
  }
  if (record->phase == SnapshotRecord::Phase::kReplace) {
    log("snapshot", "finishing the database replacement that was decided at index {}",
        record->index.to_string());
    RETURN_IF_ERROR(put_in_place(files, paths, record->replacement));
    record->complete();
    RETURN_IF_ERROR(slot.replace(encode_snapshot_record(*record)));
  }
  RETURN_IF_ERROR(keeps_wal ? files.remove(paths.kept_wal()) : remove_wal(files, paths));
  if (!has_entries(*record)) {
    // The file may be incomplete. It is created again.
    RETURN_IF_ERROR(files.remove(paths.main()));
  } else {
    Result<bool> exists = files.exists(paths.main());
    if (!exists.ok()) return exists.error();
    if (!*exists) return damaged(paths.main() + " is missing");
    // SQLite would read pages beyond the end of a truncated file as zeros.
    const Status sound = sqlite::check_file(files, paths.main(), sqlite::CheckDepth::kHeader);
    if (sound.code() == Code::kInvalid) return damaged(paths.main() + ": " + sound.text());
    RETURN_IF_ERROR(sound);
  }
  return std::move(*record);
}

}  // namespace rqlite::snapshot
