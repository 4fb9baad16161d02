#pragma once

#include "common/base/clock.h"
#include "rqlited/flags/options.h"

namespace rqlite::rqlited {

// Runs -check: prints every mistake in `line` and in the files that its flags name, and returns the
// exit code. It reads each file with the function that a start calls. It opens neither the data
// directory nor a socket, so the node itself may be running.
int run_check_command(const CommandLine& line, const Clock& clock);

}  // namespace rqlite::rqlited
