#include "history_tool/version.h"

namespace rqlite::history_tool {

const char* const kRelease = RQLITE_RELEASE;
const char* const kCommit = RQLITE_COMMIT;

}  // namespace rqlite::history_tool
