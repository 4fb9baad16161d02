#pragma once

#include <memory>
#include <optional>

#include "api/monitoring/writers.h"
#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "common/base/pause.h"
#include "common/base/status.h"
#include "common/json/json_tree.h"
#include "rqlited/options.h"
#include "services/backup/backup_service.h"

namespace rqlite::replica {
class Store;
}  // namespace rqlite::replica

namespace rqlite::rqlited {

// -auto-backup.
//
// Threads: the main thread, except that add_to() may run on any.
class AutomaticBackups {
 public:
  // Both must outlive *this.
  AutomaticBackups(const Options& options, const Clock& clock);

  // Reads the file of -auto-backup, if the options name one, and the keys.
  Status prepare();
  // Begins the backups that prepare() has found. The store must outlive them, until stop().
  void start(replica::Store& store);
  void stop();

  // For /status, /metrics and /debug/vars.
  void add_to(json::JsonTree& tree) const EXCLUDES(mutex_);
  void add_to(monitoring::MetricsText& text) const EXCLUDES(mutex_);
  void add_to(monitoring::CounterMaps& maps) const EXCLUDES(mutex_);

 private:
  // Null: there are no backups.
  [[nodiscard]] std::shared_ptr<backup::BackupService> service() const EXCLUDES(mutex_);

  const Options& options_;
  const Clock& clock_;
  std::optional<backup::BackupConfig> config_;
  std::shared_ptr<Pause> pause_;  // ends the waits of the backups for the store

  mutable Mutex mutex_;
  std::shared_ptr<backup::BackupService> service_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::rqlited
