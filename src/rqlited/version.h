#pragma once

#include <string>

namespace rqlite::rqlited {

// From cmake/version.cmake.
extern const char* const kVersion;  // that of rqlite, which clients check
extern const char* const kRelease;  // our own
extern const char* const kCommit;

// "rqlited <version> <os> <architecture> <runtime> sqlite<version> (commit …, compiler …)".
std::string version_line();
std::string sqlite_version();
std::string compiler();

}  // namespace rqlite::rqlited
