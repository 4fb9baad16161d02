#include "storage/snapshot/wal_watch.h"

#include <string>
#include <utility>

#include "common/base/log.h"
#include "storage/snapshot/outside_readers.h"

namespace rqlite::snapshot {

void WalWatch::look(std::uint64_t blocked) {
  if (std::exchange(blocked_, blocked) == blocked) return;
  const Result<FileStamp> wal = files_.stamp(paths_.wal());
  if (!wal.ok()) return;
  if (wal->size < step_bytes_) next_bytes_ = step_bytes_;
  if (wal->size < next_bytes_) return;
  const std::string readers = outside_readers(files_, paths_.shm());
  if (readers.empty()) return;
  next_bytes_ = wal->size + step_bytes_;
  warn("snapshot",
       "{} has grown to {}, because another program reads an old version of {}: {}. At {}, this "
       "node moves to new files",
       paths_.wal(), format_bytes(wal->size), paths_.main(), readers,
       format_bytes(4 * step_bytes_));
}

}  // namespace rqlite::snapshot
