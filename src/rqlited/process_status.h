#pragma once

#include <string>
#include <vector>

#include "api/monitoring/writers.h"
#include "common/base/clock.h"
#include "common/json/json_tree.h"

namespace rqlite::rqlited {

// The process's part of `/status` (build, node, os and runtime), of `/metrics` and of
// `/debug/vars`.
class ProcessStatus {
 public:
  explicit ProcessStatus(const Clock& clock);

  void add_to(json::JsonTree& tree) const;
  void add_to(monitoring::MetricsText& text) const;
  void add_to(monitoring::DebugVars& vars) const;

 private:
  const Clock& clock_;
  TimePoint started_;
  WallTime started_at_;
  std::vector<std::string> arguments_;
};

// The processor architecture as rqlite spells it: amd64, arm64.
const char* architecture();

// Whether the C library is a part of this program. It cannot load shared libraries then.
bool is_static_program();

// The member `network` of `/status`: this machine's interfaces and their addresses, or an error.
json::JsonTree network_status();

// Of all threads, including those that have ended.
Nanos cpu_time();

}  // namespace rqlite::rqlited
