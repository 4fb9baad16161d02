#include "tools/terminal/printable.h"

#include <fmt/format.h>
#include <wchar.h>

#include <algorithm>

#include "common/base/text_encoding.h"

namespace rqlite::terminal {
namespace {

bool is_obeyed(char32_t code) {
  const bool is_control =
      (code < 0x20 && code != '\n' && code != '\t') || (code >= 0x7f && code < 0xa0);
  const bool is_direction =
      (code >= 0x202a && code <= 0x202e) || (code >= 0x2066 && code <= 0x2069);
  return is_control || is_direction;
}

}  // namespace

bool is_printable(std::string_view text) {
  while (!text.empty()) {
    const std::optional<char32_t> code = take_character(text);
    if (!code || is_obeyed(*code)) return false;
  }
  return true;
}

std::string printable(std::string_view text) {
  std::string result;
  while (!text.empty()) {
    const std::string_view rest = text;
    const std::optional<char32_t> code = take_character(text);
    if (!code) {
      result += fmt::format("\\x{:02x}", static_cast<unsigned char>(rest.front()));
    } else if (!is_obeyed(*code)) {
      result += rest.substr(0, rest.size() - text.size());
    } else if (*code < 0x100) {
      result += fmt::format("\\x{:02x}", static_cast<unsigned>(*code));
    } else {
      result += fmt::format("\\u{:04x}", static_cast<unsigned>(*code));
    }
  }
  return result;
}

std::string printable_line(std::string_view text) {
  std::string line;
  for (const char c : printable(text)) {
    line += c == '\n' ? "\\n" : c == '\t' ? "\\t" : std::string(1, c);
  }
  return line;
}

std::size_t characters_in(std::string_view text) {
  return static_cast<std::size_t>(std::ranges::count_if(
      text, [](char c) { return (static_cast<unsigned char>(c) & 0xc0) != 0x80; }));
}

std::size_t columns_of(std::string_view text) {
  std::size_t columns = 0;
  while (!text.empty()) {
    const std::optional<char32_t> code = take_character(text);
    const int width = code ? wcwidth(static_cast<wchar_t>(*code)) : 1;
    columns += static_cast<std::size_t>(std::max(width, 0));
  }
  return columns;
}

}  // namespace rqlite::terminal
