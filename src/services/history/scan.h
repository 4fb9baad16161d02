#pragma once

#include <cstdint>

#include "common/base/file_system.h"
#include "common/base/result.h"
#include "services/history/base.h"
#include "services/history/entry.h"
#include "services/history/interval.h"

namespace rqlite::history {

// Which entries of an interval to visit. Blocks without any of them are not read.
struct Scan {
  std::uint64_t after = 0;
  std::uint64_t through = UINT64_MAX;
  std::int64_t since_unix_milliseconds = INT64_MIN;
  bool newest_first = false;
};

// Returns whether `visit` wants more.
Result<bool> scan(FileSystem& files, const Interval& interval, Scan wanted,
                  const EntryVisitor& visit);

// The digest of the state after the entry at `index`, which the interval covers.
Result<Digest> digest_in(FileSystem& files, const Interval& interval, std::uint64_t index);

}  // namespace rqlite::history
