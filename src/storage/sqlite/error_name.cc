#include "storage/sqlite/error_name.h"

#include <sqlite3.h>

namespace rqlite::sqlite {

std::string_view error_name(std::uint32_t code) { return sqlite3_errstr(static_cast<int>(code)); }

}  // namespace rqlite::sqlite
