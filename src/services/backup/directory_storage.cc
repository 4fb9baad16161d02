#include "services/backup/directory_storage.h"

#include <fmt/format.h>
#include <xxhash.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>

#include "common/age/signature.h"
#include "common/base/disk_space.h"
#include "common/base/file_system.h"
#include "common/base/json_text.h"
#include "common/base/log.h"
#include "common/base/text.h"
#include "common/json/config.h"
#include "services/backup/gentle_writer.h"
#include "services/backup/object_names.h"
#include "services/backup/side_backups.h"

namespace rqlite::backup {
namespace {

constexpr const char* kDescription = "METADATA.json";
constexpr std::uint64_t kCopyBytes = 1 << 20;

std::string description_of(const std::string& name) { return "." + name + ".json"; }

// Of the size and both ends, which is quick: a compressed file ends with a checksum of all its
// data, an encrypted one begins with a random key, and a database begins with its schema and its
// counters.
Result<std::string> fingerprint_of(File& file) {
  constexpr std::uint64_t kEndBytes = 64 << 10;
  const Result<std::uint64_t> size = file.size();
  if (!size.ok()) return size.error();
  const std::uint64_t end_bytes = std::min(*size, kEndBytes);
  Bytes ends(2 * end_bytes, '\0');
  RETURN_IF_ERROR(file.read(0, ends.data(), end_bytes).status());
  RETURN_IF_ERROR(file.read(*size - end_bytes, ends.data() + end_bytes, end_bytes).status());
  return fmt::format("{}-{:016x}", *size, XXH3_64bits(ends.data(), ends.size()));
}

Result<Bytes> first_bytes_of(File& file) {
  Bytes head(age::kSignatureBytes, '\0');
  RETURN_IF_ERROR(file.read(0, head.data(), head.size()).status());
  return head;
}

bool begins_like_backup(BytesView head) {
  return head.starts_with("SQLite format 3") || head.starts_with(kGzipHead) ||
         age::is_encrypted(head);
}

}  // namespace

DirectoryStorage::DirectoryStorage(DirectoryConfig config, Dependencies dependencies)
    : config_(std::move(config)), deps_(std::move(dependencies)) {}

Status DirectoryStorage::prepare() {
  RETURN_IF_ERROR(make_directory());
  const std::string probe = path(".touch");
  RETURN_IF_ERROR(deps_.files.open(probe, FileSystem::Open::kCreateOrTruncate).status());
  return deps_.files.remove(probe);
}

Status DirectoryStorage::make_directory() {
  const std::string parent = parent_directory(config_.dir);
  const Result<FileSystem::Kind> kind = deps_.files.kind(parent);
  if (!kind.ok()) return kind.error();
  if (*kind != FileSystem::Kind::kDirectory) {
    return {Code::kFailed, "the directory " + parent + " is missing: is its disk mounted?"};
  }
  return deps_.files.make_directories(config_.dir);
}

Result<std::optional<Stored>> DirectoryStorage::find(const std::string& name) {
  const Result<bool> exists = deps_.files.exists(path(name));
  if (!exists.ok()) return exists.error();
  if (!*exists) return std::optional<Stored>();
  const Result<std::unique_ptr<File>> file =
      deps_.files.open(path(name), FileSystem::Open::kReadOnly);
  if (!file.ok()) return file.error();
  const Result<std::string> fingerprint = fingerprint_of(**file);
  if (!fingerprint.ok()) return fingerprint.error();
  std::optional<Stored> unproven;
  bool is_replaced = false;
  for (const std::string& each : {std::string(kDescription), description_of(name)}) {
    const Result<std::optional<Description>> read = read_description(each, name);
    if (!read.ok()) return read.error();
    const std::optional<Description>& description = *read;
    if (!description) continue;
    if (description->fingerprint == *fingerprint) return std::optional(description->stored);
    is_replaced = is_replaced || !description->fingerprint.empty();
    if (description->fingerprint.empty() && !unproven) unproven = description->stored;
  }
  Stored stored = unproven.value_or(Stored{.version = {}, .mark = *fingerprint});
  if (stored.version.cluster.empty()) {
    const Result<Bytes> head = first_bytes_of(**file);
    if (!head.ok()) return head.error();
    stored.is_stray = !begins_like_backup(*head) || (is_replaced && !unproven);
    if (age::is_encrypted(*head)) stored.version.seal.recipients = "unknown";
  }
  return std::optional(std::move(stored));
}

Result<std::optional<DirectoryStorage::Description>> DirectoryStorage::read_description(
    const std::string& description, const std::string& name) {
  const Result<bool> exists = deps_.files.exists(path(description));
  if (!exists.ok()) return exists.error();
  if (!*exists) return std::optional<Description>();
  const Result<Bytes> text = deps_.files.read_file(path(description));
  if (!text.ok()) return text.error();
  const Result<ConfigObject> object = ConfigObject::parse(*text);
  std::string index;
  std::string place;
  std::string fingerprint;
  std::int64_t milliseconds = 0;
  Version version;
  const bool is_whole = object.ok() && object->read("id", index).ok() &&
                        object->read("name", place).ok() &&
                        object->read("timestamp", milliseconds).ok() &&
                        object->read("cluster", version.cluster).ok() &&
                        object->read("database", version.database).ok() &&
                        object->read("recipients", version.seal.recipients).ok() &&
                        object->read("sha256", version.seal.sha256).ok() &&
                        object->read("fingerprint", fingerprint).ok();
  // Another machine may have mounted the directory elsewhere.
  if (!is_whole || place.substr(place.rfind('/') + 1) != name) return std::optional<Description>();
  version.index = to_number(index).value_or(0);
  const Stored stored{.version = std::move(version),
                      .mark = *text,
                      .at = WallTime(std::chrono::milliseconds(milliseconds))};
  return std::optional(Description{stored, std::move(fingerprint)});
}

Status DirectoryStorage::put(const std::string& name, File& content, const Version& version,
                             const std::optional<Stored>& replaced) {
  RETURN_IF_ERROR(make_directory());
  const std::string fresh = path(".upload-" + deps_.owner);
  const Result<std::string> fingerprint = fingerprint_of(content);
  if (!fingerprint.ok()) return fingerprint.error();
  Status status = copy(content, fresh);
  const Bytes description = describe(name, version, *fingerprint);
  if (status.ok()) status = make_way(name, replaced, description);
  if (status.ok()) status = deps_.files.rename(fresh, path(name));
  if (!status.ok()) {
    (void)deps_.files.remove(fresh);  // the next backup overwrites it
    return status;
  }
  RETURN_IF_ERROR(deps_.files.sync_directory(config_.dir));
  if (std::ranges::contains(daily_names(config_.name), name) || is_side_name(name, config_.name))
    return {};
  return deps_.files.replace_file(path(kDescription), description);
}

Status DirectoryStorage::make_way(const std::string& name, const std::optional<Stored>& replaced,
                                  const Bytes& description) {
  const Result<std::optional<Stored>> now = find(name);
  if (!now.ok()) return now.error();
  if (*now != replaced) return replaced_meanwhile();
  if (replaced && replaced->is_stray) {
    const std::string kept = path(with_stamp(name + ".unknown", deps_.clock.wall_now()));
    RETURN_IF_ERROR(deps_.files.rename(path(name), kept));
    warn("uploader",
         "{} was not the expected backup, or not a backup at all, so this node renamed it to {}",
         path(name), kept);
  }
  // After a crash, METADATA.json describes the old file, and this one the new.
  return deps_.files.replace_file(path(description_of(name)), description);
}

Result<std::vector<std::string>> DirectoryStorage::list() {
  RETURN_IF_ERROR(make_directory());
  return deps_.files.list(config_.dir);
}

Result<std::vector<std::string>> DirectoryStorage::list_in(const std::string& folder,
                                                           const NameRange& range) {
  RETURN_IF_ERROR(make_directory());
  const std::string directory = path(folder.substr(0, folder.size() - 1));
  const Result<FileSystem::Kind> kind = deps_.files.kind(directory);
  if (!kind.ok()) return kind.error();
  if (*kind != FileSystem::Kind::kDirectory) return std::vector<std::string>();
  const Result<std::vector<std::string>> names = deps_.files.list(directory);
  if (!names.ok()) return names.error();
  return range.select(*names, "");
}

Status DirectoryStorage::put_object(const std::string& name, BytesView content) {
  RETURN_IF_ERROR(make_directory());
  RETURN_IF_ERROR(check_space(content.size()));
  const std::string folder = parent_directory(path(name));
  RETURN_IF_ERROR(deps_.files.make_directories(folder));
  // After a failure, the next object overwrites this file.
  const std::string fresh = folder + "/.upload-" + deps_.owner;
  const Result<std::unique_ptr<File>> file =
      deps_.files.open(fresh, FileSystem::Open::kCreatePrivate);
  if (!file.ok()) return file.error();
  RETURN_IF_ERROR((*file)->write(0, content));
  RETURN_IF_ERROR((*file)->sync_data());
  RETURN_IF_ERROR(accept(has_piece(**file, 0, content), [&] { return deps_.files.remove(fresh); }));
  RETURN_IF_ERROR(deps_.files.rename(fresh, path(name)));
  // The folders may be new, too.
  for (std::string each = folder; each.size() > config_.dir.size(); each = parent_directory(each)) {
    RETURN_IF_ERROR(deps_.files.sync_directory(each));
  }
  return deps_.files.sync_directory(config_.dir);
}

Status DirectoryStorage::check_space(std::uint64_t bytes) {
  if (DiskSpace(deps_.files, config_.dir).fits(DiskSpace::Use::kCopy, bytes)) return {};
  return {Code::kDiskFull,
          fmt::format("there is no free space for {} in {}", format_bytes(bytes), config_.dir)};
}

Status DirectoryStorage::copy(File& content, const std::string& to) {
  const Result<std::uint64_t> size = content.size();
  if (!size.ok()) return size.error();
  RETURN_IF_ERROR(check_space(*size));
  const Result<std::unique_ptr<File>> made = deps_.files.open(to, FileSystem::Open::kCreatePrivate);
  if (!made.ok()) return made.error();
  File& copy = **made;
  GentleWriter writer(copy, deps_.clock, deps_.sleeper);
  RETURN_IF_ERROR(
      read(content, [&](std::uint64_t, BytesView piece) { return writer.append(piece); }));
  return read(content, [&](std::uint64_t offset, BytesView piece) -> Status {
    const Result<bool> same = has_piece(copy, offset, piece);
    if (!same.ok()) return same.error();
    return *same ? Status() : Status(Code::kFailed, to + " has other data than was written to it");
  });
}

Status DirectoryStorage::read(File& content,
                              const std::function<Status(std::uint64_t, BytesView)>& take) {
  const Result<std::uint64_t> size = content.size();
  if (!size.ok()) return size.error();
  return read_in_pieces(content, 0, *size, kCopyBytes, "the file",
                        [&](std::uint64_t offset, BytesView piece) -> Status {
                          if (!deps_.sleeper.sleep(Nanos::zero())) {
                            return {Code::kUnavailable, "the node stops"};
                          }
                          return take(offset, piece);
                        });
}

Bytes DirectoryStorage::describe(const std::string& name, const Version& version,
                                 const std::string& fingerprint) const {
  JsonMembers members;
  members.add("id", std::to_string(version.index));
  members.add_json("timestamp", std::to_string(unix_milliseconds_of(deps_.clock.wall_now())));
  members.add("name", path(name));
  members.add_unless_empty("cluster", version.cluster);
  members.add_unless_empty("database", version.database);
  members.add_unless_empty("recipients", version.seal.recipients);
  members.add_unless_empty("sha256", version.seal.sha256);
  members.add("fingerprint", fingerprint);
  return members.to_json();
}

Status DirectoryStorage::remove(const std::string& name) {
  RETURN_IF_ERROR(deps_.files.remove(path(name)));
  return deps_.files.remove(path(description_of(name)));
}

Status DirectoryStorage::remove_folder(const std::string& folder) {
  if (const auto left = list_in(folder, {}); !left.ok() || !left->empty()) return left.status();
  return deps_.files.remove_all(path(folder.substr(0, folder.size() - 1)));
}

Status DirectoryStorage::get(const std::string& name, const OnPiece& take,
                             std::chrono::nanoseconds timeout) {
  const bool has_limit = timeout > Nanos::zero();
  const TimePoint deadline = has_limit ? later(deps_.clock.now(), timeout) : TimePoint::max();
  const Result<std::unique_ptr<File>> file =
      deps_.files.open(path(name), FileSystem::Open::kReadOnly);
  if (!file.ok()) return file.error();
  return read(**file, [&](std::uint64_t, BytesView piece) -> Status {
    return deps_.clock.now() > deadline ? Status(Code::kDeadline, "timed out") : take(piece);
  });
}

}  // namespace rqlite::backup
