#pragma once

#include <cstdint>

#include "storage/replica/apply/phase.h"

// Decides what the applier does next. Pure; applier.h describes the states, and carries it out.
namespace rqlite::replica::applying {

// Of an Applier. It only moves forward.
enum class Life : std::uint8_t {
  kRunning,
  kDraining,  // no more entries will come
  kStopping,  // it ends once those that it has are applied
  kEnded,     // it refuses entries and jobs, and never uses the machine again
};

// What waits for the applier.
struct Inbox {
  Life life = Life::kRunning;
  bool has_entries = false;
  bool has_snapshot = false;   // to install in place of all entries
  bool wants_writer = false;   // a job or the snapshotter does
  bool is_paced = false;       // entries must wait, so that a snapshot gains on them
  bool is_commit_due = false;  // in Phase::kLateRound
  // In Phase::kHeldUp. An inline commit leaves its error to a second attempt, which may stall.
  enum class Stall : std::uint8_t { kNotYet, kPauses, kRetryIsDue } stall = Stall::kNotYet;

  // Whether a round may keep its transaction for further batches.
  [[nodiscard]] constexpr bool lets_round_wait() const {
    return life == Life::kRunning && !has_snapshot && !wants_writer && !is_commit_due;
  }
};

// The steps of one turn, in their order. A turn takes each at most once, so none can starve
// another.
enum class Step : std::uint8_t {
  kBegin,
  // At most one of these four:
  kApply,   // all entries that wait
  kExtend,  // the late round, by one entry
  kCommit,  // the late round
  kRetry,   // the entries that are held up

  kPoll,       // expire deadlines, and let the listener do its periodic work
  kInstall,    // the snapshot
  kUndo,       // the run of an open entry that no Keep can follow
  kKeepHouse,  // make space, run the jobs, and work on snapshots
  kRunAhead,   // run the open entry, unless that is done, and watch for the entry after it
  // One of these ends the turn:
  kRest,
  kEnd,      // all is applied
  kAbandon,  // a stop does not wait for disk space: the remaining entries are in the log
};

[[nodiscard]] constexpr Step first_step(Phase phase, const Inbox& inbox) {
  const bool stops = inbox.life == Life::kStopping;
  switch (phase) {
    case Phase::kLateRound:
      if (!inbox.lets_round_wait()) return Step::kCommit;
      return inbox.has_entries ? Step::kExtend : Step::kPoll;
    case Phase::kHeldUp:
      if (inbox.stall == Inbox::Stall::kNotYet) return Step::kRetry;
      if (stops || inbox.has_snapshot) return Step::kPoll;
      return inbox.stall == Inbox::Stall::kRetryIsDue ? Step::kRetry : Step::kPoll;
    case Phase::kIdle:
    case Phase::kOpenEntry:
    case Phase::kRanAhead:
      break;
  }
  if (!inbox.has_entries) return stops ? Step::kEnd : Step::kPoll;
  return inbox.is_paced ? Step::kPoll : Step::kApply;
}

// The step after `last`, which has left the machine in `phase`. Other threads may have changed the
// inbox meanwhile.
[[nodiscard]] constexpr Step next_step(Step last, Phase phase, const Inbox& inbox) {
  if (last == Step::kBegin) return first_step(phase, inbox);
  if (last < Step::kPoll) return Step::kPoll;
  // The next turn commits it, if a snapshot or a job has come meanwhile.
  if (phase == Phase::kLateRound) return Step::kRest;
  if (last < Step::kInstall && inbox.has_snapshot) return Step::kInstall;
  if (phase == Phase::kHeldUp) return inbox.life == Life::kStopping ? Step::kAbandon : Step::kRest;
  const bool expects_entries = inbox.life == Life::kRunning;
  if (phase == Phase::kRanAhead && last < Step::kUndo && !expects_entries && !inbox.has_entries)
    return Step::kUndo;
  if (last < Step::kKeepHouse && is_between_rounds(phase)) return Step::kKeepHouse;
  const bool is_last_entry = expects_entries && !inbox.has_entries && !inbox.has_snapshot;
  if (last < Step::kRunAhead && phase != Phase::kIdle && is_last_entry) return Step::kRunAhead;
  return Step::kRest;
}

}  // namespace rqlite::replica::applying
