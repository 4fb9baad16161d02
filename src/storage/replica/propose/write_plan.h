#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/base/status.h"
#include "storage/command/command.h"
#include "storage/replica/propose/disk_watch.h"
#include "storage/replica/propose/resources.h"

namespace rqlite::replica {

// What the leader knows about the requests of an entry before they run.
struct WriteFacts {
  std::size_t bytes = 0;  // 0: a barrier
  bool has_one_request = true;
  bool is_queued = false;
  std::size_t bytes_ahead = 0;  // of a batch: of those of all queues that are in flight before it
  bool holds_gate = false;      // no other write may come before it
  bool only_deletes = false;    // found out only if it may need the reserve
  bool must_be_short = false;   // see WriteOptions
  bool is_screened = false;     // it has passed the step kScreen
  Nanos timeout{0};             // the client's; zero or less: none
  // These three concern its first request.
  Nanos user_limit{0};    // on the time of its user's writes; zero or less: none
  int deferrals = 0;      // see DeferredWrite
  bool was_long = false;  // the last time that the same SQL ran
};

// How a write enters the log. docs/internals/long-writes.md follows one through all its entries.
struct WritePlan {
  enum class Step : std::uint8_t {
    kPropose,      // as an entry that the members may defer
    kOpen,         // as an open entry
    kSplit,        // plan its first requests, and the others when those have run
    kScreen,       // too large to be refused in the log: run it on the leader, and plan it again
    kRefuse,       // with `why`
    kRefuseInLog,  // as a request that only fails with `why`, so that its queue goes on
  };
  Step step = Step::kPropose;
  command::Header header = {};  // with the budget
  // For kOpen and kScreen, if the leader must measure whether the write fits.
  std::optional<DiskWatch::Terms> disk = std::nullopt;
  Nanos time_limit{0};                // for kOpen; zero or less: none
  std::uint64_t long_from_steps = 0;  // for kOpen: with more, a first attempt would be in vain
  std::uint64_t part_bytes_max = 0;   // for kSplit; the first part has at least one request
  Status why = {};
};

// Decides how a write runs. `header` has the cluster's level, and the entry's time and seed. Pure.
WritePlan plan_write(const command::Header& header, const Resources& resources,
                     const WriteFacts& write);

inline Status too_late_to_begin() { return {Code::kDeadline, "context deadline exceeded"}; }

// The lower of two limits, of which zero or less means none.
Nanos lower_limit(Nanos one, Nanos other);

// Whether each statement of the encoded request is one that sql::only_deletes() accepts.
bool only_deletes(BytesView request);

}  // namespace rqlite::replica
