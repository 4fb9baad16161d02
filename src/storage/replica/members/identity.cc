#include "storage/replica/members/identity.h"

#include <fmt/format.h>
#include <xxhash.h>

#include <optional>

#include "common/base/random.h"
#include "common/base/slot_file.h"
#include "storage/raft/log_recovery.h"
#include "storage/snapshot/recovery.h"

namespace rqlite::replica {
namespace {

// A first start creates the identity, the snapshot record, the log and the database, in that order,
// and a crash may interrupt it anywhere. A database or a log without the earlier files is not left
// over from that. It may be a user's only copy, which the next steps would overwrite.
Status check_is_nobodys(FileSystem& files, const snapshot::DatabaseFiles& paths) {
  for (const std::string& first : {paths.identity(), paths.snapshot()}) {
    const Result<bool> known = files.exists(first);
    if (!known.ok()) return known.error();
    if (*known) continue;
    for (const std::string& path : {paths.main(), paths.log()}) {
      const Result<FileSystem::Kind> kind = files.kind(path);
      if (!kind.ok()) return kind.error();
      if (*kind == FileSystem::Kind::kNothing) continue;
      return {
          Code::kFailed,
          fmt::format("there is {}, but no {}, which says what it is, so the node does not start. "
                      "A database from elsewhere is loaded by a node that runs (/db/load). {}",
                      path, first, raft::kDataIsOfNoUse)};
    }
  }
  return {};
}

// Returns ok if `from` does not exist.
Status move_if_there(FileSystem& files, const std::string& from, const std::string& to) {
  const Result<FileSystem::Kind> kind = files.kind(from);
  if (!kind.ok()) return kind.error();
  return *kind == FileSystem::Kind::kNothing ? Status() : files.rename(from, to);
}

// Moves the raft directory last, even across crashes: if it has been moved, so has everything else.
Status put_away(FileSystem& files, const snapshot::DatabaseFiles& paths,
                const snapshot::DatabaseFiles& away) {
  RETURN_IF_ERROR(files.make_directories(away.directory));
  RETURN_IF_ERROR(files.sync_directory(paths.directory));
  // Move the database first: a database without its raft directory would be refused at the next
  // start. Include all files that an unfinished snapshot may need.
  RETURN_IF_ERROR(move_if_there(files, paths.main(), away.main()));
  RETURN_IF_ERROR(move_if_there(files, paths.wal(), away.wal()));
  RETURN_IF_ERROR(move_if_there(files, paths.set_aside(), away.set_aside()));
  // A new cluster would discard it. A member that joins its cluster again continues it.
  if (has_handed_over(files, paths.directory))
    RETURN_IF_ERROR(move_if_there(files, paths.history(), away.history()));
  RETURN_IF_ERROR(files.sync_directory(away.directory));
  RETURN_IF_ERROR(move_if_there(files, paths.raft(), away.raft()));
  return files.sync_directory(away.directory);
}

// Whether the backup may hold the only copy of some data, now that `cluster_id` has sent this node
// its data.
bool may_be_needed(FileSystem& files, const snapshot::DatabaseFiles& away,
                   const std::string& cluster_id) {
  const Result<FileSystem::Kind> database = files.kind(away.main());
  if (database.ok() && *database == FileSystem::Kind::kNothing) return false;  // see discard()
  // The cluster that it has restored may have been a copy with the same settings.
  if (has_handed_over(files, away.directory)) return true;
  const Result<bool> exists = files.exists(away.snapshot());
  if (!exists.ok() || !*exists) return true;
  const std::optional<snapshot::SnapshotRecord> record =
      snapshot::read_snapshot_record(files, away);
  if (!record) return true;
  // A node that was removed before it received a snapshot had no data.
  return record->index != raft::Index() && record->state.cluster_id != cluster_id;
}

// Deletes the database first: if it is missing after a crash, may_be_needed() lets the rest go too.
Status discard(FileSystem& files, const snapshot::DatabaseFiles& away) {
  RETURN_IF_ERROR(files.remove(away.main()));
  RETURN_IF_ERROR(files.sync_directory(away.directory));
  return files.remove_all(away.directory);
}

// Returns a directory name that is not in use.
Result<std::string> unused_folder(FileSystem& files, const snapshot::DatabaseFiles& paths) {
  for (int number = 1;; number++) {
    std::string folder = paths.put_away() + "-" + std::to_string(number);
    const Result<FileSystem::Kind> kind = files.kind(folder);
    if (!kind.ok()) return kind.error();
    if (*kind == FileSystem::Kind::kNothing) return folder;
  }
}

}  // namespace

Result<raft::RaftId> read_or_make_raft_id(FileSystem& files, const snapshot::DatabaseFiles& paths) {
  RETURN_IF_ERROR(check_is_nobodys(files, paths));
  std::uint64_t fresh = 0;
  while (fresh == 0) fresh = random_from_system();  // 0 means none
  Bytes initial;
  append_number(initial, fresh);
  Result<SlotFile> slot = SlotFile::open(files, paths.identity(), initial);
  if (!slot.ok()) return slot.error();
  if (slot->value().size() != sizeof fresh) {
    return Status(Code::kFailed, paths.identity() + " does not hold an identity");
  }
  return raft::RaftId(load_number<std::uint64_t>(slot->value().data()));
}

namespace {

std::string to_uuid(std::uint64_t high, std::uint64_t low, std::uint64_t version) {
  high = (high & ~0xf000ull) | version << 12;
  low = (low & ~(3ull << 62)) | (2ull << 62);
  return fmt::format("{:08x}-{:04x}-{:04x}-{:04x}-{:012x}", high >> 32, (high >> 16) & 0xffff,
                     high & 0xffff, low >> 48, low & 0xffffffffffff);
}

}  // namespace

std::string make_cluster_id() { return to_uuid(random_from_system(), random_from_system(), 4); }

std::string make_secret() {
  return fmt::format("{:016x}{:016x}", random_from_system(), random_from_system());
}

std::string recovered_cluster_id(const std::string& old_id, raft::Index index, raft::Term term,
                                 const std::map<raft::RaftId, snapshot::Member>& members,
                                 const raft::Members& parts) {
  std::string what = fmt::format("{} {} {}\n", old_id, index.to_string(), term.to_string());
  for (const auto& [id, member] : members) {
    what +=
        fmt::format("{} {}:{} {}:{} {}\n", id.to_string(), member.node_id.size(), member.node_id,
                    member.raft_address.size(), member.raft_address, parts.is_voter(id));
  }
  const XXH128_hash_t hash = XXH3_128bits(what.data(), what.size());
  return to_uuid(hash.high64, hash.low64, 8);
}

Result<std::string> decide_fresh_start(FileSystem& files, const snapshot::DatabaseFiles& paths,
                                       const std::string& cluster_id) {
  Result<std::string> kept = std::string();
  // An earlier backup would be in the way.
  if (!cluster_id.empty()) kept = forget_put_away(files, paths, cluster_id);
  if (!kept.ok()) return kept;
  Status status = files.replace_file(paths.fresh_start(), {});
  return status.ok() ? kept : status;
}

Result<bool> make_fresh_start(FileSystem& files, const snapshot::DatabaseFiles& paths) {
  const Result<bool> decided = files.exists(paths.fresh_start());
  if (!decided.ok()) return decided.error();
  if (!*decided) return false;
  const snapshot::DatabaseFiles away(paths.put_away());
  const Result<FileSystem::Kind> log_away = files.kind(away.raft());
  if (!log_away.ok()) return log_away.error();
  if (*log_away == FileSystem::Kind::kNothing) RETURN_IF_ERROR(put_away(files, paths, away));
  RETURN_IF_ERROR(files.remove(paths.main()));
  RETURN_IF_ERROR(files.remove(paths.wal()));
  RETURN_IF_ERROR(files.remove(paths.shm()));
  RETURN_IF_ERROR(files.remove_all(paths.set_aside()));
  RETURN_IF_ERROR(files.remove_all(paths.raft()));
  RETURN_IF_ERROR(files.remove_all(paths.log_of_rqlite()));
  RETURN_IF_ERROR(files.sync_directory(paths.directory));
  RETURN_IF_ERROR(files.remove(paths.fresh_start()));
  RETURN_IF_ERROR(files.sync_directory(paths.directory));
  return true;
}

Result<bool> has_put_away(FileSystem& files, const snapshot::DatabaseFiles& paths) {
  const Result<FileSystem::Kind> kind = files.kind(paths.put_away());
  if (!kind.ok()) return kind.error();
  return *kind != FileSystem::Kind::kNothing;
}

bool has_handed_over(FileSystem& files, const std::string& directory) {
  const Result<bool> exists = files.exists(snapshot::DatabaseFiles(directory).handed_over());
  return exists.ok() && *exists;
}

Result<std::string> forget_put_away(FileSystem& files, const snapshot::DatabaseFiles& paths,
                                    const std::string& cluster_id) {
  const Result<bool> there = has_put_away(files, paths);
  if (!there.ok()) return there.error();
  if (!*there) return std::string();
  Result<std::string> kept = std::string();
  Status status;
  const snapshot::DatabaseFiles away(paths.put_away());
  if (may_be_needed(files, away, cluster_id)) {
    kept = unused_folder(files, paths);
    status = kept.ok() ? files.rename(paths.put_away(), *kept) : kept.error();
  } else {
    status = discard(files, away);
  }
  if (status.ok()) status = files.sync_directory(paths.directory);
  return status.ok() ? kept : status;
}

}  // namespace rqlite::replica
