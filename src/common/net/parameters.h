#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/result.h"

namespace rqlite::net {

// The value of the hexadecimal digit `c`, in either case; -1 if it is not one.
inline int hex_digit(char c) {
  if (c >= '0' && c <= '9') return c - '0';
  if (c >= 'a' && c <= 'f') return c - 'a' + 10;
  if (c >= 'A' && c <= 'F') return c - 'A' + 10;
  return -1;
}

// Percent-decodes `text`; `+` becomes a space if `plus_is_blank`. The error names the first invalid
// escape.
Result<std::string> percent_decode(std::string_view text, bool plus_is_blank);

// The query parameters of a request. Names are case-sensitive. If a name occurs twice, the first
// one counts.
class Parameters {
 public:
  // Each has a name and a value, both decoded.
  using Pairs = std::vector<std::pair<std::string, std::string>>;

  // Parses the text after the `?`. The error text is for the client.
  static Result<Parameters> parse(std::string_view query);
  // A text that parses to the same parameters.
  [[nodiscard]] std::string to_query() const;

  // In the order of the URL.
  [[nodiscard]] Pairs& pairs() { return values_; }

  [[nodiscard]] bool has(std::string_view name) const { return find(name) != nullptr; }
  // The value of `name`, or `fallback` if it is absent.
  [[nodiscard]] std::string_view text(std::string_view name, std::string_view fallback) const;
  // The values of all parameters called `name`, in order.
  [[nodiscard]] std::vector<std::string_view> all(std::string_view name) const;
  // These two also return `fallback` if the value has another form.
  [[nodiscard]] std::chrono::nanoseconds duration(std::string_view name,
                                                  std::chrono::nanoseconds fallback) const;
  [[nodiscard]] std::int64_t number(std::string_view name, std::int64_t fallback) const;

 private:
  // Inline, because each request is asked for some thirty names, which are constants.
  [[nodiscard]] const std::string* find(std::string_view name) const {
    for (const auto& [key, value] : values_) {
      if (key == name) return &value;
    }
    return nullptr;
  }

  Pairs values_;
};

}  // namespace rqlite::net
