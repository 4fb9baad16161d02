#pragma once

namespace rqlite {

// How many processors this process can keep busy, at least 1: those of the machine, or the quota of
// its container or systemd unit, rounded up. Reads files at each call.
unsigned processor_limit();

}  // namespace rqlite
