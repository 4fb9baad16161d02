#pragma once

#include "storage/sqlite/alarm.h"

namespace rqlite {

// Never interrupts a statement, so that no test depends on how fast the machine is.
class SilentAlarm final : public sqlite::Alarm {
 public:
  void add(Bell&) override {}
  void remove(Bell&) override {}
  void wake() override {}
  void end_limit(Bell& bell) override { bell.at = kNever; }
  void allow(Bell& bell) override { bell.ended = nullptr; }
};

}  // namespace rqlite
