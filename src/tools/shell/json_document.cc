#include "tools/shell/json_document.h"

#include <algorithm>

#include "common/base/text.h"

namespace rqlite::shell {
namespace {

// The text of a value within a line.
std::string inline_text(JsonView value) {
  if (!value.has_value()) return "<nil>";
  if (!value.is_array() && !value.is_object()) return text_of(value);
  std::string text = value.is_array() ? "[" : "map[";
  const char* separator = "";
  for (const JsonView each : value.elements()) {
    text += std::exchange(separator, " ") + inline_text(each);
  }
  for (const auto& [name, each] : sorted_members(value)) {
    text += std::exchange(separator, " ") + name + ":" + inline_text(each);
  }
  return text + "]";
}

}  // namespace

Result<JsonDocument> JsonDocument::parse(Bytes text) {
  auto owned = std::make_unique<const Bytes>(std::move(text));
  const Result<JsonView> view = JsonView::parse(*owned);
  if (!view.ok()) return view.error();
  return JsonDocument(*view, std::move(owned));
}

Result<JsonDocument> json_in(Result<curl::Response> response) {
  if (!response.ok()) return response.error();
  return JsonDocument::parse(std::move(response->body));
}

std::string text_of(JsonView value) {
  if (!value.has_value() || value.is_array() || value.is_object()) return "";
  return value.string().value_or(std::string(value.json()));
}

std::uint64_t count_of(JsonView value) { return to_number(text_of(value)).value_or(0); }

NamedValues sorted_members(JsonView object) {
  NamedValues members = object.members();
  std::ranges::sort(members, {}, &NamedValues::value_type::first);
  return members;
}

std::string key_value_text(const NamedValues& members, std::size_t indentation) {
  std::string text;
  for (const auto& [name, value] : members) {
    if (!value.has_value()) continue;
    text += std::string(indentation, ' ') + name + ":";
    if (value.is_object()) {
      text += "\n" + key_value_text(sorted_members(value), indentation + 2);
    } else {
      text += " " + inline_text(value) + "\n";
    }
  }
  return text;
}

}  // namespace rqlite::shell
