#include "tools/terminal/key_reader.h"

#include <algorithm>

#include "common/base/text_encoding.h"

namespace rqlite::terminal {
namespace {

constexpr std::string_view kPasteBegins = "\033[200~";
constexpr std::string_view kPasteEnds = "\033[201~";

}  // namespace

// Whether the bytes are the first ones of a mark. Shorter beginnings may be other keys.
bool KeyReader::may_become(std::string_view mark) const {
  return bytes_.size() >= 3 && bytes_.size() < mark.size() && mark.starts_with(bytes_);
}

std::optional<char32_t> KeyReader::next() {
  if (bytes_.starts_with(kPasteBegins)) {
    bytes_.erase(0, kPasteBegins.size());
    is_pasting_ = true;
  }
  if (is_pasting_) return next_pasted();
  if (bytes_.empty() || may_become(kPasteBegins)) return std::nullopt;
  if (bytes_.front() == '\t' && has_waiting_line()) {
    pasted_ = bytes_.substr(0, 1);
    bytes_.erase(0, 1);
    return kPasted;
  }
  // The terminal driver may swap the two.
  if (bytes_.starts_with("\r\n") || bytes_.starts_with("\n\r")) bytes_.erase(0, 1);
  const auto first = static_cast<unsigned char>(bytes_.front());
  const std::size_t expected = first >= 0xf8   ? 1
                               : first >= 0xf0 ? 4
                               : first >= 0xe0 ? 3
                               : first >= 0xc0 ? 2
                                               : 1;
  if (bytes_.size() < expected) return std::nullopt;
  std::string_view rest = bytes_;
  const std::optional<char32_t> character = take_character(rest);
  bytes_.erase(0, bytes_.size() - rest.size());
  return character.value_or(U'\ufffd');
}

std::optional<char32_t> KeyReader::next_pasted() {
  const std::size_t line_end = bytes_.find_first_of("\r\n");
  const std::size_t paste_end = bytes_.find(kPasteEnds);
  const std::size_t end = std::min(line_end, paste_end);
  if (end == Bytes::npos) return std::nullopt;
  if (end > 0) {
    pasted_ = bytes_.substr(0, end);
    bytes_.erase(0, end);
    return kPasted;
  }
  if (paste_end == 0) {
    is_pasting_ = false;
    bytes_.erase(0, kPasteEnds.size());
    return next();
  }
  bytes_.erase(0, bytes_.starts_with("\r\n") ? 2 : 1);
  return U'\r';
}

std::optional<bool> KeyReader::has_pasted_line() {
  // Terminals mark nothing while a statement runs, and some never do.
  if (!is_pasting_) return !bytes_.empty() && static_cast<unsigned char>(bytes_.front()) >= '\t';
  if (bytes_.starts_with(kPasteEnds)) {
    is_pasting_ = false;
    bytes_.erase(0, kPasteEnds.size());
    return false;
  }
  if (kPasteEnds.starts_with(bytes_)) return std::nullopt;
  return true;
}

}  // namespace rqlite::terminal
