#include "services/queue/pacing/pipeline.h"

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

// A leader that needs longer than this node for a batch is not just committing late.
constexpr std::chrono::nanoseconds kOverdueAfter = 2s;

}  // namespace

std::size_t Pipeline::CompletedBatch::failures() const {
  return static_cast<std::size_t>(std::ranges::count_if(
      outcome.results, [](const command::RequestResult& each) { return !each.ok(); }));
}

bool Pipeline::CompletedBatch::was_deferred() const {
  // A replayed result names the entry of the original request.
  return std::ranges::any_of(outcome.results, [](const command::RequestResult& each) {
    return each.index != 0 && each.key == command::RequestResult::Key::kFirst;
  });
}

Pipeline::InFlight Pipeline::in_flight() const {
  const auto is_lost = [](const InFlightBatch& each) {
    return each.in_vain || !each.awaits_answer;
  };
  return {.batches = in_flight_.size(),
          .requests = requests_,
          .statements = statements_,
          .bytes = bytes_,
          .unexecuted_bytes = unexecuted_bytes_,
          .added_at = added_at_,
          .has_lost_batch = std::ranges::any_of(in_flight_, is_lost)};
}

void Pipeline::add(std::vector<Request> requests, TimePoint arrived, TimePoint now) {
  CHECK(!in_flight().has_lost_batch && !requests.empty());
  InFlightBatch& added = in_flight_.emplace_back();
  added.first = requests.front().number;
  CHECK(last_added_ == 0 || added.first == last_added_ + 1);
  added.is_awaited = added.first <= awaited_;
  for (const Request& each : requests) {
    added.bytes += each.encoded.size();
    added.statements += each.statements;
    added.is_awaited |= each.waiter != nullptr;
  }
  added.requests = std::move(requests);
  added.arrived = arrived;
  added.taken = added_at_ = now;
  last_added_ = added.last();
  requests_ += added.requests.size();
  bytes_ += added.bytes;
  statements_ += added.statements;
  if (applied_ == 0) applied_ = committed_ = added.first - 1;
  count_unexecuted(now);
}

void Pipeline::await(std::uint64_t number) {
  awaited_ = std::max(awaited_, number);
  for (InFlightBatch& each : in_flight_)
    each.is_awaited |= each.first <= number && number <= each.last();
}

Pipeline::Commit Pipeline::executed(std::uint64_t last, TimePoint now) {
  using enum Commit;
  executed_ = std::max(executed_, last);
  const auto next = std::ranges::upper_bound(in_flight_, last, {}, &InFlightBatch::first);
  if (next == in_flight_.begin()) return kMayBeLate;
  InFlightBatch& batch = *std::prev(next);
  // The leader proposes the rest of a split batch only afterwards.
  if (last != batch.last()) return last < batch.last() ? kIsAwaited : kMayBeLate;
  batch.executed_at = now;
  count_unexecuted(now);
  if (batch.is_awaited) return kIsAwaited;
  if (next == in_flight_.end()) return kIsOfLastBatch;
  return next->in_vain ? kIsAwaited : kMayBeLate;
}

void Pipeline::count_unexecuted(TimePoint now) {
  unexecuted_bytes_ = 0;
  for (const InFlightBatch& each : in_flight_) {
    if (!each.executed_at || now - *each.executed_at > kOverdueAfter)
      unexecuted_bytes_ += each.bytes;
  }
}

std::optional<std::size_t> Pipeline::first_unsent() const {
  for (std::size_t i = 0; i < in_flight_.size(); i++) {
    if (in_flight_[i].awaits_answer) continue;
    if (i > 0 && in_flight_[i].was_sent) break;
    return i;
  }
  return std::nullopt;
}

std::optional<TimePoint> Pipeline::due() const {
  return first_unsent() ? std::optional(not_before_) : std::nullopt;
}

std::optional<Pipeline::Send> Pipeline::next_to_send(TimePoint now) {
  if (const std::optional<TimePoint> at = due(); !at || now < *at) return std::nullopt;
  InFlightBatch& next = in_flight_[*first_unsent()];
  const bool is_repeated = std::exchange(next.was_sent, true);
  next.was_first = &next == &in_flight_.front();
  next.awaits_answer = true;
  next.in_vain = false;
  next.asks = next.here.has_value();
  if (next.here) return Send{next.first, {}, next.here->index};
  return Send{next.first, encode_batch(next.requests, next.refusal), std::nullopt, is_repeated};
}

std::deque<Pipeline::InFlightBatch>::iterator Pipeline::find(std::uint64_t first) {
  return std::ranges::find(in_flight_, first, &InFlightBatch::first);
}

void Pipeline::applied_here(std::uint64_t first, replica::Applied outcome) {
  const auto flight = find(first);
  // A leader that is short of disk space may split a batch. Only its answer has all results then.
  if (flight == in_flight_.end() || outcome.results.size() != flight->requests.size()) return;
  flight->here = std::move(outcome);
  committed_ = std::max(committed_, flight->last());
}

std::optional<Pipeline::CompletedBatch> Pipeline::applied(std::uint64_t first,
                                                          replica::Applied told, TimePoint now) {
  const auto flight = find(first);
  if (flight == in_flight_.end()) return std::nullopt;
  return complete(flight, flight->here ? std::move(*flight->here) : std::move(told), now);
}

std::optional<Pipeline::CompletedBatch> Pipeline::take_applied_here(TimePoint now) {
  if (in_flight_.empty() || !in_flight_.front().here) return std::nullopt;
  return complete(in_flight_.begin(), std::move(*in_flight_.front().here), now);
}

Pipeline::CompletedBatch Pipeline::complete(std::deque<InFlightBatch>::iterator flight,
                                            replica::Applied outcome, TimePoint now) {
  // All earlier batches are applied too, even if their answers come later.
  applied_ = std::max(applied_, flight->last());
  committed_ = std::max(committed_, applied_);
  CompletedBatch completed{std::move(flight->requests), std::move(outcome), now - flight->taken,
                           flight->bytes};
  requests_ -= completed.requests.size();
  bytes_ -= flight->bytes;
  statements_ -= flight->statements;
  in_flight_.erase(flight);
  count_unexecuted(now);
  backoff_ = {};
  not_before_ = {};
  return completed;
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
  for (InFlightBatch& each : in_flight_) std::ranges::move(each.requests, std::back_inserter(left));
  in_flight_.clear();
  requests_ = bytes_ = unexecuted_bytes_ = statements_ = 0;
  return left;
}

}  // namespace rqlite::queue
