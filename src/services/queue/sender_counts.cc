#include "services/queue/sender_counts.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "storage/command/request.h"

namespace rqlite::queue {
namespace {

// Leaves the senders with the most of `field`, in that order, and then in that of their names.
void keep_highest(std::vector<SenderCounts::Sender>& senders,
                  std::uint64_t SenderCounts::Count::* field, std::size_t count_max) {
  const std::size_t count = std::min(senders.size(), count_max);
  std::ranges::partial_sort(senders, senders.begin() + static_cast<std::ptrdiff_t>(count),
                            [field](const auto& one, const auto& other) {
                              return std::tie(other.count.*field, one.user) <
                                     std::tie(one.count.*field, other.user);
                            });
  senders.resize(count);
}

}  // namespace

SenderCounts::Count& SenderCounts::Count::operator+=(const Count& more) {
  requests += more.requests;
  rows += more.rows;
  failed_requests += more.failed_requests;
  return *this;
}

void SenderCounts::advance(TimePoint now) {
  const std::int64_t periods = (now - period_began_) / kPeriod;
  if (periods <= 0) return;
  period_began_ += periods * kPeriod;
  began_ = period_began_ - kPeriod;
  const auto shift = [periods](Periods& each) {
    each = {periods == 1 ? each.present : Count(), {}};
  };
  shift(all_);
  for (auto& [user, each] : by_user_) shift(each);
  std::erase_if(by_user_, [](const auto& each) { return each.second.last.requests == 0; });
}

void SenderCounts::note(const std::vector<Request>& requests,
                        const std::vector<command::RequestResult>& results, TimePoint now) {
  MutexLock lock(mutex_);
  advance(now);
  for (std::size_t i = 0; i < requests.size(); i++) {
    const Count count{1, requests[i].statements, results[i].ok() ? 0U : 1U};
    all_.present += count;
    const BytesView user =
        command::RequestReader(command::first_request(requests[i].encoded)).user().name;
    if (user.empty()) continue;
    if (const auto known = by_user_.find(user); known != by_user_.end()) {
      known->second.present += count;
    } else if (by_user_.size() < kUsersMax) {
      by_user_.emplace(user, Periods{{}, count});
    }
  }
}

SenderCounts::Report SenderCounts::report(TimePoint now) {
  constexpr std::uint64_t kBusiestMax = 100;
  Report report;
  {
    MutexLock lock(mutex_);
    advance(now);
    report = {.period = now - began_, .users = by_user_.size(), .all = all_.sum()};
    for (const auto& [user, periods] : by_user_) {
      const Count count = periods.sum();
      if (count.rows > 0 && count.rows * kBusiestMax >= report.all.rows)
        report.busiest.push_back({user, count});
      if (count.failed_requests > 0) report.failing.push_back({user, count});
    }
  }
  keep_highest(report.busiest, &Count::rows, kBusiestMax);
  keep_highest(report.failing, &Count::failed_requests, kFailingMax);
  return report;
}

}  // namespace rqlite::queue
