#include "services/queue/pacing/admission_queue.h"

#include <utility>

namespace rqlite::queue {

void AdmissionQueue::enter(std::uint64_t ticket, Entry guest) {
  deadlines_.emplace(guest.arrival.deadline, ticket);
  guests_.emplace(ticket, std::move(guest));
}

std::optional<TimePoint> AdmissionQueue::next_deadline() const {
  return empty() ? std::nullopt : std::optional(deadlines_.begin()->first);
}

AdmissionQueue::Entry AdmissionQueue::take_first() { return *take(guests_.begin()->first); }

std::optional<AdmissionQueue::Entry> AdmissionQueue::take(std::uint64_t ticket) {
  auto found = guests_.extract(ticket);
  if (found.empty()) return std::nullopt;
  deadlines_.erase({found.mapped().arrival.deadline, ticket});
  return std::move(found.mapped());
}

std::vector<AdmissionQueue::Entry> AdmissionQueue::take_late(TimePoint now) {
  std::vector<Entry> late;
  while (!empty() && deadlines_.begin()->first <= now)
    late.push_back(*take(deadlines_.begin()->second));
  return late;
}

std::vector<AdmissionQueue::Entry> AdmissionQueue::take_all() {
  std::vector<Entry> all;
  while (!empty()) all.push_back(take_first());
  return all;
}

}  // namespace rqlite::queue
