#include "common/base/disk_space.h"

#include <fmt/format.h>

#include <atomic>

namespace rqlite {
namespace {

std::atomic<std::uint64_t> database_device{0};
std::atomic<std::uint64_t> database_reserve{DiskSpace::kReserveBytesMin};

}  // namespace

void DiskSpace::set_database(std::uint64_t device, std::uint64_t database_bytes) {
  database_device = device;
  database_reserve = reserve_for(database_bytes);
}

std::uint64_t DiskSpace::free_bytes() const {
  const Result<std::uint64_t> free = files_.free_bytes(directory_);
  return free.ok() ? *free : UINT64_MAX;
}

std::uint64_t DiskSpace::margin_of(Use use) const {
  const std::uint64_t reserve = database_reserve;
  if (reserve == kReserveBytesMin) return margin(use);
  const Result<FileStamp> stamp = files_.stamp(directory_);
  return stamp.ok() && stamp->device != database_device ? margin(use) : margin(use, reserve);
}

std::uint64_t DiskSpace::available(Use use) const {
  const std::uint64_t free = free_bytes();
  return free - std::min(free, margin_of(use));
}

Status DiskSpace::may_take(Use use, std::uint64_t bytes, std::string_view what) const {
  const std::uint64_t free = free_bytes();
  const std::uint64_t needed = bytes + margin_of(use);
  if (free >= needed) return {};
  return {Code::kDiskFull, fmt::format("{} needs {} of free disk space, and there are {}", what,
                                       format_bytes(needed), format_bytes(free))};
}

}  // namespace rqlite
