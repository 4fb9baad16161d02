#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "common/base/pause.h"
#include "common/base/status.h"
#include "common/base/thread.h"
#include "services/archive/handover.h"
#include "services/archive/takeover.h"
#include "services/backup/config.h"
#include "services/backup/storage_pool.h"
#include "services/backup/uploader.h"
#include "services/restore/context.h"

namespace rqlite::restore {

// Connects archive::Takeover and archive::Handover to a node, for the key "handover" of
// -auto-backup.
//
// Threads: its own, "handover". That of the restore calls take(), any owner() and resume(), and the
// main thread the others.
class HandoverService final : private archive::Handover::Node {
 public:
  // `names` lacks the cluster. `context` must outlive *this.
  HandoverService(const backup::BackupConfig& config, archive::NodeNames names,
                  const Context& context);
  ~HandoverService() override { (void)stop(false); }
  HandoverService(const HandoverService&) = delete;
  HandoverService& operator=(const HandoverService&) = delete;

  [[nodiscard]] bool is_for(const backup::Place& place) const {
    return text_of(place) == text_of(place_);
  }
  // As archive::Takeover::take(), with the restore's connections. Does nothing once it has
  // succeeded: a restore that keeps failing must not take the storage from later clusters.
  Status take(const std::string& cluster, backup::StoragePool& storages, Nanos timeout);

  struct Parts {
    const OpenNode& node;
    std::function<Status(TimePoint)> archive_writes;  // those that are applied
  };
  // Call this before clients can write. The node refuses their writes until it has its data, and
  // the storage has shown that no other cluster takes any.
  void start(Parts parts);
  // Waits briefly until that is decided.
  // `may_give_up`: the node has restored nothing. Unless the operator has asked for handovers, it
  // then takes writes if the storage does not decide in time, as a running node would.
  void await_claim(bool may_give_up);
  [[nodiscard]] bool is_decided();
  // `is_archived`: all writes of this node are, so the next cluster need not wait for it. The error
  // says why the node cannot tell whether it has missed a handover.
  Status stop(bool is_archived);

  [[nodiscard]] backup::Owner owner() const { return owner_; }
  // archive::Handover documents these. Ask has_missed() after stop().
  using Resume = archive::Handover::Resume;
  [[nodiscard]] Resume resume() const { return resume_; }
  [[nodiscard]] bool has_missed() const;

 private:
  void run();
  // Sets `handover_` once the node has a cluster with its data.
  void find_cluster();
  Status poll();
  void leave();
  void open_for_writes(backup::Owner owner) REQUIRES(decision_mutex_);
  [[nodiscard]] archive::NodeNames names_in(std::string cluster) const;
  [[nodiscard]] archive::Bucket bucket() const { return {storage_.front(), name_of(place_)}; }

  archive::Handover::Node& self() { return *this; }
  void admit_writes() override;
  void end_writes(const std::string& why) override;
  Status archive_writes(TimePoint deadline) override;
  std::optional<backup::Origin> origin() override;
  Status may_restore() override;

  const backup::Place place_;
  const Nanos leave_timeout_;
  const bool has_archive_;
  // The file sets the key. A node that takes part by default may well have a disk, so it neither
  // depends on the storage nor gives up its data.
  const bool is_requested_;
  const archive::NodeNames names_;
  const Context& context_;
  const Clock& clock_;
  const std::shared_ptr<Pause> pause_;  // shared with callbacks of the store
  backup::StoragePool storage_;
  // Until the node serves, a scheduled backup might displace the writes of another cluster.
  std::atomic<backup::Owner> owner_{backup::Owner::kAnother};
  std::atomic<Resume> resume_{Resume::kNot};
  // It has taken writes without a marker, so a new cluster has had no reason to wait for it.
  std::atomic<bool> has_unclaimed_writes_{false};

  // Orders the decisions about writes, which two threads make. Comes before the lock of `pause_`.
  Mutex decision_mutex_;

  // Guarded by the lock of `pause_`.
  std::string taken_for_;  // the cluster for which take() has succeeded
  std::optional<Parts> parts_;
  bool is_decided_ = false;
  std::optional<bool> leaves_;  // set by stop()
  Status left_{Code::kDeadline, "the storage does not respond"};
  bool has_ended_ = false;

  // Touched only by run(), while that runs.
  std::optional<archive::Takeover> takeover_;
  std::optional<archive::Handover> handover_;
  Thread thread_;
};

}  // namespace rqlite::restore
