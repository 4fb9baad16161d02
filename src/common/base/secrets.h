#pragma once

#include <string>
#include <string_view>

namespace rqlite {

// `text` with xxxxx in place of its secrets, for logs and all other outputs. Secrets are the
// password in a URL, or its user name if that is all there is; a part of a URL's path that looks
// like a key; the values of all URL parameters; and those of JSON members whose names end with
// `password`, `token`, `secret`, `key` and the like. Finds them also in JSON within JSON strings.
std::string without_secrets(std::string_view text);

// `text` with xxxxx in place of all that follows the host of a URL. For settings, which may name a
// webhook: its path is often its only secret, and need not look like one.
std::string without_url_paths(std::string_view text);

}  // namespace rqlite
