#include "common/net/parameters.h"

#include <algorithm>
#include <charconv>

#include "common/base/duration.h"
#include "common/base/text.h"

namespace rqlite::net {
namespace {

using namespace std::string_view_literals;

constexpr std::size_t kUsualParameters = 4;

bool is_integer(std::string_view text) {
  if (text.starts_with('+')) {
    text.remove_prefix(1);
    if (text.starts_with('-')) return false;
  }
  return to_number<std::int64_t>(text).has_value();
}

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
  RETURN_IF_ERROR(parameters.check());
  return parameters;
}

Status Parameters::check() const {
  if (values_.empty()) return {};
  if (has("freshness_strict") && !has("freshness"))
    return invalid("freshness_strict requires freshness");
  for (const std::string_view name :
       {"timeout"sv, "freshness"sv, "db_timeout"sv, "linearizable_timeout"sv, "threshold"sv}) {
    const std::string* value = find(name);
    if (value != nullptr && !parse_duration(*value)) {
      return invalid(std::string(name) + " is not a valid duration");
    }
  }
  for (const std::string_view name : {"retries"sv, "trailing_logs"sv}) {
    const std::string* value = find(name);
    if (value != nullptr && !is_integer(*value)) {
      return invalid(std::string(name) + " is not a valid integer");
    }
  }
  const std::string* q = find("q");
  if (q != nullptr && q->empty()) return invalid("query parameter not set");
  return {};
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

std::optional<std::string_view> Parameters::first_other_than(
    std::initializer_list<std::string_view> known) const {
  for (const auto& [name, value] : values_) {
    if (std::ranges::find(known, name) == known.end()) return name;
  }
  return std::nullopt;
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
