#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "common/base/pause.h"
#include "common/base/status.h"
#include "services/archive/archive_service.h"
#include "services/backup/backup_service.h"
#include "services/restore/context.h"
#include "services/restore/final_upload.h"
#include "services/restore/handover_service.h"
#include "storage/raft/types.h"

namespace rqlite::restore {

// -auto-backup.
//
// Threads: the main thread, except that report() and archive_writes() may run on any.
class AutomaticBackups final : private FinalUpload {
 public:
  explicit AutomaticBackups(const Context& context);  // which must outlive *this
  ~AutomaticBackups() override { stop(); }
  AutomaticBackups(const AutomaticBackups&) = delete;
  AutomaticBackups& operator=(const AutomaticBackups&) = delete;

  // Reads the file of -auto-backup, if the options name one, and the keys.
  Status prepare();
  // Begins the backups that prepare() has found. `node` must outlive them, until stop().
  void start(const OpenNode& node, std::function<backup::Owner()> owner);
  // After prepare(). Null if the node takes no part in handovers.
  [[nodiscard]] std::unique_ptr<HandoverService> make_handover(raft::RaftId member) const;

  // Uploads the applied writes, and the backup that they need. Blocks until `deadline`, or until an
  // attempt fails. Without the key "history", it stores a backup if the node takes part in
  // handovers, and else nothing.
  Status archive_writes(TimePoint deadline);

  // Call this when a stop begins. Returns what the stop must upload. If that is nothing, it
  // returns null and interrupts the backups.
  FinalUpload* begin_stop();
  // Waits briefly for the pruning after a backup of the stop. Containers that live only for a
  // moment would never prune otherwise.
  void finish_pruning();
  void stop();

  struct Report {
    const backup::BackupConfig& config;
    backup::UploadReport uploads;
    std::optional<backup::Verification> verification;
    std::optional<archive::ArchiveService::Report> archive;
  };
  // Nullopt: there are no backups.
  [[nodiscard]] std::optional<Report> report() const EXCLUDES(mutex_);

 private:
  // Null: there are no backups.
  [[nodiscard]] std::shared_ptr<backup::BackupService> service() const EXCLUDES(mutex_);
  void start_archive(const OpenNode& node);
  bool has_archive() override { return archive_ != nullptr; }
  Nanos stop_timeout() override { return config_->stop_timeout; }
  bool has_backup() override { return archive_->report().last_index != 0; }
  bool has_acknowledged_writes() override;
  Status complete(TimePoint deadline) override;
  void interrupt_backups();

  const Context& context_;
  const Clock& clock_;
  replica::Store* store_ = nullptr;  // set by start()
  raft::Index last_acknowledged_;    // at most, when the stop began
  std::optional<backup::BackupConfig> config_;
  // The key "handover", or its default.
  bool has_handover_ = false;
  std::shared_ptr<Pause> pause_;  // ends the waits of the backups for the store
  // These three are set before `service_`, which makes them visible to report(). The archive and a
  // stop ask `database_`, whose waits `archive_pause_` ends.
  std::shared_ptr<Pause> archive_pause_;
  std::unique_ptr<backup::Database> database_;
  // Null without the key "history".
  std::unique_ptr<archive::ArchiveService> archive_;

  mutable Mutex mutex_;
  std::shared_ptr<backup::BackupService> service_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::restore
