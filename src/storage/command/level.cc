#include "storage/command/level.h"

namespace rqlite::command {

const std::uint32_t kLevelMax = kSixthLevel;

}  // namespace rqlite::command
