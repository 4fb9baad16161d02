#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace rqlite {

// Counts by name, in bounded memory. When a new name comes and there is no room, it takes the place
// of the one with the lowest count, and continues from that. So frequent names are always there,
// and their counts are at most that much too high (Metwally et al., "Space-Saving", 2005).
//
// Not thread-safe.
class TopList {
 public:
  using Entry = std::pair<std::string, std::uint64_t>;
  static constexpr std::size_t kNamesMax = 64;

  void add(std::string_view name, std::uint64_t count) {
    auto entry = std::ranges::find(entries_, name, &Entry::first);
    if (entry == entries_.end() && entries_.size() < kNamesMax) {
      entry = entries_.insert(entry, {std::string(name), 0});
    } else if (entry == entries_.end()) {
      entry = std::ranges::min_element(entries_, {}, &Entry::second);
      entry->first = name;
    }
    entry->second += count;
  }

  // The names with the highest counts, in their order.
  [[nodiscard]] std::vector<Entry> highest(std::size_t names_max) const {
    std::vector<Entry> sorted = entries_;
    std::ranges::sort(sorted, [](const Entry& one, const Entry& other) {
      return std::pair(other.second, std::string_view(one.first)) <
             std::pair(one.second, std::string_view(other.first));
    });
    if (sorted.size() > names_max) sorted.resize(names_max);
    return sorted;
  }

 private:
  std::vector<Entry> entries_;
};

}  // namespace rqlite
