#include "api/monitoring/counter_kinds.h"

namespace rqlite::monitoring {
namespace {

bool is_duration(std::string_view key) { return key.find("duration") != std::string_view::npos; }

}  // namespace

bool is_gauge(std::string_view part, std::string_view key) {
  if (part == "raft" || part == "queue.state") return true;
  if (is_duration(key) || key.ends_with("_size") || key.ends_with("_ratio") ||
      key.starts_with("last_")) {
    return true;
  }
  // These describe the last run, too, but their names do not tell.
  if (part == "db.wal") return key == "compact_frames_input" || key == "compact_frames_output";
  return part == "snapshot" && (key == "reap_snapshots" || key == "reap_wals");
}

std::string_view unit_of(std::string_view part, std::string_view key) {
  if (is_duration(key)) return key.ends_with("_us") ? "us" : "ms";
  if (key.ends_with("_ratio")) return "1";
  // Other sizes are numbers of elements.
  const bool is_file_size =
      part == "store.files" || (part == "snapshot" && key == "persist_size") ||
      (part == "db" && (key == "precompact_wal_size" || key == "compacted_wal_size"));
  return is_file_size || key.ends_with("_bytes") || key == "num_bytes_tx" ? "By" : "";
}

}  // namespace rqlite::monitoring
