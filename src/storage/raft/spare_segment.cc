#include "storage/raft/spare_segment.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "common/base/disk_space.h"
#include "common/base/log.h"
#include "common/base/random.h"

namespace rqlite::raft {

SpareSegment::SpareSegment(FileSystem& files, Executor& executor, Options options)
    : files_(files), executor_(executor), options_(std::move(options)) {}

SpareSegment::~SpareSegment() { (void)wait(); }

void SpareSegment::prepare(std::uint64_t sequence, std::uint64_t bytes) {
  {
    MutexLock lock(mutex_);
    if (making_ || spare_) return;
    making_ = true;
  }
  executor_.post([this, sequence, bytes] { make(sequence, bytes); });
}

// The log must leave the last free space to the WAL, or no DELETE could run.
std::uint64_t SpareSegment::affordable_bytes() const {
  const std::uint64_t free = DiskSpace(files_, options_.directory).available(DiskSpace::Use::kLog);
  return std::max(std::bit_floor(free / 8), options_.bytes_min);
}

void SpareSegment::make(std::uint64_t sequence, std::uint64_t bytes) {
  const std::uint64_t affordable = affordable_bytes();
  bytes = std::min(bytes, affordable);
  std::string recycled;
  std::deque<std::string> too_large;
  {
    MutexLock lock(mutex_);
    if (affordable < options_.bytes) too_large.swap(recycled_);
    if (bytes == options_.bytes && !recycled_.empty()) {
      recycled = std::move(recycled_.front());
      recycled_.pop_front();
    }
  }
  for (const std::string& path : too_large) remove(path);
  // Without the lock: while making_ is set, no other thread touches the spare.
  Result<Segment> made =
      make_segment(files_, options_.directory, sequence, random_from_system(), bytes, recycled);
  MutexLock lock(mutex_);
  if (made.ok()) {
    if (!failure_.ok()) log("raft", "the Raft log has free space again");
    failure_ = {};
    spare_ = std::move(*made);
  } else {
    if (failure_.ok()) log("raft", "cannot create a log segment: {}", made.error().text());
    failure_ = made.error();
  }
  making_ = false;
  changed_.notify_all();
}

void SpareSegment::adopt(Segment segment) {
  MutexLock lock(mutex_);
  spare_ = std::move(segment);
}

bool SpareSegment::is_refused() {
  MutexLock lock(mutex_);
  return !spare_ && !failure_.ok();
}

std::uint64_t SpareSegment::wait() {
  MutexLock lock(mutex_);
  while (making_) changed_.wait(mutex_);
  return spare_ ? spare_->bytes : 0;
}

Result<Segment> SpareSegment::take() {
  (void)wait();
  MutexLock lock(mutex_);
  if (spare_) return *std::exchange(spare_, std::nullopt);
  return failure_.ok() ? Status(Code::kFailed, "no spare log segment was prepared") : failure_;
}

void SpareSegment::recycle(Segment segment) {
  // A segment that a reader still holds must not be overwritten.
  const bool is_read = segment.file.use_count() > 1;
  segment.file.reset();
  std::string surplus = segment.path;
  {
    MutexLock lock(mutex_);
    if (segment.bytes == options_.bytes && !is_read) {
      recycled_.push_back(segment.path);
      if (recycled_.size() <= options_.recycled_max) return;
      surplus = std::move(recycled_.front());
      recycled_.pop_front();
    }
  }
  remove(surplus);
}

Status SpareSegment::drop_recycled() {
  (void)wait();
  // No other thread needs the lock while no segment is being made.
  MutexLock lock(mutex_);
  for (; !recycled_.empty(); recycled_.pop_front()) {
    RETURN_IF_ERROR(files_.remove(recycled_.front()));
  }
  return {};
}

void SpareSegment::remove(const std::string& path) {
  // A file that cannot be removed only takes up space. The next start removes it.
  if (Status removed = files_.remove(path); !removed.ok()) {
    log("raft", "cannot remove a released log segment: {}", removed.text());
  }
}

}  // namespace rqlite::raft
