#pragma once

#include <string>

#include "common/base/flags.h"

namespace rqlite::rqlited {

// What `rqlited` says without arguments: how to start a node, and where to read on.
std::string short_help();

// What -h says: all of `flags` in groups. The manual's page of flags and the man page are made of
// it.
std::string full_help(const Flags& flags);

}  // namespace rqlite::rqlited
