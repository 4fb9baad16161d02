#pragma once

#include <string>
#include <string_view>

#include "common/base/status.h"

namespace rqlite::sqlite {

// Creates the empty file that the statement `sql`, a VACUUM INTO, will fill on this member: SQLite
// would let other users read it. `database` is the path of this member's database.
//
// This member's folders and links may differ from those of the node that accepted the statement. So
// returns kInvalid, with the reason, if the file is a symbolic link, or is in the data directory by
// any path. The same holds if it has content, because it may be another program's database.
Status prepare_copy(std::string_view sql, const std::string& database);

}  // namespace rqlite::sqlite
