#pragma once

#include <string>

#include "common/base/file_system.h"

namespace rqlite::snapshot {

// Names the other processes that are reading the database whose shared-memory file is at `shm`:
// "sqlite3 (process 4711)". Empty if there are none, or if the system does not show them, as in a
// container.
//
// Reads /proc/locks, because closing a descriptor of `shm` would release this process's own locks.
std::string outside_readers(FileSystem& files, const std::string& shm);

}  // namespace rqlite::snapshot
