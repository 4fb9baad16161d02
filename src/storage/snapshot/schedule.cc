#include "storage/snapshot/schedule.h"

#include <algorithm>

namespace rqlite::snapshot {

bool Schedule::wants_snapshot(TimePoint now, const Backlog& backlog) const {
  if (backlog.entries == 0 || now < not_before_) return false;
  return backlog.is_requested || wants_for_log(now, backlog) || wants_for_wal(now, backlog) ||
         wants_for_age(now, backlog);
}

bool Schedule::is_for_wal(TimePoint now, const Backlog& backlog) const {
  return !backlog.is_requested && !wants_for_log(now, backlog) && wants_for_wal(now, backlog);
}

bool Schedule::wants_for_log(TimePoint now, const Backlog& backlog) const {
  if (log_bytes_ >= options_.urgent_log_bytes) return true;
  if (options_.replay_max > Nanos(0) && replay_takes_ >= options_.replay_max) return true;
  return now >= next_check_ && now - first_applied_at_ >= options_.entries_count_after &&
         backlog.entries >= options_.entries_max;
}

bool Schedule::wants_for_wal(TimePoint now, const Backlog& backlog) const {
  if (options_.wal_bytes_max == 0) return false;
  const std::uint64_t share = view_bytes_ < backlog.wal_bytes ? wal_share() : 0;
  if (backlog.wal_bytes >= std::max(options_.urgent_wal_bytes, share)) return true;
  if (now < next_check_) return false;
  if (backlog.surplus_bytes >= options_.wal_bytes_max) return true;
  return now - first_applied_at_ >= options_.wal_counts_after &&
         backlog.wal_bytes >= options_.wal_bytes_max;
}

bool Schedule::wants_for_age(TimePoint now, const Backlog& backlog) const {
  const auto has_passed = [now](Nanos limit, TimePoint since) {
    return limit > Nanos(0) && now >= later(since, limit);
  };
  return now >= next_check_ && backlog.wal_bytes > 0 &&
         (has_passed(options_.idle_max, written_at_) ||
          has_passed(options_.age_max, first_applied_at_));
}

bool Schedule::advance(TimePoint now) {
  if (now < due_) return false;
  const bool is_new_interval = now >= next_check_;
  if (is_new_interval) next_check_ = later(now, options_.interval);
  due_ = next_check_;
  return is_new_interval;
}

std::uint64_t Schedule::wal_share() const {
  return options_.replay_max > Nanos(0) && wal_share_ > options_.urgent_wal_bytes ? wal_share_ : 0;
}

}  // namespace rqlite::snapshot
