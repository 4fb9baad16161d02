#include "command/level.h"

namespace rqlite::command {

const std::uint32_t kLevelMax = kThirdLevel;

}  // namespace rqlite::command
