#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "common/base/clock.h"
#include "common/base/pause.h"
#include "common/base/status.h"
#include "common/base/thread.h"
#include "services/archive/plan.h"
#include "services/archive/reader.h"
#include "services/backup/config.h"
#include "services/backup/storage_pool.h"
#include "services/history/progress.h"
#include "services/restore/context.h"

namespace rqlite::restore {

// Where the backup::Origin is noted, beside the downloaded one.
inline std::string origins_path(const std::string& path) { return path + ".origins"; }
// Likewise for the idempotency keys of the restored state. Only a replay makes this file.
inline std::string keys_path(const std::string& path) { return path + ".keys"; }

// Downloads a backup and replays the writes that are archived after it, on a thread of its own.
class BackupDownload {
 public:
  struct Counters {
    std::atomic<std::uint64_t> done{0};
    std::atomic<std::uint64_t> failed{0};
    std::atomic<std::uint64_t> bytes{0};
  };

  // Runs before the download, on the same thread, and may fail it. Null: there is no handover.
  using TakeOver = std::function<Status(backup::StoragePool&)>;

  // Begins. There is a file at `path` only when all of the backup is in it. `context` and
  // `counters` must outlive *this. The private key is read only if the backup is encrypted.
  BackupDownload(const Context& context, backup::RestoreConfig config, std::string path,
                 Counters& counters, TakeOver take_over);
  // Cancels the download.
  ~BackupDownload();
  BackupDownload(const BackupDownload&) = delete;
  BackupDownload& operator=(const BackupDownload&) = delete;

  // Nullopt: it has not ended. kInvalid: the backup is no SQLite file, cannot be decrypted, or its
  // archived writes cannot be replayed. It can be taken once.
  [[nodiscard]] std::optional<Status> outcome() { return outcome_.wait_for(Nanos::zero()); }
  // Whether the backup has turned out to be encrypted, or to have an archive. Then kInvalid calls
  // for other settings, and is no reason to begin without the data.
  [[nodiscard]] bool has_found_data() const { return has_found_data_; }
  // Whether the download has failed only because the storage is empty, and `continue_if_missing` is
  // set.
  [[nodiscard]] bool is_first_start() const { return is_first_start_; }
  // Whether the backup has the checksum that its node stored beside it.
  [[nodiscard]] bool is_verified() const { return is_verified_; }
  // Of the replay, for operators; empty before it.
  [[nodiscard]] std::string progress() { return progress_.report().text(); }

 private:
  Status run(const TakeOver& take_over);
  Status check_before_takeover(const archive::Reader& reader);
  Status replay(const archive::Reader& reader, const archive::Plan& plan, const std::string& path);

  const Context& context_;
  const backup::RestoreConfig config_;
  const std::string path_;
  Counters& counters_;
  backup::StoragePool storages_;
  history::Progress progress_;
  std::atomic<bool> has_found_data_{false};
  std::atomic<bool> is_first_start_{false};
  std::atomic<bool> is_verified_{false};

  const Awaited<Status> outcome_;
  Thread thread_;
};

}  // namespace rqlite::restore
