// rqlited as its next release will be, for tests of upgrades: it supports one cluster level more.
// With NEXT_SQLITE it supports only that level, as a release with another SQLite does. The linker
// takes this in place of src/storage/command/level.cc.
#include "storage/command/level.h"

namespace rqlite::command {

const std::uint32_t kLevelMax = kNinthLevel + 1;
const char* const kSqliteOfLevels = "3.55.0 (2026-12-07, c63252be05)";
#ifdef NEXT_SQLITE
const std::uint32_t kLevelMin = kLevelMax;
const char* const kEarlierRelease = "0.9.0";
#else
const std::uint32_t kLevelMin = kFirstLevel;
const char* const kEarlierRelease = "";
#endif

}  // namespace rqlite::command
