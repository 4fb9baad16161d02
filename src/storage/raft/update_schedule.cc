#include "storage/raft/update_schedule.h"

namespace rqlite::raft {

void UpdateSchedule::round_ended(TimePoint now, bool had_proposals, bool owes_update) {
  // Entries only put the update off, because setting its timer anew would wake the Raft thread.
  const bool is_set = due_ != TimePoint::max();
  if (is_set ? had_proposals : owes_update) due_ = now + delay_;
}

}  // namespace rqlite::raft
