#pragma once

#include <string>

namespace rqlite::shell {

// "Version <version>, commit <commit>, built on <time>", as the build has set them.
std::string version_text();

}  // namespace rqlite::shell
