#include "storage/sqlite/local_time.h"

#include <sqlite3.h>

#include <ctime>

#include "common/base/json_text.h"

namespace rqlite::sqlite {

void LocalTimeScope::install() {
  // Meant for tests of SQLite, but exactly what is needed: 2 installs another localtime().
  [[maybe_unused]] static const int kInstalled =
      sqlite3_test_control(SQLITE_TESTCTRL_LOCALTIME_FAULT, 2, &break_down);
}

int LocalTimeScope::break_down(const void* unix_seconds, void* to) {
  std::time_t time = *static_cast<const std::time_t*>(unix_seconds);
  if (current_ != nullptr) {
    if (!current_->zone_.has_offsets()) {
      current_->has_failed_ = true;
      return 1;
    }
    time += current_->zone_.offset_at(time);
  }
  return gmtime_r(&time, static_cast<std::tm*>(to)) == nullptr ? 1 : 0;
}

std::string LocalTimeScope::error() const {
  return "local time unavailable: the cluster does not know the time zone " +
         json_string(zone_.name()) +
         ". Start its nodes with a zone, as in -time-zone Europe/Berlin or -time-zone UTC, which "
         "takes effect from cluster level 9 on";
}

}  // namespace rqlite::sqlite
