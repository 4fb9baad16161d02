#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/time_zone.h"
#include "storage/command/command.h"
#include "storage/command/level.h"
#include "storage/dedup/client_sessions.h"
#include "storage/dedup/outcome_journal.h"
#include "storage/execution/writer.h"
#include "storage/raft/members.h"
#include "storage/raft/types.h"

namespace rqlite::snapshot {

// A member's name, and its address for other members.
struct Member {
  std::string node_id;
  std::string raft_address;
  bool wants_vote = true;   // false: it stays a learner, a read-only copy
  bool is_demoted = false;  // it was a voter, so it may have captured changes. From level 7 on

  friend bool operator==(const Member&, const Member&) = default;
};

struct FormerMember {
  raft::RaftId raft_id;
  std::string node_id;

  friend bool operator==(const FormerMember&, const FormerMember&) = default;
};

// Progress of a file that arrives through the log in pieces to replace the database. The pieces so
// far are durable on this node's disk.
struct IncomingFile {
  std::uint64_t file = 0;
  std::uint64_t bytes = 0;
  raft::Term term;  // of the sending leader; no other leader continues the file

  friend bool operator==(const IncomingFile&, const IncomingFile&) = default;
};

// The backup that a cluster began with.
struct Restored {
  std::string origin;  // as in command::Replacement; empty: unknown, or there was none
  raft::Index at;      // the entry that loaded it

  friend bool operator==(const Restored&, const Restored&) = default;
};

// Replicated state beside the client's data, as of the last applied entry. Changes only on the
// apply thread and is stored with every snapshot.
struct ReplicatedState {
  std::uint32_t level = command::kFirstLevel;
  // The level at which the cluster was founded; 0 if that was below 9.
  std::uint32_t founding_level = 0;
  // Not set in a cluster from before level 9, until an operator chooses one.
  TimeZone time_zone;
  std::string cluster_id;  // random, made when the cluster was founded
  std::string secret;      // random, for the inter-node port; empty before the second level
  // The cluster was founded to begin with a backup, and has not got it yet. Until a database
  // replaces the empty one, no request is applied.
  bool awaits_backup = false;
  Restored restored = {};
  raft::Index history_erased_at = {};  // no member keeps history of the entries up to this one
  std::map<raft::RaftId, Member> members;
  // The most recent former members, in the order in which they left. Ids are never reused.
  std::vector<FormerMember> former;
  execution::SessionState session;
  std::optional<IncomingFile> incoming;
  // Only set in a snapshot; otherwise ClientSessions has them.
  dedup::SessionPositions positions;
  dedup::OutcomeJournal::Extent journal;

  // Sets the levels and the time zone of a new cluster.
  void found_at(std::uint32_t first_level, const TimeZone& zone) {
    level = first_level;
    if (command::has_time_zone(first_level)) time_zone = zone;
    founding_level = first_level >= command::kNinthLevel ? first_level : 0;
  }

  friend bool operator==(const ReplicatedState&, const ReplicatedState&) = default;
};

[[nodiscard]] dedup::KnownNodes known_nodes(const ReplicatedState& state);
// Makes all members that `remaining` does not contain former members.
void retire_members(ReplicatedState& state, const raft::Members& remaining);

// Describes the content of the main file, present or future. It is the one small durable value of a
// data directory that each step of a snapshot replaces (see snapshotter.h for the steps).
struct SnapshotRecord {
  enum class Phase {
    kComplete,  // the main file is the database at `index`; the WAL is not needed
    kIntent,    // the same, once the first `wal_bytes` of the WAL are copied into it
    kReplace,   // the file `replacement` is to replace the main file, and the WAL is to be deleted
    kDrain,     // as kIntent, but only WalDrain can copy the rest of the WAL
  };

  Phase phase = Phase::kComplete;
  raft::Index index;
  raft::Term term;
  Bytes conf_state;
  ReplicatedState state;
  // No later entry has changed the database. Members may name different ones.
  raft::Index last_change = {};
  // Of an intent: how much of the WAL counts, and the WAL's header, which identifies it.
  std::uint64_t wal_bytes = 0;
  Bytes wal_header;
  std::uint64_t replacement = 0;  // number of the file that was set aside

  // The main file has become what this record describes.
  void complete() {
    phase = Phase::kComplete;
    wal_bytes = 0;
    wal_header.clear();
    replacement = 0;
  }
};

Bytes encode_snapshot_record(const SnapshotRecord& record);

// Returns nullopt if `bytes` is not a record, or is one of a later release.
std::optional<SnapshotRecord> decode_snapshot_record(BytesView bytes);
// The cluster level of a record of this or a later release; 0 if `bytes` is not a record.
std::uint32_t level_in_snapshot_record(BytesView bytes);

// A snapshot taken by another member, with all its files on this node's disk.
struct ReceivedSnapshot {
  SnapshotRecord record;                   // the sender's, complete
  std::vector<dedup::OutcomeRecord> kept;  // the content of its journal
  // Its main file, durably set aside here. If not set, the database stays as it is.
  std::optional<command::Replacement> file;
  // What the sender had of `record.state.incoming`, likewise, under a number of this node.
  std::optional<command::Replacement> incoming = {};
};

}  // namespace rqlite::snapshot
