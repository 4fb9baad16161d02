#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/bytes.h"
#include "common/base/file_system.h"
#include "common/base/result.h"

namespace rqlite {

// Decodes text from users: request bodies and configuration files, as editors and shells save them.
// All of it must pass here before other code reads it. The result is UTF-8 without a byte-order
// mark; line ends stay unchanged.

// Whether `text` may begin with a byte-order mark. Checks only one byte, as it runs for each
// request.
[[nodiscard]] inline bool may_have_mark(BytesView text) noexcept {
  return !text.empty() && static_cast<unsigned char>(text.front()) >= 0xef;
}

// Decodes `text` as its byte-order mark says, if it has one: removes that of UTF-8, and converts
// UTF-16 to UTF-8. kInvalid, with place and reason, if the text is UTF-32 or not valid UTF-16;
// `text` must then not be used.
Status decode_text(Bytes& text);

// kInvalid, with the place and the reason, if `text` is not UTF-8.
Status check_utf8(BytesView text);

// Reads a small text file and decodes it with decode_text().
Result<Bytes> read_text_file(FileSystem& files, const std::string& path);

// The position of `offset`: "line 3, column 14", counted as in editors, from 1 and in characters.
std::string place_in(BytesView text, std::size_t offset);

// The length of the well-formed UTF-8 sequence at the start of `text`, whose first byte is not
// ASCII; 0 if there is none.
std::size_t utf8_sequence_length(BytesView text);

// Removes the first character of `text`, which must not be empty, and returns it. Nullopt, after
// removing one byte, if that is not UTF-8.
std::optional<char32_t> take_character(std::string_view& text);

// The longest start of `text` that has at most `bytes_max` bytes and splits no character. A byte
// that is not UTF-8 counts as a character.
std::string_view whole_characters(std::string_view text, std::size_t bytes_max);

// `code` must be at most 0x10ffff.
void append_utf8(Bytes& to, char32_t code);

// Appends the whole characters of `text`, which is UTF-16, to `to`, and returns how many bytes of
// `text` they were. kInvalid if there is half of a surrogate pair.
Result<std::size_t> append_utf16(Bytes& to, BytesView text, bool little_endian);

// The length of the ASCII at the start of `text`.
std::size_t ascii_length(BytesView text);

}  // namespace rqlite
