#include "tools/csv/number_text.h"

#include <algorithm>
#include <array>

#include "common/base/text.h"

namespace rqlite::csv {
namespace {

// Blanks of all widths, and the apostrophes of Switzerland.
constexpr std::array<std::string_view, 6> kThousands{" ",      "'",      "\u00a0",
                                                     "\u2009", "\u202f", "\u2019"};

std::string_view take_digits(std::string_view& text) {
  const std::size_t length = std::min(text.find_first_not_of("0123456789"), text.size());
  const std::string_view digits = text.substr(0, length);
  text.remove_prefix(length);
  return digits;
}

std::string_view take_sign(std::string_view& text) {
  for (const std::string_view sign : {"-", "+", "\u2212"}) {
    if (!text.starts_with(sign)) continue;
    text.remove_prefix(sign.size());
    return sign == "+" ? "" : "-";
  }
  return "";
}

// Takes "e-5"; false if there is something else.
bool take_exponent(std::string_view& text) {
  if (text.empty() || to_lower(text.front()) != 'e') return false;
  text.remove_prefix(1);
  if (text.starts_with('-') || text.starts_with('+')) text.remove_prefix(1);
  return !take_digits(text).empty();
}

// Takes the sign between thousands that `text` begins with, if three digits follow.
bool take_thousands_separator(std::string_view& text, std::string_view separator) {
  if (separator.empty() || !text.starts_with(separator)) return false;
  std::string_view rest = text.substr(separator.size());
  if (take_digits(rest).size() != 3) return false;
  text.remove_prefix(separator.size());
  return true;
}

}  // namespace

bool is_number(std::string_view text) {
  text = trimmed(text);
  if (text.starts_with('-') || text.starts_with('+')) text.remove_prefix(1);
  std::size_t digits = take_digits(text).size();
  if (text.starts_with('.')) {
    text.remove_prefix(1);
    digits += take_digits(text).size();
  }
  return digits > 0 && (text.empty() || (take_exponent(text) && text.empty()));
}

bool is_whole_number(std::string_view text) {
  if (!is_number(text)) return false;
  const std::size_t point = text.find('.');
  return point == std::string_view::npos || text.find_first_of("eE") != std::string_view::npos ||
         trimmed(text).find_first_not_of('0', point + 1) >= trimmed(text).size();
}

bool read_number(std::string_view text, char decimal_separator, std::string& number) {
  text = trimmed(text);
  number = take_sign(text);
  const std::string_view first = take_digits(text);
  number += first;
  std::string_view separator = decimal_separator == ',' ? "." : ",";
  if (!text.starts_with(separator)) {
    const auto* const blank = std::ranges::find_if(
        kThousands, [&](std::string_view each) { return text.starts_with(each); });
    separator = blank == kThousands.end() ? "" : *blank;
  }
  while (first.size() <= 3 && take_thousands_separator(text, separator))
    number += take_digits(text);
  std::size_t digits = first.size();
  if (text.starts_with(decimal_separator)) {
    text.remove_prefix(1);
    const std::string_view decimals = take_digits(text);
    digits += decimals.size();
    (number += '.') += decimals;
  }
  const std::string_view exponent = text;
  if (digits == 0 || (!text.empty() && !(take_exponent(text) && text.empty()))) return false;
  number += exponent;
  return true;
}

bool is_figure(std::string_view text) {
  text = trimmed(text);
  return text.find_first_of("0123456789") != std::string_view::npos &&
         text.find_first_not_of("0123456789+-.,:/ %'TZeE") == std::string_view::npos;
}

bool may_be_null(std::string_view text) {
  return is_one_of(trimmed(text), {"", "null", "na", "n/a", "\\n", "-", "nil", "none", "nan"});
}

}  // namespace rqlite::csv
