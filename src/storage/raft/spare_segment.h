#pragma once

#include <deque>
#include <optional>
#include <string>

#include "common/base/file_system.h"
#include "common/base/mutex.h"
#include "common/base/result.h"
#include "common/base/worker.h"
#include "storage/raft/segment.h"

namespace rqlite::raft {

// Prepares the log's next segment in advance, so that appends do not wait for it.
//
// Threads: called on the log's thread; segments are made on the executor. Failure: take() returns
// the error, and the next prepare() tries again.
class SpareSegment {
 public:
  struct Options {
    std::string directory;
    std::uint64_t bytes;       // of a full-size segment; only those are reused
    std::size_t recycled_max;  // released files kept for reuse
    std::uint64_t bytes_min;   // to which a lack of disk space reduces a segment
  };

  // `files` and `executor` must outlive *this.
  SpareSegment(FileSystem& files, Executor& executor, Options options);
  ~SpareSegment();
  SpareSegment(const SpareSegment&) = delete;
  SpareSegment& operator=(const SpareSegment&) = delete;

  // Starts making the segment with this sequence number, unless a spare exists or is being made. It
  // is smaller than `bytes` if it would take much of the free space.
  void prepare(std::uint64_t sequence, std::uint64_t bytes) EXCLUDES(mutex_);

  // Uses a segment found on disk, or made by the caller, as the spare.
  void adopt(Segment segment) EXCLUDES(mutex_);

  // Whether there is no spare and the last attempt to make one failed.
  [[nodiscard]] bool is_refused() EXCLUDES(mutex_);

  // Waits until no segment is being made. Returns the size of the spare; 0: there is none.
  std::uint64_t wait() EXCLUDES(mutex_);

  // Takes the spare, after waiting for it if it is being made. Returns an error if there is none.
  Result<Segment> take() EXCLUDES(mutex_);

  // Takes a file that is no longer needed, to reuse it as a spare later or to remove it.
  void recycle(Segment segment) EXCLUDES(mutex_);
  // Removes the files that wait to be reused, after waiting for a segment that is being made.
  Status drop_recycled() EXCLUDES(mutex_);

 private:
  void make(std::uint64_t sequence, std::uint64_t bytes) EXCLUDES(mutex_);
  [[nodiscard]] std::uint64_t affordable_bytes() const;
  void remove(const std::string& path);

  FileSystem& files_;
  Executor& executor_;
  const Options options_;

  Mutex mutex_;
  CondVar changed_;  // signals that making_ became false
  bool making_ GUARDED_BY(mutex_) = false;
  std::optional<Segment> spare_ GUARDED_BY(mutex_);
  Status failure_ GUARDED_BY(mutex_);                    // of the last attempt
  std::deque<std::string> recycled_ GUARDED_BY(mutex_);  // oldest first
};

}  // namespace rqlite::raft
