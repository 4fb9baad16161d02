#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "common/base/clock.h"

namespace rqlite::bench {

// Counts times and finds their quantiles. Takes the same memory however many there are, because it
// rounds each time up by less than 0.1 %. Not thread-safe.
class Latencies {
 public:
  // Precondition: `time` is not negative.
  void add(Nanos time);
  void add(const Latencies& others);

  [[nodiscard]] std::int64_t count() const { return count_; }
  [[nodiscard]] Nanos sum() const { return sum_; }
  [[nodiscard]] Nanos max() const { return max_; }
  // The time that `per_mille` of 1000 times do not exceed; 0 if there are none. 500 is the median.
  [[nodiscard]] Nanos quantile(std::int64_t per_mille) const;

 private:
  // Times below 2^11 ns have a bucket each. Every further power of two is divided into 2^10
  // buckets.
  static constexpr int kPrecisionBits = 10;
  static constexpr std::size_t kBuckets = std::size_t{64 - kPrecisionBits} << kPrecisionBits;

  static std::size_t bucket_of(Nanos time);
  // The longest time that belongs to `bucket`.
  static Nanos bound_of(std::size_t bucket);

  std::vector<std::int64_t> counts_ = std::vector<std::int64_t>(kBuckets);
  std::int64_t count_ = 0;
  Nanos sum_{0};
  Nanos max_{0};
};

}  // namespace rqlite::bench
