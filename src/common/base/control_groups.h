#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace rqlite {

// The folders of this process's control group and of its parents, whose limits all hold: those of
// version 2, and those of version 1 for `controller`, such as "memory". Some may not exist.
std::vector<std::string> control_groups(std::string_view controller);

}  // namespace rqlite
