#include "storage/sqlite/files/wal_lock.h"

#include <sqlite3.h>

#include "common/base/check.h"
#include "storage/sqlite/amalgamation/additions.h"

namespace rqlite::sqlite {

WalLock::~WalLock() {
  if (is_held_) rqlite_unlock_wal(database_);
}

bool WalLock::take(std::chrono::milliseconds timeout, const std::function<void()>& while_waiting) {
  constexpr int kPauseMs = 10;
  for (int waited_ms = 0; rqlite_lock_wal(database_) == 0; waited_ms += sqlite3_sleep(kPauseMs)) {
    while_waiting();
    if (waited_ms >= timeout.count()) return false;
  }
  is_held_ = true;
  return true;
}

void WalLock::restart_wal() {
  CHECK(is_held_);
  rqlite_restart_wal(database_);
}

}  // namespace rqlite::sqlite
