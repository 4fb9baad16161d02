#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>

#include "common/base/memory_budget.h"
#include "common/base/status.h"
#include "storage/sqlite/allocation_guard.h"

namespace rqlite::transactions {

// While it exists, large values and results on this thread wait for their share of a budget.
class MemoryScope {
 public:
  // `budget`, which may be null for no limit, must outlive the share. `gives_up` must outlive
  // *this.
  MemoryScope(MemoryBudget* budget, const std::function<bool()>& gives_up)
      : budget_(budget), gives_up_(gives_up) {
    if (budget != nullptr)
      guard_.emplace([this](std::size_t bytes) { return hold(kept_ + bytes); });
  }

  // The results of the statements that have ended take `bytes`. Returns status().ok().
  bool keep(std::size_t bytes) {
    kept_ = bytes;
    return budget_ == nullptr || bytes < sqlite::AllocationGuard::kLargeBytes ? !has_given_up_
                                                                              : hold(bytes);
  }
  // For the results to hold; null if they are small.
  [[nodiscard]] std::shared_ptr<const void> share_of_results() const {
    return kept_ < sqlite::AllocationGuard::kLargeBytes ? nullptr : share_;
  }

  // After an error, the last statement's result is worthless, and SQLite may have rolled back.
  [[nodiscard]] Status status() const {
    if (!has_given_up_) return {};
    return {Code::kDeadline, "its statements waited too long for memory (-request-memory)"};
  }

 private:
  bool hold(std::size_t bytes) {
    if (!share_) share_ = std::make_shared<MemoryBudget::Share>(*budget_);
    // In steps, so that most rows take no lock.
    const std::size_t rounded = bytes | (sqlite::AllocationGuard::kLargeBytes - 1);
    has_given_up_ = has_given_up_ || !share_->wait_to_hold(rounded, gives_up_);
    return !has_given_up_;
  }

  MemoryBudget* const budget_;
  const std::function<bool()>& gives_up_;
  std::size_t kept_ = 0;
  bool has_given_up_ = false;
  std::shared_ptr<MemoryBudget::Share> share_;  // null until something is large
  std::optional<sqlite::AllocationGuard> guard_;
};

}  // namespace rqlite::transactions
