#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>

#include "common/base/bytes.h"
#include "common/base/result.h"
#include "tools/csv/encoding.h"

namespace rqlite::shell {

// Splits the text of a file or pipe into lines of any length. The text may be UTF-8 or marked
// UTF-16. Lines end with a line feed or, in files of old Macs, with a return. A line is returned as
// soon as its line feed was read, so that another program can wait for its result.
class LineReader {
 public:
  // Reads up to `size` bytes into `to`; 0: the end.
  using Source = std::function<Result<std::size_t>(char* to, std::size_t size)>;

  explicit LineReader(Source source) : source_(std::move(source)) {}

  // The next line without its line feed; nullopt at the end.
  Result<std::optional<std::string>> next();
  // Whether next() has something to begin with.
  [[nodiscard]] bool has_text() const { return begin_ < text_.size(); }
  // Up to `bytes` of the text after the last line. It calls the source only if `may_read` agrees.
  BytesView peek(std::size_t bytes, const std::function<bool()>& may_read);

 private:
  Status read_more();
  Status decode(BytesView piece);

  const Source source_;
  std::optional<csv::TextDecoder> decoder_;
  Bytes start_;  // the first bytes, until the encoding is known
  Bytes text_;
  std::size_t begin_ = 0;     // of the next line in text_
  std::size_t searched_ = 0;  // text_ has no line feed from begin_ to here
  bool is_complete_ = false;
  Status failure_;                        // of peek(), which next() reports when it gets there
  std::optional<bool> has_returns_only_;  // known from the first return or line feed on
};

}  // namespace rqlite::shell
