#include "storage/sqlite/text/sql_writer.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdlib>

#include "common/base/text_encoding.h"
#include "common/sql/many_digits.h"

namespace rqlite::sqlite {
namespace {

// Returns a text that does not occur in `text`: a backslash, `name` and a number.
std::string absent_from(std::string_view text, std::string_view name) {
  for (std::uint64_t number = 0;; number++) {
    std::string candidate = fmt::format("\\{}{}", name, number);
    if (text.find(candidate) == std::string_view::npos) return candidate;
  }
}

// Writes `value`, which is finite, as a product or quotient of numbers that every version of SQLite
// reads exactly: an integer below 2^53, and powers of 2.
std::string exact_real(double value) {
  constexpr int kStep = 50;
  int exponent = 0;
  const double mantissa = std::frexp(value, &exponent);
  std::string text = fmt::format("({:.1f}", std::ldexp(mantissa, 53));
  exponent -= 53;
  const char* sign = exponent < 0 ? "/" : "*";
  for (int left = std::abs(exponent); left > 0; left -= kStep) {
    text += fmt::format("{}{:.1f}", sign, std::ldexp(1.0, std::min(left, kStep)));
  }
  return text + ")";
}

}  // namespace

SqlWriter::SqlWriter(Connection& connection, const TextSink& sink)
    : connection_(connection), sink_(sink) {
  piece_.reserve(kPieceBytes);
}

void SqlWriter::text(std::string_view text) {
  while (!text.empty()) {
    const std::size_t size = std::min(text.size(), kPieceBytes - piece_.size());
    piece_.append(text.substr(0, size));
    text.remove_prefix(size);
    if (piece_.size() == kPieceBytes) flush();
  }
}

void SqlWriter::value(const ValueView& value) {
  switch (value.type) {
    case ValueType::kNull:
      return text("NULL");
    case ValueType::kInteger: {
      const fmt::format_int digits(value.integer);
      return text({digits.data(), digits.size()});
    }
    case ValueType::kReal:
      return real(value.real);
    case ValueType::kText:
      return text_literal(value.bytes);
    case ValueType::kBlob:
      return blob_literal(value.bytes);
  }
}

Status SqlWriter::finish() {
  if (!piece_.empty()) flush();
  return status_;
}

void SqlWriter::real(double value) {
  if (std::isinf(value)) return text(value > 0 ? "9.0e+999" : "-9.0e+999");
  // The number of digits needed depends on how SQLite reads numbers, so ask it.
  Error error;
  if (!digits_.has_value()) {
    std::string_view sql =
        "SELECT few, CAST(few AS REAL) = ?1, CAST(?2 AS REAL) = ?1 "
        "FROM (SELECT printf('%!.15g', ?1) AS few)";
    digits_ = connection_.prepare(sql, true, error);
  }
  const std::string many = value == 0 ? "0.0" : sql::many_digits(value);
  if (error.ok()) error = digits_.bind(1, ValueView::of_real(value));
  if (error.ok()) error = digits_.bind(2, ValueView::of_text(many));
  if (error.ok() && digits_.step(error) == Statement::Step::kRow) {
    if (digits_.column(1).integer != 0) {
      text(digits_.column(0).bytes);
    } else {
      text(digits_.column(2).integer != 0 ? many : exact_real(value));
    }
  }
  if (digits_.has_value()) digits_.reset();
  if (!error.ok() && status_.ok()) status_ = status_of(error, "write a number");
}

void SqlWriter::text_literal(std::string_view value) {
  if (!check_utf8(value).ok()) {
    // The whole dump must be UTF-8, or editors and /db/load would reject it. In a UTF-16 database
    // this literal would have another meaning, but such a text cannot come from one.
    text("CAST(");
    blob_literal(value);
    return text(" AS TEXT)");
  }
  // No literal can contain a NUL, and tools such as the sqlite3 shell change line ends. So both get
  // placeholders. Replacing these finds no other match: the text does not contain the placeholder,
  // whose first character does not recur in it.
  std::string nul;
  std::string carriage_return;
  if (value.find('\0') != std::string_view::npos) nul = absent_from(value, "");
  if (value.find('\r') != std::string_view::npos) carriage_return = absent_from(value, "r");
  if (!nul.empty()) text("replace(");
  if (!carriage_return.empty()) text("replace(");
  quoted(value, nul, carriage_return);
  if (!carriage_return.empty()) text(fmt::format(",'{}',char(13))", carriage_return));
  if (!nul.empty()) text(fmt::format(",'{}',char(0))", nul));
}

void SqlWriter::quoted(std::string_view value, std::string_view nul,
                       std::string_view carriage_return) {
  const bool plain = nul.empty() && carriage_return.empty();
  constexpr std::string_view kSpecial("'\0\r", 3);
  text("'");
  while (true) {
    const std::size_t at = plain ? value.find('\'') : value.find_first_of(kSpecial);
    text(value.substr(0, at));
    if (at == std::string_view::npos) break;
    text(value[at] == '\'' ? "''" : value[at] == '\0' ? nul : carriage_return);
    value.remove_prefix(at + 1);
  }
  text("'");
}

void SqlWriter::blob_literal(BytesView bytes) {
  static constexpr char kDigits[] = "0123456789ABCDEF";
  std::array<char, 4096> hex;
  text("X'");
  while (!bytes.empty()) {
    const std::size_t size = std::min(bytes.size(), hex.size() / 2);
    for (std::size_t i = 0; i < size; i++) {
      const auto byte = static_cast<unsigned char>(bytes[i]);
      hex[2 * i] = kDigits[byte >> 4];
      hex[2 * i + 1] = kDigits[byte & 15];
    }
    text({hex.data(), 2 * size});
    bytes.remove_prefix(size);
  }
  text("'");
}

void SqlWriter::flush() {
  if (status_.ok()) status_ = sink_(piece_);
  piece_.clear();
}

std::string quoted_text(std::string_view text) {
  std::string quoted = "'";
  for (const char c : text) quoted.append(c == '\'' ? 2 : 1, c);
  return quoted + "'";
}

}  // namespace rqlite::sqlite
