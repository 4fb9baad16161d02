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

}  // namespace

std::optional<std::uint64_t> WalShrinker::cut(TimePoint now, const Wal& wal,
                                              const std::function<std::uint64_t()>& free_bytes) {
  if (std::exchange(commits_, wal.commits) != wal.commits) busy_until_ = now + kBusyFor;
  const std::uint64_t kept = std::max(options_.bytes_kept, wal.used_bytes);
  has_surplus_ = file_bytes_ > kept;
  if (!has_surplus_ || now < next_cut_) return std::nullopt;
  next_cut_ = now + kBetweenCuts;
  const std::uint64_t surplus = file_bytes_ - kept;
  const bool is_gentle = now < busy_until_ && free_bytes() > surplus;
  file_bytes_ -= std::min(surplus, options_.piece_bytes / (is_gentle ? kSmallerWhileBusy : 1));
  return file_bytes_;
}

}  // namespace rqlite::snapshot
