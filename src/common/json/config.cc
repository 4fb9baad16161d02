#include "common/json/config.h"

#include <algorithm>
#include <cstdlib>
#include <set>

#include "common/base/text.h"
#include "common/json/json.h"
#include "common/json/mistakes.h"
#include "common/json/unknown_key.h"

namespace rqlite {
namespace {

bool is_special(char c) {
  return is_digit(c) || std::string_view("*#$@!?-").find(c) != std::string_view::npos;
}
bool is_part_of_name(char c) {
  return is_digit(c) || (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z') || c == '_';
}

// The name after a `$`, and how much of `rest` it takes. If it takes nothing, the `$` is literal.
// If the name is empty but takes something, both are removed.
struct Reference {
  std::string_view name;
  std::size_t taken = 0;
};

Reference braced(std::string_view rest) {
  const std::size_t end = rest.find('}');
  // Without its closing brace, `${` is removed, as Go's os.Expand does.
  if (end == std::string_view::npos) return {{}, 1};
  const std::string_view name = rest.substr(1, end - 1);
  if (name.size() == 1 && is_special(name.front())) return {name, end + 1};
  if (!std::ranges::all_of(name, is_part_of_name)) return {{}, end + 1};
  return {name, end + 1};
}

Reference reference_in(std::string_view rest) {
  if (rest.empty()) return {};
  if (rest.front() == '{') return braced(rest);
  if (is_special(rest.front())) return {rest.substr(0, 1), 1};
  std::size_t size = 0;
  while (size < rest.size() && is_part_of_name(rest[size])) size++;
  return {rest.substr(0, size), size};
}

}  // namespace

Environment process_environment() {
  return [](const std::string& name) -> std::optional<std::string> {
    const char* value = std::getenv(name.c_str());
    if (value == nullptr) return std::nullopt;
    return value;
  };
}

std::string expand_environment(std::string_view text, const Environment& environment) {
  std::string expanded;
  while (!text.empty()) {
    const std::size_t dollar = text.find('$');
    expanded += text.substr(0, dollar);
    if (dollar == std::string_view::npos) break;
    text.remove_prefix(dollar + 1);
    const Reference reference = reference_in(text);
    if (reference.taken == 0) expanded += '$';
    if (!reference.name.empty()) {
      expanded += environment(std::string(reference.name)).value_or("");
    }
    text.remove_prefix(reference.taken);
  }
  return expanded;
}

namespace dom = simdjson::dom;

namespace {

Status wrong_type(std::string_view name, const char* wanted) {
  return invalid(std::string(name) + " is not " + wanted);
}

template <typename Value>
Status read_scalar(const std::optional<dom::element>& member, std::string_view name,
                   const char* wanted, Value& to) {
  return !member || member->get(to) == simdjson::SUCCESS ? Status() : wrong_type(name, wanted);
}

}  // namespace

Result<ConfigObject> ConfigObject::parse(BytesView json) {
  if (json.find_first_not_of(" \t\r\n") == BytesView::npos) return ConfigObject();
  auto parser = std::make_shared<dom::parser>();
  dom::element root;
  if (const auto error = parser->parse(json.data(), json.size()).get(root)) {
    return json_error(json, simdjson::error_message(error));
  }
  if (root.is_null()) return ConfigObject();
  dom::object object;
  if (root.get_object().get(object) != simdjson::SUCCESS) {
    return invalid("invalid JSON: not an object");
  }
  return ConfigObject(std::move(parser), object);
}

std::optional<dom::element> ConfigObject::find(std::string_view name) const {
  std::optional<dom::element> found;
  if (!object_) return found;
  if (std::ranges::find(asked_->names, name) == asked_->names.end()) {
    asked_->names.emplace_back(name);
  }
  for (const auto& [key, value] : *object_) {
    if (equal_ignoring_case(key, name)) found = value;
  }
  if (found && found->is_null()) found.reset();
  return found;
}

Status ConfigObject::read(std::string_view name, std::string& to) const {
  const std::optional<dom::element> member = find(name);
  if (!member) return {};
  std::string_view text;
  if (member->get_string().get(text) != simdjson::SUCCESS) return wrong_type(name, "a string");
  to = text;
  return {};
}

Status ConfigObject::read(std::string_view name, bool& to) const {
  return read_scalar(find(name), name, "true or false", to);
}

Status ConfigObject::read(std::string_view name, std::int64_t& to) const {
  return read_scalar(find(name), name, "a whole number", to);
}

Status ConfigObject::read(std::string_view name, double& to) const {
  return read_scalar(find(name), name, "a number", to);
}

Status ConfigObject::read(std::string_view name, std::vector<std::string>& to) const {
  const std::optional<dom::element> member = find(name);
  if (!member) return {};
  dom::array elements;
  if (member->get_array().get(elements) != simdjson::SUCCESS) return wrong_type(name, "a list");
  std::vector<std::string> texts;
  for (const dom::element element : elements) {
    std::string_view text;
    if (element.get_string().get(text) != simdjson::SUCCESS) {
      return wrong_type(name, "a list of strings");
    }
    texts.emplace_back(text);
  }
  to = std::move(texts);
  return {};
}

Status ConfigObject::read_protection(std::string_view name, std::string& to) const {
  RETURN_IF_ERROR(read(name, to));
  // A template writes null or "" for a value that is not set.
  const auto is_named = [name](const auto& member) {
    return equal_ignoring_case(member.key, name);
  };
  if (!to.empty() || !object_ || std::none_of(object_->begin(), object_->end(), is_named))
    return {};
  return invalid(std::string(name) + " is empty: give it a value, or remove the key");
}

Result<ConfigObject> ConfigObject::object(std::string_view name) const {
  const std::optional<dom::element> member = find(name);
  if (!member) return ConfigObject();
  dom::object object;
  if (member->get_object().get(object) != simdjson::SUCCESS) return wrong_type(name, "an object");
  for (const auto& [known, nested] : asked_->objects) {
    if (known == name) return nested;
  }
  return asked_->objects.emplace_back(name, ConfigObject(parser_, object)).second;
}

void ConfigObject::allow(std::initializer_list<std::string_view> names) const {
  for (const std::string_view name : names) (void)find(name);
}

Status ConfigObject::check_keys() const {
  if (!object_) return {};
  Mistakes mistakes;
  std::set<std::string> seen;
  for (const dom::key_value_pair member : *object_) {
    if (is_comment_key(member.key)) continue;
    const bool is_known = std::ranges::any_of(asked_->names, [&](const std::string& name) {
      return equal_ignoring_case(member.key, name);
    });
    if (!seen.insert(to_lower(member.key)).second) {
      mistakes.add(repeated_key(member.key));
    } else if (!is_known && !member.value.is_null()) {
      mistakes.add(unknown_key(member.key, asked_->names));
    }
  }
  for (const auto& [name, nested] : asked_->objects) mistakes.add(name, nested.check_keys());
  return mistakes.status();
}

Result<std::vector<ConfigObject>> ConfigObject::objects(std::string_view name) const {
  std::vector<ConfigObject> objects;
  const std::optional<dom::element> member = find(name);
  if (!member) return objects;
  dom::array elements;
  if (member->get_array().get(elements) != simdjson::SUCCESS) return wrong_type(name, "a list");
  for (const dom::element element : elements) {
    dom::object object;
    if (element.get_object().get(object) != simdjson::SUCCESS) {
      return wrong_type(name, "a list of objects");
    }
    objects.push_back(ConfigObject(parser_, object));
  }
  return objects;
}

}  // namespace rqlite
