#include "storage/replica/reads/staleness.h"

#include <algorithm>

namespace rqlite::replica {
namespace {

using namespace std::chrono_literals;

// Heartbeats normally come more often.
constexpr Nanos kSilence = 1s;
// After a silence, the first heartbeat may be an old one, which does not say what this node lacks.
// That follows within a round trip.
constexpr Nanos kSettles = 500ms;
// Moments that are closer count as one, the first.
constexpr Nanos kResolution = 10ms;
// A slow disk or a large entry holds a log up for less.
constexpr Nanos kLogStallsAfter = 2s;

}  // namespace

void Staleness::heard(raft::Index commit, raft::Index applied, TimePoint now) {
  MutexLock lock(mutex_);
  if (now - heard_at_ > kSilence) {
    silent_since_ = heard_at_;
    silent_until_ = now;
  }
  heard_at_ = now;
  while (!unapplied_.empty() && unapplied_.front().index <= applied) unapplied_.pop_front();
  if (commit <= applied || (!unapplied_.empty() && commit <= unapplied_.back().index)) return;
  const TimePoint since = now - silent_until_ < kSettles ? silent_since_ : now;
  const bool is_new = unapplied_.empty() || (since - unapplied_.back().since >= kResolution &&
                                             unapplied_.size() < kMomentsMax);
  if (is_new) {
    unapplied_.push_back({commit, since});
  } else {
    unapplied_.back().index = commit;
  }
}

bool Staleness::exceeds(Nanos age, raft::Index applied, TimePoint now) {
  MutexLock lock(mutex_);
  const bool settles = now - silent_until_ < kSettles;
  if (settles && silent_until_ - silent_since_ > std::max(age, kSilence)) return true;
  const auto first = std::ranges::find_if(
      unapplied_, [applied](const Known& each) { return each.index > applied; });
  return first != unapplied_.end() && now - first->since > age;
}

void Staleness::heard_of_log(raft::Index stored, raft::Index commit, TimePoint now) {
  MutexLock lock(mutex_);
  if (stored >= commit) {
    missing_since_.reset();
  } else if (stored != stored_ || !missing_since_) {
    missing_since_ = now;
  }
  stored_ = stored;
}

bool Staleness::is_log_stalled(TimePoint now) {
  MutexLock lock(mutex_);
  return missing_since_ && now - *missing_since_ > kLogStallsAfter;
}

}  // namespace rqlite::replica
