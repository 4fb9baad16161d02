#include "services/backup/retention.h"

#include <optional>
#include <utility>

#include "common/base/log.h"
#include "services/backup/object_names.h"

namespace rqlite::backup {

Retention::Retention(Storage& storage, std::string name, std::uint64_t keep)
    : storage_(storage), name_(std::move(name)), keep_(keep) {}

Result<std::vector<std::string>> Retention::own_backups(const Claim& claim) {
  const Result<std::vector<std::string>> names = storage_.list();
  if (!names.ok()) return names.error();
  std::map<std::string, Version> listed;
  std::vector<std::string> own;
  for (const std::string& name : *names) {
    if (!stamp_in(name, name_)) continue;
    if (!versions_.contains(name)) {
      const Result<std::optional<Stored>> stored = storage_.find(name);
      if (!stored.ok()) return stored.error();
      if (!*stored) continue;
      versions_[name] = (*stored)->version;
      if ((*stored)->version.cluster != claim.cluster) {
        log("uploader", "keeping the backup {}: it does not have the ID of this cluster", name);
      }
    }
    listed[name] = versions_[name];
    if (is_own(listed[name], claim)) own.push_back(name);
  }
  versions_ = std::move(listed);
  return own;
}

Status Retention::delete_outdated(const std::string& newest, const Claim& claim) {
  const Result<std::vector<std::string>> own = own_backups(claim);
  if (!own.ok()) return own.error();
  if (!versions_.contains(newest)) {
    warn("uploader",
         "the storage does not list the new backup {}, so keep, verify and restores may miss "
         "backups",
         newest);
  }
  for (const std::string& name : outdated(*own, name_, keep_, newest)) {
    // What is remembered is good enough for counting, but not for deleting.
    versions_.erase(name);
    const Result<std::optional<Stored>> stored = storage_.find(name);
    if (!stored.ok()) return stored.error();
    if (!*stored || !is_own((*stored)->version, claim)) continue;
    const Status removed = storage_.remove(name);
    if (removed.ok()) {
      log("uploader", "deleted the old backup {}", name);
    } else {
      log("uploader", "cannot delete the old backup {}: {}", name, removed.text());
    }
  }
  return {};
}

}  // namespace rqlite::backup
