#include "storage/replica/members/membership.h"

#include <algorithm>
#include <protozero/pbf_reader.hpp>
#include <protozero/pbf_writer.hpp>

#include "common/base/protobuf_fields.h"
#include "storage/raft/members.h"

namespace rqlite::replica {
namespace {

using protobuf::fixed64;
using protobuf::read_fields;
using protobuf::text;
using protobuf::varint;

struct MembershipField {
  enum : protozero::pbf_tag_type {
    kRaftId = 1,
    kNodeId = 2,
    kRaftAddress = 3,
    kReadsOnly = 4,
    kDemoted = 5,
  };
};

}  // namespace

Membership::Membership(const std::map<raft::RaftId, snapshot::Member>& members,
                       BytesView conf_state) {
  const raft::Members parts = raft::decode_members(conf_state);
  for (const auto& [id, member] : members) {
    if (parts.contains(id)) entries_.emplace(id, Entry{member, parts.is_voter(id)});
  }
}

std::map<std::string, raft::RaftId> Membership::by_node_id() const {
  std::map<std::string, raft::RaftId> ids;
  for (const auto& [id, entry] : entries_) ids.emplace(entry.member.node_id, id);
  return ids;
}

const Membership::Entry* Membership::find(raft::RaftId id) const {
  const auto found = entries_.find(id);
  return found == entries_.end() ? nullptr : &found->second;
}

std::optional<raft::RaftId> Membership::find_node(const std::string& node_id) const {
  for (const auto& [id, entry] : entries_) {
    if (entry.member.node_id == node_id) return id;
  }
  return std::nullopt;
}

std::optional<raft::RaftId> Membership::find_address(const std::string& raft_address) const {
  for (const auto& [id, entry] : entries_) {
    if (entry.member.raft_address == raft_address) return id;
  }
  return std::nullopt;
}

Membership Membership::voting() const {
  Membership part;
  for (const auto& [id, entry] : entries_) {
    if (entry.votes) part.entries_.emplace(id, entry);
  }
  return part;
}

Membership Membership::only(raft::RaftId id) const {
  Membership part;
  if (const Entry* entry = find(id)) part.entries_.emplace(id, *entry);
  return part;
}

std::size_t Membership::voters() const {
  return static_cast<std::size_t>(std::count_if(
      entries_.begin(), entries_.end(), [](const auto& each) { return each.second.votes; }));
}

Bytes encode_membership_change(const MembershipChange& change) {
  Bytes bytes;
  protozero::pbf_writer writer(bytes);
  writer.add_fixed64(MembershipField::kRaftId, change.raft_id.value());
  writer.add_string(MembershipField::kNodeId, change.member.node_id);
  writer.add_string(MembershipField::kRaftAddress, change.member.raft_address);
  if (!change.member.wants_vote) writer.add_bool(MembershipField::kReadsOnly, true);
  if (change.member.is_demoted) writer.add_bool(MembershipField::kDemoted, true);
  return bytes;
}

std::optional<MembershipChange> decode_membership_change(BytesView bytes) {
  MembershipChange change;
  const bool is_valid = read_fields(bytes, [&](protozero::pbf_reader& reader) {
    switch (reader.tag_and_type()) {
      case fixed64(MembershipField::kRaftId):
        change.raft_id = raft::RaftId(reader.get_fixed64());
        return true;
      case text(MembershipField::kNodeId):
        change.member.node_id = reader.get_string();
        return true;
      case text(MembershipField::kRaftAddress):
        change.member.raft_address = reader.get_string();
        return true;
      case varint(MembershipField::kReadsOnly):
        change.member.wants_vote = reader.get_uint64() == 0;
        return true;
      case varint(MembershipField::kDemoted):
        change.member.is_demoted = reader.get_uint64() != 0;
        return true;
      default:
        return false;
    }
  });
  if (!is_valid || change.raft_id == raft::RaftId()) return std::nullopt;
  return change;
}

}  // namespace rqlite::replica
