#include "base/unknown_key.h"

#include <algorithm>
#include <cstddef>
#include <numeric>
#include <utility>

#include "base/json_text.h"
#include "base/text.h"

namespace rqlite {
namespace {

// How many letters to insert, delete or replace to turn one word into the other.
std::size_t edit_distance(std::string_view a, std::string_view b) {
  std::vector<std::size_t> row(b.size() + 1);
  std::iota(row.begin(), row.end(), 0U);
  for (std::size_t i = 0; i < a.size(); i++) {
    std::size_t diagonal = std::exchange(row[0], i + 1);
    for (std::size_t j = 0; j < b.size(); j++) {
      const std::size_t replaced = diagonal + (a[i] == b[j] ? 0 : 1);
      diagonal = row[j + 1];
      row[j + 1] = std::min({replaced, row[j] + 1, diagonal + 1});
    }
  }
  return row.back();
}

}  // namespace

std::string describe_unknown_key(std::string_view key, const std::vector<std::string>& known) {
  std::string text = "the unknown key ";
  append_json_string(text, key);  // so that it cannot break a line of the log
  text += " is ignored";
  const std::string lower = to_lower(key);
  const auto closest = std::ranges::min_element(
      known, {}, [&](const std::string& each) { return edit_distance(lower, to_lower(each)); });
  if (closest != known.end()) text += "; the closest known key is \"" + *closest + "\"";
  return text;
}

}  // namespace rqlite
