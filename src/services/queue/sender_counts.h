#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "services/queue/request.h"
#include "storage/command/result.h"

namespace rqlite::queue {

// Counts a queue's executed requests by their user, for the last one to two minutes.
//
// The counts are exact. An estimate in less memory would name arbitrary devices as the busiest of a
// fleet in which all send alike. Bound: beyond kUsersMax, requests count only in the sum.
//
// Has no clock: the caller passes the time. Thread-safe.
class SenderCounts {
 public:
  static constexpr std::size_t kUsersMax = 200'000;
  static constexpr std::size_t kFailingMax = 20;
  static constexpr std::chrono::minutes kPeriod{1};

  struct Count {
    std::uint64_t requests = 0;
    std::uint64_t rows = 0;  // each statement counts as one
    std::uint64_t failed_requests = 0;

    Count& operator+=(const Count& more);
    friend bool operator==(const Count&, const Count&) = default;
  };
  struct Sender {
    std::string user;
    Count count;
  };
  struct Report {
    Nanos period{0};
    std::size_t users = 0;
    Count all = {};  // also of requests without a user
    // Each has sent at least a hundredth of the rows. The most rows come first.
    std::vector<Sender> busiest = {};
    std::vector<Sender> failing = {};  // the most failures come first
  };

  explicit SenderCounts(TimePoint now) : began_(now), period_began_(now) {}

  // `results` has one for each request.
  void note(const std::vector<Request>& requests,
            const std::vector<command::RequestResult>& results, TimePoint now) EXCLUDES(mutex_);
  [[nodiscard]] Report report(TimePoint now) EXCLUDES(mutex_);

 private:
  struct Periods {
    Count last;
    Count present;

    [[nodiscard]] Count sum() const { return Count(last) += present; }
  };
  struct NameHash : std::hash<std::string_view> {
    using is_transparent = void;  // NOLINT(readability-identifier-naming)
  };

  void advance(TimePoint now) REQUIRES(mutex_);

  Mutex mutex_;
  TimePoint began_ GUARDED_BY(mutex_);  // the last period
  TimePoint period_began_ GUARDED_BY(mutex_);
  Periods all_ GUARDED_BY(mutex_);
  std::unordered_map<std::string, Periods, NameHash, std::equal_to<>> by_user_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::queue
