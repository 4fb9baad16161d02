#pragma once

#include "common/base/flags.h"
#include "rqlited/flags/options.h"

namespace rqlite::rqlited {

// Declares all flags of rqlited with their descriptions. Their values go to `options`, which must
// outlive `flags`.
void declare_flags(Flags& flags, Options& options);

}  // namespace rqlite::rqlited
