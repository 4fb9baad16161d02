#include "rqlited/reload_states.h"

#include <cstdint>

#include "services/backup/sha256.h"

namespace rqlite::rqlited {

void ReloadStates::note_in_force(std::string_view flag, BytesView text) {
  backup::Sha256 digest;
  digest.add(text);
  const MutexLock lock(mutex_);
  states_[std::string(flag)].sha256 = digest.finish();
}

void ReloadStates::note_outcome(std::string_view flag, const Status& status) {
  const MutexLock lock(mutex_);
  states_[std::string(flag)].error = status.text();
}

void ReloadStates::add_to(json::JsonTree& tree) const {
  const MutexLock lock(mutex_);
  for (const auto& [flag, state] : states_) {
    json::JsonTree& file = tree["reloaded_files"][flag];
    file["sha256"] = state.sha256;
    file["error"] = state.error;
  }
}

void ReloadStates::add_to(monitoring::MetricsText& text) const {
  const MutexLock lock(mutex_);
  if (states_.empty()) return;
  text.gauge(
      "rqlite_file_reload_failed",
      "1 while the file of this flag is invalid, so that an earlier version stays in force.");
  for (const auto& [flag, state] : states_) {
    text.sample(std::uint64_t{!state.error.empty()}, "flag=\"" + flag + '"');
  }
}

}  // namespace rqlite::rqlited
