#include "storage/raft/pending_proposals.h"

#include <utility>

#include "common/base/check.h"

namespace rqlite::raft {

void PendingProposals::add(Index index, Term term, EntryKind kind,
                           std::unique_ptr<Proposal> proposal) {
  pending_.push_back({index, term, kind, std::move(proposal)});
}

std::unique_ptr<Proposal> PendingProposals::take(const EntryView& entry) {
  if (pending_.empty()) return nullptr;
  CHECK(pending_.front().index >= entry.index);
  if (pending_.front().index != entry.index) return nullptr;
  Pending pending = std::move(pending_.front());
  pending_.pop_front();
  if (!pending.proposal) return nullptr;
  if (pending.term != entry.term) {
    // Another leader's entry took this index, so ours can no longer be committed.
    pending.proposal->failed({Code::kNotLeader, "not leader"});
    return nullptr;
  }
  if (pending.kind != entry.kind) {
    pending.proposal->failed({Code::kUnavailable, "another change of members is under way"});
    return nullptr;
  }
  return std::move(pending.proposal);
}

void PendingProposals::tell(const Status& why) {
  for (Pending& each : pending_) {
    if (const auto proposal = std::exchange(each.proposal, nullptr)) proposal->failed(why);
  }
}

void PendingProposals::fail(const Status& why) {
  for (const Pending& each : std::exchange(pending_, {})) {
    if (each.proposal) each.proposal->failed(why);
  }
}

}  // namespace rqlite::raft
