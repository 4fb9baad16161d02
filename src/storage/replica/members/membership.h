#pragma once

#include <map>
#include <optional>
#include <string>

#include "common/base/bytes.h"
#include "storage/raft/types.h"
#include "storage/snapshot/snapshot_record.h"

namespace rqlite::replica {

// The members of the cluster.
class Membership {
 public:
  struct Entry {
    snapshot::Member member;
    bool votes = false;
  };

  Membership() = default;
  // Combines the members of the replicated state with the encoded conf state of the same entry.
  Membership(const std::map<raft::RaftId, snapshot::Member>& members, BytesView conf_state);

  [[nodiscard]] const std::map<raft::RaftId, Entry>& entries() const { return entries_; }
  [[nodiscard]] bool contains(raft::RaftId id) const { return entries_.contains(id); }
  // Sorted by node id, for display.
  [[nodiscard]] std::map<std::string, raft::RaftId> by_node_id() const;
  // Null if there is none.
  [[nodiscard]] const Entry* find(raft::RaftId id) const;
  [[nodiscard]] std::optional<raft::RaftId> find_node(const std::string& node_id) const;
  [[nodiscard]] std::optional<raft::RaftId> find_address(const std::string& raft_address) const;
  [[nodiscard]] std::size_t voters() const;
  // The voters only, and one member only.
  [[nodiscard]] Membership voting() const;
  [[nodiscard]] Membership only(raft::RaftId id) const;

 private:
  std::map<raft::RaftId, Entry> entries_;
};

// Sent with the change that adds a member, so that every member knows its name and address.
struct MembershipChange {
  raft::RaftId raft_id;
  snapshot::Member member;
};

// Protobuf: 1 fixed64 raft id, 2 string node id, 3 string Raft address, 4 bool non-voter,
// 5 bool demoted.
Bytes encode_membership_change(const MembershipChange& change);
// Nullopt for a removal, which carries nothing.
std::optional<MembershipChange> decode_membership_change(BytesView bytes);

}  // namespace rqlite::replica
