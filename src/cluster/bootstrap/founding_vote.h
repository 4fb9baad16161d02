#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "storage/command/level.h"
#include "storage/raft/types.h"
#include "storage/snapshot/snapshot_record.h"

namespace rqlite::bootstrap {

// A ballot of Paxos. Each is used by one node, once.
struct Ballot {
  std::uint64_t round = 0;  // 0: before all others
  raft::RaftId by;

  friend auto operator<=>(const Ballot&, const Ballot&) = default;
};

// A cluster that several nodes try to found. An attempt never changes: a request for a vote
// contains all of it, and its cluster id identifies it.
struct Attempt {
  struct Party {
    snapshot::Member member;
    bool founds = false;  // whether it becomes a member, or only has to agree

    friend bool operator==(const Party&, const Party&) = default;
  };

  std::string cluster_id;
  // Its first ballot. A node that has promised this or a later one, and is not bound to the
  // attempt, never will be.
  Ballot birth;
  // By the random id of the data directory, so a node whose directory was emptied is another party.
  std::map<raft::RaftId, Party> parties;
  // As ReplicatedState::awaits_backup.
  bool awaits_backup = false;
  // The cluster level to begin with. Releases up to 0.4.0 have stored none.
  std::uint32_t level = command::kFirstLevel;
  // That of the node that has begun the attempt. Only from level 9 on.
  TimeZone time_zone = {};

  [[nodiscard]] std::size_t majority() const { return parties.size() / 2 + 1; }
  [[nodiscard]] std::map<raft::RaftId, snapshot::Member> members() const {
    std::map<raft::RaftId, snapshot::Member> members;
    for (const auto& [id, party] : parties) {
      if (party.founds) members.emplace(id, party.member);
    }
    return members;
  }

  friend bool operator==(const Attempt&, const Attempt&) = default;
};

// The decision on an attempt.
enum class Verdict : std::uint8_t { kFound = 1, kDrop = 2 };

// What a node has promised to founders of a cluster, and how it answers them. This keeps nodes that
// start at the same time from founding two clusters.
//
// Holds no thread, lock, file or clock. If state() has changed, the caller must make it durable
// before it sends the answer: a node keeps its promises after a crash.
//
// A node is bound to one attempt at a time, from its first promise until it learns the verdict.
// Paxos (Lamport, "Paxos Made Simple", 2001) decides the verdict once, with the parties as
// acceptors. founding_round.h is the proposer, and has the whole argument.
class FoundingVote {
 public:
  struct Accepted {
    Ballot ballot;
    Verdict verdict = Verdict::kDrop;

    friend bool operator==(const Accepted&, const Accepted&) = default;
  };
  struct State {
    Ballot promised;                   // only grows
    std::optional<Attempt> attempt;    // that the node is bound to
    std::optional<Accepted> accepted;  // on the attempt
    bool is_founded = false;           // the attempt is known to be founded

    friend bool operator==(const State&, const State&) = default;
  };

  struct Answer {
    enum class Kind {
      kGranted,   // promised, with the verdict accepted before; or accepted
      kOutrun,    // a later ballot was promised
      kBusy,      // bound to another attempt, or may not be bound now
      kNever,     // not bound to the attempt, and never will be: so it was not founded
      kIsFounded  // the attempt is a cluster already
    } kind = Kind::kNever;
    Ballot promised;
    std::optional<Accepted> accepted;
    // It is a member of another cluster: it can vote, but not found one.
    bool is_elsewhere = false;

    friend bool operator==(const Answer&, const Answer&) = default;
  };

  explicit FoundingVote(State state) : state_(std::move(state)) {}

  [[nodiscard]] const State& state() const { return state_; }

  // `own_cluster`: the id of this node's cluster, or "". `may_bind`: whether this node is
  // configured to found one with others.
  Answer prepare(const Attempt& attempt, Ballot ballot, std::string_view own_cluster,
                 bool may_bind);
  Answer accept(std::string_view cluster_id, Ballot ballot, Verdict verdict,
                std::string_view own_cluster);
  // The verdict on an attempt is known.
  void learn(std::string_view cluster_id, Verdict verdict);

 private:
  [[nodiscard]] bool is_bound_to(std::string_view cluster_id) const {
    return state_.attempt && state_.attempt->cluster_id == cluster_id;
  }
  [[nodiscard]] Answer granted(std::string_view own_cluster) const;

  State state_;
};

}  // namespace rqlite::bootstrap
