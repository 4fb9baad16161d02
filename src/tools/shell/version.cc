#include "tools/shell/version.h"

namespace rqlite::shell {

std::string version_text() {
  return "Version " RQLITE_VERSION ", commit " RQLITE_COMMIT ", built on " RQLITE_BUILD_TIME;
}

}  // namespace rqlite::shell
