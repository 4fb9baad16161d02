#pragma once

#include <chrono>
#include <cstddef>
#include <deque>
#include <memory>
#include <utility>

#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "services/transactions/branch.h"

namespace rqlite::transactions {

// Keeps branches between transactions, because a new one has to read the schema and prepare its
// statements. Thread-safe.
class BranchPool {
 public:
  static constexpr std::size_t kIdleMax = 64;
  static constexpr std::chrono::seconds kIdleFor{30};

  // The memory pool and the clock must outlive *this, and *this all its branches.
  BranchPool(Branch::Options options, MemoryPool& memory_pool, const Clock& clock)
      : options_(std::move(options)), memory_pool_(memory_pool), clock_(clock) {}

  std::unique_ptr<Branch> take() EXCLUDES(mutex_);
  // Null unless the next branch begins_quickly().
  std::unique_ptr<Branch> take_if_quick(const snapshot::View& view, const Record& record)
      EXCLUDES(mutex_);
  // A branch that is not from the pool.
  std::unique_ptr<Branch> make() {
    return std::make_unique<Branch>(options_, memory_pool_, clock_);
  }
  // Ends the branch's transaction, which takes a while unless it is_light().
  void give_back(std::unique_ptr<Branch> branch) EXCLUDES(mutex_);
  // Closes a branch that was not used for long. Returns whether any is left.
  bool tidy() EXCLUDES(mutex_);

 private:
  const Branch::Options options_;
  MemoryPool& memory_pool_;
  const Clock& clock_;

  Mutex mutex_;
  // With the time of their return, the most recent last.
  std::deque<std::pair<TimePoint, std::unique_ptr<Branch>>> idle_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::transactions
