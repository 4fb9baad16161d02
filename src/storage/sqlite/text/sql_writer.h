#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "common/base/status.h"
#include "storage/sqlite/connection.h"
#include "storage/sqlite/statement.h"

namespace rqlite::sqlite {

// Receives the next piece of a text, valid only during the call. An error stops the writer.
using TextSink = std::function<Status(std::string_view piece)>;

// Writes SQL text to a sink in pieces of kPieceBytes, so that large values are never copied as a
// whole. After the sink returns an error, it is not called again and all further text is dropped.
class SqlWriter {
 public:
  static constexpr std::size_t kPieceBytes = 64 * 1024;

  // `connection` is used to format numbers. Both must outlive the writer.
  SqlWriter(Connection& connection, const TextSink& sink);

  // Writes `text` unchanged.
  void text(std::string_view text);

  // Writes a literal that reads as the same value again. It is the output of quote() in SQLite
  // 3.40, except for infinity, which is 9.0e+999 in all versions; for text with a NUL, where
  // quote() stops, or with a carriage return, which tools change, or that is not UTF-8; and for
  // some of the largest and smallest numbers, which SQLite does not read back exactly.
  void value(const ValueView& value);

  // The first error of the sink, or ok.
  [[nodiscard]] const Status& status() const { return status_; }

  // Passes the remaining text to the sink.
  Status finish();

 private:
  void real(double value);
  void text_literal(std::string_view text);
  // Writes a quoted string, with quotes doubled and placeholders for the other two characters.
  void quoted(std::string_view text, std::string_view nul, std::string_view carriage_return);
  void blob_literal(BytesView bytes);
  void flush();

  Connection& connection_;
  const TextSink& sink_;
  Statement digits_;
  std::string piece_;  // not passed on yet
  Status status_;
};

// `text` as a string literal. It must not contain a NUL.
std::string quoted_text(std::string_view text);

}  // namespace rqlite::sqlite
