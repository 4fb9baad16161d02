#include "rqlited/version.h"

#include <fmt/format.h>

#include "rqlited/process_status.h"
#include "storage/sqlite/maintenance.h"

namespace rqlite::rqlited {

const char* const kVersion = RQLITE_VERSION;
const char* const kRelease = RQLITE_RELEASE;
const char* const kCommit = RQLITE_COMMIT;

std::string compiler() {
#if defined(__clang__)
  return fmt::format("clang-{}.{}", __clang_major__, __clang_minor__);
#else
  return fmt::format("gcc-{}.{}", __GNUC__, __GNUC_MINOR__);
#endif
}

std::string version_text() {
  return fmt::format("rqlited {} linux {} c++23 sqlite{} (commit {}, compiler {})\nrqlite++ {}",
                     kVersion, architecture(), sqlite::library_version(), kCommit, compiler(),
                     kRelease);
}

}  // namespace rqlite::rqlited
