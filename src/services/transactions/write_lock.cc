#include "services/transactions/write_lock.h"

#include <utility>

namespace rqlite::transactions {

bool WriteLock::take_if_free(Id id, Mode mode) {
  if (holder_ || (mode == Mode::kExclusive && !sharers_.empty())) return false;
  if (mode == Mode::kExclusive) {
    holder_ = id;
  } else {
    sharers_.insert(id);
  }
  return true;
}

bool WriteLock::try_take(Id id, Mode mode) {
  return holder_ == id || (waiting_.empty() && take_if_free(id, mode));
}

void WriteLock::wait(Id id, Mode mode, Waiter waiter, TimePoint now) {
  waiting_.push_back({{id, std::move(waiter)}, mode, now + kWaitMax});
}

void WriteLock::release(Id id) {
  if (holder_ == id) holder_.reset();
  sharers_.erase(id);
}

std::optional<WriteLock::Handover> WriteLock::hand_over() {
  if (waiting_.empty() || !take_if_free(waiting_.front().handover.to, waiting_.front().mode))
    return std::nullopt;
  Handover next = std::move(waiting_.front().handover);
  waiting_.pop_front();
  return next;
}

std::vector<WriteLock::Waiter> WriteLock::take_late(TimePoint now) {
  std::vector<Waiter> late;
  for (; !waiting_.empty() && waiting_.front().until <= now; waiting_.pop_front()) {
    late.push_back(std::move(waiting_.front().handover.waiter));
  }
  return late;
}

}  // namespace rqlite::transactions
