#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace rqlite::net {

// The header fields of a message, in order: names and values.
using HeaderFields = std::vector<std::pair<std::string, std::string>>;

// Returns the value of the first field called `name`, ignoring case.
std::optional<std::string_view> find_field(const HeaderFields& fields, std::string_view name);

// Whether `text` is valid as a field name or method.
bool is_token(std::string_view text);
// Whether `text` is valid as a field value: without control characters other than tabs.
bool is_field_value(std::string_view text);

// Adapts the head of a request to the parser as it arrives: completes a bare LF to CRLF, and
// replaces HTTP/1.2 and above by HTTP/1.1. The body stays unchanged. Also detects folded lines,
// which are obsolete, and which proxies interpret differently.
class HeadLines {
 public:
  // Processes the received `bytes`, except for the first `seen`, which an earlier call has
  // processed. Modifies them in place if their number stays the same; otherwise returns a new
  // version of all.
  std::optional<std::string> check(char* bytes, std::size_t size, std::size_t seen);
  // Whether a line of the head continues the one before.
  [[nodiscard]] bool is_folded() const { return folded_; }
  // The received part of the head: its original size, and its complete lines.
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] std::size_t lines() const { return lines_; }

 private:
  void note_start(char first);

  bool ended_ = false;  // the head is complete
  bool folded_ = false;
  std::size_t bytes_ = 0;
  std::size_t lines_ = 0;
  std::size_t line_bytes_ = 0;  // of the incomplete line
  char last_ = 0;               // the last byte processed
};

}  // namespace rqlite::net
