#include "services/queue/pacing/admission_queue.h"

#include <algorithm>
#include <utility>

namespace rqlite::queue {

AdmissionQueue::Rank AdmissionQueue::rank_of(std::uint64_t ticket, const Waiting& waiting) const {
  if (waiting.sender.empty()) return {waiting.bytes(), ticket};
  const Sender& sender = named_.at(waiting.sender);
  return {sender.bulk, *sender.tickets.begin()};
}

void AdmissionQueue::enter(std::uint64_t ticket, Bytes sender, Entry entry) {
  deadlines_.emplace(entry.arrival.deadline, ticket);
  const Waiting& added =
      waiting_.emplace_hint(waiting_.end(), ticket, Waiting{std::move(sender), std::move(entry)})
          ->second;
  if (!added.sender.empty()) {
    Sender& named = named_[added.sender];
    if (!named.tickets.empty()) ranks_.erase(rank_of(ticket, added));
    named.bulk += added.bytes();
    named.tickets.insert(ticket);
  }
  ranks_.insert(rank_of(ticket, added));
}

std::optional<TimePoint> AdmissionQueue::next_deadline() const {
  return empty() ? std::nullopt : std::optional(deadlines_.begin()->first);
}

AdmissionQueue::Next AdmissionQueue::next(std::size_t passed_bytes_max) const {
  const auto& [oldest_ticket, oldest] = *waiting_.begin();
  const auto [bulk, ticket] = *ranks_.begin();
  if (2 * bulk > rank_of(oldest_ticket, oldest).first) return {oldest_ticket, oldest.bytes()};
  const std::size_t bytes = waiting_.at(ticket).bytes();
  // Each leaves as much as it takes, for still smaller ones.
  const std::size_t needed = 2 * bytes;
  // The limit always lets one request pass, however slow the statements are.
  const std::size_t granted = std::min(oldest.bytes(), std::max(passed_bytes_max, needed));
  const std::int64_t allowance = balance_bytes_ + static_cast<std::int64_t>(granted);
  if (std::cmp_less(allowance, needed))
    return {oldest_ticket, oldest.bytes(), std::max<std::int64_t>(allowance, 0)};
  return {ticket, bytes, balance_bytes_ - static_cast<std::int64_t>(bytes)};
}

AdmissionQueue::Entry AdmissionQueue::take_next(std::size_t passed_bytes_max) {
  const Next chosen = next(passed_bytes_max);
  balance_bytes_ = chosen.balance_bytes;
  return *take(chosen.ticket);
}

std::optional<AdmissionQueue::Entry> AdmissionQueue::take(std::uint64_t ticket) {
  auto found = waiting_.extract(ticket);
  if (found.empty()) return std::nullopt;
  Waiting& taken = found.mapped();
  // The next request does not pay for what has passed this one.
  if (empty() || (balance_bytes_ < 0 && ticket < waiting_.begin()->first)) balance_bytes_ = 0;
  deadlines_.erase({taken.entry.arrival.deadline, ticket});
  ranks_.erase(rank_of(ticket, taken));
  if (const auto named = named_.find(taken.sender); named != named_.end()) {
    named->second.bulk -= taken.bytes();
    named->second.tickets.erase(ticket);
    if (named->second.tickets.empty()) {
      named_.erase(named);
    } else {
      ranks_.insert(rank_of(ticket, taken));
    }
  }
  return std::move(taken.entry);
}

std::vector<AdmissionQueue::Entry> AdmissionQueue::take_late(TimePoint now) {
  std::vector<Entry> late;
  while (!empty() && deadlines_.begin()->first <= now)
    late.push_back(*take(deadlines_.begin()->second));
  return late;
}

std::vector<AdmissionQueue::Entry> AdmissionQueue::take_all() {
  std::vector<Entry> all;
  while (!empty()) all.push_back(*take(waiting_.begin()->first));
  return all;
}

}  // namespace rqlite::queue
