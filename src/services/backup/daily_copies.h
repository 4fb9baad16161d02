#pragma once

#include <chrono>
#include <optional>
#include <string>

#include "common/base/clock.h"
#include "common/base/file_system.h"
#include "common/base/result.h"
#include "services/backup/storage.h"

namespace rqlite::backup {

// Without time stamps, each backup replaces the previous one, also right after a mistake. So once a
// day, a backup is also stored under one of two more names, in turns. A copy from before a mistake
// then stays for at least a day after the first backup that has the mistake.
//
// The names are fixed, so the copies need no right to list or to delete, and those of earlier
// clusters do not pile up. Whoever may replace the backup may replace them. Not thread-safe.
class DailyCopies {
 public:
  static constexpr Nanos kApart = std::chrono::hours(24);

  // `storage` and `clock` must outlive *this. `name` is that of the backup.
  DailyCopies(Storage& storage, std::string name, const Clock& clock);

  // Whether the next backup should be passed to store(). Blocks.
  bool is_due();
  // Stores `content` in place of the older copy, if that is still due. Blocks. Logs a failure.
  void store(File& content, const Version& version);

 private:
  struct Slot {
    std::string name;
    std::optional<Stored> stored;
  };
  // Returns the older or a missing copy; nullopt if the newer one is less than a day old.
  Result<std::optional<Slot>> due_slot();
  Status store_if_due(File& content, const Version& version);

  Storage& storage_;
  const std::string name_;
  const Clock& clock_;
  // No copy is due before this time, so the storage need not be asked.
  TimePoint not_before_{};
};

}  // namespace rqlite::backup
