#include "storage/dedup/number_set.h"

namespace rqlite::dedup {

void NumberSet::add(std::uint64_t number) {
  if (bits.empty()) first = number;
  const std::uint64_t at = number - first;
  bits.resize(at / 8 + 1);
  bits.back() = static_cast<char>(bits.back() | 1 << at % 8);
}

void NumberSet::drop_below(std::uint64_t number) {
  if (number <= first) return;
  const std::uint64_t bytes = (number - first) / 8;
  bits.erase(0, bytes);
  first = bits.empty() ? 0 : first + 8 * bytes;
}

bool NumberSet::contains(std::uint64_t number) const {
  const std::uint64_t at = number - first;
  return number >= first && at / 8 < bits.size() && (bits[at / 8] & 1 << at % 8) != 0;
}

}  // namespace rqlite::dedup
