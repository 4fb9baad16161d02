#pragma once

#include <cstddef>
#include <optional>

#include "common/base/memory_budget.h"
#include "storage/sqlite/connection.h"

namespace rqlite::execution {

// Enlarges the page cache of one read that keeps missing it, and frees the pages at the read's end.
//
// A scan in the order of an index returns to the same pages of the table again and again. With the
// usual 2 MB, it makes a system call for each row. A scan of the table needs each page only once,
// so it keeps the small cache, and an export takes no memory.
//
// Threads: that of the connection. Bound: a read that finds the budget taken keeps the small cache.
class ReadCache {
 public:
  struct Allowance {
    MemoryBudget& of_all_reads;
    std::size_t bytes_per_read;
  };
  // A sixteenth of the node's memory, and at most 32 MiB for each read.
  static Allowance allowance_of_process();

  // `connection` must outlive *this.
  explicit ReadCache(sqlite::Connection& connection, Allowance allowance = allowance_of_process())
      : connection_(connection), allowance_(allowance) {}
  ~ReadCache();
  ReadCache(const ReadCache&) = delete;
  ReadCache& operator=(const ReadCache&) = delete;

  // Call it after each sqlite::Connection::kWatchSteps steps.
  void note_steps();
  [[nodiscard]] bool is_enlarged() const { return share_.has_value(); }

 private:
  sqlite::Connection& connection_;
  const Allowance allowance_;
  std::size_t calls_ = 0;
  std::optional<MemoryBudget::Share> share_;
};

}  // namespace rqlite::execution
