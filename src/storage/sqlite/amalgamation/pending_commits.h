// The headers of the WAL's index that a connection keeps to itself. C and C++ share this header.
#pragma once

#include <stdint.h>

enum { kRqliteWalHeaderWords = 12 };

struct RqlitePending {
  // After the last commit. Twice, as in shared memory: SQLite's "WAL-mode File Format", 2.1.
  uint32_t newest[2 * kRqliteWalHeaderWords];
  uint32_t undo_point[kRqliteWalHeaderWords];
};
