#pragma once

#include <atomic>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/mutex.h"
#include "common/base/top_list.h"

namespace rqlite::sqlite {

// Counts the rows that are written to each table, for people who ask where the load comes from.
// Those of attempts that are rolled back count, too.
//
// SQLite's update hook reports no rows of tables WITHOUT ROWID, nor those of a DELETE without
// WHERE. Its pre-update hook does, but changes the program of such a DELETE, whose steps must be
// equal on all members. So a statement whose own table got no report counts with its changes().
//
// Threads: highest() is called by any, the others by one at a time.
class TableWrites {
 public:
  // `total_changes` is the connection's counter at that moment.
  void begin_statement(const std::string& table, std::int64_t total_changes) {
    unreported_ = table;
    total_changes_ = total_changes;
  }
  void note_row(const char* table) EXCLUDES(mutex_) {
    if (!unreported_.empty() && unreported_ == table) unreported_.clear();
    add(table, 1);
  }
  void end_statement(std::int64_t changes, std::int64_t total_changes) EXCLUDES(mutex_) {
    // After EXPLAIN, `changes` is that of an earlier statement.
    if (!unreported_.empty() && changes > 0 && total_changes != total_changes_) {
      add(unreported_.c_str(), static_cast<std::uint64_t>(changes));
    }
    unreported_.clear();
  }

  [[nodiscard]] std::vector<TopList::Entry> highest(std::size_t tables_max) EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    TopList all = counts_;
    if (const std::uint64_t rows = rows_; rows > 0) all.add(name_, rows);
    return all.highest(tables_max);
  }

 private:
  void add(const char* table, std::uint64_t rows) EXCLUDES(mutex_) {
    if (table_ != table) turn_to(table);
    rows_.store(rows_.load(std::memory_order_relaxed) + rows, std::memory_order_relaxed);
  }
  void turn_to(const char* table) EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    if (const std::uint64_t rows = rows_; rows > 0) counts_.add(name_, rows);
    rows_ = 0;
    table_ = name_ = table;
  }

  std::string unreported_;          // the running statement's table, until the hook reports it
  std::int64_t total_changes_ = 0;  // before that statement

  // Most rows follow one of the same table, so that they need no lock.
  std::string table_;                   // of the last row
  std::atomic<std::uint64_t> rows_{0};  // of that table, not yet in counts_
  Mutex mutex_;
  std::string name_ GUARDED_BY(mutex_);  // the same as table_
  TopList counts_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::sqlite
