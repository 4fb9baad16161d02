#include "services/queue/pipeline.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/base/check.h"
#include "storage/command/effect.h"

namespace rqlite::queue {
namespace {

using namespace std::chrono_literals;

// The delay before a retry; it doubles from the minimum to the maximum.
constexpr std::chrono::nanoseconds kBackoffMin = 20ms;
constexpr std::chrono::nanoseconds kBackoffMax = 1s;

// A paced addition takes this part of the free space, which so lasts through a pause of seconds.
constexpr std::size_t kPacedParts = 64;
// One is applied while the next one is replicated.
constexpr std::size_t kMergedSentMax = 2;

}  // namespace

std::optional<Pipeline::Slot> Pipeline::next_slot(std::size_t merged_bytes) const {
  if (in_flight_.empty()) return Slot{.bytes_max = bytes_after_deferral_.value_or(SIZE_MAX)};
  if (bytes_after_deferral_) return std::nullopt;
  std::size_t statements = 0;
  for (const InFlightBatch& each : in_flight_) {
    // After a lost batch, no later one could be applied.
    if (each.in_vain || (!each.awaits_answer && !each.is_open && merged_bytes == 0))
      return std::nullopt;
    statements += each.statements;
  }
  if (statements >= limits_.statements) return std::nullopt;
  // Clients that wait would close any number of small batches.
  if (in_flight_.size() >= 2 * limits_.batches && !has_open_batch()) return std::nullopt;
  const bool has_capacity = in_flight_.size() < limits_.batches && bytes_ < limits_.bytes;
  // One merged batch is applied while the next one fills.
  if (bytes_ < 2 * merged_bytes || (has_capacity && !has_open_batch())) return Slot();
  const std::size_t space = (limits_.batches + 1) * merged_bytes;
  if (bytes_ >= space) return std::nullopt;
  return Slot{added_at_ + kPace, (space - bytes_) / kPacedParts};
}

void Pipeline::add(std::vector<Request> requests, TimePoint arrived, TimePoint now,
                   std::size_t merged_bytes) {
  CHECK(next_slot(merged_bytes) && !requests.empty());
  const std::uint64_t first = requests.front().number;
  CHECK(last_added_ == 0 || first == last_added_ + 1);
  std::size_t bytes = 0;
  std::size_t statements = 0;
  bool is_awaited = false;
  for (const Request& each : requests) {
    bytes += each.encoded.size();
    statements += each.statements;
    is_awaited |= each.is_awaited;
  }
  if (has_open_batch()) {
    InFlightBatch& open = in_flight_.back();
    open.is_open = open.bytes + bytes <= merged_bytes &&
                   open.statements + statements <= limits_.statements / limits_.batches;
  }
  last_added_ = requests.back().number;
  added_at_ = now;
  requests_ += requests.size();
  bytes_ += bytes;
  if (applied_ == 0) applied_ = committed_ = first - 1;
  if (has_open_batch()) {
    std::ranges::move(requests, std::back_inserter(in_flight_.back().requests));
    in_flight_.back().is_merged = true;
  } else {
    InFlightBatch& added = in_flight_.emplace_back();
    added.first = first;
    added.requests = std::move(requests);
    added.arrived = arrived;
    added.taken = now;
  }
  InFlightBatch& last = in_flight_.back();
  last.bytes += bytes;
  last.statements += statements;
  last.is_open = last.bytes < merged_bytes && !is_awaited && !bytes_after_deferral_;
}

void Pipeline::close_through(std::uint64_t number) {
  if (has_open_batch() && in_flight_.back().first <= number) in_flight_.back().is_open = false;
}

std::optional<std::size_t> Pipeline::first_unsent() const {
  for (std::size_t i = 0; i < std::min(in_flight_.size(), limits_.batches); i++) {
    if (in_flight_[i].is_merged && i >= kMergedSentMax) break;
    if (in_flight_[i].awaits_answer) continue;
    if (i > 0 && (in_flight_[i].was_sent || bytes_after_deferral_)) break;
    return i;
  }
  return std::nullopt;
}

std::optional<TimePoint> Pipeline::due() const {
  const std::optional<std::size_t> position = first_unsent();
  if (!position) return std::nullopt;
  const InFlightBatch& next = in_flight_[*position];
  if (!next.is_open) return not_before_;
  return std::max(not_before_, std::min(next.taken + kOpenMax, added_at_ + kOpenIdleMax));
}

std::optional<Pipeline::Send> Pipeline::next_to_send(TimePoint now, std::uint32_t level) {
  if (const std::optional<TimePoint> at = due(); !at || now < *at) return std::nullopt;
  InFlightBatch& next = in_flight_[*first_unsent()];
  const bool is_repeated = std::exchange(next.was_sent, true);
  next.was_first = &next == &in_flight_.front();
  next.awaits_answer = true;
  next.in_vain = next.is_open = false;
  next.asks = next.here.has_value();
  if (next.here) return Send{next.first, {}, next.here->index};
  return Send{next.first, encode_batch(next.requests, level, next.refusal), std::nullopt,
              is_repeated};
}

std::deque<Pipeline::InFlightBatch>::iterator Pipeline::find(std::uint64_t first) {
  return std::find_if(in_flight_.begin(), in_flight_.end(),
                      [&](const InFlightBatch& each) { return each.first == first; });
}

void Pipeline::applied_here(std::uint64_t first, BatchOutcome outcome) {
  const auto flight = find(first);
  // A leader that is short of disk space may split a batch. Only its answer has all results then.
  if (flight == in_flight_.end() || outcome.results.size() != flight->requests.size()) return;
  flight->here = std::move(outcome);
  committed_ = std::max(committed_, flight->last());
}

std::optional<Pipeline::CompletedBatch> Pipeline::applied(std::uint64_t first, BatchOutcome told,
                                                          TimePoint now) {
  const auto flight = find(first);
  if (flight == in_flight_.end()) return std::nullopt;
  return complete(flight, flight->here ? std::move(*flight->here) : std::move(told), now);
}

std::optional<Pipeline::CompletedBatch> Pipeline::take_applied_here(TimePoint now) {
  if (in_flight_.empty() || !in_flight_.front().here) return std::nullopt;
  return complete(in_flight_.begin(), std::move(*in_flight_.front().here), now);
}

Pipeline::CompletedBatch Pipeline::complete(std::deque<InFlightBatch>::iterator flight,
                                            BatchOutcome outcome, TimePoint now) {
  // All earlier batches are applied too, even if their answers come later.
  applied_ = std::max(applied_, flight->last());
  committed_ = std::max(committed_, applied_);
  adapt_to_deferrals(flight->bytes, outcome);
  CompletedBatch completed{std::move(flight->requests), std::move(outcome), now - flight->taken};
  requests_ -= completed.requests.size();
  bytes_ -= flight->bytes;
  in_flight_.erase(flight);
  backoff_ = {};
  not_before_ = {};
  return completed;
}

void Pipeline::adapt_to_deferrals(std::size_t bytes, const BatchOutcome& outcome) {
  constexpr std::size_t kGrowthBytesMin = 1024;
  // A replayed result names the entry of the original request.
  const bool was_deferred =
      std::ranges::any_of(outcome.results, [](const command::RequestResult& each) {
        return each.index != 0 && each.key == command::RequestResult::Key::kFirst;
      });
  if (was_deferred) {
    bytes_after_deferral_ = bytes / 2;
  } else if (bytes_after_deferral_) {
    *bytes_after_deferral_ += std::max(*bytes_after_deferral_ / 8, kGrowthBytesMin);
    if (*bytes_after_deferral_ >= limits_.bytes / limits_.batches) bytes_after_deferral_.reset();
  }
}

Pipeline::Failure Pipeline::failed(std::uint64_t first, const Status& why, TimePoint now) {
  const auto flight = find(first);
  if (flight == in_flight_.end()) return Failure::kNoOutage;
  flight->awaits_answer = false;
  if (command::may_be_stored(why)) flight->in_doubt = true;
  // If a write fails, its successors may come before it in the log, even if another copy of it is
  // applied by now. They are not affected if a question fails.
  const auto end = flight->asks ? std::next(flight) : in_flight_.end();
  for (auto each = flight; each != end; ++each) each->in_vain = true;
  if (can_never_be_stored(why) && flight->refusal.empty() && !flight->here) {
    flight->refusal = why.text();
    return Failure::kReplaced;
  }
  if (!flight->was_first) return Failure::kNoOutage;
  backoff_ = std::clamp(2 * backoff_, kBackoffMin, kBackoffMax);
  not_before_ = now + backoff_;
  return Failure::kOutage;
}

std::uint64_t Pipeline::possible_to() const {
  std::uint64_t possible = committed_;
  for (const InFlightBatch& each : in_flight_) {
    if (!each.awaits_answer && !each.in_doubt && each.last() > committed_) break;
    possible = std::max(possible, each.last());
  }
  return possible;
}

bool Pipeline::is_applied_here() const {
  return !in_flight_.empty() &&
         std::all_of(in_flight_.begin(), in_flight_.end(),
                     [](const InFlightBatch& each) { return each.here.has_value(); });
}

std::vector<Request> Pipeline::take_all() {
  std::vector<Request> left;
  for (InFlightBatch& each : in_flight_) {
    for (Request& request : each.requests) left.push_back(std::move(request));
  }
  in_flight_.clear();
  requests_ = bytes_ = 0;
  return left;
}

}  // namespace rqlite::queue
