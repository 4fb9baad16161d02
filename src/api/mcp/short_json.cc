#include "api/mcp/short_json.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "api/mcp/route_response.h"
#include "common/base/json_text.h"
#include "common/base/text.h"
#include "common/base/text_encoding.h"

namespace rqlite::mcp {

using json::JsonView;

namespace {

constexpr std::string_view kShortenedMark = "…[shortened]";
// For rows with so many long values that not even one fits otherwise.
constexpr std::size_t kShortestValueBytes = 24;

class Shortener {
 public:
  Shortener(std::size_t value_bytes, std::size_t items)
      : value_bytes_(value_bytes), items_(items) {}

  ShortJson of(JsonView response) && {
    result_.json = json_of(response);
    return std::move(result_);
  }

 private:
  Bytes json_of(JsonView value) {
    if (value.is_array()) return list_of(value.elements());
    if (value.is_object()) return object_of(value);
    const std::string text = value.string().value_or("");
    if (text.size() <= value_bytes_ + kShortenedMark.size()) return Bytes(value.json());
    result_.has_short_values = true;
    Bytes json;
    append_json_string(json, shortened(text, value_bytes_));
    return json;
  }

  Bytes list_of(const std::vector<JsonView>& items) {
    Bytes json = "[";
    for (const JsonView each : items) json.append(json.size() > 1 ? "," : "").append(json_of(each));
    return json + "]";
  }

  Bytes object_of(JsonView object) {
    JsonMembers members;
    for (const auto& [name, value] : object.members()) {
      if (is_one_of(name, {"warnings", "reason", "columns"})) {
        members.add_json(name, value.json());
      } else if (value.is_array() && is_one_of(name, {"results", "values", "writes", "statements",
                                                      "parameters", "conflicts"})) {
        std::vector<JsonView> items = value.elements();
        const bool has_more = items.size() > items_;
        if (has_more) items.resize(items_);
        members.add_json(name, list_of(items));
        if (has_more) members.add_json("more_" + name, "true");
        result_.has_short_lists |= has_more;
      } else {
        members.add_json(name, json_of(value));
      }
    }
    return members.to_json();
  }

  const std::size_t value_bytes_;
  const std::size_t items_;
  ShortJson result_;
};

}  // namespace

std::string shortened(std::string_view text, std::size_t bytes) {
  if (text.size() <= bytes) return std::string(text);
  return std::string(whole_characters(text, bytes)).append(kShortenedMark);
}

ShortJson fit_json(JsonView response, std::size_t bytes_max) {
  if (response.json().size() <= bytes_max) return {Bytes(response.json())};
  ShortJson best;
  for (const std::size_t value_bytes : {kShortValueBytes, kShortestValueBytes}) {
    // No list can show more items than half the bytes.
    std::size_t fitting = 0;
    for (std::size_t beyond = bytes_max / 2, items = 1; fitting + 1 < beyond;
         items = std::min(2 * fitting, (fitting + beyond) / 2)) {
      ShortJson tried = Shortener(value_bytes, items).of(response);
      const bool fits = tried.json.size() <= bytes_max;
      (fits ? fitting : beyond) = items;
      if (fits || items == 1) best = std::move(tried);
      if (fits && !best.has_short_lists) break;
    }
    if (fitting > 0) break;
  }
  return best;
}

}  // namespace rqlite::mcp
