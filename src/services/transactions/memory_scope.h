#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>

#include "common/base/memory_budget.h"
#include "common/base/status.h"
#include "services/transactions/budget.h"
#include "storage/sqlite/allocation_guard.h"

namespace rqlite::transactions {

// While it exists, the memory of a branch's statements on this thread is counted. A large value
// waits for its share of the node's budget. Rows count in that of the transactions and never wait,
// because the clients of reads can hold the other one for as long as they like.
class MemoryScope {
 public:
  // `of_values` may be null for no limit. All must outlive *this.
  MemoryScope(MemoryBudget* of_values, Budget& of_rows, const std::function<bool()>& gives_up)
      : of_rows_(of_rows),
        guard_([this, &gives_up](std::size_t bytes) { return hold_value(bytes, gives_up); },
               [this](std::size_t bytes) { return hold_rows(kept_ + bytes); }) {
    if (of_values != nullptr) values_.emplace(*of_values);
  }

  // The results of the statements that have ended take `bytes`. Returns status().ok().
  bool keep(std::size_t bytes) {
    kept_ = bytes;
    return bytes < sqlite::AllocationGuard::kLargeBytes ? status_.ok() : hold_rows(bytes);
  }
  // For the results to hold; null if they are small.
  [[nodiscard]] std::shared_ptr<const void> share_of_results() const { return rows_; }

  // After an error, the last statement's result is worthless, and SQLite may have rolled back.
  [[nodiscard]] const Status& status() const { return status_; }

 private:
  bool hold_value(std::size_t bytes, const std::function<bool()>& gives_up) {
    if (status_.ok() && values_ && !values_->wait_to_hold(bytes, gives_up)) {
      status_ = {Code::kDeadline, "its statements waited too long for memory (-request-memory)"};
    }
    return status_.ok();
  }
  bool hold_rows(std::size_t bytes) {
    if (!rows_) rows_ = std::make_shared<Budget::Share>(of_rows_);
    // In steps, so that most rows change nothing that other threads use.
    if (status_.ok() && !rows_->resize(bytes | (sqlite::AllocationGuard::kLargeBytes - 1))) {
      status_ = {Code::kTooLarge, kOverBudget};
    }
    return status_.ok();
  }

  Budget& of_rows_;
  std::optional<MemoryBudget::Share> values_;
  std::shared_ptr<Budget::Share> rows_;  // null until they are large
  std::size_t kept_ = 0;
  Status status_;
  const sqlite::AllocationGuard guard_;
};

}  // namespace rqlite::transactions
