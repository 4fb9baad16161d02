#include "tools/output/sql_literal.h"

#include <fmt/format.h>

#include "common/base/text.h"

namespace rqlite::output {
namespace {

// X'0102' for "[1,2]".
std::string blob_literal(std::string_view list) {
  std::string literal = "X'";
  unsigned byte = 0;
  for (const char c : list) {
    if (is_digit(c)) {
      byte = byte * 10 + static_cast<unsigned>(c - '0');
    } else if ((c == ',' || c == ']') && list != "[]") {
      literal += fmt::format("{:02x}", byte);
      byte = 0;
    }
  }
  return literal + "'";
}

}  // namespace

// No literal can hold a NUL, and programs may read one statement from each line.
std::string text_literal(std::string_view text) {
  std::string literal = "'";
  for (const char c : text) {
    if (c == '\0' || c == '\n' || c == '\r') {
      literal += fmt::format("'||char({})||'", static_cast<int>(c));
    } else {
      literal.append(c == '\'' ? 2 : 1, c);
    }
  }
  return literal + "'";
}

std::string sql_literal(const Cell& cell) {
  switch (cell.kind) {
    case Cell::Kind::kNull:
    case Cell::Kind::kMissing:
      return "NULL";
    case Cell::Kind::kNumber:
      return std::string(cell.text) + (cell.is_whole_real ? ".0" : "");
    case Cell::Kind::kBoolean:
      return cell.text == "true" ? "1" : "0";
    case Cell::Kind::kText:
      return text_literal(cell.text);
    case Cell::Kind::kBytes:
      return blob_literal(cell.text);
  }
  return {};
}

}  // namespace rqlite::output
