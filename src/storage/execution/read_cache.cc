#include "storage/execution/read_cache.h"

#include <malloc.h>

#include <algorithm>

#include "common/base/memory_limit.h"

namespace rqlite::execution {

ReadCache::Allowance ReadCache::allowance_of_process() {
  constexpr std::size_t kBytesPerReadMax = std::size_t{32} << 20;
  static const std::size_t kBytesOfAll = memory_limit() / 16;
  static MemoryBudget budget(kBytesOfAll);
  return {budget, std::min(kBytesOfAll, kBytesPerReadMax)};
}

ReadCache::~ReadCache() {
  if (!is_enlarged()) return;
  connection_.enlarge_cache(0);
  // The allocator would keep the pages for this thread alone.
  malloc_trim(0);
}

void ReadCache::note_steps() {
  constexpr int kCallsPerLook = 100;
  // A miss costs about as much as 100 steps.
  constexpr int kMissesMax = kCallsPerLook * sqlite::Connection::kWatchSteps / 100;
  if (is_enlarged() || ++calls_ % kCallsPerLook != 0) return;
  // The first count includes the misses of earlier reads.
  if (connection_.take_cache_misses() <= kMissesMax || calls_ == kCallsPerLook) return;
  const std::size_t bytes = allowance_.bytes_per_read;
  if (bytes > spare_memory_bytes()) return;
  if (!share_.emplace(allowance_.of_all_reads).try_hold(bytes)) return share_.reset();
  connection_.enlarge_cache(bytes);
}

}  // namespace rqlite::execution
