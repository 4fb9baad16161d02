#pragma once

#include <cstddef>
#include <cstdint>

#include "tools/csv/table_file.h"

namespace rqlite::csv {

// The first row below titles and blank lines, which may have the names of the columns.
struct HeaderCandidate {
  enum class Kind : std::uint8_t {
    kNames,    // texts above numbers
    kUnclear,  // the rows below look alike
    kData,     // it begins with a number or date, or has one that is no name
  };
  std::size_t row = 0;  // in Survey::first_rows; their number if all rows are blank
  Kind kind = Kind::kUnclear;
};

// Looks at the first rows from `begin` on.
HeaderCandidate find_header(const Survey& survey, std::size_t begin);

// The fields of a row without the empty ones at its end.
std::vector<std::string> without_empty_end(std::vector<std::string> row);

}  // namespace rqlite::csv
