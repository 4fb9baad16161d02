#pragma once

#include <cstddef>
#include <functional>
#include <utility>

#include "storage/sqlite/amalgamation/additions.h"

namespace rqlite::sqlite {

// While this object exists, SQLite asks before it allocates much on this thread. That is the only
// moment to learn of a large value, because SQLite loads or computes it in a single step.
//
// If `permits` returns false, SQLite acts as if there were no memory: it may roll back the open
// transaction, and what the statement returns is worthless. `permits` may block. Guards do not
// nest.
class AllocationGuard {
 public:
  static constexpr std::size_t kLargeBytes = 1 << 20;

  using Permits = std::function<bool(std::size_t bytes)>;
  // Gets the size of a statement's rows so far, and that of the new buffer if they need one.
  using PermitsRows = std::function<bool(std::size_t bytes, std::size_t allocated)>;
  // Without `permits_rows`, rows need no permission.
  explicit AllocationGuard(Permits permits, PermitsRows permits_rows = nullptr)
      : permits_(std::move(permits)), permits_rows_(std::move(permits_rows)) {
    const auto ask = [](void* self, std::size_t bytes) -> int {
      return static_cast<AllocationGuard*>(self)->permits_(bytes) ? 1 : 0;
    };
    rqlite_guard_allocations(this, ask, kLargeBytes);
    of_this_thread_ = this;
  }
  ~AllocationGuard() {
    rqlite_guard_allocations(nullptr, nullptr, 0);
    of_this_thread_ = nullptr;
  }
  AllocationGuard(const AllocationGuard&) = delete;
  AllocationGuard& operator=(const AllocationGuard&) = delete;

  // For the code that collects a statement's rows.
  [[nodiscard]] static bool permits_rows(std::size_t bytes, std::size_t allocated) {
    if (bytes < kLargeBytes || of_this_thread_ == nullptr) return true;
    return !of_this_thread_->permits_rows_ || of_this_thread_->permits_rows_(bytes, allocated);
  }

 private:
  static inline thread_local const AllocationGuard* of_this_thread_ = nullptr;

  const Permits permits_;
  const PermitsRows permits_rows_;
};

}  // namespace rqlite::sqlite
