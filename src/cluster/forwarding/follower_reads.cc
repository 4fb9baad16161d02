#include "cluster/forwarding/follower_reads.h"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace rqlite::forwarding {
namespace {

// The time from an answer to the next question. A question costs the leader as much as several
// forwarded reads. While this node is busy with the `reads` of one answer, more can gather.
Nanos gap_after(std::int64_t reads) {
  constexpr std::int64_t kReadsMin = 4;
  constexpr Nanos kPerRead = std::chrono::microseconds(20);
  constexpr Nanos kGapMax = std::chrono::milliseconds(1);
  return reads < kReadsMin ? Nanos(0) : std::min(reads * kPerRead, kGapMax);
}

}  // namespace

bool FollowerReads::is_available() {
  if (!deps_.is_healthy_follower()) return false;
  const raft::Index applied = deps_.applied_index();
  MutexLock lock(mutex_);
  return applied >= missed_ && clock_.now() >= paused_until_;
}

void FollowerReads::catch_up(Then then) {
  std::shared_ptr<Round> round;
  bool was_asking = false;
  {
    MutexLock lock(mutex_);
    if (next_) return next_->reads.push_back(std::move(then));
    round = next_ = std::make_shared<Round>();
    round->reads.push_back(std::move(then));
    was_asking = std::exchange(is_asking_, true);
  }
  if (!scheduler_.later(kWaitMax, [this, round] { end(round, false); })) end(round, false);
  if (!was_asking) ask_next();
}

void FollowerReads::ask_next() {
  Nanos gap{0};
  std::shared_ptr<Round> round;
  {
    MutexLock lock(mutex_);
    round = std::exchange(next_, nullptr);
    is_asking_ = round != nullptr;
    if (!round) return;
    gap = gap_after(std::ssize(round->reads));
  }
  deps_.ask_read_index([this, round, gap](const Result<raft::Index>& index) {
    answered(round, index);
    if (gap == Nanos(0) || !scheduler_.later(gap, [this] { ask_next(); })) ask_next();
  });
}

void FollowerReads::answered(const std::shared_ptr<Round>& round,
                             const Result<raft::Index>& index) {
  if (!index.ok()) return end(round, false);
  {
    MutexLock lock(mutex_);
    round->index = *index;
  }
  deps_.when_applied(*index, [this, round](const Status& applied) {
    end(round, applied.ok() && deps_.is_healthy_follower());
  });
}

void FollowerReads::end(const std::shared_ptr<Round>& round, bool is_current) {
  std::vector<Then> reads;
  {
    MutexLock lock(mutex_);
    reads.swap(round->reads);
    if (reads.empty()) return;
    if (round == next_) next_ = nullptr;
    if (!is_current) missed_ = std::max(missed_, round->index);
    if (round->index == raft::Index()) paused_until_ = clock_.now() + kPause;
  }
  for (Then& then : reads) then(is_current);
}

}  // namespace rqlite::forwarding
