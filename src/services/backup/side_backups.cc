#include "services/backup/side_backups.h"

#include <fmt/format.h>

#include <memory>
#include <utility>

#include "common/base/log.h"
#include "services/backup/gentle_writer.h"
#include "services/backup/object_names.h"

namespace rqlite::backup {
namespace {

std::string prefix_of(std::string_view name, Side side) {
  return fmt::format("{}{}", folder_of(name),
                     side == Side::kUndecided ? "cluster-" : "superseded-");
}

std::string suffix_of(std::string_view name) {
  return fmt::format("_{}", name.substr(folder_of(name).size()));
}

}  // namespace

std::string side_name(std::string_view name, Side side, std::string_view cluster) {
  return fmt::format("{}{}{}", prefix_of(name, side), cluster, suffix_of(name));
}

bool is_side_name(std::string_view found, std::string_view name, Side side) {
  // An ID is a UUID. Another database may well have its backups in "cluster-2_db.gz".
  constexpr std::size_t kIdBytes = 36;
  const std::string prefix = prefix_of(name, side);
  return found.starts_with(prefix) && found.size() > prefix.size() + kIdBytes &&
         found[prefix.size() + kIdBytes] == '_' &&
         found == side_name(name, side, found.substr(prefix.size(), kIdBytes));
}

bool is_side_name(std::string_view found, std::string_view name) {
  return is_side_name(found, name, Side::kUndecided) ||
         is_side_name(found, name, Side::kSuperseded);
}

Status check_side_backups(const std::vector<std::string>& found, const std::string& name) {
  for (const std::string& each : found) {
    if (is_side_name(each, name, Side::kUndecided)) {
      return invalid(fmt::format(
          "two clusters have stored backups there, and only you know which has the right data. To "
          "restore {0}, configure that name in place of {1}. To restore the other cluster's "
          "backups, move or delete {0}",
          each, name));
    }
    if (is_side_name(each, name, Side::kSuperseded)) {
      warn("downloader",
           "two clusters have written at the same time, so this restore lacks the last writes of "
           "the earlier one. Get them from the backup {}, then delete it",
           each);
    }
  }
  return {};
}

SideBackups::SideBackups(Storage& storage, std::string name, std::string place,
                         const Scratch& scratch, std::string record_path)
    : storage_(storage),
      name_(std::move(name)),
      place_(std::move(place)),
      scratch_(scratch),
      record_path_(std::move(record_path)),
      record_(read_versions(scratch_.files, record_path_)) {}

void SideBackups::note_stored(const Version& version) {
  if (stored_index(version.cluster) >= version.index) return;
  record_ = {{version.index, key_of(version.cluster)}};
  if (const Status kept = write_versions(scratch_.files, record_path_, record_); !kept.ok()) {
    log("uploader", "cannot record how much the backups have: {}", kept.text());
  }
}

std::optional<std::uint64_t> SideBackups::stored_index(const std::string& cluster) const {
  if (record_.empty() || record_.front().cluster != key_of(cluster)) return std::nullopt;
  return record_.front().index;
}

Status SideBackups::copy_aside(const Stored& stored, const std::string& path) {
  const std::string name = side_name(name_, Side::kSuperseded, stored.version.cluster);
  const Result<std::optional<Stored>> there = storage_.find(name);
  if (!there.ok()) return there.error();
  if (const std::optional<Stored>& copy = *there;
      copy && copy->version.index >= stored.version.index)
    return {};
  const Result<std::unique_ptr<File>> file =
      scratch_.files.open(path, FileSystem::Open::kCreateOrTruncate);
  if (!file.ok()) return file.error();
  // An unlinked file is freed when it is closed, however this process ends.
  Status status = scratch_.files.remove(path);
  if (status.ok()) status = download(**file, parent_directory(path));
  if (status.ok()) status = storage_.put(name, **file, stored.version, *there);
  free_gently(**file, scratch_.clock, scratch_.sleeper);
  return status;
}

Status SideBackups::download(File& to, const std::string& folder) {
  ScratchWriter writer(scratch_, to, folder);
  const auto take = [&](BytesView piece) {
    writer.waiting += piece;
    return writer.write_if_large();
  };
  RETURN_IF_ERROR(storage_.get(name_, take, Nanos::zero()));
  return writer.write();
}

void SideBackups::warn_of_others() {
  const Result<std::vector<std::string>> found = storage_.list();
  if (!found.ok()) return;  // the right to list is optional
  for (const std::string& each : *found) {
    if (!is_side_name(each, name_, Side::kUndecided)) continue;
    warn("uploader",
         "another cluster has stored the side backup {}. Restores fail until you move or delete it",
         each);
  }
}

void SideBackups::remove_undecided(const std::string& cluster) {
  const std::string name = side_name(name_, Side::kUndecided, cluster);
  const Result<std::optional<Stored>> there = storage_.find(name);
  if (!there.ok() || !*there) return;  // after an error, the next backup looks again
  if (const Status removed = storage_.remove(name); removed.ok()) {
    log("uploader", "deleted the side backup {}", name);
  } else {
    warn("uploader", "restores fail until you delete the outdated side backup {}: {}", name,
         removed.text());
  }
}

}  // namespace rqlite::backup
