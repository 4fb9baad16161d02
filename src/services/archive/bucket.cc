#include "services/archive/bucket.h"

#include <fmt/format.h>
#include <xxhash.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "common/base/check.h"
#include "common/base/text.h"
#include "services/archive/content.h"
#include "services/backup/object_names.h"
#include "services/backup/side_backups.h"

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

Bucket::Bucket(backup::Storage& storage, std::string name, backup::GetIdentities identities)
    : storage_(storage),
      name_(std::move(name)),
      identities_(std::move(identities)),
      root_(std::string(backup::folder_of(name_)) + "history/"),
      series_(series_of(name_)),
      pointer_prefix_(prefix_of("backup")) {}

std::string Bucket::prefix_of(std::string_view kind) const {
  return fmt::format("{}-{:08x}-", kind, series_);
}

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

Result<std::vector<std::string>> Bucket::backups() const {
  Result<std::vector<std::string>> names = storage_.list();
  if (!names.ok()) return names.error().with_context("cannot list the backups");
  std::erase_if(*names, [&](const std::string& each) { return !backup::stamp_in(each, name_); });
  std::ranges::sort(*names);
  return names;
}

Result<Bucket::Inventory> Bucket::inventory(const std::string& cluster) const {
  return inventory_of_each(cluster.empty() ? std::vector<std::string>() : std::vector{cluster});
}

Result<Bucket::Inventory> Bucket::inventory_of_each(std::vector<std::string> clusters) const {
  // Backups first, so that each has its base even while a leader adds more.
  Result<std::vector<std::string>> names = backups();
  if (!names.ok()) return names.error();
  return inventory_of(std::move(*names), std::move(clusters));
}

Result<Bucket::Inventory> Bucket::inventory_from(WallTime time) const {
  Result<std::vector<std::string>> names = backups();
  if (!names.ok()) return names.error();
  const std::optional<std::string> first = backup::newest_until(*names, name_, time);
  if (!first) return inventory_of(std::move(*names), {});
  const Result<std::vector<Pointer>> found =
      pointers(backup::stamp_in(*first, name_).value_or(WallTime()));
  if (!found.ok()) return found.error();
  std::vector<std::string> clusters;
  if (!found->empty() && found->front().backup == *first) {
    for (const Pointer& each : *found) {
      if (std::ranges::count(clusters, each.cluster) == 0) clusters.push_back(each.cluster);
    }
  }
  return inventory_of(std::move(*names), std::move(clusters));
}

Result<Bucket::Inventory> Bucket::inventory_of(std::vector<std::string> backups,
                                               std::vector<std::string> clusters) const {
  if (clusters.empty()) {
    Result<std::vector<std::string>> all = storage_.list_in(root_, {});
    if (!all.ok()) return all.error().with_context("cannot list " + root_);
    clusters = std::move(*all);
  }
  Inventory found{std::move(backups), {}, {}, {}};
  for (const std::string& each : clusters) {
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
  RETURN_IF_ERROR(drop_losers(found));
  std::ranges::sort(found.orphans, {}, age);
  return found;
}

Status Bucket::drop_losers(Inventory& found) const {
  std::vector<Object>& bases = found.bases;
  if (bases.empty()) return {};
  const Result<std::vector<Pointer>> all =
      pointers(WallTime(std::chrono::seconds(bases.front().stamp)));
  if (!all.ok()) return all.error();
  for (std::size_t i = 1; i < all->size(); i++) {
    const std::string& backup = (*all)[i].backup;
    if (backup != (*all)[i - 1].backup) continue;
    const Result<std::optional<backup::Stored>> stored = storage_.find(backup);
    if (!stored.ok()) return stored.error();
    if (!*stored || (*stored)->version.cluster.empty()) continue;
    const auto has_lost = [&](const Object& base) {
      return backup_of(base) == backup && base.cluster != (*stored)->version.cluster;
    };
    for (const Object& base : bases) {
      // A storage may have let the winner overwrite a backup on which writes are archived.
      if (has_lost(base) && std::ranges::count(bases, base.cluster, &Object::cluster) == 1)
        found.orphans.push_back(base);
    }
    std::erase_if(bases, has_lost);
  }
  return {};
}

Result<bool> Bucket::is_empty() const {
  const Result<std::vector<std::string>> names = storage_.list();
  if (!names.ok()) return names.error().with_context("cannot list the backups");
  const auto is_backup = [this](const std::string& each) {
    return each == name_ || backup::stamp_in(each, name_) || backup::is_side_name(each, name_);
  };
  if (std::ranges::any_of(*names, is_backup)) return false;
  const Result<Inventory> found = inventory_of({}, {});
  if (!found.ok()) return found.error();
  // A crash during the first backup leaves only its base.
  for (const std::string& cluster : found->clusters) {
    const Result<std::vector<Object>> writes = segments(cluster, 0);
    if (!writes.ok()) return writes.error();
    if (!writes->empty()) return false;
  }
  return true;
}

Result<std::vector<Object>> Bucket::segments(const std::string& cluster, std::uint64_t from,
                                             std::uint64_t through) const {
  const std::string prefix(Object::kSegmentPrefix);
  // A name continues with "-", which sorts before ".".
  const std::string before = through == UINT64_MAX ? "" : fmt::format("{}{:020}.", prefix, through);
  return list(cluster, {prefix, fmt::format("{}{:020}", prefix, from), before});
}

Result<std::vector<Bucket::Pointer>> Bucket::pointers(WallTime from) const {
  const std::string after =
      fmt::format("{}{:010}", pointer_prefix_, from.time_since_epoch() / std::chrono::seconds(1));
  const Result<std::vector<std::string>> names = storage_.list_in(root_, {pointer_prefix_, after});
  if (!names.ok()) return names.error().with_context("cannot list " + root_);
  std::vector<Pointer> found;
  for (const std::string& name : *names) {
    const auto stamp =
        to_number(name.substr(pointer_prefix_.size(), after.size() - pointer_prefix_.size()));
    if (!stamp || name.size() <= after.size() + 1)
      return invalid(root_ + name + " has an unknown kind of name");
    found.push_back({root_ + name, backup_of({.stamp = static_cast<std::uint32_t>(*stamp)}),
                     name.substr(after.size() + 1)});
  }
  return found;
}

Status Bucket::put_pointer(const Object& base) const {
  const std::string path =
      fmt::format("{}{}{:010}-{}", root_, pointer_prefix_, base.stamp, base.cluster);
  return storage_
      .put_object(path, "The name of this object says which folder describes a backup.\n")
      .with_context("cannot store " + path);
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

Result<std::int64_t> Bucket::last_change_in(const std::vector<Object>& segments,
                                            std::int64_t if_unreadable) const {
  std::int64_t time = 0;
  for (auto each = segments.rbegin(); each != segments.rend(); ++each) {
    time = std::max(time, each->unix_milliseconds);
    if (time != 0 || !each->is_undated()) continue;
    Result<Bytes> bytes = get(*each);
    if (!bytes.ok() && bytes.error().code() != Code::kInvalid) return bytes.error();
    if (bytes.ok()) bytes = decrypted(*std::move(bytes), identities_);
    time = bytes.ok() ? WritesContent::last_change(*bytes).value_or(if_unreadable) : if_unreadable;
  }
  return time;
}

Status Bucket::put(Object& object, BytesView stored) const {
  object.checksum = object.checksum_with(stored);
  return storage_.put_object(path_of(object), stored)
      .with_context("cannot store " + path_of(object));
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
