#include "services/archive/pruning.h"

#include <algorithm>
#include <vector>

namespace rqlite::archive {

Status prune(const Bucket& bucket, const std::string& cluster, const std::string& newest,
             std::uint64_t index) {
  const Result<Bucket::Inventory> found = bucket.inventory(cluster);
  if (!found.ok()) return found.error();
  if (!std::ranges::binary_search(found->backups, newest)) {
    return {Code::kFailed,
            "the storage does not list " + newest + ", so it may hide other backups"};
  }
  std::uint64_t oldest = index;
  for (const Object& base : found->bases) oldest = std::min(oldest, base.last);
  const Result<std::vector<Object>> segments = bucket.segments(cluster, 0);
  if (!segments.ok()) return segments.error();
  for (const Object& segment : *segments) {
    if (segment.last <= oldest) RETURN_IF_ERROR(bucket.storage().remove(bucket.path_of(segment)));
  }
  for (const Object& base : found->orphans) {
    if (base.last > index || bucket.backup_of(base) > newest) continue;
    RETURN_IF_ERROR(bucket.storage().remove(bucket.path_of(base)));
  }
  return {};
}

}  // namespace rqlite::archive
