#pragma once

#include <optional>
#include <string>

namespace rqlite::terminal {

// Asks the person at the terminal for a password, without showing what is typed. Nullopt if there
// is no terminal, or no line.
std::optional<std::string> ask_for_password(const std::string& prompt);

}  // namespace rqlite::terminal
