#include "storage/replica/apply/writer_time.h"

#include <algorithm>

namespace rqlite::replica {
namespace {

// The commit of an apply round counts for its last entry, and may take a good part of this.
constexpr std::chrono::milliseconds kBusyFromLead{250};
// After so much work of the queues, the longest write is forgotten.
constexpr std::chrono::seconds kLeadMax{2};

}  // namespace

Nanos WriterTime::lead_of_others(TimePoint now) const {
  if (work_ == Work::kNone) return lead_;
  const Nanos lead = work_ == Work::kOther ? lead_ + (now - since_) : lead_ - (now - since_);
  return std::clamp<Nanos>(lead, Nanos(0), kLeadMax);
}

void WriterTime::turn_to(Work work, TimePoint now) {
  MutexLock lock(mutex_);
  lead_ = lead_of_others(now);
  if (work_ == Work::kBatch) of_batches_ += now - since_;
  work_ = work;
  since_ = now;
}

Nanos WriterTime::of_batches() {
  MutexLock lock(mutex_);
  return of_batches_;
}

bool WriterTime::is_busy_with_other_writes(TimePoint now) {
  MutexLock lock(mutex_);
  return work_ != Work::kBatch && lead_of_others(now) >= kBusyFromLead;
}

}  // namespace rqlite::replica
