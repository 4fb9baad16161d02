#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

namespace rqlite {

// Counts values in buckets with fixed upper bounds, and adds them up. Not thread-safe.
class Histogram {
 public:
  // `bounds` are ascending. A value belongs to the first bucket whose bound is not below it, or to
  // an additional last one.
  explicit Histogram(std::span<const double> bounds)
      : bounds_(bounds.begin(), bounds.end()), counts_(bounds.size() + 1) {}

  // From existing counts, of which there is one more than bounds.
  Histogram(std::span<const double> bounds, std::vector<std::uint64_t> counts, double sum)
      : bounds_(bounds.begin(), bounds.end()), counts_(std::move(counts)), sum_(sum) {}

  // Counts `value`, `times` times.
  void add(double value, std::uint64_t times = 1) {
    std::size_t i = 0;
    while (i < bounds_.size() && value > bounds_[i]) i++;
    counts_[i] += times;
    sum_ += value * static_cast<double>(times);
  }

  [[nodiscard]] const std::vector<double>& bounds() const { return bounds_; }
  // One more than there are bounds.
  [[nodiscard]] const std::vector<std::uint64_t>& counts() const { return counts_; }
  [[nodiscard]] double sum() const { return sum_; }

 private:
  std::vector<double> bounds_;
  std::vector<std::uint64_t> counts_;
  double sum_ = 0;
};

// A thread-safe histogram of times, in seconds. A read() during an add() may miss part of it.
class SharedHistogram {
 public:
  void add(double seconds) noexcept {
    const auto bucket = std::ranges::lower_bound(kBounds, seconds) - kBounds.begin();
    counts_[static_cast<std::size_t>(bucket)].fetch_add(1, std::memory_order_relaxed);
    sum_.fetch_add(seconds, std::memory_order_relaxed);
  }

  [[nodiscard]] Histogram read() const {
    std::vector<std::uint64_t> counts;
    for (const auto& each : counts_) counts.push_back(each.load(std::memory_order_relaxed));
    return {kBounds, std::move(counts), sum_.load(std::memory_order_relaxed)};
  }

 private:
  // From a sync on a fast disk to an unacceptable time.
  static constexpr std::array<double, 12> kBounds = {0.0001, 0.00025, 0.001, 0.0025, 0.005, 0.01,
                                                     0.025,  0.05,    0.1,   0.5,    1,     5};

  std::array<std::atomic<std::uint64_t>, kBounds.size() + 1> counts_{};
  std::atomic<double> sum_{0};
};

// The times of all syncs of posix_file_system() since the process started. Writes wait for them.
// Thread-safe.
SharedHistogram& sync_seconds();

}  // namespace rqlite
