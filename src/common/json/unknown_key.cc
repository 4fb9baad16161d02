#include "common/json/unknown_key.h"

#include <algorithm>

#include "common/base/edit_distance.h"
#include "common/base/json_text.h"
#include "common/base/text.h"

namespace rqlite {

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
