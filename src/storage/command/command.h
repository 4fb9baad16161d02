#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/time_zone.h"
#include "storage/command/level.h"
#include "storage/command/request.h"
#include "storage/sqlite/budget.h"

namespace rqlite::command {

// What every member needs, beside the requests, to apply an entry in the same way.
struct Header {
  std::int64_t unix_milliseconds = 0;  // the proposer's clock, which SQL sees as the current time
  std::uint64_t seed = 0;              // for random() and randomblob()
  std::uint32_t level = kFirstLevel;   // the cluster's level when the entry was proposed
  // From level 2 on: whether foreign keys are enforced, unless a client has said otherwise. At
  // level 1, each member decides by its own flag.
  bool foreign_keys = false;
  sqlite::Budget budget = {};  // of each request, from level 4 on
  // The leader's execution::SessionState::growth when it measured the space for that budget.
  std::optional<std::int64_t> growth = std::nullopt;
  // From level 5 on. The entry ends before its first request that exceeds the disk space of the
  // budget. That request and all later ones are deferred: they have no effect, and use up neither
  // their key, their origin nor their place in a stream. All requests of such an entry share the
  // count of pages that are written again, because no checkpoint can come between them.
  bool is_tentative = false;
  // Of a tentative entry whose request the leader has measured: the space that it left. The request
  // is deferred if other writes have taken more since `growth`.
  std::optional<std::uint64_t> spare_bytes = std::nullopt;
  // From level 6 on. A request that needs more steps is deferred too, with all later ones. 0: none
  // is.
  std::uint64_t first_steps = 0;
  // From level 6 on. The entry has one request, and takes effect only if the next entry of the log
  // is its Keep. Members may run it before they know, so the leader can cancel a running write.
  bool is_open = false;
  std::uint64_t index = 0;  // of the entry, once it is in the log; not encoded
};

// The place of a batch in the stream of its write queue. Its requests have the numbers `first`,
// `first` + 1 and so on. Each start of a queue begins a stream with a greater epoch than all
// before.
struct StreamPlace {
  std::uint64_t member = 0;  // Raft id of the queue's member
  std::uint64_t epoch = 0;   // the number of the stream's first request
  std::uint64_t first = 0;

  friend bool operator==(const StreamPlace&, const StreamPlace&) = default;
};

// Identifies a write that a member forwarded to the leader and may send again. The state machine
// applies each number of a member's epoch once. Each time a member starts, it begins a greater
// epoch than all before. It has received an answer for each number below `answered_below`.
struct Origin {
  std::uint64_t member = 0;  // Raft id
  std::uint64_t epoch = 0;
  std::uint64_t number = 0;
  std::uint64_t answered_below = 0;  // at most `number`

  friend bool operator==(const Origin&, const Origin&) = default;
};

// Replaces the database with a file that each member has already set aside under this number.
// Either the proposer distributed it, or it arrived in pieces.
struct Replacement {
  std::uint64_t file = 0;
  std::uint64_t bytes = 0;  // its size
  // It is the backup that a new cluster awaits, and has no effect on one that no longer does. With
  // 0 bytes, there is no file, and the cluster begins empty.
  bool is_awaited = false;
  // Where such a backup came from, for the automatic backups. Needs level 6.
  std::string origin = {};
  // The idempotency keys of such a backup (dedup/packed_keys.h). Below level 9, they are left out.
  BytesView keys = {};
};

// A piece of a file that is to replace the database. The first piece is at offset 0, and each later
// one starts where the previous one ended. An empty piece means that no more will come.
struct Piece {
  std::uint64_t file = 0;
  std::uint64_t offset = 0;
  BytesView bytes;
};

// Raises the cluster level from the next entry on.
struct LevelRaise {
  std::uint32_t level = 0;
  std::string release = {};  // of the leader; shown by members that do not support the level
  std::string secret = {};   // of the cluster, unless it has one; from the second level on
};

// Makes each member delete its history of all earlier entries. From level 4 on.
struct HistoryErasure {};

// Sets the zone of 'localtime' and 'utc' from the next entry on. From level 9 on.
struct TimeZoneChange {
  TimeZone zone;
};

// Lets the open entry at `index` take effect, if that is the entry before this one. From level 6
// on.
struct Keep {
  std::uint64_t index = 0;
};

// Makes each member read the same rows as of this entry and compute their digest, for comparison.
struct ScrubStep {
  BytesView from;               // where the rows begin, as in execution/scrub_reader.h
  std::uint32_t bytes_max = 0;  // approximate size of the rows to read
};

// The content of a log entry, in protobuf encoding:
//
//   1 sint64  unix_milliseconds
//   2 fixed64 seed
//   4 fixed64 epoch    } of a batch from a write queue;
//   5 fixed64 first    } field 12 has its member
//   6 fixed64 number of the file that replaces the database, or of which this is a piece
//   7 uint64  size of that file: it replaces the database now
//   8 fixed64 the four numbers of the origin, packed, in order; with one request and no place
//   9 uint64  offset of the piece
//  10 bytes   Request, repeated (request.h)
//  11 bytes   the piece
//  12 fixed64 member of fields 4 and 5
//  13 uint32  level, if it is above the first
//  14 uint32  the level to which this entry raises the cluster
//  15 string  release of the leader that raises it
//  16 bytes   } a step of a scrub: where it begins,
//  17 uint32  } and how many bytes of rows it reads
//  18 bool    foreign_keys, if true
//  19 bool    the file is the backup that a new cluster awaits; with field 7
//  20 string  the cluster's secret; with field 14
//  21 uint64  steps         } the budget of each request;
//  22 uint64  disk_bytes    } absent: no limit
//  23 uint64  memory_bytes  }
//  24 bool    ignored; releases up to 0.8.0 wrote it with field 14
//  25 bool    true: history is erased
//  26 sint64  growth; with field 22
//  27 uint64  rewritten_bytes of the budget
//  28 uint64  database_bytes of the budget
//  29 bool    is_tentative, if true
//  30 uint64  spare_bytes; with fields 26 and 29
//  31 uint64  first_steps
//  32 bool    is_open, if true; with one request
//  33 uint64  index of the open entry that this one keeps
//  34 string  where the awaited backup came from; with field 19, from level 6 on
//  35 bytes   its idempotency keys; with field 19, from level 9 on
//  36 bytes   the cluster's new time zone (base/time_zone.h)
//
// Fields 6, 14, 16, 25, 33 and 36 come without requests. A command with neither is a barrier that a
// read can wait for; it changes nothing. Field numbers are never reused, because old logs contain
// them. An unknown field makes the command unreadable, because it must not be applied without that
// field.

// Encodes a batch of requests, which may be empty. Consumes the batch.
Bytes encode_command(Bytes batch, const Header& header,
                     const std::optional<StreamPlace>& place = std::nullopt);

// Encodes a batch of one forwarded request. Consumes the batch.
Bytes encode_command(Bytes batch, const Header& header, const Origin& origin);

// The command that replaces the database.
Bytes encode_command(const Replacement& replacement, const Header& header);

// The command that carries a piece of a file.
Bytes encode_command(const Piece& piece, const Header& header);

// The command that raises the level.
Bytes encode_command(const LevelRaise& raise, const Header& header);

// The command for a step of a scrub.
Bytes encode_command(const ScrubStep& step, const Header& header);

// The command that erases history.
Bytes encode_command(HistoryErasure erasure, const Header& header);

// The command that changes the time zone.
Bytes encode_command(const TimeZoneChange& change, const Header& header);

// The command that keeps an open entry.
Bytes encode_command(Keep keep, const Header& header);

// What an entry does instead of running requests.
using Task = std::variant<std::monostate, Replacement, Piece, LevelRaise, ScrubStep, HistoryErasure,
                          TimeZoneChange, Keep>;

struct Command {
  Header header;
  Task task;
  // The others are only set without a task. At most one of `place` and `origin` is.
  std::optional<StreamPlace> place;
  std::optional<Origin> origin;
  std::vector<BytesView> requests;  // like the bytes in `task`, views into the input

  [[nodiscard]] bool has_task() const { return !std::holds_alternative<std::monostate>(task); }
};

// Returns nullopt if `bytes` is not a command.
std::optional<Command> decode_command(BytesView bytes);

// Whether `bytes` is the command that keeps the open entry at `index`.
bool keeps(BytesView bytes, std::uint64_t index);

}  // namespace rqlite::command
