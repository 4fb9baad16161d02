#include "tools/csv/column_type.h"

#include <fmt/format.h>

#include <cmath>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string>

#include "common/base/text.h"

namespace rqlite::csv {
namespace {

bool survives_as_integer(std::string_view text) {
  const auto number = to_number<std::int64_t>(text);
  return number && std::to_string(*number) == text;
}

bool survives_as_real(std::string_view text) {
  constexpr std::size_t kBytesMax = 32;
  if (text.size() > kBytesMax) return false;
  // Oracle writes 0.6 as .6.
  const std::size_t sign = text.starts_with('-') ? 1 : 0;
  if (text.substr(sign).starts_with('.'))
    return survives_as_real(std::string(text).insert(sign, "0"));
  const double number = std::strtod(std::string(text).c_str(), nullptr);
  const std::size_t point = text.find('.');
  const std::size_t decimals = point == std::string_view::npos ? 0 : text.size() - point - 1;
  // Spreadsheets write 1.50E-05. A code such as 12E3 has another form.
  const std::size_t exponent = text.find_first_of("eE");
  const std::size_t digits = point < exponent ? exponent - point - 1 : 0;
  return std::isfinite(number) &&
         (fmt::format("{}", number) == text ||
          (exponent == std::string_view::npos
               ? fmt::format("{:.{}f}", number, decimals) == text
               : equal_ignoring_case(fmt::format("{:.{}e}", number, digits), text)));
}

}  // namespace

void ColumnType::add(std::string_view value) {
  has_values_ = true;
  fits_integer_ = fits_integer_ && survives_as_integer(value);
  fits_real_ = fits_real_ && survives_as_real(value);
}

}  // namespace rqlite::csv
