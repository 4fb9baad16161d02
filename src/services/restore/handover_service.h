#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "common/base/clock.h"
#include "common/base/pause.h"
#include "common/base/status.h"
#include "common/base/thread.h"
#include "services/archive/handover.h"
#include "services/backup/config.h"
#include "services/backup/storage_pool.h"
#include "services/backup/uploader.h"
#include "services/restore/context.h"

namespace rqlite::restore {

// Connects archive::Handover to a node, for the key "handover" of -auto-backup.
//
// Threads: its own, "handover". The main thread calls start() and stop(), that of the restore
// take(), and any owner() and resume().
class HandoverService final : private archive::Handover::Node {
 public:
  // `names` lacks the cluster. `context` must outlive *this.
  HandoverService(const backup::BackupConfig& config, archive::Handover::Names names,
                  const Context& context);
  ~HandoverService() override { stop(false); }
  HandoverService(const HandoverService&) = delete;
  HandoverService& operator=(const HandoverService&) = delete;

  [[nodiscard]] bool is_for(const backup::Place& place) const { return text_of(place) == place_; }
  // As archive::Handover::take(), with the restore's connections. Does nothing once it has
  // succeeded: a restore that keeps failing must not take the storage from later clusters.
  Status take(const std::string& cluster, backup::StoragePool& storages, Nanos timeout);

  struct Parts {
    const OpenNode& node;
    std::function<Status(TimePoint)> archive_writes;  // those that are applied
  };
  // Call this before clients can write. Waits briefly for the first poll.
  void start(Parts parts);
  // `is_archived`: all writes of this node are, so the next cluster need not wait for it.
  void stop(bool is_archived);

  [[nodiscard]] backup::Owner owner() const { return owner_; }
  // archive::Handover documents these. Ask has_missed() after stop().
  using Resume = archive::Handover::Resume;
  [[nodiscard]] std::optional<Resume> resume() const { return resume_; }  // nullopt: not abandoned
  [[nodiscard]] bool has_missed() const { return handover_ && handover_->has_missed(); }

 private:
  void run();
  // Sets `handover_` once the node has a cluster that has claimed the storage or has its data.
  void find_cluster(const std::string& taken_for, bool has_parts);
  Status poll();
  void end_writes(const std::string& why) override;
  Status archive_writes(TimePoint deadline) override;

  const std::string place_;
  const std::string name_;  // of the backups
  const archive::Handover::Names names_;
  const Context& context_;
  const Clock& clock_;
  const std::shared_ptr<Pause> pause_;  // shared with callbacks of the store
  backup::StoragePool storage_;
  std::atomic<backup::Owner> owner_{backup::Owner::kUnknown};
  std::atomic<std::optional<Resume>> resume_;

  // Guarded by the lock of `pause_`.
  std::string taken_for_;  // the cluster for which take() has succeeded
  std::optional<Parts> parts_;
  bool has_polled_ = false;
  std::optional<bool> leaves_;  // set by stop()
  bool has_ended_ = false;

  std::optional<archive::Handover> handover_;  // touched only by run(), while that runs
  Thread thread_;
};

}  // namespace rqlite::restore
