#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/bytes.h"
#include "common/base/result.h"

namespace rqlite::csv {

// How a text file may be encoded. Names that browsers take for one of Windows' encodings mean that
// one here, too: files that are said to be ISO-8859-1 usually come from Windows.
enum class Encoding : std::uint8_t {
  kUtf8,
  kUtf16Little,
  kUtf16Big,
  kWindows1250,
  kWindows1251,
  kWindows1252,
  kWindows1253,
  kWindows1254,
  kWindows1255,
  kWindows1256,
  kWindows1257,
  kWindows1258,
  kIso2,
  kIso5,
  kIso7,
  kIso15,
  kKoi8R,
  kKoi8U,
  kIbm437,
  kIbm850,
  kIbm852,
  kIbm866,
  kMacintosh,
  kShiftJis,
  kEucJp,
  kGb18030,
  kBig5,
  kEucKr,
};

// "UTF-8", "Windows-1252", "Shift_JIS".
std::string_view name_of(Encoding encoding);
// The encoding with this name or a usual other one, such as "cp1250" or "latin1". Case, hyphens and
// underscores do not count. Nullopt if there is none.
std::optional<Encoding> encoding_named(std::string_view name);
// The names of all encodings, separated by commas.
std::string encoding_names();

// What the first bytes of a file say about its encoding: UTF-8, unless they are those of UTF-16.
struct EncodingMark {
  Encoding encoding = Encoding::kUtf8;
  std::size_t bytes = 0;  // of the byte-order mark, which is not part of the text
};
// kInvalid for UTF-32.
Result<EncodingMark> read_mark(BytesView start);

// Converts a text to UTF-8, piece by piece.
class TextDecoder {
 public:
  explicit TextDecoder(Encoding encoding);

  // Appends the text of `piece` to `to`. The bytes of an unfinished character wait for the next
  // piece. kInvalid, with the reason, if the bytes have no meaning in this encoding; the text
  // before them is appended. kFailed if the system cannot convert this encoding.
  Status decode(BytesView piece, Bytes& to);

  // To be called after all pieces: kInvalid if the text ended within a character.
  [[nodiscard]] Status finish() const;

 private:
  Status decode_utf16(BytesView piece, Bytes& to);
  static Status decode_windows1252(BytesView piece, Bytes& to);
  // Everything else is converted by the C library.
  Status decode_with_system(BytesView piece, Bytes& to);

  const Encoding encoding_;
  Bytes rest_;                                       // less than a character
  std::unique_ptr<void, int (*)(void*)> converter_;  // an iconv_t; null if it is not needed
};

}  // namespace rqlite::csv
