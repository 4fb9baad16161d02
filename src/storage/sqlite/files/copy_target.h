#pragma once

#include <string>
#include <string_view>

#include "common/base/status.h"

namespace rqlite::sqlite {

// Whether a client's VACUUM INTO may create the file `path` on this machine. kInvalid, with the
// reason, if it is a symbolic link, or if it is in `data_directory`, by any path. As in SQLite,
// a relative path begins at the working directory. Looks at the disk.
Status check_copy_target(const std::string& path, const std::string& data_directory);

// The same on each member, whose folders and links may differ from those of the node that accepted
// the statement `sql`. Also keeps SQLite from opening a file with content, which may be another
// program's database. `database` is the path of this member's own.
Status check_copy_here(std::string_view sql, const std::string& database);

}  // namespace rqlite::sqlite
