#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "common/base/bytes.h"
#include "storage/raft/types.h"

namespace rqlite::raft {

// Identifies an entry. Two logs that both hold it are identical up to it.
struct EntryId {
  Index index;
  Term term;

  friend bool operator==(const EntryId&, const EntryId&) = default;
};

// The parts of a message between cores that code outside the core needs.
struct MessageContent {
  RaftId from;
  RaftId to;
  Term term;
  bool is_append = false;
  bool is_heartbeat = false;
  // A request for a vote or a pre-vote, unless the leader has asked the sender to take over.
  bool challenges_leader = false;
  EntryId before;  // of an append: the entry in the leader's log that precedes its entries
  // What the sender knows to be committed; in a heartbeat, only as far as it knows the receiver's
  // log.
  Index commit;
  // The leader's commit index, if a heartbeat has it: see with_leader_commit(). Otherwise 0.
  Index leader_commit;
  std::size_t entries = 0;
  std::size_t entry_bytes = 0;  // at least the size of their data
  std::optional<Snapshot> snapshot;
  bool hands_over = false;                // the sender leads, and asks the receiver to take over
  bool has_room = true;                   // false if the sender reports that its disk is full
  std::uint64_t free_bytes = UINT64_MAX;  // of its disk, if it says; see with_free_bytes()
};

// Returns nullopt if `message` is invalid. It comes from the network and may contain anything.
std::optional<MessageContent> peek_message(BytesView message);

// The entries in `message`; none if it is invalid.
std::vector<EntryId> entries_of(BytesView message);

// Marks `message` as coming from a sender without room. Cores ignore the mark.
Bytes without_room(BytesView message);

// Adds a follower's free disk space. Cores ignore it, as do members of releases that do not know
// it.
Bytes with_free_bytes(BytesView message, std::uint64_t free_bytes);

// Adds the leader's own commit index to a heartbeat, so that a follower that lacks entries knows
// how far it is behind. Cores ignore it, as do members of releases that do not know it.
Bytes with_leader_commit(BytesView heartbeat, Index commit);

// Replaces the snapshot in `message`: the content that is sent with it may be newer than the
// snapshot that the sender's core knew. Precondition: peek_message() found a snapshot.
Bytes with_snapshot(BytesView message, const Snapshot& snapshot);

// Makes a message that starts a core without any history from `snapshot`, as if `from` had sent it
// in `term`. With RaftId() as `from`, the core knows no leader afterwards.
Bytes snapshot_message(RaftId from, RaftId to, Term term, const Snapshot& snapshot);

}  // namespace rqlite::raft
