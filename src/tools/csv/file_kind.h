#pragma once

#include <string>

#include "common/base/bytes.h"

namespace rqlite::csv {

// Why a file that begins like this has no separated values, and what to do with it: "this is an
// Excel workbook; save it as CSV". Empty if it may have some.
std::string other_kind(BytesView start);

}  // namespace rqlite::csv
