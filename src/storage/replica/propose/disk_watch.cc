#include "storage/replica/propose/disk_watch.h"

#include <algorithm>
#include <chrono>
#include <string>

#include "storage/replica/write.h"

namespace rqlite::replica {

void DiskWatch::look() {
  least_free_bytes_ = std::min(least_free_bytes_, measure_().free_bytes);
  look_at_ = clock_->now() + std::chrono::milliseconds(1);
}

bool DiskWatch::has_free_space() {
  if (clock_->now() >= look_at_) look();
  return least_free_bytes_ >= reserved_bytes_;
}

std::optional<std::uint64_t> DiskWatch::spare_bytes(std::uint64_t file_growth) {
  // The main file needs no more for its new pages, because a snapshot can move the WAL in pieces.
  constexpr std::uint64_t kBytesToMoveWal = 16 << 20;
  look();
  const std::uint64_t needed = reserved_bytes_ + std::min(file_growth, kBytesToMoveWal);
  if (least_free_bytes_ < needed) return std::nullopt;
  return least_free_bytes_ - needed;
}

Status DiskWatch::outcome(bool fits, bool adds_rows) const {
  if (!fits || least_free_bytes_ < reserved_bytes_) {
    const char* const advice =
        is_disk_full() ? ". Enlarge the disk, or delete old rows in small parts" : "";
    return {Code::kDiskFull, std::string(kDoesNotFit) + advice};
  }
  return adds_rows && is_disk_full() ? Status(Code::kDiskFull, kOnlyReserveLeft) : Status();
}

}  // namespace rqlite::replica
