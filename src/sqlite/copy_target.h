#pragma once

#include <string>

#include "base/status.h"

namespace rqlite::sqlite {

// Whether a client's VACUUM INTO may create the file `path` on this machine. kInvalid, with the
// reason, if it is a symbolic link, or if it is in `data_directory`, by whatever way. As in SQLite,
// a relative path begins at the working directory. Looks at the disk.
Status check_copy_target(const std::string& path, const std::string& data_directory);

}  // namespace rqlite::sqlite
