#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "common/base/bytes.h"
#include "common/base/result.h"
#include "tools/csv/encoding.h"
#include "tools/csv/foreign_words.h"

namespace rqlite::csv {

// Finds out how a text file is encoded. Programs mark UTF-16 and sometimes UTF-8. All else is UTF-8
// if every byte of the file fits. Nothing tells the older encodings apart for certain, so such a
// file is taken for Windows-1252 only if its words look like that.
class EncodingDetector {
 public:
  // Takes the next bytes of the file.
  void add(BytesView piece);

  struct Found {
    Encoding encoding = Encoding::kUtf8;
    std::size_t mark_bytes = 0;  // of the byte-order mark, which is not part of the text
    std::string examples{};      // words whose letters depend on the encoding, if it is uncertain
  };
  // To be called after all bytes of the file. kInvalid if it may be one of several encodings, or if
  // some bytes show that it is UTF-8 and others that it is not: the text names the line.
  [[nodiscard]] Result<Found> finish() const;

  // To be called after all bytes of a file that is said to be UTF-8: kInvalid, with the line, if it
  // is not.
  [[nodiscard]] Status check_utf8() const;

 private:
  void check(BytesView text);

  Bytes start_;             // the first bytes of the file, as many as a mark can have
  Bytes rest_;              // the beginning of a character whose end is in the next piece
  std::uint64_t line_ = 1;  // of the next byte to check
  bool has_utf8_ = false;   // whether there are characters outside ASCII that are valid UTF-8
  std::optional<std::uint64_t> wrong_line_;  // the first one with a byte that is not UTF-8
  unsigned char wrong_byte_ = 0;
  ForeignWords words_;
};

}  // namespace rqlite::csv
