// rqlited as its next release will be, for tests of upgrades: it supports one cluster level more.
// The linker takes this in place of src/storage/command/level.cc.
#include "storage/command/level.h"

namespace rqlite::command {

const std::uint32_t kLevelMax = kSixthLevel + 1;

}  // namespace rqlite::command
