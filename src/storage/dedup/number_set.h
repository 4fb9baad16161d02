#pragma once

#include <cstdint>

#include "common/base/bytes.h"

namespace rqlite::dedup {

// A set of sequence numbers, with one bit for each number from the lowest to the highest.
struct NumberSet {
  std::uint64_t first = 0;  // the number of the first byte's lowest bit; 0 if there are no bytes
  Bytes bits;

  // Precondition: it is higher than all numbers in the set.
  void add(std::uint64_t number);
  // May keep up to seven of them.
  void drop_below(std::uint64_t number);
  [[nodiscard]] bool contains(std::uint64_t number) const;

  friend bool operator==(const NumberSet&, const NumberSet&) = default;
};

}  // namespace rqlite::dedup
