#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "services/backup/storage.h"

namespace rqlite::backup {

// Stores the writes between the backups, for the key "history". Only the thread of the backups
// calls it, and lends it its storage. All but wants_backup() block.
class Archive {
 public:
  virtual ~Archive() = default;

  // Whether it needs a new backup now, even of unchanged data.
  virtual bool wants_backup() = 0;

  // The last Database::copy(), which has this checksum, is about to be stored as `name`. After an
  // error it must not be. `is_extra`: it was only made because of wants_backup(). `continued`:
  // as continued_state() or empty_state() says.
  virtual Status before_backup(const std::string& name, const std::string& sha256, bool is_extra,
                               const std::optional<Version>& continued) = 0;
  // The backups that `keep` must spare, because they lead to writes that no later cluster has.
  virtual Result<std::vector<std::string>> backups_of_branches(Storage& storage) = 0;
  // Whether this cluster, which was restored from `origin`, has never stored a backup, and the
  // cluster `other` is a relative of that origin.
  virtual Result<bool> may_fork(Storage& storage, const std::string& origin,
                                const std::string& other) = 0;
  // Whether restores connect this cluster with the cluster `other`.
  virtual Result<bool> is_related(Storage& storage, const std::string& other) = 0;
  // That backup is stored, so the writes after it can follow.
  virtual void after_backup() = 0;
  // `keep` has deleted backups before the newest one, `name`. Those in `alone` stay without
  // their writes.
  virtual void prune(Storage& storage, const std::string& name,
                     const std::set<std::string>& alone) = 0;

  // Writes the named backup to the file that is being verified, and checks it.
  using Restore = std::function<Status(const std::string& name)>;
  // Verifies the backup `name` and the writes around it, in the file at `path`.
  virtual Status verify(Storage& storage, const std::string& name, const std::string& path,
                        const Restore& restore) = 0;
  // Checks these writes as far as that is possible without a private key.
  virtual Status compare_checksums(Storage& storage, const std::string& name) = 0;
};

}  // namespace rqlite::backup
