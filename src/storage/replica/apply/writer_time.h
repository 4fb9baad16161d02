#pragma once

#include <cstdint>

#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "storage/replica/write.h"

namespace rqlite::replica {

// Tells a write queue whether its batches wait for other writes, or for each other.
//
// It keeps the time by which other writes have lately outweighed the batches of all queues. Idle
// time changes nothing. So the pauses of a snapshot count for the writes that have filled the WAL:
// after a VACUUM for that, and under heavy queued load for the queues.
//
// Has no clock: the caller passes the time. Thread-safe.
class WriterTime {
 public:
  enum class Work : std::uint8_t {
    kNone,
    kBatch,
    kOpenBatch,  // the run of an open entry with a queue's request
    kOther,
  };

  // The writer does `work` from now on.
  void turn_to(Work work, TimePoint now) EXCLUDES(mutex_);
  // Without WriterLoad::in_flight_bytes_max.
  [[nodiscard]] WriterLoad load(TimePoint now) EXCLUDES(mutex_);

  // All the time that it has spent on batches that have ended.
  [[nodiscard]] Nanos of_batches() EXCLUDES(mutex_);

 private:
  [[nodiscard]] Nanos lead_of_others(TimePoint now) const REQUIRES(mutex_);

  Mutex mutex_;
  Work work_ GUARDED_BY(mutex_) = Work::kNone;
  TimePoint since_ GUARDED_BY(mutex_);
  Nanos lead_ GUARDED_BY(mutex_){0};  // at `since_`
  Nanos of_batches_ GUARDED_BY(mutex_){0};
};

}  // namespace rqlite::replica
