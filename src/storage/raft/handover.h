#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>

#include "storage/raft/members.h"
#include "storage/raft/types.h"

namespace rqlite::raft {

// Chooses the member that a leader without disk space asks to take over.
//
// That member is a voter that has every committed entry, has room, and was heard from recently.
// None is chosen unless such voters, even if they lag, form a majority without the leader:
// otherwise the cluster would lose its leader for a while, or accept writes that it cannot commit
// instead of refusing them. Each member is asked only once per pause. That limits how often
// leadership moves back and forth between members whose disks fill up and are emptied in turn.
//
// Time is counted in ticks. Has no thread, lock or clock.
class Handover {
 public:
  // `pause_ticks`: the least time between two requests to the same member.
  explicit Handover(std::uint64_t pause_ticks) : pause_ticks_(pause_ticks) {}

  void tick() { now_++; }
  // A message arrived from `member`, which says whether that member has room, and perhaps how much.
  void heard(RaftId member, bool has_room, std::uint64_t free_bytes = UINT64_MAX) {
    heard_[member] = {now_, has_room, free_bytes};
  }

  // Returns the member to ask now and records the request; nullopt if there is none. `has_all`
  // tells whether a member has every committed entry.
  std::optional<RaftId> next(RaftId self, const Members& members,
                             const std::function<bool(RaftId)>& has_all);

  // Whether all other voters have lately reported their free space.
  [[nodiscard]] bool has_heard_all(RaftId self, const Members& members) const;
  // Whether a leader with free space would need a voter without any to commit.
  [[nodiscard]] bool is_majority_full(RaftId self, const Members& members) const;
  // The most free space that all other voters of some majority have, of those that answer.
  // UINT64_MAX if the leader needs none, or if they do not say.
  [[nodiscard]] std::uint64_t majority_free_bytes(RaftId self, const Members& members) const;

 private:
  struct Heard {
    std::uint64_t at;
    bool has_room;
    std::uint64_t free_bytes;
  };

  // Whether the member has free space; nullopt if it has not said so lately.
  [[nodiscard]] std::optional<bool> has_room(RaftId member) const;
  [[nodiscard]] std::uint64_t last_asked(RaftId member) const;  // 0: never
  [[nodiscard]] bool asked_lately(RaftId member) const;

  const std::uint64_t pause_ticks_;
  std::uint64_t now_ = 1;
  std::map<RaftId, Heard> heard_;
  std::map<RaftId, std::uint64_t> asked_at_;
};

}  // namespace rqlite::raft
