#include "common/curl/stall_watch.h"

#include <utility>

namespace rqlite::curl {

void StallWatch::note(const Seen& seen, TimePoint now) {
  if (std::exchange(last_, seen) != seen) moved_at_ = now;
}

TimePoint StallWatch::deadline() const {
  if (timeout_ == Nanos::zero()) return TimePoint::max();
  const bool has_left = last_.has_taken_body && last_.unacknowledged_bytes == 0;
  return later(later(moved_at_, timeout_), has_left ? relay_time_ : Nanos::zero());
}

}  // namespace rqlite::curl
