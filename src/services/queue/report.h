#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>

#include "common/base/clock.h"
#include "common/base/histogram.h"
#include "common/base/status.h"
#include "services/queue/pacing/batcher.h"
#include "services/queue/pacing/pipeline.h"

namespace rqlite::queue {

// Why sending a batch failed: there was no leader; another node led; this node lost the leadership,
// or the outcome is unknown for another reason; anything else.
enum class AttemptFailure : std::uint8_t { kNoLeader, kNotLeader, kLost, kOther };
inline constexpr std::size_t kAttemptFailures = 4;

// Counters of a write queue since its start. They only increase.
struct Counts {
  Counts();
  void count_accepted(const Request& request);
  // `batch` is sent for the first time.
  void count_sent(const Batch& batch, TimePoint now);
  void count_completed(const Pipeline::CompletedBatch& completed);
  void count_failure(Code why);

  std::uint64_t requests = 0;           // accepted
  std::uint64_t executed_requests = 0;  // of those, with or without an error
  std::uint64_t batches = 0;            // applied
  std::array<std::uint64_t, kFlushReasons> flushes{};
  std::uint64_t statements_accepted = 0;
  std::uint64_t statements_sent = 0;     // in sent batches, without retries
  std::uint64_t statements_applied = 0;  // in applied or finally failed batches
  std::array<std::uint64_t, kAttemptFailures> failures{};
  std::uint64_t resends = 0;          // of batches
  std::uint64_t failed_requests = 0;  // applied, with an error
  std::uint64_t replayed_requests = 0;
  std::uint64_t refused_full = 0;  // no space before the deadline
  std::uint64_t refused_large = 0;
  std::uint64_t refused_stopping = 0;
  Histogram batch_requests;  // requests in a batch
  Histogram queue_seconds;   // of a request, until it was sent
  Histogram commit_seconds;  // of a batch, until it was applied
};

// The status of a write queue.
struct Report : Counts {
  std::size_t depth = 0;                  // requests that wait
  std::size_t bytes = 0;                  // of those in memory
  std::size_t in_flight = 0;              // requests that were sent
  std::uint64_t accepted = 0;             // highest number; 0 if none
  std::uint64_t persisted = 0;            // likewise
  std::uint64_t applied = 0;              // likewise
  std::chrono::nanoseconds oldest_age{};  // of all unfinished requests
  std::size_t waiting_for_room = 0;
  std::uint64_t backlog = 0;  // the part of `depth` that is only in the spool
  std::uint64_t spool_bytes = 0;
  std::uint64_t spool_bytes_max = 0;
  std::uint64_t dead_letters = 0;
  std::uint64_t dead_letter_bytes = 0;
  bool are_dead_letters_full = false;
  // These only increase.
  std::uint64_t spool_syncs = 0;
  std::uint64_t unspooled_requests = 0;
  std::uint64_t lost_requests = 0;
};

}  // namespace rqlite::queue
