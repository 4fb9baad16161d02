#pragma once

#include <optional>

#include "common/base/bytes.h"

namespace rqlite::csv {

// The separator that the first line names, as Excel writes and reads it: "sep=;".
std::optional<char> declared_separator(BytesView text);

// The separator of a text, given its beginning: comma, semicolon, tab or `|`. It is the one that
// splits most lines into the same number of fields. A comma if none does. RowReader::kNoSeparator
// if the text has one column whose values have commas, such as "1,5".
char detect_separator(BytesView text);

// The real separator of a text that only seems to have commas for it. A spreadsheet that has split
// "1,5;2" at its decimal comma pads the other lines with commas, until all have equally many.
std::optional<char> separator_behind_padding(BytesView text);

}  // namespace rqlite::csv
