#include "services/queue/spaced_numbers.h"

#include <xxhash.h>

#include <algorithm>
#include <chrono>

namespace rqlite::queue {
namespace {

constexpr std::uint64_t kFirstContiguous = 2'200'000'000'000'000'000;
constexpr std::uint64_t kFirstSpaced = 2'300'000'000'000'000'000;
constexpr std::uint64_t kSpacedNumbers = 2'200'000'000'000'000;
constexpr std::uint64_t kSpacing = 1000;
static_assert(kFirstContiguous + kSpacedNumbers < kFirstSpaced);
// Below 2^62, doubles are at most 512 apart.
static_assert(kFirstSpaced + kSpacedNumbers * kSpacing < 1ULL << 62);

constexpr std::chrono::sys_days kClockOrigin{std::chrono::year(2026) / 1 / 1};
// A clock that is far ahead still leaves a hundred trillion numbers.
constexpr std::chrono::microseconds kClockSpan = std::chrono::years(60);
// Two nodes that each accept a billion requests in one start share numbers once in 100,000 times.
constexpr std::uint64_t kNodeOffsets = 200'000'000'000'000;
static_assert(kClockSpan.count() + kNodeOffsets + 100'000'000'000'000 < kSpacedNumbers);

}  // namespace

std::uint64_t first_number_at(WallTime now, std::string_view node_id) {
  const auto elapsed = std::chrono::floor<std::chrono::microseconds>(now) - kClockOrigin;
  return kFirstContiguous + XXH3_64bits(node_id.data(), node_id.size()) % kNodeOffsets +
         static_cast<std::uint64_t>(std::clamp(elapsed, {}, kClockSpan).count());
}

std::uint64_t spaced(std::uint64_t contiguous) {
  if (contiguous < kFirstContiguous || contiguous >= kFirstContiguous + kSpacedNumbers) {
    return contiguous;
  }
  return kFirstSpaced + (contiguous - kFirstContiguous) * kSpacing;
}

Neighbors contiguous(std::uint64_t given) {
  if (given < kFirstSpaced || is_beyond_all_numbers(given)) return {given, given};
  const std::uint64_t nearest = (given + kSpacing / 2) / kSpacing * kSpacing;
  const bool is_double = given == static_cast<std::uint64_t>(static_cast<double>(nearest));
  const std::uint64_t offset = (is_double ? nearest : given) - kFirstSpaced;
  return {.from = kFirstContiguous + (offset + kSpacing - 1) / kSpacing,
          .to = kFirstContiguous + offset / kSpacing};
}

bool is_beyond_all_numbers(std::uint64_t given) {
  return given >= kFirstSpaced + kSpacedNumbers * kSpacing;
}

}  // namespace rqlite::queue
