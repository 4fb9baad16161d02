#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/base/clock.h"
#include "common/base/result.h"
#include "services/archive/bucket.h"
#include "services/archive/handover_folder.h"
#include "services/backup/succession.h"

namespace rqlite::archive {

// Decides when a node with data may take writes, so that a deployment whose containers overlap
// loses none. handover_folder.h has the objects, and takeover.h the start of a new cluster.
//
//   start ──> Claiming ────> Serving        only this state takes writes
//                │ refused      │ another owner
//                v              v
//              HandingOver <────┘           archives the last writes, and removes the marker
//                │
//                v
//              Waiting ────> the node starts again, with its data or with a restore
//
// Markers keep two clusters apart. A node stores its marker, and then lists the others. It serves
// only if no other cluster has one, and none has stored writes that it lacks. It removes the marker
// when its writes are archived. The owner only says who should make way, so it does no harm if two
// nodes write it at once, or if a write of it takes effect late.
//
// Silence never proves that a cluster has stopped writing, so a waiting node waits for a marker
// without a timeout. If the marker's node has crashed, an operator must act.
//
// A serving node that cannot reach the storage keeps taking writes. If a new cluster then gives up
// on it, the node has missed the handover, and the archive may fork (branches.h).
//
// Without an archive, a backup takes the place of the last writes. No links connect the clusters
// then, so a waiting node cannot tell that a successor's writes continue its own, and keeps
// waiting.
//
// Has no thread; not thread-safe. Calls block.
class Handover {
 public:
  // The time between two calls of poll().
  static constexpr Nanos kPollEvery = std::chrono::seconds(1);

  class Node {
   public:
    virtual ~Node() = default;
    // The node has refused writes since its start. Called at most once.
    virtual void admit_writes() = 0;
    // Refuses all new writes, for good. A later call only changes the reason.
    virtual void end_writes(const std::string& why) = 0;
    // Ok once a restore has all writes that this node has accepted.
    virtual Status archive_writes(TimePoint deadline) = 0;
    // What its cluster has restored, if anything.
    virtual std::optional<backup::Origin> origin() = 0;
    // Ok if it may give up its data, and restore that of the storage. kInvalid: it may not.
    virtual Status may_restore() = 0;
  };

  enum class State : std::uint8_t { kClaiming, kServing, kHandingOver, kWaiting };
  // How a waiting node can take writes again, after a new start.
  enum class Resume : std::uint8_t {
    kNot,
    kWithData,   // no other cluster has stored later writes, and this one is the owner again
    kByRestore,  // a later cluster has all writes of this one, and more
  };

  // The bucket's storage, `node` and `clock` must outlive *this.
  Handover(const Bucket& bucket, NodeNames names, Node& node, const Clock& clock);

  // Does the work of the present state. After an error, the next call goes on.
  Status poll();
  // For a node that stops with all its writes archived. Once it is ok, has_missed() is final, and
  // the next cluster need not wait.
  Status leave();

  [[nodiscard]] State state() const { return state_; }
  // A node also serves if the storage has no owner, and the backups of another cluster.
  [[nodiscard]] bool is_owner() const { return state_ == State::kServing && is_named_; }
  // Whether the next cluster has not waited for this node, and so may lack its last writes.
  [[nodiscard]] bool has_missed() const { return has_missed_; }
  [[nodiscard]] Resume resume() const { return resume_; }

 private:
  using Entries = std::vector<HandoverFolder::Entry>;
  // How this node's data relates to that of the storage.
  enum class Standing : std::uint8_t {
    kCurrent,    // it has all that the storage has
    kBehind,     // a cluster that restores connect with this one has stored more
    kUnrelated,  // it was not restored from there, or the operator wanted less than there was
    kForked,     // both have writes that the other lacks
  };

  Status claim();
  Status serve();
  Status hand_over();
  Status wait();

  // Reads the owner, and takes its place if the operator wants that or the backups are this
  // cluster's. Returns the owner if that is another cluster, and else an empty text.
  Result<std::string> other_owner();
  // Lists the folder, and notes whether this node has missed a handover.
  Result<Entries> list();
  // A marker of another cluster; null if there is none.
  [[nodiscard]] const HandoverFolder::Entry* other_marker(const Entries& entries) const;
  // Removes this node's objects, except for `marker_` and for notes.
  Status remove_own(const Entries& entries);
  // For a node that begins to serve: the notes for its cluster, and the objects of replaced ones.
  Status remove_outdated(const Entries& entries);
  // Stores a new marker in place of the last one.
  Status renew_marker();
  // For a node whose last writes were not archived, because of `failure`. Renews the marker, or
  // gives it up if the storage refuses those writes because the next cluster has begun to write.
  // That cluster would otherwise wait for the marker after each of its starts.
  Status keep_others_waiting(const Status& failure);
  // Whether another cluster is the owner, and has stored the last backup.
  Result<bool> has_other_owner_stored();
  // Whether the owner and its heartbeats are the same as at the last call.
  Result<bool> has_still_heartbeats(const Entries& entries, const std::string& owner);
  Status decide_resume();
  Result<Standing> standing();
  // For a node that has all writes of `cluster`, whose backup is the last one. A successor may have
  // writes nevertheless: a backup gets its name before its upload, which can stall.
  Result<Standing> standing_at_end_of(const std::string& cluster);
  // Whether this cluster has writes that no other continues, and so has one that wrote after this
  // cluster's first change or missed handover. An earlier fork does not count.
  Result<bool> has_forked();
  void begin_handing_over(const std::string& why);
  // Logs a reason that is new, and gives it to clients.
  void explain(const std::string& why);

  const Bucket bucket_;
  HandoverFolder folder_;
  const NodeNames names_;
  Node& node_;
  const Clock& clock_;

  State state_ = State::kClaiming;
  std::string marker_;  // known to be stored; empty: none
  std::string why_;
  bool is_named_ = false;  // as the owner, when that was last read
  bool has_served_ = false;
  bool has_missed_ = false;
  std::int64_t missed_at_ = INT64_MAX;  // of the first note for this cluster
  Resume resume_ = Resume::kNot;
  std::string owners_heartbeats_;
  std::optional<TimePoint> quiet_since_;
};

}  // namespace rqlite::archive
