#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "api/monitoring/writers.h"
#include "common/base/clock.h"
#include "common/base/pause.h"
#include "common/base/status.h"
#include "rqlited/backup_download.h"
#include "rqlited/flags/options.h"
#include "rqlited/handover_service.h"
#include "services/backup/config.h"
#include "storage/snapshot/database_files.h"

namespace rqlite::port {
class Cluster;
}  // namespace rqlite::port

namespace rqlite::replica {
class Store;
}  // namespace rqlite::replica

namespace rqlite::rqlited {

// -auto-restore: a new cluster begins with a backup.
//
// The cluster itself awaits the backup (ReplicatedState::awaits_backup) and takes no requests
// before it is there, whichever nodes fail, restart or join. Meanwhile each voter with the flag
// downloads the backup and keeps it in a folder of its data directory. The leader loads it into all
// members. A leader that does not have it hands over to a member that has it
// (Cluster::set_has_backup()).
//
// Failure: a node that founds a cluster alone downloads the backup first, so a failure can still
// end its start. All other failures are logged, shown by /readyz, and tried again.
//
// Threads: the main thread, except that add_to() may run on any.
class AutoRestore {
 public:
  // All must outlive *this. `extensions` is not read before a download.
  AutoRestore(const Options& options, const sqlite::Extensions& extensions, const Clock& clock);

  // Whether a cluster that this node founds begins with a backup.
  [[nodiscard]] bool is_wanted() const { return !options_.auto_restore.empty(); }

  // Reads the configuration. For a node without data that may found a cluster. The error is fatal.
  Status prepare();
  // A download from the storage of `handover` first takes it over. It must outlive *this.
  void take_over_with(HandoverService& handover) { handover_ = &handover; }
  // After prepare(): whether the newest archived writes ran with another SQLite. False if that
  // cannot be read; the download then says why. Ends early when a stop is wanted.
  [[nodiscard]] bool has_archive_of_other_sqlite(const std::function<bool()>& stop_is_wanted) const;
  // Downloads the backup. For a node that is about to found a cluster alone. Ends early when a stop
  // is wanted. The error is fatal.
  Status download(const std::string& cluster, const std::function<bool()>& stop_is_wanted);
  [[nodiscard]] bool has_backup() const { return has_backup_; }

  // Blocks until the cluster has its data, this node is no member, or a stop is wanted. For all
  // members, with or without the flag.
  void run(replica::Store& store, port::Cluster& cluster,
           const std::function<bool()>& stop_is_wanted);

  // For /debug/vars.
  void add_to(monitoring::CounterMaps& maps) const;

 private:
  [[nodiscard]] std::string file() const { return paths_.restore() + "/backup.sqlite"; }
  Status read_config();
  void begin_download(const std::string& cluster);
  // Logs how far a replay has come, and returns that; empty if no line is due.
  std::string log_progress();
  // What is due of the download, and of the load.
  void look_after_download(replica::Store& store);
  void look_after_load(replica::Store& store);
  void begin_load(replica::Store& store);
  void loaded(replica::Store& store, const Status& status);
  // The cluster begins with the backup that this node has, and its own backups may replace it.
  // From level 6 on, the load also tells all members.
  void remember_origin();
  // Tells the operator why there is no data yet.
  static void explain(replica::Store& store, const std::string& why);
  void remove_files();

  const Options& options_;
  const sqlite::Extensions& extensions_;
  const Clock& clock_;
  const snapshot::DatabaseFiles paths_;
  const std::shared_ptr<Pause> pause_;  // shared with callbacks of the store
  std::optional<backup::RestoreConfig> config_;
  HandoverService* handover_ = nullptr;

  bool has_backup_ = false;
  bool is_verified_ = false;  // see BackupDownload
  bool gave_up_ = false;  // the download failed, and the configuration allows to go on without it
  std::unique_ptr<BackupDownload> download_;
  std::optional<Awaited<Status>> load_;  // in progress
  TimePoint next_download_;
  TimePoint next_progress_;
  TimePoint next_load_;
  Nanos pause_after_failure_;
  std::optional<TimePoint> leads_since_;
  bool has_loaded_ = false;
  bool begins_empty_ = false;
  bool told_of_leader_ = false;

  BackupDownload::Counters downloads_;
  std::atomic<std::uint64_t> restores_{0};
  std::atomic<std::uint64_t> failed_restores_{0};
  std::atomic<std::uint64_t> skipped_restores_{0};
};

}  // namespace rqlite::rqlited
