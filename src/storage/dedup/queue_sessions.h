#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/command/command.h"
#include "storage/command/level.h"
#include "storage/dedup/number_set.h"
#include "storage/dedup/outcome_journal.h"
#include "storage/raft/types.h"

namespace rqlite::dedup {

// The position of a write queue's stream, as a snapshot stores it.
struct StreamPosition {
  raft::RaftId member;
  std::string node_id;  // the member's current or last node id
  std::uint64_t epoch = 0;
  std::uint64_t last = 0;           // highest number applied
  raft::Index used;                 // index of the entry with its last batch
  std::uint64_t failures_from = 0;  // failures with lower numbers are forgotten
  NumberSet successes = {};         // below `failures_from`, as far as they are known

  friend bool operator==(const StreamPosition&, const StreamPosition&) = default;
};

// Records which batches of write queues were applied, and which of their requests failed. So a
// batch may be proposed again, whatever happened to the first copy: it is applied once, and in
// order.
//
// Each start of a member's queue begins a new stream, and only the newest stream accepts batches. A
// dead process may leave batches in transit, because its host still sends what was written to a
// connection. These must not be applied after writes of the next process.
//
// A removed member can still deliver what its queue had accepted, until another node with the same
// node id begins a stream.
//
// Streams belong to a Raft id, which a member keeps as long as its data. Node ids, which may change
// while a queue is in use, only serve queries.
//
// Part of the replicated state: it changes alike on every member, so what is forgotten depends only
// on applied entries. The table keeps the last four streams of each member, the 64 most recently
// used streams of non-members, and the newest failures of each stream, up to 10,000 and 4 MiB. From
// level 4 on it also keeps each former member's newest stream, which its spool may continue. And a
// member's newest stream knows which of its last kKnownRequests have succeeded, however many others
// have failed. Not thread-safe.
class QueueSessions {
 public:
  // More than a queue sends before it has their results.
  static constexpr std::uint64_t kKnownRequests = 1 << 19;

  // Current and former members, by Raft id, with their node ids.
  using NodeIds = std::map<raft::RaftId, std::string>;
  void members_changed(const NodeIds& members, const NodeIds& former,
                       std::uint32_t level = command::kFirstLevel);

  enum class Admission {
    kNew,    // must be applied
    kSeen,   // was applied before
    kEarly,  // earlier batches are missing: must not be applied yet
    kLate,   // its queue was restarted or its node replaced: must never be applied
  };
  // The next entry holds a batch of `requests` at `place`. After kNew, applied() must follow, in
  // the same order.
  Admission admit(const command::StreamPlace& place, std::size_t requests, raft::Index index);

  // Stores the results of a batch admitted as kNew. Returns the records of the failures kept.
  // `place` and `results` may begin with requests that were applied before, which it ignores.
  std::vector<OutcomeRecord> applied(const command::StreamPlace& place, raft::Index index,
                                     const std::vector<command::RequestResult>& results);
  // Call after applied() if that got only the first results of its batch. The other requests are
  // kNew again. Precondition: nothing was admitted after them.
  void defer_rest(const command::StreamPlace& place);
  // How many requests of the stream are admitted, from `place` on.
  [[nodiscard]] std::uint64_t admitted_from(const command::StreamPlace& place);
  // Whether `place` follows the last admitted request of its stream.
  [[nodiscard]] bool is_next(const command::StreamPlace& place);

  // What a queue must know to continue a stream of an earlier start.
  struct Position {
    enum class Standing { kUnknown, kFormer, kMember };
    Standing standing = Standing::kUnknown;  // of the stream's member
    // The highest number applied, or the one before the epoch; nullopt: it may be forgotten.
    std::optional<std::uint64_t> last = std::nullopt;
    bool is_final = false;  // a later stream of its node has begun
  };
  [[nodiscard]] Position position(raft::RaftId member, std::uint64_t epoch) const;

  struct Verdict {
    enum class State { kUnknown, kApplied, kFailed } state = State::kUnknown;
    Bytes result;  // of a failure, as encoded by command::encode_result()

    // The result of a request that is known to have been executed, as far as it is kept.
    [[nodiscard]] command::RequestResult to_result() const;
  };
  // The outcome of request `number` in the streams of `member`, or of any node that has this node
  // id or had it as a member. kUnknown: it was never applied, or that was too long ago.
  [[nodiscard]] Verdict verdict(raft::RaftId member, std::uint64_t number) const;
  [[nodiscard]] Verdict verdict(std::string_view node_id, std::uint64_t number) const;

  struct FailedRequest {
    std::uint64_t number;
    Bytes result;  // as in Verdict
  };
  // Returns the last `count` recorded failures of nodes with this node id, newest first.
  [[nodiscard]] std::vector<FailedRequest> last_failures(std::string_view node_id,
                                                         std::size_t count) const;

  // Precondition: everything admitted has been applied.
  [[nodiscard]] std::vector<StreamPosition> positions() const;
  // All recorded failures, in order within each stream.
  [[nodiscard]] std::vector<OutcomeRecord> records() const;
  [[nodiscard]] std::size_t record_bytes() const;

  // Restores what positions() and records() returned; call members_changed() in between. Ignores
  // records that are no longer kept.
  void restore(const std::vector<StreamPosition>& positions);
  void restore(OutcomeRecord record, const KeptOutcome& outcome);

 private:
  struct Failure {
    std::uint64_t number;
    OutcomeRecord record;
  };
  struct Stream {
    std::uint64_t admitted = 0;
    std::uint64_t last = 0;
    raft::Index used;
    std::uint64_t failures_from = 0;
    NumberSet successes;
    std::deque<Failure> failures;
    std::size_t bytes = 0;  // of their records
  };
  struct Node {
    std::string node_id;
    using Standing = Position::Standing;
    Standing standing = Standing::kUnknown;
    std::map<std::uint64_t, Stream> streams;  // by epoch

    [[nodiscard]] bool is_member() const { return standing == Standing::kMember; }
    // The stream that may contain the request with `number`; null if there is none.
    [[nodiscard]] const Stream* find(std::uint64_t number) const;
    // They take up to 64 KiB of each snapshot's record, so only streams in use have them.
    void forget_successes();
  };

  Stream* find(raft::RaftId member, std::uint64_t epoch);
  // Whether `node` may write to this stream: it is known, and no member with its node id has
  // replaced it. From level 4 on, that holds even if the successor has left too.
  [[nodiscard]] bool may_write(const Node& node, std::uint64_t epoch) const;
  static void keep(Stream& stream, Failure failure);
  // Forgets all that exceeds the stream's bounds.
  static void trim(Stream& stream, bool keeps_successes);
  static Verdict verdict(const Stream& stream, std::uint64_t number);
  void forget_strangers();

  std::map<raft::RaftId, Node> nodes_;
  std::uint32_t level_ = command::kFirstLevel;
};

}  // namespace rqlite::dedup
