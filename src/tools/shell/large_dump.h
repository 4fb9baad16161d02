#pragma once

#include <functional>
#include <memory>
#include <string>

#include "common/base/file_system.h"
#include "common/base/result.h"

namespace rqlite::shell {

// A node holds SQL text in memory, but not a database file. So this runs the dump at `path` in a
// new database in TMPDIR or /var/tmp, and returns that file, which is gone when it is closed. The
// PRAGMAs in `setup` run first.
//
// kInvalid: the text is no dump in UTF-8, or one of its statements has failed. Blocks until
// `is_interrupted`.
Result<std::unique_ptr<File>> database_from_dump(const std::string& path, const std::string& setup,
                                                 const std::function<bool()>& is_interrupted);

}  // namespace rqlite::shell
