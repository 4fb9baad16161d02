#pragma once

#include <cstdint>
#include <optional>

namespace rqlite::simulation {

// SQLite gets no memory on this thread after `allocations` more; nullopt: it gets all it wants.
// Returns what was left of the limit before.
std::optional<std::uint64_t> limit_sqlite_memory(std::optional<std::uint64_t> allocations);

}  // namespace rqlite::simulation
