#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/base/status.h"
#include "services/backup/keep.h"
#include "services/backup/storage.h"
#include "services/backup/succession.h"

namespace rqlite::backup {

// Deletes old backups with time stamps, as `keep` asks for it.
//
// A name proves nothing, because another cluster may have the same configuration. So only backups
// that is_own() accepts are counted and deleted. `with_predecessors` adds the earlier backups of
// other clusters, which may_follow() has allowed this one to continue. Not thread-safe.
class Retention {
 public:
  // `storage` must outlive *this. `name` has no time stamp. Precondition: keep.is_set().
  Retention(Storage& storage, std::string name, const Keep& keep, bool with_predecessors = false);

  // Leaves `newest`, which was just stored, and those that `keep` wants. Blocks. Ends at the first
  // backup whose owner cannot be looked up. Other clusters' backups in `spared` stay, too. Returns
  // the backups that stay without their archived writes.
  Result<std::set<std::string>> delete_outdated(const std::string& newest, const Claim& claim,
                                                const std::vector<std::string>& spared = {});

 private:
  [[nodiscard]] bool counts(const Version& stored, bool is_earlier, const Claim& claim) const;
  // Returns `newest`, and then the other backups that count, from the latest on.
  Result<std::vector<std::string>> counted_backups(const std::string& newest, const Claim& claim);
  // Logs a backup that cannot be deleted. An error means that it cannot be looked up.
  Status remove(const std::string& name, bool is_earlier, const Claim& claim);

  Storage& storage_;
  const std::string name_;
  const Keep keep_;
  const bool with_predecessors_;
  // Of the last listing, which saves a request for each backup that stays.
  std::map<std::string, Version> versions_;
};

}  // namespace rqlite::backup
