#include "services/queue/merge_credit.h"

#include <chrono>
#include <cmath>
#include <functional>
#include <utility>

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

void MergeCredit::earn(std::span<const Request> requests, std::size_t failures, TimePoint now) {
  const double left = std::exp(-(now - std::exchange(earned_at_, now)) / kCreditFadesIn);
  for (auto& [hash, credit] : credits_) credit *= left;
  std::erase_if(credits_, [](const auto& each) { return each.second < 1; });
  allows_merging_ = failures * kRequestsPerFailure <= requests.size();
  if (!allows_merging_) return credits_.clear();
  for (const Request& each : requests) {
    const std::size_t hash = hash_of_texts(each);
    if (credits_.size() < kCreditedTextsMax || credits_.contains(hash))
      credits_[hash] += kCreditPerRequest;
  }
}

void MergeCredit::spend(std::span<const Request> requests) {
  std::size_t uncredited = 0;
  for (const Request& each : requests) {
    const auto credit = credits_.find(hash_of_texts(each));
    if (credit == credits_.end() || credit->second < 1) {
      uncredited++;
    } else {
      credit->second -= 1;
    }
  }
  if (uncredited * kRequestsPerUncredited > requests.size()) allows_merging_ = false;
}

}  // namespace rqlite::queue
