#include "storage/replica/apply/next_step.h"

#include <gtest/gtest.h>

#include <vector>

namespace rqlite::replica::applying {
namespace {

using enum Phase;
using enum Step;
using enum Inbox::Stall;

struct TurnCase {
  const char* name;
  Phase phase;
  Inbox inbox;
  Step last;
  Step next;
};

constexpr Inbox kEntries{.has_entries = true};
constexpr Inbox kSnapshot{.has_snapshot = true};
constexpr Inbox kDraining{.life = Life::kDraining};
constexpr Inbox kStopping{.life = Life::kStopping};

constexpr TurnCase kTurnCases[] = {
    {"entries are applied", kIdle, kEntries, kBegin, kApply},
    {"paced entries wait", kIdle, {.has_entries = true, .is_paced = true}, kBegin, kPoll},
    {"new entries do not starve jobs", kIdle, kEntries, kPoll, kKeepHouse},
    {"nothing is left", kIdle, {}, kKeepHouse, kRest},
    {"a stop applies the rest", kIdle, {Life::kStopping, true}, kBegin, kApply},
    {"and then ends", kIdle, kStopping, kBegin, kEnd},

    {"a late round takes more", kLateRound, kEntries, kBegin, kExtend},
    {"or waits", kLateRound, {}, kBegin, kPoll},
    {"until it is due", kLateRound, {.has_entries = true, .is_commit_due = true}, kBegin, kCommit},
    {"or a job comes", kLateRound, {.has_entries = true, .wants_writer = true}, kBegin, kCommit},
    {"or a snapshot", kLateRound, kSnapshot, kBegin, kCommit},
    {"or the end of the log", kLateRound, kDraining, kBegin, kCommit},
    {"or a stop", kLateRound, kStopping, kBegin, kCommit},

    {"jobs come before an open entry", kOpenEntry, {}, kPoll, kKeepHouse},
    {"which then runs", kOpenEntry, {}, kKeepHouse, kRunAhead},
    {"unless the next one is here", kOpenEntry, kEntries, kKeepHouse, kRest},
    {"or none will come", kOpenEntry, kDraining, kKeepHouse, kRest},
    {"jobs wait for a finished run", kRanAhead, {.wants_writer = true}, kPoll, kRunAhead},
    {"the next entry decides it", kRanAhead, kEntries, kBegin, kApply},
    {"without one it is undone", kRanAhead, kDraining, kPoll, kUndo},
    {"its Keep may have come last", kRanAhead, {Life::kDraining, true}, kPoll, kRest},
    {"a snapshot replaces it", kRanAhead, kSnapshot, kPoll, kInstall},

    {"an inline commit is tried again", kHeldUp, kStopping, kBegin, kRetry},
    {"a stall pauses", kHeldUp, {.has_entries = true, .stall = kPauses}, kBegin, kPoll},
    {"and retries", kHeldUp, {.stall = kRetryIsDue}, kBegin, kRetry},
    {"not for a snapshot", kHeldUp, {.has_snapshot = true, .stall = kRetryIsDue}, kBegin, kPoll},
    {"which replaces the entries", kHeldUp, kSnapshot, kPoll, kInstall},
    {"a stop gives them up", kHeldUp, {.life = Life::kStopping, .stall = kPauses}, kPoll, kAbandon},
};

TEST(NextStepTest, FollowsTheTable) {
  for (const TurnCase& each : kTurnCases)
    EXPECT_EQ(next_step(each.last, each.phase, each.inbox), each.next) << each.name;
}

std::vector<Inbox> all_inboxes() {
  std::vector<Inbox> all;
  for (const Life life : {Life::kRunning, Life::kDraining, Life::kStopping}) {
    for (const Inbox::Stall stall : {kNotYet, kPauses, kRetryIsDue}) {
      for (unsigned bits = 0; bits < 32; bits++) {
        const auto has = [bits](unsigned bit) { return (bits & bit) != 0; };
        all.push_back({life, has(1), has(2), has(4), has(8), has(16), stall});
      }
    }
  }
  return all;
}

// As the table in applier.h says.
bool may_take(Step step, Phase phase) {
  switch (step) {
    case kApply:
    case kEnd:
      return phase != kLateRound && phase != kHeldUp;
    case kExtend:
    case kCommit:
      return phase == kLateRound;
    case kRetry:
    case kAbandon:
      return phase == kHeldUp;
    case kInstall:
      return phase != kLateRound;
    case kUndo:
      return phase == kRanAhead;
    case kKeepHouse:
      return is_between_rounds(phase);
    case kRunAhead:
      return phase == kOpenEntry || phase == kRanAhead;
    case kBegin:
    case kPoll:
    case kRest:
      break;
  }
  return true;
}

TEST(NextStepTest, EveryTurnEndsAndUsesTheWriterOnlyAsItsPhaseAllows) {
  for (const Inbox& inbox : all_inboxes()) {
    for (const Phase phase : {kIdle, kLateRound, kOpenEntry, kRanAhead, kHeldUp}) {
      for (const Step last : {kBegin, kApply, kExtend, kCommit, kRetry, kPoll, kInstall, kUndo,
                              kKeepHouse, kRunAhead}) {
        const Step next = next_step(last, phase, inbox);
        ASSERT_GT(next, last);
        ASSERT_TRUE(may_take(next, phase));
        ASSERT_TRUE(inbox.has_entries || (next != kApply && next != kExtend));
        ASSERT_TRUE(!inbox.has_entries || (next != kEnd && next != kUndo));
      }
    }
  }
}

}  // namespace
}  // namespace rqlite::replica::applying
