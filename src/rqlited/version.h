#pragma once

#include <string>

namespace rqlite::rqlited {

// From cmake/version.cmake.
extern const char* const kVersion;  // that of rqlite, which clients check
extern const char* const kRelease;  // our own
extern const char* const kCommit;

// "rqlited <version> <os> <architecture> <runtime> sqlite<version> (commit …, compiler …)", as
// in rqlite, and a second line: "rqlite++ <release>".
std::string version_text();
std::string compiler();

}  // namespace rqlite::rqlited
