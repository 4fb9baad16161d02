#pragma once

#include <string>
#include <utility>

#include "common/base/time_zone.h"

namespace rqlite::sqlite {

// While this object exists, SQLite's modifiers 'localtime' and 'utc' use `zone` on this thread.
// Outside of any scope they use UTC, and never the machine's zone, which differs between members.
class LocalTimeScope {
 public:
  // `zone` must outlive *this.
  explicit LocalTimeScope(const TimeZone& zone) noexcept
      : zone_(zone), outer_(std::exchange(current_, this)) {}
  ~LocalTimeScope() { current_ = outer_; }
  LocalTimeScope(const LocalTimeScope&) = delete;
  LocalTimeScope& operator=(const LocalTimeScope&) = delete;

  // Makes SQLite use the scopes, in the whole process. Idempotent and thread-safe.
  static void install();

  // Whether a statement has failed because the zone has no offsets, and the error for its client.
  // Members store that text, so a change needs a new cluster level.
  [[nodiscard]] bool has_failed() const { return has_failed_; }
  [[nodiscard]] std::string error() const;

 private:
  static int break_down(const void* unix_seconds, void* to);

  static inline constinit thread_local LocalTimeScope* current_ = nullptr;

  const TimeZone& zone_;
  LocalTimeScope* const outer_;
  bool has_failed_ = false;
};

}  // namespace rqlite::sqlite
