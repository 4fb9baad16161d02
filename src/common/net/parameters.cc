#include "common/net/parameters.h"

#include <charconv>

#include "common/base/duration.h"
#include "common/base/text.h"

namespace rqlite::net {
namespace {

constexpr std::size_t kUsualParameters = 4;

}  // namespace

Result<std::string> percent_decode(std::string_view text, bool plus_is_blank) {
  std::string decoded(text);
  char* end = decoded.data();
  for (std::size_t i = 0; i < text.size(); i++) {
    if (text[i] == '+' && plus_is_blank) {
      *end++ = ' ';
    } else if (text[i] != '%') {
      *end++ = text[i];
    } else {
      const int high = i + 1 < text.size() ? hex_digit(text[i + 1]) : -1;
      const int low = i + 2 < text.size() ? hex_digit(text[i + 2]) : -1;
      if (high < 0 || low < 0) {
        return Status(Code::kInvalid,
                      "invalid URL escape \"" + std::string(text.substr(i, 3)) + "\"");
      }
      *end++ = static_cast<char>(high << 4 | low);
      i += 2;
    }
  }
  decoded.resize(static_cast<std::size_t>(end - decoded.data()));
  return decoded;
}

Result<Parameters> Parameters::parse(std::string_view query) {
  Parameters parameters;
  if (query.find(';') != std::string_view::npos) {
    return Status(Code::kInvalid, "invalid semicolon separator in query");
  }
  if (!query.empty()) parameters.values_.reserve(kUsualParameters);
  while (!query.empty()) {
    const std::string_view pair = take_until(query, '&');
    if (pair.empty()) continue;
    const std::size_t equals = pair.find('=');
    Result<std::string> name = percent_decode(pair.substr(0, equals), true);
    if (!name.ok()) return name.error();
    const std::string_view raw =
        equals == std::string_view::npos ? std::string_view() : pair.substr(equals + 1);
    Result<std::string> value = percent_decode(raw, true);
    if (!value.ok()) return value.error();
    parameters.values_.emplace_back(std::move(*name), std::move(*value));
  }
  return parameters;
}

std::string Parameters::to_query() const {
  std::string query;
  for (const auto& [name, value] : values_) {
    if (!query.empty()) query += '&';
    query += percent_encode(name) + '=' + percent_encode(value);
  }
  return query;
}

std::int64_t Parameters::number(std::string_view name, std::int64_t fallback) const {
  const std::string* value = find(name);
  if (value == nullptr) return fallback;
  // from_chars() does not accept a plus sign.
  const char* from = value->data() + (value->starts_with('+') ? 1 : 0);
  std::int64_t number = fallback;
  std::from_chars(from, value->data() + value->size(), number);
  return number;
}

std::string_view Parameters::text(std::string_view name, std::string_view fallback) const {
  const std::string* value = find(name);
  return value == nullptr ? fallback : *value;
}

std::vector<std::string_view> Parameters::all(std::string_view name) const {
  std::vector<std::string_view> found;
  for (const auto& [key, value] : values_) {
    if (key == name) found.emplace_back(value);
  }
  return found;
}

std::chrono::nanoseconds Parameters::duration(std::string_view name,
                                              std::chrono::nanoseconds fallback) const {
  const std::string* value = find(name);
  return value == nullptr ? fallback : parse_duration(*value).value_or(fallback);
}

}  // namespace rqlite::net
