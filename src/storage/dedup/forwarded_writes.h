#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "common/base/mutex.h"
#include "storage/command/command.h"
#include "storage/command/result.h"
#include "storage/dedup/outcome_journal.h"
#include "storage/raft/types.h"

namespace rqlite::dedup {

// The position of the writes that a member forwards, as a snapshot stores it.
struct SenderPosition {
  raft::RaftId member;
  std::uint64_t epoch = 0;
  std::uint64_t answered_below = 0;
  raft::Index begun;  // index of the entry that began the epoch

  friend bool operator==(const SenderPosition&, const SenderPosition&) = default;
};

// Records which forwarded writes were applied, with their results, until the sending member reports
// that it has the answer. So a member may send a write again, whatever happened to the first copy:
// it is applied once, and a repetition gets the result of the first.
//
// Part of the replicated state: it changes alike on every member, however entries are grouped. Only
// a member's newest epoch counts. When a member leaves, its results are deleted. Its epoch and the
// range of numbers it has used are kept, because it may come back, and late copies of its writes
// with it. Not thread-safe.
class ForwardedWrites {
 public:
  struct Limits {
    // Per member. If more writes are in flight, those with the lowest numbers count as answered.
    std::uint64_t unanswered = 1 << 18;
    // For one result, and for all records of one member. Results beyond that are dropped, but the
    // writes still count as applied.
    std::size_t result_bytes = 256 << 10;
    std::size_t bytes = 64 << 20;
    std::size_t gone =
        64;  // members that went; of more, those with the lowest epochs are forgotten
  };

  ForwardedWrites() : ForwardedWrites(Limits{}) {}
  explicit ForwardedWrites(Limits limits) : limits_(limits) {}

  enum class Admission {
    kNew,    // must be applied
    kSeen,   // was applied before
    kStale,  // must not be applied: its sender has an answer, or has begun a newer epoch
  };
  // What admit() would return for a member's write `origin`.
  [[nodiscard]] Admission look_up(const command::Origin& origin) const;
  // Whether the write would end an epoch that has records. If so, everything admitted must be
  // applied before admit() is called.
  [[nodiscard]] bool begins_epoch(const command::Origin& origin) const;

  // The next entry holds a member's write `origin`. Unless this returns kStale, applied(),
  // deferred() or repeated() must follow, in the same order.
  Admission admit(const command::Origin& origin, raft::Index index);
  // Stores the result of a write that was admitted as kNew.
  void applied(const command::Origin& origin, raft::Index index,
               const command::RequestResult& result);
  // Takes the place of applied() if that write has not run. Its next copy is kNew again.
  // Precondition: nothing was admitted after it.
  void deferred(const command::Origin& origin);
  // Takes the place of applied() for a write that was admitted as kSeen.
  void repeated(const command::Origin& origin);

  struct Answer {
    raft::Index index;  // index of the entry that was applied
    command::RequestResult result;
  };
  // The result of the write `origin`; nullopt if it is not kept, or no longer.
  [[nodiscard]] std::optional<Answer> find(const command::Origin& origin) const;

  // The membership changed. Precondition of this and all methods below: everything admitted has
  // been applied.
  using IsMember = std::function<bool(raft::RaftId)>;
  void members_changed(const IsMember& is_member);

  [[nodiscard]] std::vector<SenderPosition> positions() const;
  // All results that are kept, and those that no journal has yet, which then count as saved.
  [[nodiscard]] std::vector<OutcomeRecord> records() const;
  [[nodiscard]] std::vector<OutcomeRecord> take_unsaved();
  [[nodiscard]] std::size_t record_bytes() const;
  [[nodiscard]] std::size_t unsaved_bytes() const;

  // Restores what positions() and records() returned. Ignores records that are no longer kept.
  void restore(const std::vector<SenderPosition>& positions);
  void restore(OutcomeRecord record, const KeptOutcome& outcome);

 private:
  struct Kept {
    OutcomeRecord record;  // null until it is applied
    bool saved = false;
  };
  struct Sender {
    std::uint64_t epoch = 0;
    raft::Index begun;
    // Separate for admitted and for applied entries, so that what applied() drops does not depend
    // on later admissions.
    std::uint64_t admitted_below = 0;
    std::uint64_t answered_below = 0;
    std::map<std::uint64_t, Kept> kept;  // by number
    std::size_t bytes = 0;               // of their records
    std::size_t unsaved_bytes = 0;
  };

  [[nodiscard]] const Sender* find_sender(const command::Origin& origin) const;
  // Precondition: the epoch of `origin` is the sender's newest.
  Sender& sender_of(const command::Origin& origin);
  [[nodiscard]] std::uint64_t answered_with(const command::Origin& origin) const;
  static void drop_below(Sender& sender, std::uint64_t number);
  [[nodiscard]] OutcomeRecord record_of(const command::Origin& origin, raft::Index index,
                                        const command::RequestResult& result,
                                        std::size_t bytes_left) const;

  const Limits limits_;
  std::map<raft::RaftId, Sender> senders_;
};

// Assigns origins to the writes that this member forwards, and tracks up to which number all of
// them are answered. A write keeps its origin when it is sent again.
//
// Thread-safe. Bound: beyond `unanswered_max` writes the oldest count as answered, as they do in
// ForwardedWrites.
class OriginNumbers {
 public:
  // `epoch` must be greater than at any earlier start of this member, whatever its clock says.
  OriginNumbers(raft::RaftId member, std::uint64_t epoch,
                std::size_t unanswered_max = ForwardedWrites::Limits{}.unanswered);

  // Returns the origin for a new write. end() must follow.
  [[nodiscard]] command::Origin begin() EXCLUDES(mutex_);
  // The write with `number` will not be sent again, because its client has an answer of some kind.
  // Call once per number.
  void end(std::uint64_t number) EXCLUDES(mutex_);

  // The number of writes from the first unanswered one on.
  [[nodiscard]] std::size_t kept() EXCLUDES(mutex_);

 private:
  const raft::RaftId member_;
  const std::uint64_t epoch_;
  const std::size_t unanswered_max_;

  Mutex mutex_;
  std::uint64_t lowest_ GUARDED_BY(mutex_) = 1;  // lowest unanswered number; that of ended_.front()
  std::deque<bool> ended_ GUARDED_BY(mutex_);    // for lowest_ and the numbers after it
};

}  // namespace rqlite::dedup
