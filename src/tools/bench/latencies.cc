#include "tools/bench/latencies.h"

#include <algorithm>
#include <bit>

namespace rqlite::bench {

std::size_t Latencies::bucket_of(Nanos time) {
  const auto nanos = static_cast<std::uint64_t>(time.count());
  const int shift = std::max(0, std::bit_width(nanos) - kPrecisionBits - 1);
  return (static_cast<std::size_t>(shift) << kPrecisionBits) + (nanos >> shift);
}

Nanos Latencies::bound_of(std::size_t bucket) {
  const std::size_t shift = std::max<std::size_t>(bucket >> kPrecisionBits, 1) - 1;
  const std::size_t mantissa = bucket - (shift << kPrecisionBits);
  return Nanos(static_cast<std::int64_t>(((mantissa + 1) << shift) - 1));
}

void Latencies::add(Nanos time) {
  counts_[bucket_of(time)]++;
  count_++;
  sum_ += time;
  max_ = std::max(max_, time);
}

void Latencies::add(const Latencies& others) {
  for (std::size_t i = 0; i < kBuckets; i++) counts_[i] += others.counts_[i];
  count_ += others.count_;
  sum_ += others.sum_;
  max_ = std::max(max_, others.max_);
}

Nanos Latencies::quantile(std::int64_t per_mille) const {
  const std::int64_t wanted = (count_ * per_mille + 999) / 1000;
  std::int64_t seen = 0;
  for (std::size_t i = 0; i < kBuckets; i++) {
    seen += counts_[i];
    if (seen >= wanted) return std::min(bound_of(i), max_);
  }
  return max_;
}

}  // namespace rqlite::bench
