#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace rqlite::rqlited {

// A release that applies log entries differently, such as one with another version of SQLite,
// cannot take part until all members run it: their databases would diverge. So it ships with this
// release's program, and runs that while the cluster's level is below its own. This program takes
// part as before, and tells the other members which level the node supports. When the cluster is
// raised to that level, each member has applied the same entries, and replaces this program with
// the later release.
struct LaterRelease {
  std::uint32_t level = 0;  // the highest that it supports
  std::string program;      // its path
};

// Parses RQLITE_LATER_RELEASE, "<level>:<program>". Nullopt: no later release started this program.
std::optional<LaterRelease> later_release();

// Replaces this process with the later release, with the same arguments. Returns only on failure,
// with the reason.
std::string start(const LaterRelease& later);

}  // namespace rqlite::rqlited
