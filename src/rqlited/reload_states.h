#pragma once

#include <map>
#include <string>
#include <string_view>

#include "api/monitoring/writers.h"
#include "common/base/bytes.h"
#include "common/base/mutex.h"
#include "common/base/status.h"

namespace rqlite::rqlited {

// Shows in /status and /metrics which version of each reloaded file is in force, and whether a
// newer one was refused. A file is known by its flag. Thread-safe.
class ReloadStates {
 public:
  void note_in_force(std::string_view flag, BytesView text) EXCLUDES(mutex_);
  // `status`: why the file on the disk is not in force; ok if it is.
  void note_outcome(std::string_view flag, const Status& status) EXCLUDES(mutex_);

  void add_to(json::JsonTree& tree) const EXCLUDES(mutex_);
  void add_to(monitoring::MetricsText& text) const EXCLUDES(mutex_);

 private:
  struct State {
    std::string sha256;
    std::string error;
  };

  mutable Mutex mutex_;
  std::map<std::string, State> states_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::rqlited
