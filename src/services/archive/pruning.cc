#include "services/archive/pruning.h"

#include <algorithm>
#include <set>
#include <vector>

#include "services/archive/branches.h"

namespace rqlite::archive {
namespace {

// Returns the backups of all clusters, except those in `alone`.
Result<std::vector<std::string>> prune_folder(const Bucket& bucket, const std::string& cluster,
                                              const std::string& newest, std::uint64_t index,
                                              const std::set<std::string>& alone) {
  Result<Bucket::Inventory> found = bucket.inventory(cluster);
  if (!found.ok()) return found.error();
  if (!std::ranges::binary_search(found->backups, newest)) {
    return Status{Code::kFailed,
                  "the storage does not list " + newest + ", so it may hide other backups"};
  }
  std::uint64_t oldest = index;
  for (const Object& base : found->bases) {
    if (alone.contains(bucket.backup_of(base))) {
      found->orphans.push_back(base);
    } else {
      oldest = std::min(oldest, base.last);
    }
  }
  const Result<std::vector<Object>> segments = bucket.segments(cluster, 0, oldest);
  if (!segments.ok()) return segments.error();
  for (const Object& segment : *segments) {
    RETURN_IF_ERROR(bucket.storage().remove(bucket.path_of(segment)));
  }
  for (const Object& base : found->orphans) {
    if (base.last > index || bucket.backup_of(base) > newest) continue;
    RETURN_IF_ERROR(bucket.storage().remove(bucket.path_of(base)));
  }
  std::erase_if(found->backups, [&](const std::string& name) { return alone.contains(name); });
  return found->backups;
}

Status prune_links(const Bucket& bucket, const std::set<std::string>& remaining,
                   const std::string& newest) {
  const Result<std::vector<Link>> links = read_links(bucket);
  if (!links.ok()) return links.error();
  for (const Link& each : *links) {
    if (remaining.contains(each.cluster) || remaining.contains(each.predecessor)) continue;
    if (bucket.backup_of({.stamp = each.stamp}) < newest)
      RETURN_IF_ERROR(remove_link(bucket, each));
  }
  return {};
}

}  // namespace

Status prune(const Bucket& bucket, const std::string& cluster, const std::string& newest,
             std::uint64_t index, bool with_predecessors, const std::set<std::string>& alone) {
  const Result<std::vector<std::string>> backups =
      prune_folder(bucket, cluster, newest, index, alone);
  if (!backups.ok()) return backups.error();
  const Result<std::vector<Bucket::Pointer>> pointers = bucket.pointers({});
  if (!pointers.ok()) return pointers.error();
  std::set<std::string> pruned{cluster};
  std::set<std::string> remaining;
  for (const Bucket::Pointer& each : *pointers) {
    if (each.backup > newest || std::ranges::binary_search(*backups, each.backup)) {
      remaining.insert(each.cluster);
      continue;
    }
    if (each.cluster != cluster && !with_predecessors) continue;
    if (pruned.insert(each.cluster).second) {
      RETURN_IF_ERROR(prune_folder(bucket, each.cluster, newest, UINT64_MAX, alone).status());
      RETURN_IF_ERROR(bucket.storage().remove_folder(bucket.folder_of(each.cluster)));
    }
    // Last, so that the next call continues after an interruption.
    RETURN_IF_ERROR(bucket.storage().remove(each.path));
  }
  return with_predecessors ? prune_links(bucket, remaining, newest) : Status();
}

}  // namespace rqlite::archive
