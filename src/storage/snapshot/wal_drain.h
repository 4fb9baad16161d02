#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "common/base/file_system.h"
#include "common/base/slot_file.h"
#include "storage/snapshot/snapshot_record.h"

namespace rqlite::snapshot {

// A checkpoint for a disk that cannot hold the new pages twice. It moves the WAL into the main file
// piece by piece, from its end, and truncates it after each piece. So it frees as much space as it
// takes. The main file is sparse meanwhile.
//
// Only the newest frame of a page may be copied, also after a crash has lost what was known about
// the truncated ones. So the drain first sets the page number of all other frames to zero. SQLite
// cannot read that WAL, which the record's phase kDrain tells the next start. The record also has
// the progress: its `wal_bytes` shrink.
//
// Other files may take the space that a piece has freed. So the WAL's file stays a little longer
// than its frames, and gives that up when not even one page fits.
//
// No connection may use the database meanwhile. One thread.
class WalDrain {
 public:
  // All must outlive *this. `record` is the one in `slot`, of phase kIntent or kDrain.
  WalDrain(File& main, File& wal, SlotFile& slot, SnapshotRecord& record);

  // Frees the space that a failed checkpoint has taken at the end of the main file. Only for a
  // database without open connections, which may expect those pages there.
  Status take_back_copies();

  // Makes the record complete and the WAL empty. A piece takes half of `free_bytes` at most. After
  // an error, the database is intact if the record's phase is still kIntent. Otherwise only another
  // run can make it readable again.
  Status run(const std::function<std::uint64_t()>& free_bytes);

 private:
  Status read_frames();
  Status drop_obsolete_frames();
  Status move_piece(std::uint64_t bytes_max);
  Status cut_wal(std::uint64_t bytes);
  // On a full disk, it gives up spare bytes until the page fits.
  Status copy_last_frame_with_spare_bytes();
  Status copy_last_frame();
  Status save_progress();

  File& main_;
  File& wal_;
  SlotFile& slot_;
  SnapshotRecord& record_;
  const std::uint64_t page_bytes_;
  std::vector<std::uint32_t> pages_;   // of the frames that are left; 0: obsolete
  std::uint64_t committed_pages_ = 0;  // of the database, as the last of those frames says
  std::uint64_t file_bytes_ = 0;       // of the WAL, with the spare bytes
  Bytes page_;
};

}  // namespace rqlite::snapshot
