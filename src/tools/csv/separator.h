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

}  // namespace rqlite::csv
