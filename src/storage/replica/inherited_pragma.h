#pragma once

#include <atomic>

#include "common/base/clock.h"
#include "storage/replica/database.h"

namespace rqlite::replica {

// Ends a client's PRAGMA foreign_keys=OFF from before this node's start with -fk, as a restart of
// rqlite does. All members must store the same rows, so the node waits until it leads, and then
// writes the opposite PRAGMA to the log. An election alone ends nothing: a migration that is
// running would delete child rows with its next DROP TABLE.
//
// Threads: look() runs on the apply thread.
class InheritedPragma {
 public:
  // Both must outlive *this, and *this the writes of `database`.
  InheritedPragma(Database& database, const Clock& clock) : database_(database), clock_(clock) {}

  // Call it after each apply round, and now and then. `is_in_effect`: the applied state has such a
  // PRAGMA.
  void look(bool is_in_effect);

 private:
  void switch_on(WriteGate::Hold hold);

  Database& database_;
  const Clock& clock_;
  std::atomic<bool> is_in_effect_{false};
  TimePoint next_attempt_;
};

}  // namespace rqlite::replica
