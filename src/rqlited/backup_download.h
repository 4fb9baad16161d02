#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>

#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "common/base/pause.h"
#include "common/base/status.h"
#include "common/base/thread.h"
#include "services/backup/config.h"
#include "services/backup/network.h"

namespace rqlite::rqlited {

// Where the last backup of the storage is noted, beside the downloaded one.
inline std::string origins_path(const std::string& path) { return path + ".origins"; }

// Downloads a backup, on a thread of its own.
class BackupDownload {
 public:
  struct Counters {
    std::atomic<std::uint64_t> done{0};
    std::atomic<std::uint64_t> failed{0};
    std::atomic<std::uint64_t> bytes{0};
  };

  // Begins. There is a file at `path` only when all of the backup is in it. `clock` and `counters`
  // must outlive *this. The file at `identity_path` is read only if the backup is encrypted.
  BackupDownload(backup::RestoreConfig config, std::string identity_path, std::string path,
                 const Clock& clock, Counters& counters);
  // Cancels the download.
  ~BackupDownload();
  BackupDownload(const BackupDownload&) = delete;
  BackupDownload& operator=(const BackupDownload&) = delete;

  // Nullopt: it has not ended. kInvalid: the backup is no SQLite file, or cannot be decrypted.
  [[nodiscard]] std::optional<Status> outcome() EXCLUDES(mutex_);
  // Whether the backup has turned out to be encrypted.
  [[nodiscard]] bool is_encrypted() const { return is_encrypted_; }

 private:
  Status run();

  const backup::RestoreConfig config_;
  const std::string identity_path_;
  const std::string path_;
  const Clock& clock_;
  Counters& counters_;
  Pause pause_{clock_};
  backup::Connections connections_{ca_file_of(config_.place)};
  std::atomic<bool> is_encrypted_{false};

  Mutex mutex_;
  std::optional<Status> outcome_ GUARDED_BY(mutex_);
  Thread thread_;
};

}  // namespace rqlite::rqlited
