#pragma once

#include <cstdint>

#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/base/file_system.h"
#include "common/base/pause.h"

namespace rqlite::backup {

// Appends to a file without holding up the log, which may be on the same disk. A sync of the log
// has to wait for whatever is written at that moment. So this writes small pieces, syncs each of
// them, and then leaves the disk alone for as long as that took.
class GentleWriter {
 public:
  // All must outlive *this. `to` is empty.
  GentleWriter(File& to, const Clock& clock, Sleeper& sleeper)
      : to_(to), clock_(clock), sleeper_(sleeper) {}

  // Blocks. kUnavailable: the node stops.
  Status append(BytesView bytes);
  [[nodiscard]] std::uint64_t size() const { return size_; }

 private:
  File& to_;
  const Clock& clock_;
  Sleeper& sleeper_;
  std::uint64_t size_ = 0;
};

// Frees the disk space of a temporary file before it is closed, with the same pauses. When the node
// stops, the rest is freed at once.
void free_gently(File& file, const Clock& clock, Sleeper& sleeper);

}  // namespace rqlite::backup
