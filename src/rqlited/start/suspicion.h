#pragma once

#include <cstddef>
#include <optional>

#include "cluster/peer/peer_protocol.h"
#include "common/base/result.h"

// Another program may change the database of a stopped node, and the log knows nothing of that.
// Without a checksum, a copy of the file looks the same. A member with such a *suspect* database
// serves no client until one of these has happened:
//
// - A leader that is no suspect has found its data equal, or has sent it a new database.
// - It leads, and a majority has the same data, while no member that answers has other data.
// - The operator has deleted its mark.
//
// So suspects never outvote a sound member that answers. A mark on disk keeps the suspicion over a
// restart. These are the pure decisions; suspect_database.h carries them out.
namespace rqlite::rqlited::suspicion {

// What a node finds before its store opens.
struct Evidence {
  bool is_modified = false;  // the file, after the last snapshot
  bool is_marked = false;    // by an earlier start
  std::size_t members = 0;
};

// A node without other members keeps a change, because it cannot differ from anyone.
[[nodiscard]] constexpr bool is_suspect(const Evidence& evidence) {
  return evidence.is_marked || (evidence.is_modified && evidence.members > 1);
}

// Whether another member's data may be relied on. Nullopt: it has not answered.
[[nodiscard]] inline bool is_sound(const std::optional<Result<peer::NodeMeta>>& answer) {
  return answer && answer->ok() && !(*answer)->is_suspect;
}

// A member that catches up may miss a part.
inline constexpr int kFailedComparisonsMax = 3;

// What a suspect knows while it waits.
struct State {
  enum class Leader { kNone, kSelf, kSound, kUnsound };
  enum class Data { kUnknown, kEqual, kDifferent };

  Leader leader = Leader::kNone;
  Data data = Data::kUnknown;  // as the last comparison has found it
  bool is_marked = true;
  bool awaits_replacement = false;
  bool can_transfer = false;   // another voter is sound, and no transfer has just failed
  bool may_compare = true;     // the pause after a failed comparison is over
  int failed_comparisons = 0;  // with a sound leader
};

enum class Step { kWait, kTrust, kReplace, kCompareWithLeader, kCompareAll, kTransferLeadership };

[[nodiscard]] constexpr Step next_step(const State& state) {
  if (state.awaits_replacement) return Step::kWait;
  if (state.data == State::Data::kDifferent) return Step::kReplace;
  if (state.data == State::Data::kEqual || !state.is_marked) return Step::kTrust;
  switch (state.leader) {
    case State::Leader::kSelf:
      if (state.can_transfer) return Step::kTransferLeadership;
      return state.may_compare ? Step::kCompareAll : Step::kWait;
    case State::Leader::kSound:
      if (state.failed_comparisons >= kFailedComparisonsMax) return Step::kReplace;
      return state.may_compare ? Step::kCompareWithLeader : Step::kWait;
    case State::Leader::kNone:
    case State::Leader::kUnsound:
      break;
  }
  return Step::kWait;
}

}  // namespace rqlite::rqlited::suspicion
