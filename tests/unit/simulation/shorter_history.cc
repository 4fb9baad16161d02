#include "simulation/shorter_history.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

namespace rqlite::simulation {

std::optional<LeftOut> left_out_of(std::string_view text) {
  LeftOut steps;
  while (!text.empty()) {
    std::string_view range = text.substr(0, text.find(','));
    text.remove_prefix(std::min(text.size(), range.size() + 1));
    int first = 0;
    const char* const end = range.data() + range.size();
    std::from_chars_result parsed = std::from_chars(range.data(), end, first);
    int last = first;
    if (parsed.ec == std::errc() && parsed.ptr != end && *parsed.ptr == '-') {
      parsed = std::from_chars(parsed.ptr + 1, end, last);
    }
    if (parsed.ec != std::errc() || parsed.ptr != end) return std::nullopt;
    for (int step = first; step <= last; step++) steps.insert(step);
  }
  return steps;
}

std::string to_text(const LeftOut& steps) {
  std::string text;
  for (auto first = steps.begin(); first != steps.end();) {
    auto next = first;
    int last = *first;
    while (++next != steps.end() && *next == last + 1) last = *next;
    if (!text.empty()) text += ',';
    text += last == *first ? fmt::format("{}", last) : fmt::format("{}-{}", *first, last);
    first = next;
  }
  return text;
}

LeftOut shorten(int steps, int runs_max,
                const std::function<bool(const LeftOut& left_out)>& still_fails) {
  LeftOut left_out;
  for (int size = steps; size > 0; size /= 2) {
    for (int first = 0; first < steps; first += size) {
      LeftOut more = left_out;
      for (int step = first; step < std::min(first + size, steps); step++) more.insert(step);
      if (more.size() == left_out.size()) continue;
      if (runs_max-- <= 0) return left_out;
      if (still_fails(more)) left_out = std::move(more);
    }
  }
  return left_out;
}

}  // namespace rqlite::simulation
