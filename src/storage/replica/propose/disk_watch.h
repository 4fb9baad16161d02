#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <utility>

#include "common/base/clock.h"
#include "common/base/status.h"
#include "storage/execution/run_ahead.h"
#include "storage/replica/propose/resources.h"

namespace rqlite::replica {

inline constexpr const char* kDoesNotFit =
    "disk is full: the request needs more space than is free";

// kDiskFull with that text, and on a full disk with the remedy.
Status does_not_fit(bool is_disk_full);

// Measures whether a request fits on this node's disk, while it runs and can still be undone.
//
// Threads: that which runs the request.
class DiskWatch {
 public:
  struct Terms {
    std::uint64_t reserved_bytes = 0;  // which the request must leave free
    bool is_disk_full = false;
    bool may_add_rows = true;  // more bytes of them than it removes
    // It must also fit into these. See Resources::limit_to_majority().
    std::uint64_t follower_free_bytes = UINT64_MAX;
  };

  // `measure` returns the resources as they are at that moment; `clock` must outlive *this.
  DiskWatch(std::function<Resources()> measure, const Clock& clock, const Terms& terms)
      : measure_(std::move(measure)), clock_(&clock), terms_(terms) {}

  // Whether it has fit so far. Call it often: sorters and journals are gone when the request ends.
  bool has_free_space();
  // Call at its end. Ok, or kDiskFull.
  Status check_fit(const execution::RunAhead& run);

 private:
  void poll();

  std::function<Resources()> measure_;
  const Clock* clock_;
  Terms terms_;
  std::uint64_t least_free_bytes_ = UINT64_MAX;
  // The free space with the WAL's file: at the first poll, and the least since. The difference is
  // what journals and sorters have taken.
  std::optional<std::uint64_t> first_with_wal_;
  std::uint64_t least_with_wal_ = UINT64_MAX;
  TimePoint poll_at_;
};

}  // namespace rqlite::replica
