#include "common/base/text_encoding.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <boost/nowide/utf/utf.hpp>
#include <cstdint>
#include <iterator>
#include <ranges>
#include <utility>

namespace rqlite {
namespace {

constexpr BytesView kUtf8Mark = "\xef\xbb\xbf";
constexpr BytesView kUtf16LittleMark = "\xff\xfe";
constexpr BytesView kUtf16BigMark = "\xfe\xff";
constexpr BytesView kUtf32LittleMark("\xff\xfe\0\0", 4);
constexpr std::size_t kUnitBytes = 2;

namespace utf = boost::nowide::utf;
using Utf8 = utf::utf_traits<char>;
using Utf16 = utf::utf_traits<char16_t>;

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
  const auto unit_at = [&](std::size_t index) {
    const auto unit = load_number<std::uint16_t>(text.data() + index * kUnitBytes);
    return static_cast<char16_t>(little_endian ? unit : std::byteswap(unit));
  };
  const auto units =
      std::views::iota(0UZ, text.size() / kUnitBytes) | std::views::transform(unit_at);
  auto whole = units.begin();
  for (auto next = whole; next != units.end(); whole = next) {
    const utf::code_point code = Utf16::decode(next, units.end());
    if (code == utf::incomplete) break;
    if (code == utf::illegal) return invalid("half of a UTF-16 surrogate pair");
    append_utf8(to, code);
  }
  return static_cast<std::size_t>(whole - units.begin()) * kUnitBytes;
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

std::size_t utf8_sequence_length(BytesView text) {
  const std::size_t size = text.size();
  return take_character(text) ? size - text.size() : 0;
}

std::optional<char32_t> take_character(std::string_view& text) {
  auto end = text.begin();
  const utf::code_point code = Utf8::decode(end, text.end());
  const bool is_valid = utf::is_valid_codepoint(code);
  text.remove_prefix(is_valid ? static_cast<std::size_t>(end - text.begin()) : 1);
  return is_valid ? std::optional<char32_t>(code) : std::nullopt;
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

void append_utf8(Bytes& to, char32_t code) { Utf8::encode(code, std::back_inserter(to)); }

}  // namespace rqlite
