#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "services/archive/bucket.h"
#include "services/archive/object.h"

namespace rqlite::archive {

// Each restore begins a cluster. If the cluster before goes on writing, the archive forks: it has
// two branches, each with writes that the other lacks.

// Says which state a cluster continues. It is stored with the cluster's first backup, as the name
//
//   history/link-<series>-<stamp>_<cluster>_<predecessor>_<last>_<unchanged until>
//
// The first cluster of a storage has the predecessor "none". Earlier releases neither store nor see
// links.
struct Link {
  std::uint32_t stamp = 0;  // of that backup
  std::string cluster = {};
  std::string predecessor = {};
  std::uint64_t last = 0;  // of the predecessor's entries; UINT64_MAX: it replaces all of them
  // In Unix milliseconds: the cluster had no writes of its own until then. 0: unknown.
  std::int64_t unchanged_until = 0;
};

// These block.
Status put_link(const Bucket& bucket, const Link& link);
Status remove_link(const Bucket& bucket, const Link& link);
// Oldest first.
Result<std::vector<Link>> read_links(const Bucket& bucket);
// `cluster`, and all that links connect with it. A cluster that replaces another is not its
// relative.
std::set<std::string> relatives_of(const std::string& cluster, const std::vector<Link>& links);

// A cluster that has a backup.
struct Branch {
  Object base;  // of its newest backup
  // The time of its last change that no other cluster continues, in Unix milliseconds; 0: none.
  std::int64_t changed_at;

  // Without a fork, only the newest cluster is.
  [[nodiscard]] bool is_open() const { return changed_at != 0; }
};
// A start looks for forks among the clusters of this many earlier restores.
inline constexpr std::size_t kLinksChecked = 8;
// The clusters of the newest links, each of which costs a few requests. None if the links name only
// one cluster, because a fork needs two.
Result<std::vector<Branch>> find_branches(const Bucket& bucket, std::size_t links_max = SIZE_MAX);

}  // namespace rqlite::archive
