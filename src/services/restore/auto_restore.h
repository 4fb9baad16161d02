#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "common/base/clock.h"
#include "common/base/pause.h"
#include "common/base/status.h"
#include "services/backup/config.h"
#include "services/restore/backup_download.h"
#include "services/restore/context.h"
#include "services/restore/handover_service.h"
#include "storage/snapshot/database_files.h"

namespace rqlite::restore {

// -auto-restore: a new cluster begins with a backup.
//
// The cluster itself awaits the backup (ReplicatedState::awaits_backup) and takes no requests
// before it is there, whichever nodes fail, restart or join. Meanwhile each voter with the flag
// downloads the backup and keeps it in a folder of its data directory. The leader loads it into all
// members. A leader that does not have it hands over to a member that has it
// (OpenNode::announce_backup).
//
// Failure: a node that founds a cluster alone downloads the backup first, so a failure can still
// end its start. All other failures are logged, shown by /readyz, and tried again.
//
// Threads: the main thread, except that counters() may run on any.
class AutoRestore {
 public:
  struct Counters {
    BackupDownload::Counters downloads;
    std::atomic<std::uint64_t> done{0};
    std::atomic<std::uint64_t> failed{0};
    std::atomic<std::uint64_t> skipped{0};
  };

  explicit AutoRestore(const Context& context);  // which must outlive *this

  // Reads the configuration. For a node without data that may found a cluster. The error is fatal.
  Status prepare();
  // A download from the storage of `handover` first takes it over. It must outlive *this.
  void take_over_with(HandoverService& handover) { handover_ = &handover; }
  // After prepare(): whether the newest archived writes ran with another SQLite. False if that
  // cannot be read; the download then says why. Ends early when a stop is wanted.
  [[nodiscard]] bool has_archive_of_other_sqlite() const;
  // Downloads the backup. For a node that is about to found a cluster alone. Ends early when a stop
  // is wanted. The error is fatal.
  Status download(const std::string& cluster);
  [[nodiscard]] bool has_backup() const { return has_backup_; }

  // Blocks until the cluster has its data, this node is no member, or a stop is wanted. For all
  // members, with or without the flag.
  void run(const OpenNode& node);

  [[nodiscard]] const Counters& counters() const { return counters_; }

 private:
  [[nodiscard]] bool is_wanted() const { return !context_.restore_file.empty(); }
  [[nodiscard]] bool stop_is_wanted() const { return context_.stop.stop_requested(); }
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

  const Context& context_;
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
  bool told_of_leader_ = false;

  Counters counters_;
};

}  // namespace rqlite::restore
