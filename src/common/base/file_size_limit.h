#pragma once

#include <cstdint>
#include <string>

namespace rqlite {

// About how large a file in `directory` can become, regardless of free space: RLIMIT_FSIZE and some
// file systems set a limit. UINT64_MAX if there is none below `enough`, or if it cannot be found.
//
// Writes single bytes into a sparse file, which it removes.
std::uint64_t file_size_limit(const std::string& directory, std::uint64_t enough);

}  // namespace rqlite
