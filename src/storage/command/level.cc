#include "storage/command/level.h"

namespace rqlite::command {

const std::uint32_t kLevelMax = kFourthLevel;

}  // namespace rqlite::command
