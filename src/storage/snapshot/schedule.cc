#include "storage/snapshot/schedule.h"

#include <algorithm>

namespace rqlite::snapshot {

bool Schedule::wants_snapshot(TimePoint now, const Backlog& backlog) const {
  if (backlog.entries == 0 || now < not_before_) return false;
  if (backlog.is_requested || log_bytes_ >= options_.urgent_log_bytes) return true;
  const bool wal_counts = options_.wal_bytes_max > 0;
  if (wal_counts && backlog.wal_bytes >= urgent_wal_bytes()) return true;
  if (now < next_check_) return false;
  return backlog.entries >= options_.entries_max ||
         (wal_counts && grown_wal_bytes() == 0 && backlog.wal_bytes >= options_.wal_bytes_max);
}

bool Schedule::is_for_wal(const Backlog& backlog) const {
  return !backlog.is_requested && log_bytes_ < options_.urgent_log_bytes &&
         backlog.entries < options_.entries_max;
}

bool Schedule::advance(TimePoint now) {
  if (now < due_) return false;
  const bool is_new_interval = now >= next_check_;
  if (is_new_interval) next_check_ = later(now, options_.interval);
  due_ = next_check_;
  return is_new_interval;
}

std::uint64_t Schedule::grown_wal_bytes() const {
  const bool has_grown =
      options_.grown_replay_max > Nanos(0) && grown_wal_bytes_ > options_.urgent_wal_bytes;
  return has_grown ? grown_wal_bytes_ : 0;
}

std::uint64_t Schedule::urgent_wal_bytes() const {
  if (replay_takes_ >= options_.grown_replay_max) return options_.urgent_wal_bytes;
  return std::max(options_.urgent_wal_bytes, grown_wal_bytes_);
}

}  // namespace rqlite::snapshot
