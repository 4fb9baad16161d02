#include "storage/replica/apply/space_policy.h"

#include <malloc.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "common/base/file_system.h"
#include "common/base/log.h"
#include "storage/replica/write.h"

namespace rqlite::replica {

void SpacePolicy::look() {
  const TimePoint now = writer_.clock().now();
  if (measure_ && (now >= measure_at_ || unmeasured_bytes_ > small_wal_bytes_)) measure(now);
}

std::uint64_t SpacePolicy::wal_bytes_max() const {
  return is_short() ? std::max(small_wal_bytes_, resources_.wal_bytes_max()) : UINT64_MAX;
}

std::uint64_t SpacePolicy::wal_bytes_max(const command::Header& entry) const {
  // Other entries do not stop at their budget, or were measured beside a small WAL.
  const bool is_bounded = entry.is_tentative && !entry.spare_bytes && entry.budget.disk_bytes != 0;
  if (!is_bounded || !is_short()) return wal_bytes_max();
  return std::max(small_wal_bytes_, resources_.wal_bytes_beside(entry.budget.disk_bytes));
}

Status SpacePolicy::make_space(std::uint64_t wal_bytes, const snapshot::AppliedState& applied) {
  // After a VACUUM, only a checkpoint returns the space, and refused writes never cause one.
  const bool frees_space = is_disk_full_ && std::exchange(resources_.surplus_bytes, 0) > 0;
  if (frees_space) return snapshotter_.keep_within(0, 0, applied);
  return snapshotter_.keep_within(wal_bytes, /*log_bytes=*/wal_bytes_max(), applied);
}

void SpacePolicy::measure(TimePoint now) {
  resources_ = measure_();
  measure_at_ = now + Resources::kMeasureEvery;
  unmeasured_bytes_ = 0;
  writer_.set_cache_bytes(resources_.cache_bytes());
  snapshotter_.set_wal_bytes_for_reads(resources_.wal_bytes_for_reads());
  if (resources_.free_bytes != UINT64_MAX) free_bytes_ = resources_.usable_bytes();
  // With a margin, because the WAL and the log grow and shrink all the time.
  const bool was_full = is_disk_full_;
  is_disk_full_ = resources_.bytes_for_rows() <= (was_full ? resources_.reserve_bytes() / 16 : 0);
  if (is_disk_full_ && !was_full) {
    warn("store", "{}. The last {} are kept for that", kOnlyReserveLeft,
         format_bytes(resources_.reserve_bytes()));
  }
  if (was_full && !is_disk_full_) log("store", "there is disk space for new rows again");
  if (resources_.is_space_low() && now >= warn_at_) {
    warn_at_ = now + std::chrono::hours(1);
    warn("store",
         "disk space is short: {} are free beside a database of {}. Large writes take longer, and "
         "may not fit",
         format_bytes(resources_.free_bytes), format_bytes(resources_.database_bytes));
  }
}

void SpacePolicy::rescale() {
  const TimePoint now = writer_.clock().now();
  if (now >= period_ends_) release_idle_cache(now);
  const bool is_heavy = load_.is_heavy(now);
  // Otherwise the capacity of a queue bounds what waits for a stuck writer.
  in_flight_bytes_max_ = is_heavy ? resources_.in_flight_bytes_max() : 0;
  snapshotter_.set_wal_share(resources_.wal_share(is_heavy), is_heavy);
}

void SpacePolicy::release_idle_cache(TimePoint now) {
  constexpr std::chrono::seconds kPeriod{10};
  constexpr std::chrono::seconds kIdleBelow{1};
  // Less work cannot have filled much of the cache.
  constexpr std::chrono::milliseconds kWorthReleasing{20};
  period_ends_ = now + kPeriod;
  busy_time_since_release_ += busy_time_;
  const bool is_idle = std::exchange(busy_time_, {}) < kIdleBelow;
  if (!is_idle || busy_time_since_release_ < kWorthReleasing) return;
  busy_time_since_release_ = {};
  writer_.set_cache_bytes(0);
  writer_.set_cache_bytes(resources_.cache_bytes());
  // The allocator would keep the cache's pages, which lie between blocks that are still in use.
  malloc_trim(0);
}

void SpacePolicy::note_extent(std::int64_t growth) {
  const Extent now{growth, snapshotter_.wal_bytes_now(), writer_.connection().checkpointed_bytes(),
                   writer_.connection().free_page_bytes()};
  MutexLock lock(mutex_);
  extent_ = now;
}

SpacePolicy::Extent SpacePolicy::extent() {
  MutexLock lock(mutex_);
  return extent_;
}

}  // namespace rqlite::replica
