#pragma once

#include <atomic>
#include <cstdint>

namespace rqlite::membership {

// Membership changes that this node made as the leader, since its start. Thread-safe.
struct Counters {
  std::atomic<std::uint64_t> joins{0};
  std::atomic<std::uint64_t> ignored_joins{0};  // of nodes that are members already
  std::atomic<std::uint64_t> rejected_joins{0};
  std::atomic<std::uint64_t> removed_before_joins{0};  // members that a joining node replaced
  std::atomic<std::uint64_t> reaped{0};
  std::atomic<std::uint64_t> failed_reaps{0};
  std::atomic<std::uint64_t> promotes{0};
  std::atomic<std::uint64_t> demotes{0};
  std::atomic<std::uint64_t> ignored_promotes{0};  // of members that have that role already
  std::atomic<std::uint64_t> ignored_demotes{0};
};

}  // namespace rqlite::membership
