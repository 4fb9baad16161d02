#include "services/queue/merge_policy.h"

#include <algorithm>
#include <cmath>
#include <functional>
#include <utility>

#include "storage/command/level.h"
#include "storage/command/request.h"

namespace rqlite::queue {
namespace {

constexpr double kCreditPerRequest = 3;
constexpr std::chrono::duration<double> kCreditFadesIn{1.5};
constexpr std::size_t kCreditedTextsMax = 256;
constexpr std::size_t kRequestsPerUncredited = 16;
// The replicated state keeps only 10,000 failures of a stream for a batch that is sent again.
constexpr std::size_t kRequestsPerFailure = 64;

// A text that follows itself counts once.
std::size_t hash_of_texts(const Request& request) {
  command::RequestReader reader(command::first_request(request.encoded));
  std::size_t hash = 0;
  for (BytesView last; reader.next_sql(); last = reader.sql()) {
    if (reader.sql() != last) hash += std::hash<BytesView>()(reader.sql());
  }
  return hash;
}

}  // namespace

void MergePolicy::update(const Conditions& conditions, TimePoint now) {
  // A backlog is to stay on disk. And earlier levels do not keep the outcomes of so many requests.
  const bool may_merge =
      !conditions.has_backlog && command::has_detailed_outcomes(conditions.level);
  bytes_wanted_ = may_merge ? std::min(conditions.bytes_wanted, bytes_max_) : 0;
  if (now < awaited_until_) bytes_wanted_ /= kAwaitedParts;
}

std::size_t MergePolicy::bytes() const {
  // Batches grow with the credit, so that the pipeline paces a new load before that runs out.
  return has_credit_ ? std::min(bytes_wanted_, static_cast<std::size_t>(completed_bytes_ / 2)) : 0;
}

void MergePolicy::note_waiter(TimePoint now) {
  if (bytes_wanted_ > 0) awaited_until_ = now + kAwaitedFor;
}

void MergePolicy::note_completed(std::span<const Request> requests, std::size_t failures,
                                 TimePoint now) {
  // Most loads never merge, and must not pay for the hashes.
  has_credit_ = bytes_wanted_ > 0 && failures * kRequestsPerFailure <= requests.size();
  if (!has_credit_) {
    completed_bytes_ = 0;
    return credits_.clear();
  }
  const double left = std::exp(-(now - std::exchange(earned_at_, now)) / kCreditFadesIn);
  completed_bytes_ *= left;
  for (auto& [hash, credit] : credits_) credit *= left;
  std::erase_if(credits_, [](const auto& each) { return each.second < 1; });
  for (const Request& each : requests) {
    completed_bytes_ += static_cast<double>(each.encoded.size());
    const std::size_t hash = hash_of_texts(each);
    if (credits_.size() < kCreditedTextsMax || credits_.contains(hash))
      credits_[hash] += kCreditPerRequest;
  }
}

void MergePolicy::note_added(std::span<const Request> requests) {
  if (bytes() == 0) return;
  std::size_t uncredited = 0;
  for (const Request& each : requests) {
    const auto credit = credits_.find(hash_of_texts(each));
    if (credit == credits_.end() || credit->second < 1) {
      uncredited++;
    } else {
      credit->second -= 1;
    }
  }
  if (uncredited * kRequestsPerUncredited > requests.size()) has_credit_ = false;
}

}  // namespace rqlite::queue
