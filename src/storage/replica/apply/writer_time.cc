#include "storage/replica/apply/writer_time.h"

#include <algorithm>

namespace rqlite::replica {
namespace {

// The commit of an apply round counts for its last entry, and may take a good part of this.
constexpr std::chrono::milliseconds kBusyFromLead{250};
// After so much work of the queues, the longest write is forgotten.
constexpr std::chrono::seconds kLeadMax{2};
// Senders wait for a shorter statement. If many like it came, the queue would admit them all at the
// rate of the quick ones before.
constexpr std::chrono::seconds kLongBatchFrom{1};

bool is_batch(WriterTime::Work work) {
  return work == WriterTime::Work::kBatch || work == WriterTime::Work::kOpenBatch;
}

}  // namespace

Nanos WriterTime::lead_of_others(TimePoint now) const {
  if (work_ == Work::kNone) return lead_;
  const Nanos lead = work_ == Work::kOther ? lead_ + (now - since_) : lead_ - (now - since_);
  return std::clamp<Nanos>(lead, Nanos(0), kLeadMax);
}

void WriterTime::turn_to(Work work, TimePoint now) {
  MutexLock lock(mutex_);
  lead_ = lead_of_others(now);
  if (is_batch(work_)) of_batches_ += now - since_;
  work_ = work;
  since_ = now;
}

Nanos WriterTime::of_batches() {
  MutexLock lock(mutex_);
  return of_batches_;
}

WriterLoad WriterTime::load(TimePoint now) {
  MutexLock lock(mutex_);
  return {.is_busy_with_other_writes = !is_batch(work_) && lead_of_others(now) >= kBusyFromLead,
          .runs_long_batch = work_ == Work::kOpenBatch && now - since_ >= kLongBatchFrom};
}

}  // namespace rqlite::replica
