#pragma once

#include <optional>
#include <string_view>

#include "common/base/bytes.h"

namespace rqlite::terminal {

// Turns what a terminal sends into characters, and recognizes pasted text. Terminals mark it when
// they are asked to (kMarkPastes), so that it is not taken for keys.
class KeyReader {
 public:
  static constexpr std::string_view kMarkPastes = "\033[?2004h";
  static constexpr std::string_view kDoNotMarkPastes = "\033[?2004l";

  // What next() returns for pasted text: a key that editors do not use.
  static constexpr char32_t kPasted = 0x1c;

  // Takes the next bytes of the terminal.
  void add(BytesView bytes) { bytes_ += bytes; }

  // The next character; nullopt if more bytes are needed. Text that was pasted is returned as
  // kPasted, up to a line end, which follows as a '\r'.
  std::optional<char32_t> next();

  [[nodiscard]] bool is_empty() const { return bytes_.empty(); }

  // The text for the last kPasted.
  [[nodiscard]] const Bytes& pasted() const { return pasted_; }

  // Whether more lines were pasted after the last line end; nullopt if more bytes are needed.
  std::optional<bool> has_pasted_line();

 private:
  [[nodiscard]] bool may_become(std::string_view mark) const;
  // Nobody types the rest of a line, and its end, before the editor has taken the first key.
  [[nodiscard]] bool has_waiting_line() const {
    return bytes_.find_first_of("\r\n") != Bytes::npos;
  }
  std::optional<char32_t> next_pasted();

  Bytes bytes_;
  bool is_pasting_ = false;
  Bytes pasted_;
};

}  // namespace rqlite::terminal
