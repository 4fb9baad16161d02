#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace rqlite::csv {

// In which order people write a date's day, month and year.
enum class DateOrder : std::uint8_t { kDayFirst, kMonthFirst, kYearFirst };

// Whether the server and SQLite's functions know this text as a date: "2024-01-05", perhaps with a
// time, or seconds since 1970. Smaller numbers are dates of a spreadsheet or such as 20240105.
bool is_date(std::string_view text);

// Reads a date with points, slashes or hyphens, perhaps with a time behind it: "5.1.2024". Writes
// it to `date` as SQLite knows it: "2024-01-05". False if the text is no such date. The years 69 to
// 99 are in the last century.
bool read_date(std::string_view text, DateOrder order, std::string& date);

}  // namespace rqlite::csv
