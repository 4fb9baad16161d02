#include "common/json/json_view.h"

#include "common/base/text.h"
#include "common/json/json.h"
#include "common/json/json_cursor.h"

namespace rqlite::json {

Result<JsonView> JsonView::parse(BytesView text) {
  RETURN_IF_ERROR(check_json(text));
  return JsonView(trimmed(text, kJsonBlanks));
}

std::optional<std::string> JsonView::string() const {
  std::string text;
  if (!json_.starts_with('"') || !decode_json_string(&json_[1], text)) return std::nullopt;
  return text;
}

std::vector<JsonView> JsonView::elements() const {
  std::vector<JsonView> all;
  if (!is_array()) return all;
  JsonCursor cursor(json_);
  for (cursor.take('['); !cursor.take(']'); cursor.take(',')) {
    all.push_back(JsonView(cursor.take_value()));
  }
  return all;
}

std::vector<std::pair<std::string, JsonView>> JsonView::members() const {
  std::vector<std::pair<std::string, JsonView>> all;
  if (!is_object()) return all;
  JsonCursor cursor(json_);
  for (cursor.take('{'); !cursor.take('}'); cursor.take(',')) {
    const JsonView name(cursor.take_token());
    cursor.take(':');
    all.emplace_back(name.string().value_or(""), JsonView(cursor.take_value()));
  }
  return all;
}

JsonView JsonView::operator[](std::string_view name) const {
  JsonView found;
  for (const auto& [key, value] : members()) {
    if (key == name) found = value;
  }
  return found;
}

}  // namespace rqlite::json
