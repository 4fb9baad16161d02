#include "services/archive/bucket.h"

#include <fmt/format.h>
#include <xxhash.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "common/base/check.h"
#include "services/backup/object_names.h"

namespace rqlite::archive {
namespace {

// The storage repeats a request itself, unless it breaks off in the middle of the object.
constexpr int kDownloadAttempts = 3;

// Without the folder, so that a copy of the bucket works anywhere.
std::uint32_t series_of(std::string_view name) {
  name.remove_prefix(backup::folder_of(name).size());
  return XXH32(name.data(), name.size(), 0);
}

}  // namespace

Bucket::Bucket(backup::Storage& storage, std::string name)
    : storage_(storage),
      name_(std::move(name)),
      root_(std::string(backup::folder_of(name_)) + "history/"),
      series_(series_of(name_)) {}

std::string Bucket::folder_of(const std::string& cluster) const { return root_ + cluster + "/"; }

std::string Bucket::path_of(const Object& object) const {
  return folder_of(object.cluster) + object.name();
}

std::string Bucket::backup_of(const Object& base) const {
  return backup::with_stamp(name_, WallTime(std::chrono::seconds(base.stamp)));
}

void Bucket::set_backup(Object& base, const std::string& backup) const {
  const std::optional<WallTime> time = backup::stamp_in(backup, name_);
  CHECK(time.has_value());
  base.stamp = static_cast<std::uint32_t>(time->time_since_epoch() / std::chrono::seconds(1));
  base.series = series_;
}

Result<Bucket::Inventory> Bucket::inventory(const std::string& cluster) const {
  // Backups first, so that each has its base even while a leader adds more.
  Result<std::vector<std::string>> names = storage_.list();
  if (!names.ok()) return names.error().with_context("cannot list the backups");
  std::erase_if(*names, [&](const std::string& each) { return !backup::stamp_in(each, name_); });
  std::ranges::sort(*names);
  Inventory found{std::move(*names), {}, {}, {}};
  const Result<std::vector<std::string>> clusters =
      cluster.empty() ? storage_.list_in(root_, {}) : std::vector{cluster};
  if (!clusters.ok()) return clusters.error().with_context("cannot list " + root_);
  for (const std::string& each : *clusters) {
    // Other programs may have a folder with this name, too.
    if (each.find_first_not_of("0123456789abcdef-") != std::string::npos) continue;
    const Result<std::vector<Object>> bases = list(each, {std::string(Object::kBasePrefix)});
    if (!bases.ok()) return bases.error();
    if (bases->empty() || std::ranges::count(*bases, series_, &Object::series) > 0) {
      found.clusters.push_back(each);
    }
    for (const Object& base : *bases) {
      if (base.series != series_) continue;
      const bool has_backup = std::ranges::binary_search(found.backups, backup_of(base));
      (has_backup ? found.bases : found.orphans).push_back(base);
    }
  }
  const auto age = [](const Object& base) { return std::pair(base.stamp, base.last); };
  std::ranges::sort(found.bases, {}, age);
  std::ranges::sort(found.orphans, {}, age);
  return found;
}

Result<std::vector<Object>> Bucket::segments(const std::string& cluster, std::uint64_t from) const {
  const std::string prefix(Object::kSegmentPrefix);
  return list(cluster, {prefix, fmt::format("{}{:020}", prefix, from)});
}

Result<std::vector<Object>> Bucket::list(const std::string& cluster,
                                         const backup::NameRange& range) const {
  const std::string folder = folder_of(cluster);
  const Result<std::vector<std::string>> names = storage_.list_in(folder, range);
  if (!names.ok()) return names.error().with_context("cannot list " + folder);
  std::vector<Object> objects;
  for (const std::string& each : *names) {
    std::optional<Object> object = Object::parse(cluster, each);
    if (!object) {
      return invalid(fmt::format(
          "{}{} has an unknown kind of name: it was renamed, or a later release stored it", folder,
          each));
    }
    objects.push_back(std::move(*object));
  }
  return objects;
}

Status Bucket::put(Object& object, BytesView stored) const {
  object.checksum = object.checksum_with(stored);
  const Status status = storage_.put_object(path_of(object), stored);
  return status.ok() ? status : status.with_context("cannot store " + path_of(object));
}

Result<Bytes> Bucket::get(const Object& object) const {
  const std::string path = path_of(object);
  Bytes stored;
  const auto take = [&](BytesView piece) {
    stored += piece;
    return Status();
  };
  for (int attempt = 1;; attempt++) {
    const Status status = storage_.get(path, take, Nanos::zero());
    if (status.ok()) break;
    if (stored.empty() || attempt == kDownloadAttempts)
      return status.with_context("cannot read " + path);
    stored.clear();
  }
  if (object.checksum_with(stored) == object.checksum) return stored;
  return invalid(path + " is truncated or altered: its checksum does not match");
}

}  // namespace rqlite::archive
