#pragma once

#include <cstdint>

namespace rqlite {

// The bytes of memory that this process may use: the least of the machine's memory, the container's
// limit, RLIMIT_DATA and RLIMIT_AS. Reads a file at each call, so callers keep the result.
std::uint64_t memory_limit();

// Whether that limit is one of the two rlimits. They also count memory that is allocated and never
// touched, such as the spare capacity of a buffer.
bool memory_limit_counts_untouched();

// RLIMIT_AS, which alone counts the stacks of threads in full; UINT64_MAX if it is not set.
std::uint64_t address_space_limit();

// The bytes that the two rlimits still let this process allocate; UINT64_MAX if neither is set.
// Memory that one thread has freed may stay reserved for it, and is not among them.
std::uint64_t allocatable_bytes();

// Work that can be refused leaves this much to the allocations that must not fail.
inline constexpr std::uint64_t kMemoryReserveBytes = 64 << 20;

// allocatable_bytes() without that reserve; 0 if no more than the reserve is left.
std::uint64_t spare_memory_bytes();

}  // namespace rqlite
