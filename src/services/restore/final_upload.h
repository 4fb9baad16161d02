#pragma once

#include "common/base/clock.h"
#include "common/base/status.h"

namespace rqlite::restore {

// What a node that stops must still store: the end of the archive, or else a last backup.
class FinalUpload {
 public:
  virtual ~FinalUpload() = default;
  [[nodiscard]] virtual bool has_archive() = 0;
  [[nodiscard]] virtual Nanos stop_timeout() = 0;
  // Whether the archived writes have a backup to begin with. Precondition: has_archive().
  [[nodiscard]] virtual bool has_backup() = 0;
  // Whether this node has applied all that may have been acknowledged before the stop.
  [[nodiscard]] virtual bool has_acknowledged_writes() = 0;
  // Uploads the applied writes and the backup that they need, or else a backup that has them.
  // kNoLeader: a leader must take that backup.
  virtual Status complete(TimePoint deadline) = 0;
};

}  // namespace rqlite::restore
