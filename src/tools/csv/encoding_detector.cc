#include "tools/csv/encoding_detector.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/base/text_encoding.h"

namespace rqlite::csv {
namespace {

constexpr std::size_t kMarkBytesMax = 4;

// Whether the text, whose first byte is not ASCII, may be the beginning of a UTF-8 character that
// is longer than the text.
bool is_cut_character(BytesView text) {
  const auto first = static_cast<unsigned char>(text.front());
  const std::size_t length = first > 0xf4    ? 1
                             : first >= 0xf0 ? 4
                             : first >= 0xe0 ? 3
                             : first >= 0xc0 ? 2
                                             : 1;
  return text.size() < length &&
         std::all_of(
             text.begin() + 1, text.end(),
             [](char c) { return (static_cast<unsigned char>(c) & 0xc0) == 0x80; });
}

std::uint64_t line_feeds_in(BytesView text) {
  return static_cast<std::uint64_t>(std::count(text.begin(), text.end(), '\n'));
}

}  // namespace

void EncodingDetector::add(BytesView piece) {
  if (start_.size() < kMarkBytesMax) start_ += piece.substr(0, kMarkBytesMax - start_.size());
  if (!rest_.empty()) return check(std::exchange(rest_, {}) + Bytes(piece));
  check(piece);
}

void EncodingDetector::check(BytesView text) {
  std::size_t word_end = 0;
  for (std::size_t at = 0;;) {
    const std::size_t ascii = ascii_length(text.substr(at));
    if (!wrong_line_) line_ += line_feeds_in(text.substr(at, ascii));
    at += ascii;
    if (at == text.size()) return;
    if (at >= word_end && !words_.is_full()) word_end = words_.add(text, at);
    const std::size_t length = utf8_sequence_length(text.substr(at));
    if (length == 0 && is_cut_character(text.substr(at))) {
      rest_ = text.substr(at);
      return;
    }
    if (length > 0) {
      has_utf8_ = true;
    } else if (!wrong_line_) {
      wrong_line_ = line_;
      wrong_byte_ = static_cast<unsigned char>(text[at]);
    }
    at += std::max<std::size_t>(length, 1);
  }
}

Status EncodingDetector::check_utf8() const {
  if (!wrong_line_ && rest_.empty()) return {};
  return invalid(
      fmt::format("line {}: the byte 0x{:02x} is not UTF-8", wrong_line_.value_or(line_),
                  wrong_line_ ? wrong_byte_ : static_cast<unsigned char>(rest_.front())));
}

Result<EncodingDetector::Found> EncodingDetector::finish() const {
  const Status utf8 = check_utf8();
  if (start_.starts_with("\xef\xbb\xbf") && utf8.ok()) return Found{Encoding::kUtf8, 3};
  if (start_.starts_with(BytesView("\xff\xfe\0\0", 4))) {
    return invalid("the file is UTF-32; save it as UTF-8");
  }
  if (start_.starts_with("\xff\xfe")) return Found{Encoding::kUtf16Little, 2};
  if (start_.starts_with("\xfe\xff")) return Found{Encoding::kUtf16Big, 2};
  // No table begins with a NUL character, but the first character of UTF-16 is usually ASCII.
  if (start_.size() > 1 && start_[0] != '\0' && start_[1] == '\0') {
    return Found{Encoding::kUtf16Little, 0};
  }
  if (start_.size() > 1 && start_[0] == '\0' && start_[1] != '\0') {
    return Found{Encoding::kUtf16Big, 0};
  }
  if (utf8.ok()) return Found{Encoding::kUtf8, 0};
  if (!has_utf8_ && words_.are_western()) {
    return Found{Encoding::kWindows1252, 0, words_.examples(Encoding::kWindows1252)};
  }
  const std::string readings = words_.readings(has_utf8_);
  if (!readings.empty()) {
    return invalid(utf8.text() + ". Name the encoding in which this word is right: " + readings);
  }
  return invalid(utf8.text() +
                 (has_utf8_ ? ", but other characters are; save the file in one encoding"
                            : ". Name the encoding with --encoding, or save the file as UTF-8"));
}

}  // namespace rqlite::csv
