#pragma once

#include <cstdint>
#include <string_view>

#include "common/base/clock.h"

namespace rqlite::queue {

// The numbers of a queue's requests are contiguous, and have 19 digits. JavaScript and jq hold such
// a number as a double, which cannot tell it from its neighbors. So clients see a spaced form: a
// multiple of 1,000 below 2^62, which has a double of its own, and is printed unchanged.
//
//   from      to         numbers
//   1         2.2e18     contiguous ones of releases up to 0.8.0, which have no spaced form
//   2.2e18    2.2022e18  contiguous ones
//   2.3e18    4.5e18     their spaced forms, in the same order
//
// The ranges are apart, so a client may give either form. They ascend, so the numbers that a client
// sees do not go back when its node is upgraded, or begins to show the spaced form.

// Where the numbers of a start begin, unless earlier starts have used more. It advances by a
// million each second. Nodes begin far apart, so that a number also tells which node has given it
// out.
std::uint64_t first_number_at(WallTime now, std::string_view node_id);

// A number without a spaced form stays as it is.
std::uint64_t spaced(std::uint64_t contiguous);

// The contiguous numbers next to a number that a client has given: the first that is not below it,
// and the last that is not above it. Both are the same if it names a request. That includes the
// exact value of a spaced form's double, which is what a cast in Go or Python gives.
struct Neighbors {
  std::uint64_t from = 0;
  std::uint64_t to = 0;

  friend bool operator==(const Neighbors&, const Neighbors&) = default;
};
Neighbors contiguous(std::uint64_t given);

// Whether the number is higher than any that a queue gives out, as a bound that means "all" is.
bool is_beyond_all_numbers(std::uint64_t given);

}  // namespace rqlite::queue
