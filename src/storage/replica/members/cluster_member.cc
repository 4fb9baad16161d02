#include "storage/replica/members/cluster_member.h"

#include <algorithm>

#include "common/base/check.h"
#include "storage/command/command.h"
#include "storage/command/level.h"
#include "storage/raft/members.h"
#include "storage/raft/message.h"
#include "storage/replica/consensus.h"
#include "storage/replica/inbox.h"
#include "storage/replica/members/identity.h"
#include "storage/replica/propose/proposer.h"

namespace rqlite::replica {

bool ClusterMember::has_lease() const { return parts_.consensus.lease().holds(); }

raft::RaftId ClusterMember::leader_id() { return parts_.consensus.status().leader; }

Status ClusterMember::has_data() {
  if (!is_suspect()) return parts_.view.has_data();
  return {
      Code::kUnavailable,
      "another program may have changed this node's database, so it waits for the other members"};
}

std::string ClusterMember::node_id() {
  const Membership members = membership();
  const Membership::Entry* self = members.find(raft_id_);
  return self == nullptr ? node_id_ : self->member.node_id;
}

void ClusterMember::found(const std::string& cluster_id,
                          const std::map<raft::RaftId, snapshot::Member>& members, bool begins,
                          bool awaits_backup, std::uint32_t level, const TimeZone& zone) {
  CHECK(members.contains(raft_id_));
  snapshot::SnapshotRecord record = bootstrap_record(cluster_id, members);
  // An older release may have begun this bootstrap, and its nodes then use the second level.
  record.state.found_at(awaits_backup ? std::max(level, command::kSecondLevel) : level, zone);
  record.state.awaits_backup = awaits_backup;
  // The message has no sender, and the node's current term: another node may have started an
  // election already, and have this node's vote.
  parts_.inbox.begin_with(
      {record, {}, std::nullopt},
      [this, record](raft::Term now) {
        return raft::snapshot_message(
            raft::RaftId(), raft_id_, std::max(now, record.term),
            {record.index, record.term, record.conf_state, encode_snapshot_record(record)});
      },
      [this, begins](bool begun) {
        if (begun && begins) parts_.consensus.campaign();
      });
}

ClusterMember::Withdraw ClusterMember::change_members(raft::ChangeKind kind,
                                                      const MembershipChange& change, Done done) {
  Bytes context = kind == raft::ChangeKind::kRemove ? Bytes() : encode_membership_change(change);
  return parts_.proposer.change_members(kind, change.raft_id, std::move(context),
                                        on_done(std::move(done)));
}

void ClusterMember::raise_level(std::uint32_t level, const std::string& release,
                                std::unique_ptr<WriteCallback> callback) {
  const command::LevelRaise raise{level, release, parts_.view.has_secret() ? "" : make_secret()};
  parts_.proposer.put(raise, std::move(callback));
}

snapshot::SnapshotRecord bootstrap_record(const std::string& cluster_id,
                                          std::map<raft::RaftId, snapshot::Member> members) {
  // The initial members take the log's first index, as if a snapshot had brought them.
  snapshot::SnapshotRecord record;
  record.index = raft::Index(1);
  record.term = raft::Term(1);
  raft::Members parts;
  for (const auto& [id, member] : members) parts.voters.push_back(id);
  record.conf_state = raft::encode_members(parts);
  record.state.cluster_id = cluster_id;
  record.state.members = std::move(members);
  return record;
}

}  // namespace rqlite::replica
