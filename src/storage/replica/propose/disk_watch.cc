#include "storage/replica/propose/disk_watch.h"

#include <algorithm>
#include <chrono>
#include <string>

#include "storage/replica/write.h"

namespace rqlite::replica {

Status does_not_fit(bool is_disk_full) {
  const char* const advice =
      is_disk_full ? ". Enlarge the disk, or delete old rows in small parts" : "";
  return {Code::kDiskFull, std::string(kDoesNotFit) + advice};
}

void DiskWatch::poll() {
  least_free_bytes_ = std::min(least_free_bytes_, measure_().free_bytes);
  poll_at_ = clock_->now() + std::chrono::milliseconds(1);
}

bool DiskWatch::has_free_space() {
  if (clock_->now() >= poll_at_) poll();
  return least_free_bytes_ >= terms_.reserved_bytes;
}

Result<std::uint64_t> DiskWatch::spare_bytes(const execution::RunAhead& run) {
  // The main file needs no more for its new pages, because a snapshot can move the WAL in pieces.
  constexpr std::uint64_t kBytesToMoveWal = 16 << 20;
  poll();
  // Once the write is kept, its captured changes are copied to their queue. That must still be able
  // to begin a new file, or it could never remove the delivered one.
  constexpr std::uint64_t kBytesToFreeChanges = 512 << 10;
  const std::uint64_t captured =
      run.captured_bytes == 0 ? 0 : run.captured_bytes + kBytesToFreeChanges;
  const std::uint64_t needed =
      terms_.reserved_bytes + std::min(run.file_growth, kBytesToMoveWal) + captured;
  if (run.end == execution::RunAhead::End::kDiskFull || run.exceeds_disk_budget ||
      least_free_bytes_ < needed || run.wal_bytes + captured > terms_.bytes_max) {
    return does_not_fit(terms_.is_disk_full);
  }
  if (run.adds_rows && !terms_.may_add_rows) return Status(Code::kDiskFull, kOnlyReserveLeft);
  return least_free_bytes_ - needed;
}

}  // namespace rqlite::replica
