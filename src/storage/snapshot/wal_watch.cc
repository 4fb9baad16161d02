#include "storage/snapshot/wal_watch.h"

#include <string>
#include <utility>

#include "common/base/log.h"
#include "storage/snapshot/outside_readers.h"

namespace rqlite::snapshot {

void WalWatch::look(std::uint64_t blocked, std::uint64_t wal_bytes_max) {
  if (std::exchange(blocked_, blocked) == blocked) return;
  const Result<FileStamp> wal = files_.stamp(paths_.wal());
  if (!wal.ok()) return;
  const std::uint64_t step_bytes = wal_bytes_max / 4;
  if (wal->size < step_bytes) warned_bytes_ = 0;
  if (wal->size < warned_bytes_ + step_bytes) return;
  const std::string readers = outside_readers(files_, paths_.shm());
  if (readers.empty()) return;
  warned_bytes_ = wal->size;
  warn("snapshot",
       "{} has grown to {}, because another program reads an old version of {}: {}. At {}, this "
       "node moves to new files",
       paths_.wal(), format_bytes(wal->size), paths_.main(), readers, format_bytes(wal_bytes_max));
}

}  // namespace rqlite::snapshot
