#pragma once

#include <cstdint>
#include <functional>

#include "common/base/clock.h"
#include "common/base/status.h"
#include "services/queue/letters/dead_letters.h"
#include "services/queue/write_queue.h"

namespace rqlite::queue {

struct ResendOptions {
  DeadLetters::Range range;
  LetterFilter filter = {};
  bool forces = false;  // also letters that may have been stored, or depend on stored statements
  Nanos timeout{0};     // for each group of letters
  std::uint32_t level = UINT32_MAX;  // of the cluster; letters that need a higher one are skipped
  // A limited user as it is now; without limits, the letter keeps its own. May be null.
  std::function<command::User(BytesView name)> present_user = nullptr;
};

struct Resent {
  std::uint64_t stored = 0;
  std::uint64_t failed = 0;   // again, so the letter stays
  std::uint64_t skipped = 0;  // those, and letters that are larger than the queue
  Status status;              // why the other letters remain
};

// Queues dead letters again, in order and with their first time of acceptance, and waits for them.
// The queue removes each once it is stored, also after a timeout or a crash. Until then it may be
// resent again: its idempotency key prevents a duplicate.
Resent resend(WriteQueue& queue, const ResendOptions& options, const Clock& clock);

}  // namespace rqlite::queue
