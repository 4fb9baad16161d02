#pragma once

#include <string>

#include "common/base/status.h"

namespace rqlite::terminal {

// Starts the program that $BROWSER names, or else xdg-open, and does not wait for it.
Status open_in_browser(std::string url);

}  // namespace rqlite::terminal
