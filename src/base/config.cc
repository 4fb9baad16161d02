#include "base/config.h"

#include <algorithm>
#include <cstdlib>

#include "base/json.h"
#include "base/log.h"
#include "base/text.h"
#include "base/unknown_key.h"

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
  for (std::size_t i = 0; i < name.size(); i++) {
    if (!is_part_of_name(name[i])) return {{}, end + 1};
  }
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
  const std::optional<dom::element> member = find(name);
  if (!member) return {};
  if (member->get_bool().get(to) != simdjson::SUCCESS) return wrong_type(name, "true or false");
  return {};
}

Status ConfigObject::read(std::string_view name, std::int64_t& to) const {
  const std::optional<dom::element> member = find(name);
  if (!member) return {};
  if (!member->is_int64() || member->get_int64().get(to) != simdjson::SUCCESS) {
    return wrong_type(name, "a whole number");
  }
  return {};
}

Status ConfigObject::read(std::string_view name, double& to) const {
  const std::optional<dom::element> member = find(name);
  if (!member) return {};
  if (member->get_double().get(to) != simdjson::SUCCESS) return wrong_type(name, "a number");
  return {};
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

void ConfigObject::warn_of_unknown_keys(std::string_view source) const {
  if (!object_) return;
  for (const dom::key_value_pair member : *object_) {
    const bool is_known = std::ranges::any_of(asked_->names, [&](const std::string& name) {
      return equal_ignoring_case(member.key, name);
    });
    if (is_known) continue;
    warn("rqlited", "{}: {}", source, describe_unknown_key(member.key, asked_->names));
  }
  for (const auto& [name, nested] : asked_->objects) {
    nested.warn_of_unknown_keys(fmt::format("{}, in {}", source, name));
  }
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

namespace {

constexpr std::string_view kHidden = "xxxxx";

bool is_letter_or_digit(char c) {
  return is_digit(c) || (to_lower(c) >= 'a' && to_lower(c) <= 'z');
}

// Whether the value that belongs to this name is a secret.
bool names_secret(std::string_view name) {
  static constexpr std::string_view kEnds[] = {
      "password", "passwd",    "passphrase", "pwd",        "token",       "secret",       "key",
      "key_pem",  "signature", "sig",        "credential", "credentials", "authorization"};
  const std::string lower = to_lower(name);
  return std::ranges::any_of(kEnds, [&](std::string_view end) { return lower.ends_with(end); });
}

// Whether a part of a path is more likely a key than a name: the URLs of many webhooks are secret.
bool looks_like_key(std::string_view part) {
  constexpr std::size_t kShortest = 20;
  const auto any = [&](char first, char last) {
    return std::ranges::any_of(part, [&](char c) { return c >= first && c <= last; });
  };
  return part.size() >= kShortest && any('0', '9') && any('a', 'z') && any('A', 'Z') &&
         std::ranges::all_of(part, [](char c) {
           return is_letter_or_digit(c) || c == '-' || c == '_' || c == ':';
         });
}

// Appends a URL's path, or a parameter without a value.
void append_names(std::string& to, std::string_view text) {
  while (true) {
    const std::size_t end = text.find_first_of("/;\\");
    const std::string_view part = text.substr(0, end);
    const std::size_t value = part.find('=') + 1;  // npos + 1 is 0
    to.append(part.substr(0, value));
    to += looks_like_key(part.substr(value)) ? kHidden : part.substr(value);
    if (end == std::string_view::npos) return;
    to += text[end];
    text.remove_prefix(end + 1);
  }
}

// Appends what follows the host in a URL. Services give their secret parameters all kinds of names,
// so no value of a parameter is shown.
void append_target(std::string& to, std::string_view target) {
  // These belong to the sentence around the URL, or in JSON to the quote behind it.
  const std::string_view behind = target.substr(target.find_last_not_of(",:\\") + 1);
  target.remove_suffix(behind.size());
  const std::size_t path_end = std::min(target.find_first_of("?#"), target.size());
  append_names(to, target.substr(0, path_end));
  target.remove_prefix(path_end);
  while (!target.empty()) {
    // JSON may write & as \u0026, with more backslashes within other JSON.
    std::size_t begin = 1;
    if (target.front() == '\\') begin = target.find_first_not_of('\\') + 5;
    to += target.substr(0, begin);
    target.remove_prefix(begin);
    std::size_t end = target.find("\\u0026");
    if (end != std::string_view::npos) end = target.find_last_not_of('\\', end) + 1;
    const std::string_view parameter = target.substr(0, std::min(end, target.find_first_of("&#")));
    target.remove_prefix(parameter.size());
    const std::size_t equals = parameter.find('=');
    append_names(to, parameter.substr(0, equals));
    if (equals != std::string_view::npos) to.append("=").append(kHidden);
  }
  to += behind;
}

std::string without_secrets_in_urls(std::string_view text) {
  std::string shown;
  for (std::size_t at; (at = text.find("://")) != std::string_view::npos;) {
    at += 3;
    shown += text.substr(0, at);
    text.remove_prefix(at);
    std::string_view url = text.substr(0, text.find_first_of(" \t\r\n\"<>"));
    text.remove_prefix(url.size());
    const std::size_t host_end = std::min(url.find_first_of("/?#\\"), url.size());
    const std::size_t login_end = url.substr(0, host_end).rfind('@');
    if (login_end != std::string_view::npos) {
      const std::size_t colon = url.substr(0, login_end).find(':');
      if (colon != std::string_view::npos) shown += url.substr(0, colon + 1);
      shown += kHidden;
      shown += url.substr(login_end, host_end - login_end);
    } else {
      shown += url.substr(0, host_end);
    }
    append_target(shown, url.substr(host_end));
  }
  return shown += text;
}

// Moves `at` past blanks, and past a quote with the backslashes before it. Returns how many
// backslashes there were; nullopt if there is no quote.
std::optional<std::size_t> skip_quote(std::string_view text, std::size_t& at) {
  while (at < text.size() && (text[at] == ' ' || text[at] == '\t')) at++;
  const std::size_t begin = at;
  while (at < text.size() && text[at] == '\\') at++;
  if (at == text.size() || text[at] != '"') return std::nullopt;
  return at++ - begin;
}

// Whether a quote with so many backslashes before it ends a string that began behind one with
// `depth` of them. Each JSON string around another one doubles its backslashes and adds one.
bool ends_string(std::size_t backslashes, std::size_t depth) {
  for (; depth > 0 && backslashes > 0; depth /= 2) backslashes = (backslashes - 1) / 2;
  return backslashes % 2 == 0;
}

std::size_t end_of_string(std::string_view text, std::size_t at, std::size_t depth) {
  for (std::size_t backslashes = 0; at < text.size(); at++) {
    if (text[at] == '"' && ends_string(backslashes, depth)) return at - std::min(at, depth);
    backslashes = text[at] == '\\' ? backslashes + 1 : 0;
  }
  return text.size();
}

}  // namespace

std::string without_secrets(std::string_view text) {
  const std::string urls = without_secrets_in_urls(text);
  std::string_view rest = urls;
  std::string shown;
  for (std::size_t colon = 0; (colon = rest.find(':', colon)) != std::string_view::npos;) {
    std::string_view name = trimmed(rest.substr(0, colon), " \t");
    colon++;
    if (!name.ends_with('"')) continue;
    name.remove_suffix(1);
    while (name.ends_with('\\')) name.remove_suffix(1);
    name.remove_prefix(name.rfind('"') + 1);  // npos + 1 is 0
    std::size_t begin = colon;
    const std::optional<std::size_t> depth = skip_quote(rest, begin);
    if (!depth || !names_secret(name)) continue;
    shown.append(rest.substr(0, begin)).append(kHidden);
    rest.remove_prefix(end_of_string(rest, begin, *depth));
    colon = 0;
  }
  return shown.append(rest);
}

}  // namespace rqlite
