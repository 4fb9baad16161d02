#pragma once

#include <memory>
#include <optional>
#include <string>

#include "common/base/clock.h"
#include "common/base/result.h"
#include "common/base/status.h"
#include "services/restore/auto_restore.h"
#include "services/restore/automatic_backups.h"
#include "services/restore/context.h"
#include "services/restore/handover_service.h"
#include "storage/raft/types.h"

namespace rqlite::restore {

// Carries a database from one cluster to the next through a storage: takes the storage over,
// restores from it, backs up to it, and hands it over.
//
// Threads: one calls the methods, in the order of their declarations. It may skip to the stop after
// any of them. The last three methods are for any thread.
class Service {
 public:
  explicit Service(Context context);

  // Reads the configuration files. `may_restore`: the node has no cluster, and may bootstrap one.
  // Both errors are fatal.
  Status prepare_backups() { return backups_.prepare(); }
  Status prepare_restore(raft::RaftId member, bool may_restore);
  // AutoRestore documents these.
  [[nodiscard]] bool has_archive_of_other_sqlite() const {
    return restore_.has_archive_of_other_sqlite();
  }
  Status download(const std::string& cluster) { return restore_.download(cluster); }
  [[nodiscard]] bool has_backup() const { return restore_.has_backup(); }

  // Call this before clients can write, so that they write to one cluster at a time.
  void open(OpenNode node);
  // Blocks until the cluster has its data or a stop is requested, and then begins the backups.
  void start();

  // Whether the node should let another member lead, because it has not reached the storage since
  // its start, and so refuses the writes of all members. Call this often.
  bool should_step_down();
  // Whether the node should start again, because it has handed over and its successor is gone. If
  // it has to restore that cluster's writes, its data directory is now marked for a fresh start.
  // Call this often. The error is fatal.
  Result<bool> resumes();

  // Returns what the stop must upload, or null if that is nothing.
  FinalUpload* begin_stop() { return final_upload_ = backups_.begin_stop(); }
  // Lets the next cluster go ahead at once if this node leaves no write behind. `is_drained`: the
  // stop has finished its work. `had_cluster`: the data directory had one at the start. Returns
  // false, and logs why, if the next cluster may lack writes that this node has acknowledged.
  bool end_stop(bool is_drained, bool had_cluster);
  void stop() { backups_.stop(); }

  // See AutomaticBackups::archive_writes().
  Status archive_writes(TimePoint deadline) { return backups_.archive_writes(deadline); }
  [[nodiscard]] const AutoRestore::Counters& restore_counters() const {
    return restore_.counters();
  }
  [[nodiscard]] std::optional<AutomaticBackups::Report> backup_report() const {
    return backups_.report();
  }

 private:
  bool end_handover(bool is_drained, bool had_cluster);

  const Context context_;
  std::unique_ptr<OpenNode> node_;  // null before open()
  AutomaticBackups backups_{context_};
  std::unique_ptr<HandoverService> handover_;  // null if the node takes no part in handovers
  AutoRestore restore_{context_};
  FinalUpload* final_upload_ = nullptr;
  TimePoint next_step_down_;
  bool may_restore_ = false;
};

}  // namespace rqlite::restore
