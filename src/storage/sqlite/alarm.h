#pragma once

#include <atomic>

#include "common/base/clock.h"

struct sqlite3;

namespace rqlite::sqlite {

// Interrupts statements whose time is up. SQLite's progress handler is not enough: SQLite calls it
// only between the steps of a statement, and a single step may count the rows of a whole table.
//
// Thread-safe.
class Alarm {
 public:
  // The alarm of one connection. Any thread may change the fields at any time.
  struct Bell {
    std::atomic<sqlite3*> database{nullptr};
    std::atomic<TimePoint::rep> at{kNever};
    std::atomic<const char*> ended{nullptr};  // why no statement may run any more; null: they may
  };
  static constexpr TimePoint::rep kNever = TimePoint::max().time_since_epoch().count();

  virtual ~Alarm() = default;
  // `bell` must stay valid, and its connection open, until remove().
  virtual void add(Bell& bell) = 0;
  virtual void remove(Bell& bell) = 0;
  // Call after setting a bell.
  virtual void wake() = 0;
  // Resets Bell::at, or Bell::ended. Once this returns, no interrupt for it is on its way, which
  // would reach the connection's next statement.
  virtual void end_limit(Bell& bell) = 0;
  virtual void allow(Bell& bell) = 0;
};

}  // namespace rqlite::sqlite
