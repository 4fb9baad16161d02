#include "services/archive/branches.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <string_view>
#include <utility>

#include "common/base/text.h"
#include "services/backup/succession.h"

namespace rqlite::archive {
namespace {

constexpr std::string_view kLink = "link";

std::string name_of(const Bucket& bucket, const Link& link) {
  return fmt::format("{}{:010}_{}_{}_{}_{}", bucket.prefix_of(kLink), link.stamp, link.cluster,
                     link.predecessor, link.last, link.unchanged_until);
}

// When the cluster of `base`, its newest one, last had a change after the entry `after`; 0: never.
Result<std::int64_t> last_change_after(const Bucket& bucket, const Object& base,
                                       std::uint64_t after) {
  if (after == UINT64_MAX) return std::int64_t{0};
  const Result<std::vector<Object>> segments =
      bucket.segments(base.cluster, (after == 0 ? base.last : after) + 1);
  if (!segments.ok()) return segments.error();
  Result<std::int64_t> time = bucket.last_change_in(*segments, base.unix_milliseconds);
  if (!time.ok() || *time != 0 || base.last <= after) return time;
  // The base's last entries may have changed nothing.
  const Result<std::optional<backup::Stored>> stored =
      bucket.storage().find(bucket.backup_of(base));
  if (!stored.ok()) return stored.error();
  const std::uint64_t changed = *stored ? (*stored)->version.index : 0;
  return changed != 0 && changed <= after ? 0 : base.unix_milliseconds;
}

}  // namespace

Status put_link(const Bucket& bucket, const Link& link) {
  const std::string path = bucket.root() + name_of(bucket, link);
  return bucket.storage()
      .put_object(path, "The name of this object says which state a cluster continues.\n")
      .with_context("cannot store " + path);
}

Status remove_link(const Bucket& bucket, const Link& link) {
  return bucket.storage().remove(bucket.root() + name_of(bucket, link));
}

Result<std::vector<Link>> read_links(const Bucket& bucket) {
  const std::string prefix = bucket.prefix_of(kLink);
  const Result<std::vector<std::string>> names = bucket.storage().list_in(bucket.root(), {prefix});
  if (!names.ok()) return names.error().with_context("cannot list " + bucket.root());
  std::vector<Link> links;
  for (const std::string& name : *names) {
    std::string_view rest = std::string_view(name).substr(prefix.size());
    const auto field = [&rest] { return std::string(take_until(rest, '_')); };
    const auto number = [&field] { return to_number(field()).value_or(0); };
    Link link{static_cast<std::uint32_t>(number()), field(), field(), number(),
              static_cast<std::int64_t>(number())};
    if (name_of(bucket, link) == name) links.push_back(std::move(link));
  }
  return links;
}

std::set<std::string> relatives_of(const std::string& cluster, const std::vector<Link>& links) {
  std::multimap<std::string, std::string> neighbors;
  for (const Link& each : links) {
    if (each.last == UINT64_MAX) continue;
    neighbors.emplace(each.cluster, each.predecessor);
    neighbors.emplace(each.predecessor, each.cluster);
  }
  std::set<std::string> relatives{cluster};
  for (std::vector<std::string> left{cluster}; !left.empty();) {
    auto [next, end] = neighbors.equal_range(left.back());
    for (left.pop_back(); next != end; ++next) {
      if (relatives.insert(next->second).second) left.push_back(next->second);
    }
  }
  return relatives;
}

Result<std::vector<Branch>> find_branches(const Bucket& bucket, std::size_t links_max) {
  const Result<std::vector<Link>> links = read_links(bucket);
  if (!links.ok()) return links.error();
  std::map<std::string, std::uint64_t> continued;  // up to which entry
  std::vector<std::string> clusters;
  for (std::size_t age = 0; age < links->size(); age++) {
    const Link& link = (*links)[links->size() - 1 - age];
    continued[link.predecessor] = std::max(continued[link.predecessor], link.last);
    for (const std::string& each : {link.cluster, link.predecessor}) {
      if (age < links_max && std::ranges::count(clusters, each) == 0) clusters.push_back(each);
    }
  }
  std::erase(clusters, backup::empty_state().cluster);
  std::vector<Branch> branches;
  if (clusters.size() < 2) return branches;
  const Result<Bucket::Inventory> found = bucket.inventory_of_each(std::move(clusters));
  if (!found.ok()) return found.error();
  std::map<std::string, Object> newest;
  for (const Object& base : found->bases) newest.insert_or_assign(base.cluster, base);
  for (const auto& [cluster, base] : newest) {
    const Result<std::int64_t> changed_at = last_change_after(bucket, base, continued[cluster]);
    if (!changed_at.ok()) return changed_at.error();
    branches.push_back({base, *changed_at});
  }
  return branches;
}

}  // namespace rqlite::archive
