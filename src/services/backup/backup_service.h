#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/base/clock.h"
#include "common/base/file_system.h"
#include "common/base/pause.h"
#include "common/base/result.h"
#include "common/base/thread.h"
#include "services/backup/config.h"
#include "services/backup/storage_pool.h"
#include "services/backup/uploader.h"
#include "services/backup/verifier.h"

namespace rqlite::backup {

// Makes the automatic backups of a node.
//
// Threads: its own, "backup", of low priority; report() from any. stop() interrupts an upload.
class BackupService {
 public:
  struct Dependencies {
    StoragePool::Dependencies storage;
    std::vector<Version> origins;  // as in Claim
    std::function<std::string()> scratch_path;
    std::string forks_path = {};               // as in Uploader
    Archive* archive = nullptr;                // as in Uploader
    std::function<Owner()> storage_owner;      // as in Uploader
    std::vector<Version> recovered_from = {};  // as in Claim
    std::string name = {};                     // of the database
    std::string record_path = {};              // as in Uploader
  };
  // Cannot fail: a storage that is out of order must not keep a database from starting.
  BackupService(BackupConfig config, std::unique_ptr<Database> database, const Dependencies& deps);
  ~BackupService() { stop(); }
  BackupService(const BackupService&) = delete;
  BackupService& operator=(const BackupService&) = delete;

  // Has the backup made now that the archive wants.
  void serve_archive();
  // Without an archive: has Uploader::back_up_last() called now. Returns ok as soon as the storage
  // has the changes up to `index`, which may be before the pruning.
  Status back_up_last(std::uint64_t index, TimePoint deadline);
  // Waits until the attempt of either call has ended, with its pruning. Returns false at
  // `deadline`.
  bool await_served(TimePoint deadline);
  // Does not wait for the thread, which may be in a call of the archive.
  void interrupt() { storage_.cancel(); }
  void stop();

  [[nodiscard]] const BackupConfig& config() const { return config_; }
  [[nodiscard]] UploadReport report() const { return uploader_.report(); }
  // Of the last backup; nullopt: there was none since the start. Damage that the uploader has found
  // in its copy counts as a failed one.
  [[nodiscard]] std::optional<Verification> verification() const;

 private:
  void run();

  const BackupConfig config_;
  const Clock& clock_;
  const Nanos watch_every_;
  const std::unique_ptr<Database> database_;
  StoragePool storage_;
  Pause& pause_;                         // that of `storage_`
  std::atomic<bool> is_awaited_{false};  // by serve_archive() or back_up_last()
  // Of the last Uploader::back_up_last(). Guarded by the lock of `pause_`.
  Status last_outcome_;
  Uploader uploader_;
  Verifier verifier_;
  Thread thread_;
};

}  // namespace rqlite::backup
