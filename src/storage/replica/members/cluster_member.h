#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "common/base/file_system.h"
#include "common/base/status.h"
#include "storage/raft/types.h"
#include "storage/replica/damage.h"
#include "storage/replica/members/cluster_view.h"
#include "storage/replica/members/membership.h"
#include "storage/replica/reads/applied_index.h"
#include "storage/replica/write.h"
#include "storage/snapshot/database_files.h"
#include "storage/snapshot/snapshot_record.h"

namespace rqlite::replica {

class Consensus;
class Inbox;
class Proposer;

// This node's place in its cluster: who it is, who leads, and whether it can serve requests. It
// also bootstraps the cluster, and changes its members and its level.
//
// Threads: any.
class ClusterMember {
 public:
  // Borrowed from the store, which says what remains usable after it has closed.
  struct Parts {
    ClusterView& view;
    AppliedIndex& applied;
    const Damage& damage;
    Consensus& consensus;
    Proposer& proposer;
    Inbox& inbox;
  };
  ClusterMember(raft::RaftId raft_id, std::string node_id, const Parts& parts)
      : raft_id_(raft_id), node_id_(std::move(node_id)), parts_(parts) {}

  [[nodiscard]] raft::RaftId raft_id() const { return raft_id_; }
  // This node's id as its cluster knows it; configured_node_id() while it is not a member.
  [[nodiscard]] std::string node_id();
  [[nodiscard]] const std::string& configured_node_id() const { return node_id_; }

  // Empty while this node waits for a cluster.
  [[nodiscard]] std::string cluster_id() { return parts_.view.cluster_id(); }
  // Whether this node waits to become a member of a cluster.
  [[nodiscard]] bool waits() { return cluster_id().empty(); }
  // Makes a waiting store a founding member of a cluster. All founders must get the same arguments,
  // except for `begins`: that node starts an election immediately. `awaits_backup`: the cluster
  // begins with a backup. Preconditions: `members` contains this node, and all support `level`.
  void found(const std::string& cluster_id, const std::map<raft::RaftId, snapshot::Member>& members,
             bool begins, bool awaits_backup, std::uint32_t level, const TimeZone& zone = {});
  // All as of the last applied entry. command/level.h explains the level.
  [[nodiscard]] Membership membership() { return parts_.view.membership(); }
  [[nodiscard]] std::uint32_t level() const { return parts_.view.level(); }
  [[nodiscard]] std::uint32_t founding_level() const { return parts_.view.founding_level(); }
  [[nodiscard]] TimeZone time_zone() { return parts_.view.time_zone(); }

  // Whether this node believes that it leads. Does not lock.
  [[nodiscard]] bool is_leader() const { return parts_.view.is_leader(); }
  // Whether this node leads and will continue to. During a leadership transfer it accepts neither
  // writes nor strong reads.
  [[nodiscard]] bool leads_on() const { return parts_.view.leads_on() && !is_damaged(); }
  // Whether no other member can have become the leader. Does not lock.
  [[nodiscard]] bool has_lease() const;
  [[nodiscard]] bool has_leader() { return parts_.view.has_leader(); }
  // The leader as far as this node knows, with its entry in the membership.
  [[nodiscard]] std::optional<Leader> leader() { return parts_.view.leader(); }
  // The leader according to the Raft core, even if the membership lacks it. RaftId(): none.
  [[nodiscard]] raft::RaftId leader_id();
  // See ClusterView.
  [[nodiscard]] std::optional<Leader> heir() { return parts_.view.heir(); }
  void pass_over(raft::RaftId heir) { parts_.view.pass_over(heir); }

  // Whether the cluster has its data and a leader is known; if it is this node, also whether all
  // acknowledged writes are applied.
  [[nodiscard]] bool is_ready() {
    return !parts_.view.awaits_backup() && parts_.view.is_ready(parts_.applied.value());
  }
  // Ok, or why there is no data yet: the cluster awaits the backup that it begins with or its
  // level, or this node's database is a suspect.
  [[nodiscard]] Status has_data();
  // Whether this node still has to become a member and catch up.
  [[nodiscard]] bool is_joining() const { return parts_.view.is_joining(); }
  // Whether this node's database differs from those of the others, or may differ.
  [[nodiscard]] bool is_damaged() const { return parts_.damage.is_known() || is_suspect(); }
  [[nodiscard]] bool is_suspect() const { return parts_.damage.is_suspect(); }

  // On the leader, changes the members, one change at a time. `done` is called on a store thread:
  // ok once the change is applied here; kUnknown if it may still happen. The change waits for a
  // long write. The result withdraws it, and says whether that was in time; `done` is then not
  // called.
  using Done = std::function<void(const Status&)>;
  using Withdraw = std::function<bool()>;
  Withdraw change_members(raft::ChangeKind kind, const MembershipChange& change, Done done);
  // Proposes a higher level on behalf of `release`, and a secret if the cluster has none.
  void raise_level(std::uint32_t level, const std::string& release,
                   std::unique_ptr<WriteCallback> callback);

 private:
  const raft::RaftId raft_id_;
  const std::string node_id_;
  const Parts parts_;
};

// The snapshot that a new cluster of these voters starts from.
[[nodiscard]] snapshot::SnapshotRecord bootstrap_record(
    const std::string& cluster_id, std::map<raft::RaftId, snapshot::Member> members);

}  // namespace rqlite::replica
