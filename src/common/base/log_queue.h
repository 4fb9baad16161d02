#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "common/base/thread.h"

namespace rqlite {

// Writes the log on a thread of its own, so that a reader that has stalled holds up no other
// thread.
//
// A caller waits until its line is written, so the last lines before a crash are not lost. If that
// exceeds `timeout`, callers stop waiting until the reader has caught up. Lines beyond `bytes_max`
// are dropped meanwhile, and one line then says how many.
//
// Thread-safe.
class LogQueue {
 public:
  struct Options {
    std::function<void(std::string_view lines)> write;  // may block
    // The whole line that takes the place of dropped ones.
    std::function<std::string(std::uint64_t count)> note_of_dropped;
    std::size_t bytes_max = 1 << 20;
    Nanos timeout = std::chrono::milliseconds(250);
  };
  explicit LogQueue(Options options);
  // Waits until all is written.
  ~LogQueue();
  LogQueue(const LogQueue&) = delete;
  LogQueue& operator=(const LogQueue&) = delete;

  void add(std::string_view line) EXCLUDES(mutex_);
  [[nodiscard]] std::uint64_t dropped_lines() EXCLUDES(mutex_);

 private:
  void run() EXCLUDES(mutex_);
  // Takes all lines that wait, after those of the last call are written. Empty: it is stopping.
  std::string next() EXCLUDES(mutex_);

  const Options options_;

  Mutex mutex_;
  CondVar added_;
  CondVar written_;
  std::string waiting_ GUARDED_BY(mutex_);
  // Counts of the lines that have entered the queue, that the thread has taken, and has written.
  std::uint64_t added_lines_ GUARDED_BY(mutex_) = 0;
  std::uint64_t taken_lines_ GUARDED_BY(mutex_) = 0;
  std::uint64_t written_lines_ GUARDED_BY(mutex_) = 0;
  std::uint64_t dropped_lines_ GUARDED_BY(mutex_) = 0;
  // Those of them that no note has mentioned yet.
  std::uint64_t unnoted_lines_ GUARDED_BY(mutex_) = 0;
  bool is_stalled_ GUARDED_BY(mutex_) = false;
  bool is_stopping_ GUARDED_BY(mutex_) = false;

  Thread thread_;  // last, so that it starts after everything it uses
};

// From now on, log_line() writes through a LogQueue. For a server.
void log_through_queue();
// The lines that this queue has dropped.
std::uint64_t dropped_log_lines();

}  // namespace rqlite
