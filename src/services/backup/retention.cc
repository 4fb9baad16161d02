#include "services/backup/retention.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>

#include "common/base/log.h"
#include "services/backup/object_names.h"

namespace rqlite::backup {

Retention::Retention(Storage& storage, std::string name, const Keep& keep, bool with_predecessors)
    : storage_(storage),
      name_(std::move(name)),
      keep_(keep),
      with_predecessors_(with_predecessors) {}

bool Retention::counts(const Version& stored, bool is_earlier, const Claim& claim) const {
  if (stored.cluster == claim.cluster) return is_own(stored, claim);
  return with_predecessors_ && is_earlier && !stored.cluster.empty();
}

Result<std::vector<std::string>> Retention::counted_backups(const std::string& newest,
                                                            const Claim& claim) {
  Result<std::vector<std::string>> names = storage_.list();
  if (!names.ok()) return names.error();
  std::ranges::sort(*names, std::greater());
  std::map<std::string, Version> listed;
  std::vector<std::string> counted{newest};
  for (const std::string& name : *names) {
    if (!stamp_in(name, name_)) continue;
    if (!versions_.contains(name)) {
      const Result<std::optional<Stored>> stored = storage_.find(name);
      if (!stored.ok()) return stored.error();
      if (!*stored) continue;
      versions_[name] = (*stored)->version;
      if ((*stored)->version.cluster != claim.cluster &&
          !counts((*stored)->version, name < newest, claim)) {
        log("uploader", "keeping the backup {}: it does not have the ID of this cluster", name);
      }
    }
    listed[name] = versions_[name];
    if (name != newest && counts(listed[name], name < newest, claim)) counted.push_back(name);
    // This cluster has no backup from before its restore.
    const bool is_origin = std::ranges::count(claim.origins, listed[name]) > 0;
    if (is_origin && name < newest && !with_predecessors_) break;
  }
  versions_ = std::move(listed);
  return counted;
}

Result<std::set<std::string>> Retention::delete_outdated(const std::string& newest,
                                                         const Claim& claim,
                                                         const std::vector<std::string>& spared) {
  const Result<std::vector<std::string>> counted = counted_backups(newest, claim);
  if (!counted.ok()) return counted.error();
  if (!versions_.contains(newest)) {
    warn("uploader",
         "the storage does not list the new backup {}, so keep, verify and restores may miss "
         "backups",
         newest);
  }
  std::vector<WallTime> times;
  for (const std::string& name : *counted) {
    times.push_back(stamp_in(name, name_).value_or(WallTime()));
  }
  const std::vector<Fate> fates = fates_of(times, keep_);
  std::set<std::string> alone;
  // The oldest first, so that an interruption leaves no hole among the backups.
  for (std::size_t i = counted->size() - 1; i > 0; i--) {
    const std::string& name = (*counted)[i];
    if (versions_[name].cluster != claim.cluster && std::ranges::contains(spared, name)) continue;
    if (fates[i] == Fate::kStaysAlone) alone.insert(name);
    if (fates[i] == Fate::kDeleted) RETURN_IF_ERROR(remove(name, name < newest, claim));
  }
  return alone;
}

Status Retention::remove(const std::string& name, bool is_earlier, const Claim& claim) {
  // What is remembered is good enough for counting, but not for deleting.
  versions_.erase(name);
  const Result<std::optional<Stored>> stored = storage_.find(name);
  if (!stored.ok()) return stored.error();
  if (!*stored || !counts((*stored)->version, is_earlier, claim)) return {};
  const Status removed = storage_.remove(name);
  if (removed.ok()) {
    log("uploader", "deleted the old backup {}", name);
  } else {
    log("uploader", "cannot delete the old backup {}: {}", name, removed.text());
  }
  return {};
}

}  // namespace rqlite::backup
