#include "common/base/secrets.h"

#include <algorithm>
#include <optional>

#include "common/base/text.h"

namespace rqlite {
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

std::string without_url_paths(std::string_view text) {
  std::string shown;
  for (std::size_t at; (at = text.find("://")) != std::string_view::npos;) {
    at += 3;
    const std::size_t end = std::min(text.find_first_of(" \t\r\n\"", at), text.size());
    // These belong to the sentence around the URL, or in JSON to the quote behind it.
    const std::size_t url_end = std::max(at, text.find_last_not_of(",\\", end - 1) + 1);
    const std::size_t host_end = std::min(text.find_first_of("/?#", at), url_end);
    // In a list of origins, the first slash is that of the next URL.
    const bool has_path = url_end > host_end + 1 && text.substr(host_end - 1, 3) != "://";
    shown += text.substr(0, has_path ? host_end : at);
    if (has_path) shown.append("/").append(kHidden);
    text.remove_prefix(has_path ? url_end : at);
  }
  return shown += text;
}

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
