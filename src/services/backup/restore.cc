#include "services/backup/restore.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>
#include <vector>

#include "common/base/date_time.h"
#include "common/base/log.h"
#include "services/backup/object_names.h"
#include "services/backup/packing.h"
#include "services/backup/side_backups.h"
#include "services/backup/succession.h"

namespace rqlite::backup {
namespace {

using namespace std::chrono_literals;

// The pause before another attempt; it doubles from the minimum to the maximum.
constexpr Nanos kPauseMin = 500ms;
constexpr Nanos kPauseMax = 10s;

// Whether the backup `name` is newer than `stamped`, one with a time stamp. Indexes come first,
// because a copy of a bucket has new times.
Result<bool> is_newer(Storage& storage, const std::string& name, const std::string& stamped) {
  const Result<std::optional<Stored>> plain = storage.find(name);
  if (!plain.ok()) return plain.error();
  const Result<std::optional<Stored>> other = storage.find(stamped);
  if (!other.ok()) return other.error();
  if (!*plain || !*other) return plain->has_value();
  const Version& version = (*plain)->version;
  if (!version.cluster.empty() && version.cluster == (*other)->version.cluster) {
    return version.index > (*other)->version.index;
  }
  return (*plain)->at > std::max((*other)->at, stamp_in(stamped, name).value_or(WallTime()));
}

// For a storage that has no backup with a time stamp up to `until`. The storage dates an object
// when its upload ends, so the result has no later writes.
Result<std::string> newest_unstamped(Storage& storage, const std::string& name, WallTime until) {
  const auto [first_copy, second_copy] = daily_names(name);
  std::string newest;
  WallTime newest_at;
  for (const std::string& each : {name, first_copy, second_copy}) {
    const Result<std::optional<Stored>> stored = storage.find(each);
    if (!stored.ok()) return stored.error();
    const WallTime at = stored->value_or(Stored()).at;
    if (at <= newest_at || at > until) continue;
    newest = each;
    newest_at = at;
  }
  if (!newest.empty()) return newest;
  return Status(Code::kFailed, "there is no backup with a time stamp up to " + format_time(until));
}

// False if another cluster has stored `last` during the download of `name`. The new
// cluster would claim to continue that backup, and lack its writes.
Result<bool> is_current(const RestoreConfig& config, Storage& storage, const std::string& name,
                        const Stored& last, const Choose& choose) {
  const std::optional<WallTime> stamp = stamp_in(name, name_of(config.place));
  if (!stamp || *stamp == last.stamp) return true;
  const Result<std::optional<Stored>> chosen = storage.find(name);
  if (!chosen.ok()) return chosen.error();
  if (*chosen && (*chosen)->version.cluster == last.version.cluster) return true;
  const Result<std::string> again = choose(config, storage);
  return again.ok() ? Result<bool>(*again == name) : again.error();
}

// Nullopt: it is outdated.
Result<std::optional<Downloaded>> download_once(const RestoreConfig& config, Storage& storage,
                                                const GetIdentities& identities, FileSystem& files,
                                                const std::string& path, const Clock& clock,
                                                TimePoint deadline, const Choose& choose) {
  const Result<std::string> name = choose(config, storage);
  if (!name.ok()) return name.error();
  const Result<std::unique_ptr<File>> file = files.open(path, FileSystem::Open::kCreateOrTruncate);
  if (!file.ok()) return file.error();
  const Nanos left = deadline - clock.now();
  if (left <= Nanos::zero()) return Status(Code::kDeadline, "timed out");
  std::uint64_t written = 0;
  const auto write = [&](BytesView piece) {
    const std::uint64_t offset = std::exchange(written, written + piece.size());
    return (*file)->write(offset, piece);
  };
  const std::string& plain_name = name_of(config.place);
  // The download reports the errors.
  const Result<std::optional<Stored>> before =
      *name == plain_name ? storage.find(*name) : std::optional<Stored>();
  const Result<std::uint64_t> bytes = fetch(storage, *name, identities, write, left);
  if (!bytes.ok()) return bytes.error();
  const Result<std::optional<Stored>> last =
      last_backup(storage, plain_name, stamp_in(*name, plain_name).has_value());
  // A cluster that does not know its origin may never store a backup there.
  if (!last.ok() && is_temporary(last.error())) return last.error();
  if (!last.ok() || !*last) return std::optional(Downloaded{*bytes, std::nullopt});
  // If its cluster has replaced the backup meanwhile, the download may lack the later writes.
  const Version first = before.ok() ? before->value_or(Stored()).version : Version();
  if (!first.cluster.empty() && first.cluster == (*last)->version.cluster) {
    return std::optional(Downloaded{*bytes, first});
  }
  const Result<bool> is_usable = is_current(config, storage, *name, **last, choose);
  if (!is_usable.ok()) return is_usable.error();
  return *is_usable ? std::optional(Downloaded{*bytes, origin_of(**last)}) : std::nullopt;
}

}  // namespace

Result<std::string> choose_backup(const RestoreConfig& config, Storage& storage) {
  const std::string& name = name_of(config.place);
  Result<std::vector<std::string>> found = storage.list();
  if (!found.ok() && !config.time && !config.timestamp) {
    // A gateway may serve nothing but the configured name. It differs from an outage in that the
    // listing still fails after the storage has answered for that name.
    if (const Status asked = storage.find(name).status(); is_temporary(asked)) return asked;
    found = storage.list();
    if (!found.ok()) return name;
  }
  if (!found.ok()) {
    // The right to list the objects is optional for a backup that has exactly this name.
    if (config.time || !is_listing_denied(found.error())) return found.error();
    warn("downloader", "this key may not list the backups with time stamps, trying {} instead",
         name);
    return name;
  }
  RETURN_IF_ERROR(check_side_backups(*found, name));
  const std::optional<std::string> newest =
      newest_until(*found, name, config.time.value_or(WallTime::max()));
  if (config.time && *config.time != WallTime::max()) {
    return newest ? *newest : newest_unstamped(storage, name, *config.time);
  }
  const bool has_plain = std::ranges::contains(*found, name);
  if (!newest) {
    if (has_plain || !config.time) return name;
    return Status(Code::kFailed, "there is no backup with a time stamp");
  }
  if (!has_plain) return *newest;
  const Result<bool> prefers_plain = is_newer(storage, name, *newest);
  if (!prefers_plain.ok()) return prefers_plain.error();
  const std::string& chosen = *prefers_plain ? name : *newest;
  log("downloader", "both {} and {} exist, choosing the newer one, {}", name, *newest, chosen);
  return chosen;
}

Result<std::uint64_t> fetch(Storage& storage, const std::string& name,
                            const GetIdentities& identities, const OnPiece& take,
                            std::chrono::nanoseconds timeout) {
  Unpacker unpacker(identities, take);
  std::uint64_t received = 0;
  const auto unpack = [&](BytesView piece) {
    received += piece.size();
    return unpacker.add(piece);
  };
  RETURN_IF_ERROR(storage.get(name, unpack, timeout));
  RETURN_IF_ERROR(unpacker.finish());
  return received;
}

Result<Downloaded> download(const RestoreConfig& config, Storage& storage,
                            const GetIdentities& identities, FileSystem& files, const Clock& clock,
                            Sleeper& sleeper, const std::string& path, const Choose& choose) {
  TimePoint deadline = later(clock.now(), config.timeout);
  for (Nanos pause = kPauseMin;; pause = std::min(2 * pause, kPauseMax)) {
    const Result<std::optional<Downloaded>> done =
        download_once(config, storage, identities, files, path, clock, deadline, choose);
    if (done.ok()) {
      if (const std::optional<Downloaded>& current = *done) return *current;
      log("downloader", "another cluster has stored a backup meanwhile, downloading that one");
      deadline = later(clock.now(), config.timeout);
      continue;
    }
    if (!is_temporary(done.error()) || clock.now() + pause >= deadline || !sleeper.sleep(pause))
      return done.error();
    log("downloader", "cannot download from {} yet, trying again: {}", text_of(config.place),
        done.error().text());
  }
}

}  // namespace rqlite::backup
