#pragma once

#include <atomic>
#include <cstdint>
#include <cstring>
#include <set>
#include <string>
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
  void begin_statement(std::int64_t total_changes) {
    total_changes_ = total_changes;
    reported_ = 0;
    if (!earlier_tables_.empty()) earlier_tables_.clear();
  }
  void note_row(const char* table) EXCLUDES(mutex_) {
    if (std::strcmp(table_.c_str(), table) != 0) {
      if (reported_ > 0) earlier_tables_.insert(table_);
      turn_to(table);
    }
    reported_++;
    add(1);
  }
  // `table`: the statement's own.
  void end_statement(const std::string& table, std::int64_t changes, std::int64_t total_changes)
      EXCLUDES(mutex_) {
    // After EXPLAIN, `changes` is that of an earlier statement, but the total has not grown.
    if (changes <= 0 || total_changes - total_changes_ <= reported_) return;
    add_unreported(table, changes);
  }

  [[nodiscard]] std::vector<TopList::Entry> highest(std::size_t tables_max) EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    TopList all = counts_;
    if (const std::uint64_t rows = rows_; rows > 0) all.add(name_, rows);
    return all.highest(tables_max);
  }

 private:
  [[gnu::noinline]] void add_unreported(const std::string& table, std::int64_t changes)
      EXCLUDES(mutex_) {
    if (reported_ > 0 && (table_ == table || earlier_tables_.contains(table))) return;
    if (table_ != table) turn_to(table.c_str());
    add(static_cast<std::uint64_t>(changes));
  }
  void add(std::uint64_t rows) {
    rows_.store(rows_.load(std::memory_order_relaxed) + rows, std::memory_order_relaxed);
  }
  void turn_to(const char* table) EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    if (const std::uint64_t rows = rows_; rows > 0) counts_.add(name_, rows);
    rows_ = 0;
    table_ = name_ = table;
  }

  // Of the running statement.
  std::int64_t total_changes_ = 0;        // before it
  std::int64_t reported_ = 0;             // rows
  std::set<std::string> earlier_tables_;  // of these, before table_

  // Most rows follow one of the same table, so that they need no lock.
  std::string table_;                   // of the last row
  std::atomic<std::uint64_t> rows_{0};  // of that table, not yet in counts_
  Mutex mutex_;
  std::string name_ GUARDED_BY(mutex_);  // the same as table_
  TopList counts_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::sqlite
