#include "common/base/log_queue.h"

#include <utility>

namespace rqlite {

LogQueue::LogQueue(Options options)
    : options_(std::move(options)), thread_("log", [this] { run(); }) {}

LogQueue::~LogQueue() {
  MutexLock lock(mutex_);
  is_stopping_ = true;
  added_.notify_one();
}

void LogQueue::add(std::string_view line) {
  const TimePoint give_up = system_clock().now() + options_.timeout;
  MutexLock lock(mutex_);
  // After the first, all are dropped until the next write, so that the note stands in their place.
  if (is_stalled_ && (unnoted_lines_ > 0 || waiting_.size() + line.size() > options_.bytes_max)) {
    dropped_lines_++;
    unnoted_lines_++;
    return;
  }
  waiting_ += line;
  const std::uint64_t number = ++added_lines_;
  added_.notify_one();
  while (!is_stalled_ && written_lines_ < number) {
    written_.wait_until(mutex_, give_up);
    if (written_lines_ < number && system_clock().now() >= give_up) is_stalled_ = true;
  }
}

std::uint64_t LogQueue::dropped_lines() {
  MutexLock lock(mutex_);
  return dropped_lines_;
}

void LogQueue::run() {
  for (std::string lines = next(); !lines.empty(); lines = next()) options_.write(lines);
}

std::string LogQueue::next() {
  MutexLock lock(mutex_);
  written_lines_ = taken_lines_;
  written_.notify_all();
  if (unnoted_lines_ > 0) waiting_ += options_.note_of_dropped(std::exchange(unnoted_lines_, 0));
  if (waiting_.empty()) is_stalled_ = false;
  while (waiting_.empty() && !is_stopping_) added_.wait(mutex_);
  taken_lines_ = added_lines_;
  return std::exchange(waiting_, {});
}

}  // namespace rqlite
