#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <unordered_map>
#include <vector>

#include "common/base/bytes.h"
#include "raft/log_model.h"
#include "storage/raft/core.h"
#include "storage/raft/types.h"

namespace rqlite::raft {

// Checks Raft's guarantees against everything that the members of one history do:
//
//   election safety       at most one leader in a term
//   leader append-only    a leader never replaces an entry of its log
//   log matching          two logs with an entry of the same index and term are identical up to it
//   leader completeness   the leader of a later term has everything that was committed before
//   state machine safety  all apply the same entry at an index, and a committed one stays
//   durability            a term, a vote or an entry is on disk before a message vouches for it
//
// and the server's: an acknowledged proposal is applied once; a refused one never is; a
// linearizable read sees everything acknowledged before it began. Keeps the first violation.
class RaftChecker {
 public:
  // Empty if there was no violation.
  [[nodiscard]] const std::string& breach() const { return breach_; }
  void fail(std::string what);

  // `member` wrote `entries` after or over those of `log`, or found them there after a crash.
  // `leads`: it has led since its last write.
  void writes(RaftId member, bool leads, const LogContent& log, std::span<const EntryView> entries);
  // The state of `member` after a round.
  void stands(RaftId member, const Core::Status& status, const LogContent& log);
  // `member` sends a message while its disk holds `log`.
  void sends(RaftId member, BytesView message, const LogContent& log);
  // `member`, which is in the term `now`, takes this entry for committed.
  void commits(RaftId member, Term now, Index index, Term term);
  // `member` was restarted.
  void starts(RaftId member) { commits_.erase(member); }

  // A digest of all applied entries, which represents a state machine's content.
  using Digest = std::uint64_t;
  static constexpr Digest kNothingApplied = 1;
  // `member`, whose content was `before`, applies an entry. Returns the new digest. `proposal` is
  // the number in the entry; 0 for none.
  Digest applies(RaftId member, Digest before, const EntryView& entry, std::uint64_t proposal);
  // `member` restored a snapshot, its own or another member's.
  void restores(RaftId member, Index index, Digest digest);

  // Returns the number of a new proposal, from 1.
  std::uint64_t proposes();
  void acknowledged(std::uint64_t proposal, Index index);
  void refused(std::uint64_t proposal);

  // The index that a read that begins now must see, and the index that it was told to wait for.
  [[nodiscard]] Index read_begins() const { return acknowledged_; }
  void read_ready(Index must_see, Index index);

  [[nodiscard]] bool is_acknowledged(std::uint64_t proposal) const {
    return proposals_.at(proposal - 1).acknowledged;
  }
  [[nodiscard]] bool is_applied(std::uint64_t proposal) const {
    return proposals_.at(proposal - 1).applied != Index();
  }
  // Checks that `applied`, by `member`, contains each acknowledged proposal exactly once.
  void holds_all(RaftId member, const std::vector<std::uint64_t>& applied);

  // Counts of events, so that a test can check that there were any.
  struct Figures {
    std::uint64_t terms_led = 0;
    std::uint64_t acknowledged = 0;
    std::uint64_t refused = 0;
    std::uint64_t reads = 0;
    std::uint64_t late_votes = 0;  // in a term that the voter had stored before

    Figures& operator+=(const Figures& other);
  };
  [[nodiscard]] const Figures& figures() const { return figures_; }

 private:
  struct Place {
    Term term;
    bool committed = false;
    Term committed_in;  // at the latest
    bool applied = false;
    std::uint64_t hash = 0;
    Digest digest = 0;  // of all entries up to here
  };
  struct Link {
    std::uint64_t hash;
    Term before;  // of the previous entry
  };
  struct Proposed {
    Index applied;
    bool acknowledged = false;
    bool refused = false;
  };

  static std::uint64_t hash(const EntryView& entry);
  Place& place(Index index);
  void comes_to_lead(RaftId member, Term term, const LogContent& log);

  std::string breach_;
  std::map<Term, RaftId> leaders_;
  std::map<RaftId, Index> commits_;   // highest commit index seen for each member
  std::map<RaftId, Term> undecided_;  // the last term in which a round left a member without vote
  std::vector<Place> places_;         // by index
  std::unordered_map<std::uint64_t, Link> links_;  // by index and term
  std::vector<Proposed> proposals_;
  Index acknowledged_;
  Figures figures_;
};

}  // namespace rqlite::raft
