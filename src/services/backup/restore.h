#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "common/base/clock.h"
#include "common/base/file_system.h"
#include "common/base/pause.h"
#include "common/base/result.h"
#include "services/backup/backup_service.h"
#include "services/backup/config.h"
#include "services/backup/encryption.h"
#include "services/backup/storage.h"

namespace rqlite::backup {

// Passes the backup called `name` to `take`, decrypted and decompressed if need be. Returns its
// size in the storage. `timeout` as in Storage::get().
Result<std::uint64_t> fetch(Storage& storage, const std::string& name,
                            const GetIdentities& identities, const OnPiece& take,
                            std::chrono::nanoseconds timeout);

// The name of the backup that `config` selects. Without a time, that is the newest one, with or
// without a time stamp: the file of -auto-backup may have changed since `config` was written.
// kInvalid: see check_side_backups().
Result<std::string> choose_backup(const RestoreConfig& config, Storage& storage);
using Choose = std::function<Result<std::string>(const RestoreConfig&, Storage&)>;

struct Downloaded {
  std::uint64_t bytes = 0;  // of the backup in the storage
  // The last backup there, which may be newer than this one; nullopt if the storage does not say.
  std::optional<Version> last;
};

// Writes the backup that `choose` selects to a new file at `path`, as fetch() unpacks it. Repeats
// the download after a temporary error, within the configured timeout. kDeadline: it took longer
// than that. A backup that cannot be unpacked is an error, never a reason to take an older one.
Result<Downloaded> download(const RestoreConfig& config, Storage& storage,
                            const GetIdentities& identities, FileSystem& files, const Clock& clock,
                            Sleeper& sleeper, const std::string& path,
                            const Choose& choose = choose_backup);

}  // namespace rqlite::backup
