#pragma once

#include <string>
#include <string_view>

#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "services/history/listing.h"
#include "services/history/progress.h"

namespace rqlite::history_tool {

// `text` on one line, with escapes for everything that a terminal would take for a command.
std::string printable(std::string_view text);

// The write's columns, separated by tabs.
inline constexpr std::string_view kWriteColumns = "write\ttime\tuser\trows\ttables\tstatements";
std::string line_of(const history::Write& write);

// Results go to standard output; messages and progress to standard error. Thread-safe.
class Screen {
 public:
  explicit Screen(const Clock& clock);  // must outlive it

  void print(std::string_view line) EXCLUDES(mutex_);
  void print(const history::Page& page) EXCLUDES(mutex_);
  void say(std::string_view message) EXCLUDES(mutex_);
  // Call often. Rewrites one line of a terminal; elsewhere adds a line every few seconds.
  void show(const history::Progress::Report& report) EXCLUDES(mutex_);
  // Removes that line. Returns whether all results were written.
  [[nodiscard]] bool finish() EXCLUDES(mutex_);

 private:
  void clear() REQUIRES(mutex_);

  const Clock& clock_;
  const bool is_terminal_;

  Mutex mutex_;
  TimePoint next_progress_ GUARDED_BY(mutex_);
  bool shows_progress_ GUARDED_BY(mutex_) = false;
};

}  // namespace rqlite::history_tool
