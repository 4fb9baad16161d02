#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "common/base/status.h"

namespace rqlite {

// JSON has no comments, so operators use keys for them: "comment", "description" and the like, and
// any key that begins with _, # or //.
bool is_comment_key(std::string_view key);

// The name in `known` that is most like `name`, ignoring case. Precondition: there is one.
const std::string& closest_name(std::string_view name, const std::vector<std::string>& known);

// The mistake of `key` in a file of settings where only the keys in `known` have a meaning. It must
// not be ignored, because it may be a misspelt protection.
Status unknown_key(std::string_view key, const std::vector<std::string>& known);

// The mistake of a key that an object has twice. Only one of its values could take effect.
Status repeated_key(std::string_view key);

}  // namespace rqlite
