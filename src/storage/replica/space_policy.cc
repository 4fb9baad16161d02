#include "storage/replica/space_policy.h"

#include <malloc.h>

#include <algorithm>
#include <chrono>

#include "common/base/file_system.h"
#include "common/base/log.h"

namespace rqlite::replica {

std::uint64_t SpacePolicy::wal_bytes_max() const {
  // With more space, each budget has a reserve for all pages of the database.
  if (!resources_.is_short_of_space()) return UINT64_MAX;
  return std::max(small_wal_bytes_, resources_.wal_bytes_max());
}

Status SpacePolicy::make_space(const snapshot::AppliedState& applied) {
  const TimePoint now = writer_.clock().now();
  if (measure_ && (now >= measure_at_ || unmeasured_bytes_ > small_wal_bytes_)) {
    resources_ = measure_();
    measure_at_ = now + Resources::kMeasureEvery;
    unmeasured_bytes_ = 0;
  }
  if (resources_.is_space_low() && now >= warn_at_) {
    warn_at_ = now + std::chrono::hours(1);
    warn("store",
         "disk space is short: {} are free beside a database of {}. Large writes take longer, and "
         "may not fit",
         format_bytes(resources_.free_bytes), format_bytes(resources_.database_bytes));
  }
  return snapshotter_.wal_bytes_now() > wal_bytes_max() ? snapshotter_.empty_wal(applied)
                                                        : Status();
}

void SpacePolicy::rescale() {
  const bool had_grown = scale_.sizes().cache_bytes > 0;
  scale_.update(writer_.clock().now());
  const WriteScale::Sizes& sizes = scale_.sizes();
  if (!had_grown && sizes.cache_bytes == 0) return;
  // Each time, because a request may have replaced the connection.
  writer_.connection().enlarge_cache(sizes.cache_bytes);
  // The allocator would keep the cache's pages, which lie between blocks that are still in use.
  if (sizes.cache_bytes == 0) malloc_trim(0);
  snapshotter_.let_wal_grow(sizes.wal_bytes);
  batch_bytes_wanted_ = sizes.batch_bytes;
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
