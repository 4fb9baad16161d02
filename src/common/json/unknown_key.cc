#include "common/json/unknown_key.h"

#include <algorithm>

#include "common/base/edit_distance.h"
#include "common/base/json_text.h"
#include "common/base/text.h"

namespace rqlite {
namespace {

// As a JSON string, so that it cannot break a line.
std::string key_in_quotes(std::string_view key) {
  std::string text;
  append_json_string(text, key);
  return text;
}

}  // namespace

bool is_comment_key(std::string_view key) {
  return key.starts_with('_') || key.starts_with('#') || key.starts_with("//") ||
         is_one_of(key, {"comment", "comments", "description", "note", "notes"});
}

const std::string& closest_name(std::string_view name, const std::vector<std::string>& known) {
  const std::string lower = to_lower(name);
  return *std::ranges::min_element(
      known, {}, [&](const std::string& each) { return edit_distance(lower, to_lower(each)); });
}

Status unknown_key(std::string_view key, const std::vector<std::string>& known) {
  std::string text = "unknown key " + key_in_quotes(key) + ": correct or remove it";
  if (!known.empty()) text += "; the closest known key is \"" + closest_name(key, known) + '"';
  return invalid(std::move(text));
}

Status repeated_key(std::string_view key) {
  return invalid("the key " + key_in_quotes(key) + " is repeated: remove one of the two");
}

}  // namespace rqlite
