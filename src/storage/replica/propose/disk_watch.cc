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
  const Resources now = measure_();
  least_free_bytes_ = std::min(least_free_bytes_, now.free_bytes);
  const std::uint64_t with_wal =
      std::min(now.free_bytes, UINT64_MAX / 2) + now.wal_bytes + now.later_wal_bytes;
  if (!first_with_wal_) first_with_wal_ = with_wal;
  least_with_wal_ = std::min(least_with_wal_, with_wal);
  poll_at_ = clock_->now() + std::chrono::milliseconds(1);
}

bool DiskWatch::has_free_space() {
  if (clock_->now() >= poll_at_) poll();
  return least_free_bytes_ >= terms_.reserved_bytes;
}

Status DiskWatch::check_fit(const execution::RunAhead& run) {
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
  // This node's WAL may have reused a file that the follower does not have.
  const std::uint64_t taken = run.wal_bytes + (first_with_wal_.value_or(0) - least_with_wal_);
  const std::uint64_t least = std::min(
      least_free_bytes_, terms_.follower_free_bytes - std::min(terms_.follower_free_bytes, taken));
  if (run.end == execution::RunAhead::End::kDiskFull || run.exceeds_disk_budget || least < needed ||
      taken > terms_.follower_free_bytes)
    return does_not_fit(terms_.is_disk_full);
  if (run.adds_rows && !terms_.may_add_rows) return {Code::kDiskFull, kOnlyReserveLeft};
  return {};
}

}  // namespace rqlite::replica
