#pragma once

#include <deque>
#include <memory>

#include "common/base/status.h"
#include "storage/raft/state_machine.h"
#include "storage/raft/types.h"

namespace rqlite::raft {

// The proposals that became entries of this leader's log, until these are committed or lost.
//
// Not thread-safe.
class PendingProposals {
 public:
  // Indexes increase.
  void add(Index index, Term term, EntryKind kind, std::unique_ptr<Proposal> proposal);
  // The proposal of a committed entry, which is not pending any more. Null if the entry came from
  // another leader, or its proposer was told a failure. Entries come in order, each once.
  std::unique_ptr<Proposal> take(const EntryView& entry);
  // Tells all proposers `why`. Their entries may still be committed.
  void tell(const Status& why);
  // The same, and forgets the entries.
  void fail(const Status& why);

  // Whether there are entries of an earlier term than `term`.
  [[nodiscard]] bool has_older_than(Term term) const {
    return !pending_.empty() && pending_.front().term != term;
  }
  [[nodiscard]] bool is_empty() const { return pending_.empty(); }

 private:
  struct Pending {
    Index index;
    Term term;
    EntryKind kind;
    std::unique_ptr<Proposal> proposal;  // null once it was told a failure
  };
  std::deque<Pending> pending_;
};

}  // namespace rqlite::raft
