#include "common/json/mistakes.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "common/base/text.h"

namespace rqlite {

bool Mistakes::add(std::string_view place, const Status& status) {
  if (status.ok()) return true;
  for (const std::string_view line : split_trimmed(status.text(), '\n')) {
    texts_.push_back(place.empty() ? std::string(line) : fmt::format("{}: {}", place, line));
  }
  return false;
}

Status Mistakes::status() const {
  return empty() ? Status() : invalid(fmt::format("{}", fmt::join(texts_, "\n")));
}

Status mistakes_in(std::string_view place, const Status& status) {
  Mistakes mistakes;
  mistakes.add(place, status);
  return mistakes.status();
}

}  // namespace rqlite
