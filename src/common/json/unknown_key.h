#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace rqlite {

// What to tell an operator about `key` in a configuration file, where only the keys in `known` have
// a meaning. Such a key is no error, because the same file may also serve another release.
std::string describe_unknown_key(std::string_view key, const std::vector<std::string>& known);

}  // namespace rqlite
