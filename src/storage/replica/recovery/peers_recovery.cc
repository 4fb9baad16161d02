#include "storage/replica/recovery/peers_recovery.h"

#include <fmt/format.h>
#include <xxhash.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "common/base/advice.h"
#include "common/base/log.h"
#include "storage/command/level.h"
#include "storage/raft/members.h"
#include "storage/replica/members/identity.h"
#include "storage/replica/members/membership.h"
#include "storage/snapshot/recovery.h"

namespace rqlite::replica {
namespace {

// Finds a peer's Raft id in the membership that this node knows.
std::optional<raft::RaftId> raft_id_of(const RecoveredPeer& peer, const RecoveringNode& self,
                                       const Membership& known) {
  if (const auto id = known.find_node(peer.node_id)) return id;
  if (const auto id = known.find_address(peer.raft_address)) return id;
  if (peer.node_id == self.node_id || peer.raft_address == self.raft_address) return self.raft_id;
  return std::nullopt;
}

}  // namespace

Result<snapshot::AppliedState> PeersRecovery::with_peers(snapshot::AppliedState state) const {
  const Membership known(state.state.members, state.conf_state);
  std::map<raft::RaftId, snapshot::Member> members;
  raft::Members parts;
  for (const RecoveredPeer& peer : options_.peers) {
    const std::optional<raft::RaftId> id = raft_id_of(peer, options_.node, known);
    if (!id || members.contains(*id)) {
      log("store",
          "node with ID {}, at {}, is not a member that this node knows, and is left out: let it "
          "join with an empty data directory. {}",
          peer.node_id, peer.raft_address, kKeepQueueAdvice);
      continue;
    }
    if (peer.answers_as && *peer.answers_as != *id) {
      log("store", "node with ID {}, at {}, has lost its data, and is left out until it joins",
          peer.node_id, peer.raft_address);
      continue;
    }
    const Membership::Entry* was = known.find(*id);
    const bool is_demoted = !peer.votes && command::can_demote(state.state.level) &&
                            was != nullptr && (was->votes || was->member.is_demoted);
    members.emplace(*id, snapshot::Member{peer.node_id, peer.raft_address, peer.votes, is_demoted});
    (peer.votes ? parts.voters : parts.learners).push_back(*id);
  }
  if (parts.voters.empty()) {
    return Status(Code::kInvalid,
                  "none of the voters that are to be is a member that this node knows");
  }
  if (!members.contains(options_.node.raft_id)) {
    log("store", "this node (ID={}) is not in the list of future members", options_.node.node_id);
  }
  std::sort(parts.voters.begin(), parts.voters.end());
  std::sort(parts.learners.begin(), parts.learners.end());
  state.conf_state = raft::encode_members(parts);
  state.state.cluster_id =
      recovered_cluster_id(state.state.cluster_id + options_.store.skipped.to_text(), state.index,
                           state.term, members, parts);
  // So that they can deliver their spools when they join again.
  if (command::accepts_former_members(state.state.level)) retire_members(state.state, parts);
  state.state.members = std::move(members);
  state.state.incoming.reset();  // its sender no longer leads
  return state;
}

std::string PeersRecovery::mark_of(const std::string& cluster_id, raft::Index index) const {
  const std::string peers = to_text(options_.peers);
  return fmt::format("{} {} {:016x}", cluster_id, index.to_string(),
                     XXH3_64bits(peers.data(), peers.size()));
}

Status PeersRecovery::run(const snapshot::SnapshotRecord& record) {
  if (record.index == raft::Index()) {
    return {Code::kInvalid,
            "this node has no data, and is of no cluster: there is nothing to recover"};
  }
  Result<std::unique_ptr<OfflineStore>> opened =
      OfflineStore::open(options_.store, files_, paths_, slot_, clock_, record);
  if (!opened.ok()) return opened.error();
  OfflineStore& replay = **opened;
  // The mark is written before its record, so a crash may have left the mark without the record.
  const Result<Bytes> mark = files_.read_file(paths_.recovery_mark());
  const bool done = mark.ok() && replay.last() == record.index &&
                    *mark == mark_of(record.state.cluster_id, record.index);
  if (!done) {
    RETURN_IF_ERROR(
        options_.store.skipped.check_range(record.index.value(), replay.last().value()));
    RETURN_IF_ERROR(replay.apply_all());
    const Result<snapshot::AppliedState> as = with_peers(replay.applied());
    if (!as.ok()) return as.error();
    RETURN_IF_ERROR(
        files_.replace_file(paths_.recovery_mark(), mark_of(as->state.cluster_id, as->index)));
    RETURN_IF_ERROR(replay.take_snapshot(*as));
    log("store", "recovered all entries up to {}, of term {}, as cluster {}", as->index.to_string(),
        as->term.to_string(), as->state.cluster_id);
  }
  RETURN_IF_ERROR(replay.empty_log(replay.applied().index, replay.applied().term));
  RETURN_IF_ERROR(remember_recovered_peers(files_, paths_, options_.peers));
  if (!options_.store.skipped.empty()) {
    // Without the list of peers, this file would keep the node from starting.
    RETURN_IF_ERROR(files_.remove(paths_.skipped_requests()));
    RETURN_IF_ERROR(files_.sync_directory(paths_.raft()));
  }
  RETURN_IF_ERROR(files_.rename(options_.file, options_.done_file));
  RETURN_IF_ERROR(files_.sync_directory(parent_directory(options_.file)));
  return files_.remove(paths_.recovery_mark());
}

std::optional<bool> must_recover(const std::vector<RecoveredPeer>& peers, const Membership& members,
                                 raft::RaftId self) {
  if (peers.size() != members.entries().size()) return true;
  std::size_t voters = 0;
  std::size_t there = 0;
  std::size_t lost = 0;
  for (const RecoveredPeer& peer : peers) {
    const std::optional<raft::RaftId> id = members.find_node(peer.node_id);
    if (!id) return true;
    const Membership::Entry& entry = *members.find(*id);
    const bool votes = entry.votes || entry.member.wants_vote;
    if (entry.member.raft_address != peer.raft_address || votes != peer.votes) return true;
    if (!votes) continue;
    voters++;
    if (*id == self || peer.answers_as == *id) {
      there++;
    } else if (peer.answers_as) {
      lost++;
    }
  }
  const std::size_t majority = voters / 2 + 1;
  if (there >= majority) return false;
  if (voters - lost < majority) return true;
  return std::nullopt;
}

bool has_data(FileSystem& files, const snapshot::DatabaseFiles& paths) {
  const Result<bool> exists = files.exists(paths.snapshot());
  if (exists.ok() && !*exists) return false;
  const std::optional<snapshot::SnapshotRecord> record =
      snapshot::read_snapshot_record(files, paths);
  return !record || record->index != raft::Index();
}

Status remember_recovered_peers(FileSystem& files, const snapshot::DatabaseFiles& paths,
                                const std::vector<RecoveredPeer>& peers) {
  return files.replace_file(paths.recovered_peers(), to_text(peers));
}

bool remembers_recovered_peers(FileSystem& files, const snapshot::DatabaseFiles& paths,
                               const std::vector<RecoveredPeer>& peers) {
  const Result<Bytes> text = files.read_file(paths.recovered_peers());
  return text.ok() && *text == to_text(peers);
}

Status forget_recovered_peers(FileSystem& files, const snapshot::DatabaseFiles& paths) {
  const Result<bool> exists = files.exists(paths.recovered_peers());
  if (!exists.ok()) return exists.error();
  return *exists ? files.remove(paths.recovered_peers()) : Status();
}

std::string to_text(const std::vector<RecoveredPeer>& peers) {
  std::string text;
  for (const RecoveredPeer& peer : peers) {
    text += fmt::format("{}:{} {}:{} {}\n", peer.node_id.size(), peer.node_id,
                        peer.raft_address.size(), peer.raft_address, peer.votes);
  }
  return text;
}

}  // namespace rqlite::replica
