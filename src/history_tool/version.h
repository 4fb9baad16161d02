#pragma once

namespace rqlite::history_tool {

// From cmake/version.cmake.
extern const char* const kRelease;
extern const char* const kCommit;

}  // namespace rqlite::history_tool
