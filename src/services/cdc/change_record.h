#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "common/base/bytes.h"
#include "storage/raft/types.h"

namespace rqlite::cdc {

// The rows that one log entry changed, or a part of them if they are many.
struct Change {
  raft::Index index;
  std::int64_t unix_milliseconds = 0;  // when this node committed them
  Bytes rows;                          // as sqlite::ChangeCapture collects them
  std::uint64_t first_row = 0;         // how many rows of the entry come before these
  bool continues = false;              // more rows of the entry follow

  friend bool operator==(const Change&, const Change&) = default;
};

// How far changes are sent: everything up to the entry `index`, and the first `rows` rows of the
// next one with changes, `part`.
struct Position {
  raft::Index index;
  raft::Index part = {};
  std::uint64_t rows = 0;
};

// Whether everything up to `other` is sent, too.
bool covers(const Position& sent, const Position& other);
// Where `last` ends, if everything up to the entry `before` was sent before it.
Position position_after(const Change& last, raft::Index before);
// Removes the rows that are sent already. False: no others are left.
bool remove_sent(Change& change, const Position& sent);

// Entries whose changes a member has not captured, because another member's snapshot brought their
// effect: those after `after`, up to `to`.
struct Gap {
  raft::Index after;
  raft::Index to;

  friend bool operator==(const Gap&, const Gap&) = default;
};

// What a node knows of its changes, besides themselves.
struct QueueState {
  raft::Index seen;           // entries up to here are in the queue, or in a gap
  raft::Index delivered;      // receivers have everything up to here
  raft::Index last;           // the last entry in the queue
  std::uint64_t changes = 0;  // in the queue so far, including deleted ones
  std::vector<Gap> gaps;      // that are not delivered, in order
};

// The format of the files, and of changes that one member sends to another:
//
//   offset  size  field
//        0     8  XXH3-64 of everything after this field
//        8     4  size of the body
//       12     4  kind: 1 all rows of an entry, 2 a QueueState, 3 a part of an entry's rows that
//                 continues, 4 the last part
//       16     8  a Change: its index
//       24     8  a Change: its time
//       32        body; a Change: its rows, in a part after the number of its first one; a
//                 QueueState: its numbers, 8 bytes each
//
// All numbers are little-endian.
inline constexpr std::size_t kRecordHeaderBytes = 32;

void append_record(Bytes& to, const Change& change);
void append_record(Bytes& to, const QueueState& state);

struct RecordHeader {
  std::uint64_t checksum = 0;
  std::uint32_t bytes = 0;  // of the body
  std::uint32_t kind = 0;
  raft::Index index;
  std::int64_t unix_milliseconds = 0;

  [[nodiscard]] bool is_change() const { return kind == 1 || continues() || kind == 4; }
  [[nodiscard]] bool continues() const { return kind == 3; }
};
// Precondition: kRecordHeaderBytes at `bytes`.
RecordHeader read_header(const char* bytes);

// Returns nullopt unless `record`, header and body, is one of this kind and undamaged.
std::optional<Change> decode_change(BytesView record);
std::optional<QueueState> decode_state(BytesView record);

// The changes that one member sends to another that has not captured them.
struct MissedChanges {
  raft::Index until;      // none is missing up to here
  raft::Index delivered;  // as in QueueState
  std::vector<Change> changes;
};
Bytes encode(const MissedChanges& missed);
std::optional<MissedChanges> decode_missed_changes(BytesView bytes);

}  // namespace rqlite::cdc
