#include "raft/update_schedule.h"

#include <utility>

namespace rqlite::raft {

Standby UpdateSchedule::propose(TimePoint now) {
  // In a slower cluster, whichever follower is first would gain more than a standby saves.
  const bool is_quick = now < std::exchange(quick_until_, now + options_.delay);
  if (is_quick && now < standby_until_) return Standby::kAllowed;
  standby_until_ = now + options_.standby_max;
  return Standby::kNone;
}

void UpdateSchedule::round_ended(TimePoint now, bool had_proposals, bool owes_update) {
  // Entries only put the update off, because setting its timer anew would wake the Raft thread.
  const bool is_set = due_ != TimePoint::max();
  if (is_set ? had_proposals : owes_update) due_ = now + options_.delay;
}

}  // namespace rqlite::raft
