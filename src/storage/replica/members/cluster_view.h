#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "common/base/status.h"
#include "common/base/time_zone.h"
#include "storage/command/level.h"
#include "storage/raft/core.h"
#include "storage/raft/types.h"
#include "storage/replica/members/membership.h"

namespace rqlite::replica {

// What requests, leases and the log say until the cluster has its data.
inline constexpr const char* kAwaitsBackup = "the cluster awaits the backup that it begins with";

// The leader, with its entry in the membership.
struct Leader {
  raft::RaftId id;
  snapshot::Member member;
  bool is_self = false;
};

// This node's view of its cluster: the members as of the last applied entry, and the leader as of
// the Raft core's last round.
//
// Thread-safe; nothing blocks.
class ClusterView {
 public:
  // `clock` must outlive it.
  explicit ClusterView(const Clock& clock) : clock_(clock) {}

  // Must be called first. `joining`: this node still has to become a member and catch up.
  void begin(raft::RaftId self, bool joining) EXCLUDES(mutex_);

  // The Raft core's status: once at the start, then after each change.
  void core_started(const raft::Core::Status& status) EXCLUDES(mutex_);
  void core_changed(const raft::Core::Status& status) EXCLUDES(mutex_);
  // The members as of an entry or a snapshot at `index`. `former`: see ReplicatedState.
  void members_changed(std::string cluster_id, Membership membership, raft::Index index,
                       std::vector<snapshot::FormerMember> former = {}) EXCLUDES(mutex_);
  void heard_from(raft::RaftId member) EXCLUDES(mutex_);
  // Reports that this node is a member and up to date; before, a store that waited is not ready.
  // Voters notice this by themselves.
  void joined() { joining_ = false; }
  // Reports that this leader transfers leadership because it is to be removed.
  void leaves_as_leader() { leaves_as_leader_ = true; }
  // Whether leaves_as_leader() was called, and this node has not continued to lead since.
  [[nodiscard]] bool is_leaving_as_leader() const { return leaves_as_leader_; }

  void set_level(std::uint32_t level) { level_ = level; }
  // The cluster's level as of the last applied entry. Does not lock.
  [[nodiscard]] std::uint32_t level() const { return level_; }
  // Fails from the start with data of an older release until the leader has raised its level. A
  // node without a cluster passes. Locks only below that level.
  [[nodiscard]] Status has_served_level() EXCLUDES(mutex_);
  // As in snapshot::ReplicatedState.
  void set_founding_level(std::uint32_t level) { founding_level_ = level; }
  [[nodiscard]] std::uint32_t founding_level() const { return founding_level_; }
  void set_time_zone(const TimeZone& zone) EXCLUDES(mutex_);
  [[nodiscard]] TimeZone time_zone() EXCLUDES(mutex_);
  // While this leader proposes another zone, it is not ready: a read would still use the old one.
  void set_changes_time_zone(bool changes) { changes_time_zone_ = changes; }
  // Whether the cluster has a secret. Likewise.
  void set_has_secret(bool has_secret) { has_secret_ = has_secret; }
  [[nodiscard]] bool has_secret() const { return has_secret_; }

  // As of the last applied entry: ReplicatedState::awaits_backup. Does not lock.
  void set_awaits_backup(bool awaits) { awaits_backup_ = awaits; }
  [[nodiscard]] bool awaits_backup() const { return awaits_backup_; }
  // Likewise ReplicatedState::restored.
  void set_restored(snapshot::Restored restored) EXCLUDES(mutex_);
  [[nodiscard]] snapshot::Restored restored() EXCLUDES(mutex_);
  // What this node does about the wait, or why it fails; for people.
  void explain_wait(std::string text) EXCLUDES(mutex_);
  // Ok, or kUnavailable while the cluster awaits its backup or its level, with the explanation.
  [[nodiscard]] Status has_data() EXCLUDES(mutex_);

  [[nodiscard]] bool is_joining() const { return joining_; }
  // Does not lock.
  [[nodiscard]] bool is_leader() const { return lead_ != Lead::kNone; }
  // Whether this leader refuses writes because it is transferring leadership. Does not lock.
  [[nodiscard]] bool hands_over() const { return lead_ == Lead::kHandsOver; }
  // Whether this node leads and does not hand over. Does not lock.
  [[nodiscard]] bool leads_on() const { return lead_ == Lead::kLeadsOn; }
  // Ok, kNotLeader or kNoLeader.
  [[nodiscard]] Status leads() EXCLUDES(mutex_);
  [[nodiscard]] bool has_leader() EXCLUDES(mutex_);
  // Nullopt also if the leader is not in the membership that this node knows.
  [[nodiscard]] std::optional<Leader> leader() EXCLUDES(mutex_);
  // A voter that may be the leader, for a node that was removed, or that has had no leader for so
  // long that it may have been removed without learning of it. Nullopt for all other nodes. The
  // result stays the same until pass_over(), so that a caller sends ordered requests to one node.
  [[nodiscard]] std::optional<Leader> heir() EXCLUDES(mutex_);
  // Reports that `heir` does not lead or is unreachable.
  void pass_over(raft::RaftId heir) EXCLUDES(mutex_);
  // Whether a leader is known and, if it is this node, `applied` covers all writes that were
  // acknowledged before its term. False while joining.
  [[nodiscard]] bool is_ready(raft::Index applied) EXCLUDES(mutex_);
  // The end of the log when this node last became the leader.
  [[nodiscard]] raft::Index term_start() EXCLUDES(mutex_);
  // Whether this node has heard from another node as its leader within `time`.
  [[nodiscard]] bool in_contact_within(Nanos time) EXCLUDES(mutex_);

  [[nodiscard]] Membership membership() EXCLUDES(mutex_);
  // Whether `id` belongs to a removed member; and whether this node learnt of the removal only
  // recently, so that the member may still hold writes that it accepted.
  [[nodiscard]] bool was_member(raft::RaftId id) EXCLUDES(mutex_);
  [[nodiscard]] bool has_just_left(raft::RaftId id) EXCLUDES(mutex_);
  // Empty while this node waits for a cluster.
  [[nodiscard]] std::string cluster_id() EXCLUDES(mutex_);

  struct Report {
    Membership membership;
    raft::Index members_index;  // index of the last change; after a start, the snapshot's
    std::uint64_t leader_changes = 0;
    std::uint64_t elections = 0;  // that this node started
    // When the leader's last message arrived. Nullopt on a leader, and before the first message.
    std::optional<TimePoint> leader_heard_at;
    bool removed = false;  // it has a cluster, but is not a member
  };
  [[nodiscard]] Report report() EXCLUDES(mutex_);

  // Changes since the last call that are worth logging.
  struct News {
    bool of_leader = false;  // a new leader, a new term of the same one, or none
    std::optional<Leader> leader;
    bool was_removed = false;  // reported once per run
  };
  // A new leader is reported only once it is in the known membership.
  [[nodiscard]] News news() EXCLUDES(mutex_);

 private:
  // One value, so that no thread sees a leader whose transfer has just ended as one that leads on.
  enum class Lead { kNone, kLeadsOn, kHandsOver };

  [[nodiscard]] std::optional<Leader> known_leader() const REQUIRES(mutex_);
  [[nodiscard]] std::optional<Leader> next_heir() const REQUIRES(mutex_);
  [[nodiscard]] bool is_removed() const REQUIRES(mutex_);
  [[nodiscard]] bool is_former(raft::RaftId id) const REQUIRES(mutex_);

  const Clock& clock_;
  std::atomic<Lead> lead_{Lead::kNone};
  std::atomic<bool> joining_{false};
  std::atomic<bool> leaves_as_leader_{false};
  std::atomic<bool> awaits_backup_{false};
  std::atomic<std::uint32_t> level_{command::kFirstLevel};
  std::atomic<std::uint32_t> founding_level_{0};
  std::atomic<bool> has_secret_{false};
  std::atomic<bool> changes_time_zone_{false};

  Mutex mutex_;
  raft::RaftId self_ GUARDED_BY(mutex_);
  raft::Core::Status core_ GUARDED_BY(mutex_);
  // While this node leads: it must have applied this index to serve all earlier acknowledged
  // writes.
  raft::Index ready_at_ GUARDED_BY(mutex_);
  std::string cluster_id_ GUARDED_BY(mutex_);
  Membership membership_ GUARDED_BY(mutex_);
  std::vector<snapshot::FormerMember> former_ GUARDED_BY(mutex_);
  std::map<raft::RaftId, TimePoint> left_at_ GUARDED_BY(mutex_);  // of recent removals
  raft::RaftId passed_over_ GUARDED_BY(mutex_);                   // heir() is the next voter
  raft::Index members_index_ GUARDED_BY(mutex_);
  TimePoint leader_heard_at_ GUARDED_BY(mutex_);
  TimePoint leader_lost_at_ GUARDED_BY(mutex_);  // if there is no leader
  std::uint64_t leader_changes_ GUARDED_BY(mutex_) = 0;
  std::uint64_t elections_ GUARDED_BY(mutex_) = 0;
  std::string wait_explained_ GUARDED_BY(mutex_);
  snapshot::Restored restored_ GUARDED_BY(mutex_);
  TimeZone time_zone_ GUARDED_BY(mutex_);
  // What news() has already reported.
  raft::RaftId told_leader_ GUARDED_BY(mutex_);
  raft::Term told_term_ GUARDED_BY(mutex_);
  bool told_removal_ GUARDED_BY(mutex_) = false;
};

}  // namespace rqlite::replica
