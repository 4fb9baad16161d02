#pragma once

#include <string>
#include <vector>

namespace rqlite::shell {

// Runs the shell with `arguments`, those of main() without the program's name. Returns the exit
// status.
int run_shell(const std::vector<std::string>& arguments);

}  // namespace rqlite::shell
