#include "common/base/text_encoding.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <utility>

namespace rqlite {
namespace {

constexpr BytesView kUtf8Mark = "\xef\xbb\xbf";
constexpr BytesView kUtf16LittleMark = "\xff\xfe";
constexpr BytesView kUtf16BigMark = "\xfe\xff";
constexpr BytesView kUtf32LittleMark("\xff\xfe\0\0", 4);
constexpr std::size_t kUnitBytes = 2;

constexpr bool is_high_surrogate(char32_t unit) { return unit >= 0xd800 && unit < 0xdc00; }
constexpr bool is_low_surrogate(char32_t unit) { return unit >= 0xdc00 && unit < 0xe000; }

// Converts `text`, without its mark, to UTF-8.
Result<Bytes> from_utf16(BytesView text, bool little_endian) {
  Bytes decoded;
  decoded.reserve(text.size() / kUnitBytes);  // enough for ASCII, the usual case
  const Result<std::size_t> length = append_utf16(decoded, text, little_endian);
  const auto place = [&] { return place_in(decoded, decoded.size()); };
  if (!length.ok()) return length.error().with_context(place());
  if (*length == text.size()) return decoded;
  return invalid(place() + ": the text ends in the middle of a UTF-16 character");
}

}  // namespace

std::size_t ascii_length(BytesView text) {
  constexpr std::uint64_t kHighBits = 0x8080808080808080;
  std::size_t at = 0;
  while (at + sizeof kHighBits <= text.size() &&
         (load_number<std::uint64_t>(text.data() + at) & kHighBits) == 0) {
    at += sizeof kHighBits;
  }
  while (at < text.size() && static_cast<unsigned char>(text[at]) < 0x80) at++;
  return at;
}

Result<std::size_t> append_utf16(Bytes& to, BytesView text, bool little_endian) {
  const auto unit_at = [&](std::size_t at) {
    const auto first = static_cast<unsigned char>(text[at]);
    const auto second = static_cast<unsigned char>(text[at + 1]);
    return static_cast<char32_t>(little_endian ? second << 8 | first : first << 8 | second);
  };
  std::size_t at = 0;
  while (at + kUnitBytes <= text.size()) {
    char32_t code = unit_at(at);
    std::size_t length = kUnitBytes;
    if (is_high_surrogate(code)) {
      if (at + 2 * kUnitBytes > text.size()) break;
      if (const char32_t low = unit_at(at + kUnitBytes); is_low_surrogate(low)) {
        code = 0x10000 + ((code - 0xd800) << 10) + (low - 0xdc00);
        length = 2 * kUnitBytes;
      }
    }
    if (is_high_surrogate(code) || is_low_surrogate(code)) {
      return invalid("half of a UTF-16 surrogate pair");
    }
    append_utf8(to, code);
    at += length;
  }
  return at;
}

Status decode_text(Bytes& text) {
  if (!may_have_mark(text)) return {};
  if (text.starts_with(kUtf8Mark)) {
    text.erase(0, kUtf8Mark.size());
    return {};
  }
  if (text.starts_with(kUtf32LittleMark)) {
    return invalid("line 1, column 1: the text is UTF-32; save it as UTF-8");
  }
  const bool little_endian = text.starts_with(kUtf16LittleMark);
  if (!little_endian && !text.starts_with(kUtf16BigMark)) return {};
  Result<Bytes> decoded = from_utf16(BytesView(text).substr(kUnitBytes), little_endian);
  if (!decoded.ok()) return decoded.error();
  text = *std::move(decoded);
  return {};
}

Status check_utf8(BytesView text) {
  std::size_t at = 0;
  while (true) {
    at += ascii_length(text.substr(at));
    if (at == text.size()) return {};
    const std::size_t length = utf8_sequence_length(text.substr(at));
    if (length == 0) {
      return invalid(fmt::format("{}: the byte 0x{:02x} is not UTF-8", place_in(text, at),
                                 static_cast<unsigned char>(text[at])));
    }
    at += length;
  }
}

Result<Bytes> read_text_file(FileSystem& files, const std::string& path) {
  Result<Bytes> text = files.read_file(path);
  if (!text.ok()) return text;
  if (const Status status = decode_text(*text); !status.ok()) return status.with_context(path);
  return text;
}

std::string place_in(BytesView text, std::size_t offset) {
  const BytesView before = text.substr(0, offset);
  std::size_t line = 1;
  std::size_t start = 0;
  for (std::size_t at = before.find_first_of("\r\n"); at != BytesView::npos;
       at = before.find_first_of("\r\n", start)) {
    // CR LF is one line end, even if `offset` is between the two.
    if (before[at] == '\r' && at + 1 < text.size() && text[at + 1] == '\n') at++;
    if (at >= before.size()) break;
    start = at + 1;
    line++;
  }
  const BytesView rest = before.substr(start);
  const auto column = std::count_if(rest.begin(), rest.end(), [](char c) {
    return (static_cast<unsigned char>(c) & 0xc0) != 0x80;  // the first byte of a character
  });
  return fmt::format("line {}, column {}", line, column + 1);
}

// Unicode 15, table 3-7.
std::size_t utf8_sequence_length(BytesView text) {
  auto follows = [&](std::size_t i, unsigned low = 0x80, unsigned high = 0xbf) {
    if (i >= text.size()) return false;
    const auto byte = static_cast<unsigned char>(text[i]);
    return byte >= low && byte <= high;
  };
  const unsigned first = static_cast<unsigned char>(text.front());
  if (first >= 0xc2 && first <= 0xdf) return follows(1) ? 2 : 0;
  if (first >= 0xe0 && first <= 0xef) {
    const unsigned low = first == 0xe0 ? 0xa0 : 0x80;
    const unsigned high = first == 0xed ? 0x9f : 0xbf;
    return follows(1, low, high) && follows(2) ? 3 : 0;
  }
  if (first >= 0xf0 && first <= 0xf4) {
    const unsigned low = first == 0xf0 ? 0x90 : 0x80;
    const unsigned high = first == 0xf4 ? 0x8f : 0xbf;
    return follows(1, low, high) && follows(2) && follows(3) ? 4 : 0;
  }
  return 0;
}

std::optional<char32_t> take_character(std::string_view& text) {
  const auto first = static_cast<unsigned char>(text.front());
  const std::size_t bytes = first < 0x80 ? 1 : utf8_sequence_length(text);
  std::optional<char32_t> code;
  if (bytes == 1) code = first;
  if (bytes > 1) {
    code = first & (0xff >> (bytes + 1));
    for (const char c : text.substr(1, bytes - 1)) {
      code = *code << 6 | (static_cast<unsigned char>(c) & 0x3f);
    }
  }
  text.remove_prefix(std::max<std::size_t>(bytes, 1));
  return code;
}

std::string_view whole_characters(std::string_view text, std::size_t bytes_max) {
  if (text.size() <= bytes_max) return text;
  std::string_view rest = text;
  std::size_t end = 0;
  while (!rest.empty()) {
    take_character(rest);
    if (text.size() - rest.size() > bytes_max) break;
    end = text.size() - rest.size();
  }
  return text.substr(0, end);
}

void append_utf8(Bytes& to, char32_t code) {
  if (code < 0x80) {
    to += static_cast<char>(code);
  } else if (code < 0x800) {
    to += static_cast<char>(0xc0 | code >> 6);
    to += static_cast<char>(0x80 | (code & 0x3f));
  } else if (code < 0x10000) {
    to += static_cast<char>(0xe0 | code >> 12);
    to += static_cast<char>(0x80 | (code >> 6 & 0x3f));
    to += static_cast<char>(0x80 | (code & 0x3f));
  } else {
    to += static_cast<char>(0xf0 | code >> 18);
    to += static_cast<char>(0x80 | (code >> 12 & 0x3f));
    to += static_cast<char>(0x80 | (code >> 6 & 0x3f));
    to += static_cast<char>(0x80 | (code & 0x3f));
  }
}

}  // namespace rqlite
