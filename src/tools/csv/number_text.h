#pragma once

#include <string>
#include <string_view>

namespace rqlite::csv {

// Whether a column with a numeric type stores this text as a number, as SQLite decides it.
bool is_number(std::string_view text);

// Whether it is a number without decimals, other than zeros: 1.234 often means 1234.
bool is_whole_number(std::string_view text);

// Reads a number as people write it, with this decimal separator, comma or point. Thousands may be
// separated by the other one, blanks or apostrophes: "1.234,50". Writes it to `number` as SQLite
// knows it: "1234.50". False if the text is no such number.
bool read_number(std::string_view text, char decimal_separator, std::string& number);

// Whether the text is a number, date or time in any notation, which is rarely the name of a column.
bool is_figure(std::string_view text);

// Whether programs write this text if there is no value: "", "NULL", "n/a", "-".
bool may_be_null(std::string_view text);

}  // namespace rqlite::csv
