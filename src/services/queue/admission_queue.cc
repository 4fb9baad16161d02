#include "services/queue/admission_queue.h"

#include <utility>

namespace rqlite::queue {

std::optional<TimePoint> AdmissionQueue::next_deadline() const {
  std::optional<TimePoint> next;
  for (const auto& [ticket, guest] : guests_) {
    if (!next || guest.deadline < *next) next = guest.deadline;
  }
  return next;
}

AdmissionQueue::Entry AdmissionQueue::take_first() {
  return std::move(guests_.extract(guests_.begin()).mapped());
}

std::optional<AdmissionQueue::Entry> AdmissionQueue::take(std::uint64_t ticket) {
  auto found = guests_.extract(ticket);
  if (found.empty()) return std::nullopt;
  return std::move(found.mapped());
}

std::vector<AdmissionQueue::Entry> AdmissionQueue::take_late(TimePoint now) {
  std::vector<Entry> late;
  for (auto each = guests_.begin(); each != guests_.end();) {
    if (each->second.deadline > now) {
      ++each;
      continue;
    }
    late.push_back(std::move(each->second));
    each = guests_.erase(each);
  }
  return late;
}

std::vector<AdmissionQueue::Entry> AdmissionQueue::take_all() {
  std::vector<Entry> all;
  all.reserve(guests_.size());
  for (auto& [ticket, guest] : guests_) all.push_back(std::move(guest));
  guests_.clear();
  return all;
}

}  // namespace rqlite::queue
