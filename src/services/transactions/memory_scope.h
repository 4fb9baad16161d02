#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "common/base/memory_budget.h"
#include "common/base/memory_limit.h"
#include "common/base/status.h"
#include "services/transactions/memory_pool.h"
#include "storage/sqlite/allocation_guard.h"

namespace rqlite::transactions {

// While it exists, the large values and rows of a branch on this thread wait for their share of a
// budget. Rows have their own, because the clients of reads can hold the node's for as long as they
// like.
class MemoryScope {
 public:
  // `of_values` may be null for no limit. All must outlive *this.
  MemoryScope(MemoryBudget* of_values, const MemoryPool& pool,
              const std::function<bool()>& gives_up)
      : pool_(pool),
        gives_up_(gives_up),
        guard_([this](std::size_t bytes) { return hold_value(bytes); },
               [this](std::size_t bytes, std::size_t allocated) {
                 return hold_rows(kept_ + bytes, allocated);
               }) {
    if (of_values != nullptr) values_.emplace(*of_values);
  }

  // The results of the statements that have ended take `bytes`. Returns status().ok().
  bool keep(std::size_t bytes) {
    kept_ = bytes;
    return bytes < sqlite::AllocationGuard::kLargeBytes ? status_.ok() : hold_rows(bytes, 0);
  }
  // For the results to hold; null if they are small.
  [[nodiscard]] std::shared_ptr<const void> share_of_results() const {
    return rows_bytes_ > 0 ? rows_ : nullptr;
  }

  // After an error, the last statement's result is worthless, and SQLite may have rolled back.
  [[nodiscard]] const Status& status() const { return status_; }

 private:
  struct RowsShare {
    explicit RowsShare(std::shared_ptr<MemoryBudget> of_rows)
        : budget(std::move(of_rows)), share(*budget) {}
    const std::shared_ptr<MemoryBudget> budget;
    MemoryBudget::Share share;
  };

  bool hold(MemoryBudget::Share& share, std::size_t bytes) {
    if (status_.ok() && !share.wait_to_hold(bytes, gives_up_)) {
      status_ = {Code::kDeadline, "its statements waited too long for memory (-request-memory)"};
    }
    return status_.ok();
  }
  void take_tickets() {
    if (rows_) return;
    rows_ = std::make_shared<RowsShare>(pool_.of_rows());
    if (values_) pool_.take_tickets(rows_->share, *values_);
  }
  bool hold_value(std::size_t bytes) {
    take_tickets();
    return !values_ || hold(*values_, bytes);
  }
  bool hold_rows(std::size_t bytes, std::size_t allocated) {
    if (bytes <= rows_bytes_ && allocated < sqlite::AllocationGuard::kLargeBytes)
      return status_.ok();
    take_tickets();
    // In steps, so that most rows take no lock.
    rows_bytes_ = bytes | (sqlite::AllocationGuard::kLargeBytes - 1);
    if (!hold(rows_->share, rows_bytes_)) return false;
    // A ulimit also counts the stacks of threads and spare capacity, which no budget knows.
    if (spare_memory_bytes() <= allocated) {
      status_ = {Code::kTooLarge, "ulimit leaves this node too little memory for its results"};
    }
    return status_.ok();
  }

  const MemoryPool& pool_;
  const std::function<bool()>& gives_up_;
  std::optional<MemoryBudget::Share> values_;
  std::shared_ptr<RowsShare> rows_;  // null until they or a value are large
  std::size_t rows_bytes_ = 0;       // that `rows_` holds
  std::size_t kept_ = 0;
  Status status_;
  const sqlite::AllocationGuard guard_;
};

}  // namespace rqlite::transactions
