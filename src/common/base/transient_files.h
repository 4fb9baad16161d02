#pragma once

#include <cstdint>

namespace rqlite {

// The files without a name that reads fill while they run, as for sorting. Their space comes back
// by itself, so spare space (spare_space.h) never gives way to them.
//
// Threads: any.
enum class FileGrowth : std::uint8_t {
  kLasting,  // the file has a name
  kTransient,
  kRefused,  // the next write of the process would have to release spare space
};

// Call before a write to the descriptor `file` that ends at the offset `end`.
FileGrowth note_file_growth(int file, std::uint64_t end);
// As ::close(). The file counts until its space is free.
int close_grown_file(int file);
// The size of all transient files, rounded up.
std::uint64_t transient_bytes();

}  // namespace rqlite
