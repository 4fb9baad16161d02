#include "services/transactions/write_lock.h"

#include <utility>

namespace rqlite::transactions {

bool WriteLock::try_take(Id id) {
  if (!holder_) holder_ = id;
  return holder_ == id;
}

void WriteLock::wait(Id id, Waiter waiter, TimePoint now) {
  waiting_.push_back({{id, std::move(waiter)}, now + kWaitMax});
}

std::optional<WriteLock::Handover> WriteLock::release(Id id) {
  if (holder_ != id) return std::nullopt;
  holder_.reset();
  if (waiting_.empty()) return std::nullopt;
  Handover next = std::move(waiting_.front().handover);
  waiting_.pop_front();
  holder_ = next.to;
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
