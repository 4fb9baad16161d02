#pragma once

#include <atomic>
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
#include "common/json/config.h"
#include "services/backup/config.h"
#include "services/backup/network.h"
#include "services/backup/storage.h"
#include "services/backup/uploader.h"
#include "services/backup/verifier.h"

namespace rqlite::backup {

// What object storages need of this machine. All references must outlive them.
struct Surroundings {
  FileSystem& files;
  const Clock& clock;
  Environment environment;
  Network network;
  Sleeper& sleeper;
};

// Precondition: `place` is no directory.
std::unique_ptr<Storage> open_object_storage(const Place& place, const Surroundings& surroundings);
// An error if a file with credentials that `place` names cannot be used now.
Status check_credentials(const Place& place, FileSystem& files);

// Makes the automatic backups of a node.
//
// Threads: its own, "backup", of low priority; report() from any. stop() interrupts an upload.
class BackupService {
 public:
  struct Dependencies {
    FileSystem& files;  // these must outlive *this
    const Clock& clock;
    Environment environment;
    std::vector<Version> origins;  // as in Claim
    std::function<std::string()> scratch_path;
    std::string owner;                         // as in DirectoryStorage
    std::string forks_path = {};               // as in Uploader
    Archive* archive = nullptr;                // as in Uploader
    std::function<Owner()> storage_owner;      // as in Uploader
    std::vector<Version> recovered_from = {};  // as in Claim
    std::string name = {};                     // of the database
  };
  // Cannot fail: a storage that is out of order must not keep a database from starting.
  static std::unique_ptr<BackupService> start(BackupConfig config,
                                              std::unique_ptr<Database> database,
                                              Dependencies dependencies);
  ~BackupService() { stop(); }
  BackupService(const BackupService&) = delete;
  BackupService& operator=(const BackupService&) = delete;

  // Has the backup made now that the archive wants, and waits for that attempt until `deadline`.
  void serve_archive(TimePoint deadline);
  // Does not wait for the thread, which may be in a call of the archive.
  void interrupt();
  void stop();

  [[nodiscard]] const BackupConfig& config() const { return config_; }
  [[nodiscard]] UploadReport report() const { return uploader_->report(); }
  // Of the last backup; nullopt: there was none since the start.
  [[nodiscard]] std::optional<Verification> verification() const { return verifier_->last(); }

 private:
  BackupService(BackupConfig config, std::unique_ptr<Database> database, Dependencies dependencies);
  std::unique_ptr<Storage> open_storage();
  void run();

  const BackupConfig config_;
  const Dependencies deps_;
  const std::unique_ptr<Database> database_;
  Connections connections_{ca_file_of(config_.place)};
  Pause pause_;
  std::atomic<bool> is_awaited_{false};  // by serve_archive()
  std::unique_ptr<Storage> storage_;
  std::unique_ptr<Uploader> uploader_;
  std::unique_ptr<Verifier> verifier_;
  Thread thread_;
};

}  // namespace rqlite::backup
