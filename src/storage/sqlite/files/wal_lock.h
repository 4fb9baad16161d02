#pragma once

#include <chrono>
#include <functional>

#include "storage/sqlite/connection.h"

namespace rqlite::sqlite {

// Keeps all other connections from reading or writing a database, also those of other processes, so
// that the caller may change its files. They can stay open. SQLite lets a read wait for ten seconds
// before it fails.
//
// Threads: that of the connection.
class WalLock {
 public:
  // `connection` must outlive *this. It has read the database before, and is not used meanwhile.
  explicit WalLock(Connection& connection) : database_(connection.database_) {}
  ~WalLock();
  WalLock(const WalLock&) = delete;
  WalLock& operator=(const WalLock&) = delete;

  // Waits until no transaction is open, and calls `while_waiting` now and then. Returns false after
  // `timeout`.
  [[nodiscard]] bool take(std::chrono::milliseconds timeout,
                          const std::function<void()>& while_waiting);

  // Tells all connections that the WAL is empty. Precondition: the lock is taken, and the main file
  // has all pages.
  void restart_wal();

  // Leaves the database locked until the connection closes.
  void keep() { is_held_ = false; }

 private:
  sqlite3* const database_;
  bool is_held_ = false;
};

}  // namespace rqlite::sqlite
