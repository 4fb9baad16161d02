#include "services/queue/pipeline.h"

#include <algorithm>
#include <utility>

#include "common/base/check.h"

namespace rqlite::queue {
namespace {

using namespace std::chrono_literals;

// The delay before a retry; it doubles from the minimum to the maximum.
constexpr std::chrono::nanoseconds kBackoffMin = 20ms;
constexpr std::chrono::nanoseconds kBackoffMax = 1s;

}  // namespace

bool Pipeline::has_room() const {
  if (in_flight_.empty()) return true;
  if (in_flight_.size() >= limits_.batches || bytes_ >= limits_.bytes) return false;
  std::size_t statements = 0;
  for (const InFlightBatch& each : in_flight_) statements += each.statements;
  if (statements >= limits_.statements) return false;
  // After a lost batch, no later one could be applied.
  return std::all_of(in_flight_.begin(), in_flight_.end(),
                     [](const InFlightBatch& each) { return each.attempt != 0 && !each.in_vain; });
}

void Pipeline::add(std::vector<Request> requests, TimePoint arrived, TimePoint now) {
  CHECK(has_room() && !requests.empty());
  InFlightBatch flight;
  flight.first = requests.front().number;
  CHECK(last_added_ == 0 || flight.first == last_added_ + 1);
  for (const Request& each : requests) {
    flight.bytes += each.encoded.size();
    flight.statements += each.statements;
  }
  flight.requests = std::move(requests);
  flight.arrived = arrived;
  flight.taken = now;
  last_added_ = flight.last();
  requests_ += flight.requests.size();
  bytes_ += flight.bytes;
  if (applied_ == 0) applied_ = committed_ = flight.first - 1;
  in_flight_.push_back(std::move(flight));
}

std::optional<TimePoint> Pipeline::due() const {
  const bool any = std::any_of(in_flight_.begin(), in_flight_.end(),
                               [](const InFlightBatch& each) { return each.attempt == 0; });
  return any ? std::optional(not_before_) : std::nullopt;
}

std::optional<Pipeline::Send> Pipeline::next_to_send(TimePoint now, std::uint32_t level) {
  if (now < not_before_) return std::nullopt;
  for (InFlightBatch& each : in_flight_) {
    if (each.attempt != 0) continue;
    each.attempt = ++attempts_;
    each.in_vain = false;
    each.asks = each.here.has_value();
    if (each.here) return Send{each.first, each.attempt, {}, each.here->index};
    return Send{each.first, each.attempt, encode_batch(each.requests, level, each.refusal),
                std::nullopt};
  }
  return std::nullopt;
}

std::deque<Pipeline::InFlightBatch>::iterator Pipeline::find(std::uint64_t first) {
  return std::find_if(in_flight_.begin(), in_flight_.end(),
                      [&](const InFlightBatch& each) { return each.first == first; });
}

void Pipeline::committed(std::uint64_t first, std::uint64_t attempt) {
  const auto flight = find(first);
  if (flight == in_flight_.end() || flight->attempt != attempt || flight->in_vain) return;
  flight->committed = true;
  note_progress();
}

void Pipeline::applied_here(std::uint64_t first, BatchOutcome outcome) {
  const auto flight = find(first);
  if (flight == in_flight_.end()) return;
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
  CompletedBatch completed{std::move(flight->requests), std::move(outcome), now - flight->taken};
  requests_ -= completed.requests.size();
  bytes_ -= flight->bytes;
  in_flight_.erase(flight);
  backoff_ = {};
  not_before_ = {};
  note_progress();
  return completed;
}

bool Pipeline::failed(std::uint64_t first, const Status& why, TimePoint now) {
  const auto flight = find(first);
  if (flight == in_flight_.end()) return false;
  const bool for_anothers_sake = flight->in_vain;
  flight->attempt = 0;
  if (why.code() == Code::kUnknown) flight->in_doubt = true;
  // If a write fails, its successors may come before it in the log, even if another copy of it is
  // applied by now. They are not affected if a question fails.
  const auto end = flight->asks ? std::next(flight) : in_flight_.end();
  for (auto each = flight; each != end; ++each) {
    each->in_vain = true;
    each->committed = false;
  }
  if (can_never_be_stored(why) && flight->refusal.empty() && !flight->here) {
    flight->refusal = why.text();
    return true;
  }
  // A batch that failed only because of an earlier one does not extend the delay.
  if (!for_anothers_sake) {
    backoff_ = std::clamp(2 * backoff_, kBackoffMin, kBackoffMax);
    not_before_ = now + backoff_;
  }
  return false;
}

std::uint64_t Pipeline::possible_to() const {
  std::uint64_t possible = committed_;
  for (const InFlightBatch& each : in_flight_) {
    if (each.attempt == 0 && !each.in_doubt && each.last() > committed_) break;
    possible = std::max(possible, each.last());
  }
  return possible;
}

void Pipeline::note_progress() {
  applied_ = std::max(applied_, completed_to());
  committed_ = std::max(committed_, applied_);
  for (const InFlightBatch& each : in_flight_) {
    if (!each.committed && each.last() > committed_) break;
    committed_ = std::max(committed_, each.last());
  }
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
