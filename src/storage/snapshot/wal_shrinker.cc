#include "storage/snapshot/wal_shrinker.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace rqlite::snapshot {
namespace {

constexpr std::chrono::milliseconds kBetweenCuts{50};
// For this long after a write, more are expected, and pieces are this many times smaller.
constexpr std::chrono::seconds kBusyFor{1};
constexpr std::uint64_t kSmallerWhileBusy = 32;
// The log and the main file cannot use the WAL's unused space, so a full disk keeps little of it.
constexpr std::uint64_t kFreePerKeptByte = 8;
constexpr std::uint64_t kKeptBytesMin = 1 << 20;

}  // namespace

std::optional<std::uint64_t> WalShrinker::cut(TimePoint now, const Wal& wal,
                                              const std::function<std::uint64_t()>& free_bytes) {
  if (std::exchange(commits_, wal.commits) != wal.commits) busy_until_ = now + kBusyFor;
  const std::uint64_t least =
      std::max(std::min(options_.bytes_kept, kKeptBytesMin), wal.used_bytes);
  has_surplus_ = file_bytes_ > std::max(options_.bytes_kept, least);
  if (file_bytes_ <= least || now < next_cut_) return std::nullopt;
  next_cut_ = now + kBetweenCuts;
  const std::uint64_t free = free_bytes();
  const std::uint64_t kept =
      std::max(least, std::min(options_.bytes_kept, free / kFreePerKeptByte));
  has_surplus_ = file_bytes_ > kept;
  if (!has_surplus_) return std::nullopt;
  const std::uint64_t surplus = file_bytes_ - kept;
  const bool is_gentle = now < busy_until_ && kept >= options_.bytes_kept && free > surplus;
  file_bytes_ -= std::min(surplus, options_.piece_bytes / (is_gentle ? kSmallerWhileBusy : 1));
  return file_bytes_;
}

}  // namespace rqlite::snapshot
