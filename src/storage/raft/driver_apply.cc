// The driver's methods that pass entries to the state machine.

#include <algorithm>
#include <utility>

#include "storage/raft/driver.h"

namespace rqlite::raft {
namespace {

// The memory that an entry takes beside its data while it waits to be applied.
constexpr std::size_t kHandedOverheadBytes = 128;
// Nothing slows the leader down for a follower that applies slowly, so such a follower would always
// be at its limit. It reads the other entries back from its log.
constexpr std::size_t kFollowerUnappliedBytesMax = 2 << 20;

std::size_t unapplied_limit(const Driver::Options& options, Role role) {
  return role == Role::kLeader ? options.unapplied_bytes_max
                               : std::min(options.unapplied_bytes_max, kFollowerUnappliedBytesMax);
}

}  // namespace

void Driver::take_committed(const std::vector<EntryView>& entries, Index data_from) {
  if (entries.empty()) return;
  for (const EntryView& entry : entries) {
    if (entry.kind != EntryKind::kChange) continue;
    Core::Change change = core_.apply_change(entry.data);
    members_ = decode_members(change.conf_state);
    changes_.emplace(entry.index, std::move(change));
  }
  committed_ = entries.back().index;
  const bool all_have_data = entries.front().index >= data_from;
  hand_out(all_have_data ? entries : std::vector<EntryView>());
}

void Driver::hand_out(const std::vector<EntryView>& at_hand) {
  std::vector<Committed> batch;
  for (const EntryView& entry : at_hand) {
    if (entry.index != handed_.next() || !may_hand_more()) break;
    batch.push_back(hand(entry));
  }
  // Entries that did not fit earlier are read from memory or from disk.
  const std::size_t limit = unapplied_limit(options_, noticed_.role);
  while (handed_ < committed_ && may_hand_more()) {
    const Index next = handed_.next();
    const Index tail = core_.tail_first();
    const std::size_t bytes_left = limit - std::min(limit - 1, unapplied_bytes_);
    if (next < tail) {
      if (std::exchange(is_reading_committed_, true)) break;
      const Core::Fetch fetch{next, std::min(tail, committed_.next()),
                              std::min(bytes_left, options_.round_bytes_max), 0};
      read_beside(fetch, [this](const Entries& entries) {
        is_reading_committed_ = false;
        hand_out(entries);
      });
      break;
    }
    for (const EntryView& entry : core_.entries(next, committed_.next(), bytes_left)) {
      batch.push_back(hand(entry));
    }
  }
  if (!batch.empty()) machine_.apply(std::move(batch));
}

bool Driver::may_hand_more() const {
  // The state machine may need the next entry to finish one.
  return unapplied_.size() < 2 || unapplied_bytes_ < unapplied_limit(options_, noticed_.role);
}

Committed Driver::hand(const EntryView& entry) {
  const std::size_t bytes = entry.data.size() + kHandedOverheadBytes;
  unapplied_.push_back({entry.index, bytes});
  unapplied_bytes_ += bytes;
  handed_ = entry.index;
  Committed committed{.index = entry.index,
                      .term = entry.term,
                      .kind = entry.kind,
                      .proposal = pending_.take(entry),
                      .data = {},
                      .conf_state = {},
                      .context = {}};
  if (!committed.proposal) committed.data = Bytes(entry.data);
  if (const auto change = changes_.find(entry.index); change != changes_.end()) {
    committed.conf_state = std::move(change->second.conf_state);
    committed.context = std::move(change->second.context);
    changes_.erase(change);
  }
  return committed;
}

void Driver::applied(Index index) {
  // Entries that a snapshot has replaced in the meantime need no report.
  if (!failed_.ok() || index <= core_.status().applied) return;
  while (!unapplied_.empty() && unapplied_.front().index <= index) {
    unapplied_bytes_ -= unapplied_.front().bytes;
    unapplied_.pop_front();
  }
  core_.applied(index);
}

}  // namespace rqlite::raft
