#include "storage/command/level.h"

namespace rqlite::command {

const std::uint32_t kLevelMax = kNinthLevel;
const std::uint32_t kLevelMin = kFirstLevel;
const char* const kSqliteOfLevels = "3.55.0 (2026-12-07, c63252be05)";
const char* const kEarlierRelease = "";

}  // namespace rqlite::command
