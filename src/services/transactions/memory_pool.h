#pragma once

#include <atomic>
#include <cstdint>
#include <memory>

#include "common/base/memory_budget.h"
#include "common/base/mutex.h"

namespace rqlite::transactions {

// Limits the bytes that the transactions of a node hold together, in memory and in temporary files.
// No call waits for them, because an idle transaction may keep its bytes for long: the share that
// would exceed the limit is refused. Large shares leave the last quarter to small ones, so that
// they cannot stop all other transactions.
//
// Thread-safe. Must outlive its shares.
class MemoryPool {
 public:
  static constexpr std::uint64_t kSmallBytesMax = 4 << 20;

  explicit MemoryPool(std::uint64_t bytes_max) : bytes_max_(bytes_max) {}

  // For one thread at a time.
  class Share {
   public:
    explicit Share(MemoryPool& pool) : pool_(pool) {}
    ~Share() { release(); }
    Share(const Share&) = delete;
    Share& operator=(const Share&) = delete;

    // Holds `bytes` from now on. Returns false, and changes nothing, if it cannot grow so much.
    [[nodiscard]] bool resize(std::uint64_t bytes) {
      if (bytes == bytes_) return true;
      const std::uint64_t max = pool_.bytes_max_;
      const std::uint64_t limit = bytes <= kSmallBytesMax ? max : max - max / 4;
      std::uint64_t all = pool_.bytes_;
      do {
        if (bytes > bytes_ && all - bytes_ + bytes > limit) return false;
      } while (!pool_.bytes_.compare_exchange_weak(all, all - bytes_ + bytes));
      bytes_ = bytes;
      return true;
    }
    void release() { (void)resize(0); }

   private:
    MemoryPool& pool_;
    std::uint64_t bytes_ = 0;
  };

  [[nodiscard]] std::uint64_t bytes() const { return bytes_; }
  // For the rows of results, beside that limit. They may wait, because an idle transaction holds
  // none. A result may outlive *this.
  [[nodiscard]] const std::shared_ptr<MemoryBudget>& of_rows() const { return of_rows_; }

  // Gives a branch the same place among the others in both budgets. Otherwise the first in each
  // could wait for the first in the other.
  void take_tickets(MemoryBudget::Share& rows, MemoryBudget::Share& values) const {
    MutexLock lock(ticket_order_);
    rows.take_ticket();
    values.take_ticket();
  }

 private:
  const std::uint64_t bytes_max_;
  std::atomic<std::uint64_t> bytes_{0};
  const std::shared_ptr<MemoryBudget> of_rows_ = std::make_shared<MemoryBudget>(bytes_max_ / 2);
  mutable Mutex ticket_order_;  // before the locks of the two budgets
};

// Why a transaction ends whose share was refused.
inline constexpr const char* kMemoryPoolFull =
    "the open transactions of its node need too much memory and temporary space (-request-memory)";

}  // namespace rqlite::transactions
