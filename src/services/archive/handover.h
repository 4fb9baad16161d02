#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/base/clock.h"
#include "common/base/pause.h"
#include "common/base/result.h"
#include "services/archive/bucket.h"
#include "services/backup/succession.h"

namespace rqlite::archive {

// Passes a storage from one cluster to the next, so that a deployment whose containers overlap
// loses no write. The last cluster to start owns the storage. In
// "history/handover-<series>-nodes/":
//
//   owner                      "<cluster> <database>"
//   <cluster>_<member>_<beat>  the marker of a node that may have writes which are not archived
//   .<cluster>_<member>        changes while a new node is alive; earlier releases ignore it
//
// A node stores its marker, and then reads the owner. A new cluster stores the owner, and then
// lists the markers. So either the node sees the new owner, or the new cluster sees the node, and
// waits until it has archived its writes and deleted its marker. No step is conditional, but reads
// and listings must show all finished writes. Both services promise that:
//   https://docs.aws.amazon.com/AmazonS3/latest/userguide/Welcome.html#ConsistencyModel
//   https://cloud.google.com/storage/docs/consistency
//
// A node that cannot reach the storage keeps taking writes. If a new cluster gives up on it, the
// archive forks (branches.h).
//
// A node that has handed over watches the owner. That cluster is gone if the heartbeats of all its
// markers stand still. A node without a heartbeat has run for long, or runs an earlier release.
//
// Has no thread; not thread-safe. Calls block.
class Handover {
 public:
  // The time between two calls of poll().
  static constexpr Nanos kPollEvery = std::chrono::seconds(1);
  // A node counts as dead if its marker has not changed for so long.
  static constexpr Nanos kDeadAfter = std::chrono::seconds(10);
  // A node that is handing over changes its marker this often, and a new one its heartbeat.
  static constexpr Nanos kBeatEvery = std::chrono::seconds(3);

  class Node {
   public:
    virtual ~Node() = default;
    // Refuses all new writes, for good.
    virtual void end_writes(const std::string& why) = 0;
    // Ok once a restore has all writes that this node has accepted.
    virtual Status archive_writes(TimePoint deadline) = 0;
  };

  struct Names {
    std::string cluster;
    std::string member;
    std::string database;  // -database
    // By the operator's will: clusters whose storage this one takes without a restore, and a
    // former name of the database.
    std::vector<std::string> replaced = {};
  };
  // The bucket's storage and `clock` must outlive *this.
  Handover(const Bucket& bucket, Names names, const Clock& clock);

  // For a new cluster, before it restores. Becomes the owner, and waits for the nodes of other
  // clusters. Also ok if a later cluster takes over meanwhile, which poll() then finds. kInvalid:
  // the storage is another database's.
  Status take(Sleeper& sleeper, Nanos timeout);

  // Reads the owner. If that is another cluster, hands over. After an error, the next call goes on.
  Status poll(Node& node);

  // Call this about as often as poll(), also during the restore. `is_new`: the cluster before may
  // still be watching.
  Status keep_heartbeat(bool is_new);

  // For a node that stops with all its writes archived: the next cluster need not wait.
  Status leave();

  [[nodiscard]] bool is_owner() const { return has_owned_ && !has_ended_writes_; }
  // Whether the next cluster has not waited for this node, and so may lack its last writes.
  [[nodiscard]] bool has_missed() const { return has_missed_; }
  // Whether this node has handed over, and the owner has been gone for kDeadAfter, or is its own
  // cluster again.
  [[nodiscard]] bool is_abandoned() const { return is_abandoned_; }

  enum class Resume : std::uint8_t {
    kNot,        // the archive has forked, or the last backup is of an unrelated cluster
    kWithData,   // no other cluster has stored later writes, and this one is the owner again
    kByRestore,  // a later cluster has all writes of this one, and more
  };
  // How an abandoned node can take writes again, after a new start. `origin`: what its cluster has
  // restored, if anything.
  Result<Resume> resume(Sleeper& sleeper, const std::optional<backup::Origin>& origin);

 private:
  struct OwnerObject {
    std::string cluster;
    std::string database;
  };
  Result<std::optional<std::string>> read(const std::string& name);
  Result<std::optional<OwnerObject>> read_owner();
  Status write_owner();
  Status claim();
  // For a storage without an owner. A node with the wrong data must not displace the right one.
  Status claim_if_backups_are_own();
  // The markers of other clusters; none if this one is no longer the owner.
  Result<std::vector<std::string>> awaited_markers();
  Status put_marker();
  Status hand_over(Node& node);
  // Notes a missed handover if a new cluster has deleted the marker.
  Status remove_marker(std::uint64_t beat);
  Status watch_owner();
  Result<bool> has_forked();
  // Whether this cluster has all writes of the one that has stored the backup `last`.
  Result<bool> has_writes_of(const backup::Version& last,
                             const std::optional<backup::Origin>& origin);
  [[nodiscard]] std::string marker(std::uint64_t beat) const;

  const Bucket bucket_;
  backup::Storage& storage_;
  const std::string folder_;
  const Names names_;
  const Clock& clock_;

  bool has_ended_writes_ = false;
  bool has_marker_ = false;
  std::uint64_t beat_ = 0;
  bool has_handed_over_ = false;
  bool is_exposed_ = false;  // it has taken writes without a marker since it last was the owner
  bool has_owned_ = false;   // since the start of this process
  bool has_missed_ = false;
  Nanos read_timeout_;
  TimePoint next_heartbeat_;
  std::string owners_heartbeats_;
  std::optional<TimePoint> owner_seen_at_;
  bool is_abandoned_ = false;
};

}  // namespace rqlite::archive
