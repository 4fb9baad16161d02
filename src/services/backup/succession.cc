#include "services/backup/succession.h"

#include <fmt/format.h>
#include <xxhash.h>

#include <algorithm>

#include "common/base/text.h"
#include "services/backup/object_names.h"

namespace rqlite::backup {
namespace {

Status refuse(std::string why, const std::string& name) {
  return {
      Code::kFailed,
      fmt::format("{}. If this node has the right data, set \"replaces\": \"{}\" in the file of "
                  "-auto-backup; otherwise correct the data directory, or the name of the backup",
                  why, name)};
}

// Each line has an index and a cluster, which may be empty: "42 0b3c...".
std::vector<Version> parse_versions(BytesView text) {
  std::vector<Version> versions;
  while (!text.empty()) {
    const BytesView line = take_until(text, '\n');
    const std::size_t space = std::min(line.find(' '), line.size());
    const auto index = to_number(line.substr(0, space));
    if (index) versions.push_back({*index, std::string(trimmed(line.substr(space)))});
  }
  return versions;
}

bool is_fork(const Version& stored, const Claim& claim) {
  return std::ranges::find(claim.forks, stored) != claim.forks.end();
}

}  // namespace

std::vector<Version> Origin::versions() const {
  return end ? std::vector{last_backup, *end} : std::vector{last_backup};
}

std::optional<Origin> Origin::parse(BytesView text) {
  const std::vector<Version> versions = parse_versions(text);
  if (versions.empty()) return std::nullopt;
  return Origin{versions[0], versions.size() > 1 ? std::optional(versions[1]) : std::nullopt};
}

bool is_own(const Version& stored, const Claim& claim) {
  return stored.cluster == claim.cluster && stored.index <= claim.seen && !is_fork(stored, claim);
}

bool is_origin(const Version& last, const Claim& claim) {
  return std::ranges::any_of(claim.origins, [&](const Version& origin) {
    const bool is_whole_cluster = origin.index == 0 && !origin.cluster.empty();
    return origin.cluster == last.cluster && (is_whole_cluster || origin.index == last.index);
  });
}

bool is_late(const Version& last, const Claim& claim) {
  if (!claim.origin || claim.origin->is_unchanged || last.cluster.empty()) return false;
  const Version& restored = claim.origin->last_backup;
  return last.cluster == restored.cluster && last.index > restored.index;
}

bool has_all(const Version& last, const Claim& claim) {
  if (claim.origin && claim.origin->is_unchanged) {
    const Version& restored = claim.origin->last_backup;
    if (last.cluster == restored.cluster && last.index >= restored.index) return true;
  }
  return is_own(last, claim) && last.index >= claim.changed;
}

std::optional<Version> continued_state(const Version& last, const Claim& claim) {
  if (last.cluster.empty() || last.cluster == claim.cluster) return std::nullopt;
  const auto recovered = std::ranges::find(claim.recovered_from, last.cluster, &Version::cluster);
  if (recovered != claim.recovered_from.end() && claim.replaces != last.cluster) return *recovered;
  const std::optional<Version> end = claim.origin ? claim.origin->end : std::nullopt;
  if (end && claim.origin->last_backup.cluster == last.cluster) return end;
  if (is_origin(last, claim) || claim.replaces == last.cluster) {
    return Version{UINT64_MAX, last.cluster};
  }
  return end.value_or(Version{0, last.cluster});
}

Version empty_state() { return {UINT64_MAX, "none"}; }

Version origin_of(const Stored& stored) {
  if (stored.version != Version()) return stored.version;
  return {0, fmt::format("object-{:016x}", XXH3_64bits(stored.mark.data(), stored.mark.size()))};
}

Status may_replace(const Stored& stored, const Claim& claim) {
  const Version& last = stored.version;
  RETURN_IF_ERROR(may_follow(last, claim));
  const std::string index = std::to_string(last.index);
  if (!last.cluster.empty() || is_origin(origin_of(stored), claim) || claim.replaces == index)
    return {};
  return refuse("the last backup there names no cluster, so it may be of another one", index);
}

Status check_name(const Version& last, const Claim& claim) {
  if (last.database.empty() || last.database == claim.database) return {};
  if (claim.replaces == last.database || (!last.cluster.empty() && claim.replaces == last.cluster))
    return {};
  // One value must satisfy may_follow(), too.
  const bool needs_id = last.cluster != claim.cluster && !is_origin(last, claim);
  return {Code::kFailed,
          fmt::format(R"(the backups there are of the database "{}", and this node is for "{}". )"
                      R"(Give it a storage of its own. If you have renamed the database, set )"
                      R"("replaces": "{}" in the file of -auto-backup)",
                      last.database, claim.database, needs_id ? last.cluster : last.database)};
}

Status may_follow(const Version& last, const Claim& claim) {
  if (is_origin(last, claim)) return {};
  const std::string index = std::to_string(last.index);
  if (!last.cluster.empty() && last.cluster != claim.cluster) {
    if (claim.replaces == last.cluster) return {};
    return refuse("the last backup there is of another cluster, " + last.cluster, last.cluster);
  }
  if (claim.replaces == index) return {};
  if (last.index <= claim.seen) {
    if (!is_fork(last, claim)) return {};
    return refuse(
        "the last backup there has writes that this node lacks: it was made from a newer or "
        "another copy of the cluster's data",
        index);
  }
  return refuse(fmt::format("the last backup there is newer than the data of this node: it has "
                            "everything up to entry {}, this node up to {}",
                            index, claim.seen),
                index);
}

Result<std::optional<std::string>> last_name(Storage& storage, const std::string& name,
                                             bool timestamp) {
  if (!timestamp) return std::optional(name);
  const Result<std::vector<std::string>> names = storage.list();
  if (!names.ok()) return names.error();
  return newest_until(*names, name, WallTime::max());
}

Result<std::optional<Stored>> last_backup(Storage& storage, const std::string& name,
                                          bool timestamp) {
  const Result<std::optional<std::string>> last = last_name(storage, name, timestamp);
  if (!last.ok()) return last.error();
  const std::optional<std::string>& last_one = *last;
  if (!last_one) return std::optional<Stored>();
  Result<std::optional<Stored>> found = storage.find(*last_one);
  if (!found.ok()) return found;
  if (std::optional<Stored>& stored = *found)
    stored->stamp = stamp_in(*last_one, name).value_or(WallTime());
  return found;
}

std::vector<Version> read_versions(FileSystem& files, const std::string& path) {
  const Result<Bytes> text = files.read_file(path);
  return parse_versions(text.ok() ? *text : "");
}

Status write_versions(FileSystem& files, const std::string& path,
                      const std::vector<Version>& versions) {
  Bytes text;
  for (const Version& each : versions) text += fmt::format("{} {}\n", each.index, each.cluster);
  return files.replace_file(path, text);
}

Status add_origin(FileSystem& files, const std::string& path, const Version& origin) {
  std::vector<Version> origins = read_versions(files, path);
  if (std::ranges::find(origins, origin) != origins.end()) return {};
  origins.push_back(origin);
  return write_versions(files, path, origins);
}

}  // namespace rqlite::backup
