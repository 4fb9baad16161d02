#pragma once

#include <functional>
#include <memory>
#include <string>

#include "common/base/file_system.h"
#include "common/base/result.h"

namespace rqlite::csv {

// Opens a file that is to be read several times. The content of a pipe, and what gzip has
// compressed, is copied to a temporary file without a name in $TMPDIR; `goes_on` is asked now and
// then, and its error ends the call.
Result<std::unique_ptr<File>> open_input(const std::string& path,
                                         const std::function<Status()>& goes_on);

}  // namespace rqlite::csv
