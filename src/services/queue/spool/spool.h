#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/base/clock.h"
#include "common/base/file_system.h"
#include "common/base/mutex.h"
#include "common/base/result.h"
#include "services/queue/spool/segment_reader.h"
#include "services/queue/spool/spool_segment.h"

namespace rqlite::queue {

// Keeps the requests of this start's stream on disk until they are settled.
//
// Durability: a record survives the process once is_written() says so, and a power cut from the end
// of the sync that maintain() starts after Options::sync_after. A record that is settled earlier
// causes no sync.
// Disabled: with Options::bytes_max 0, it takes every record, keeps none, and touches no file.
// Threads: maintain(), sync_early(), the erasure, read() and close() belong to one thread, which
// may block for long. Any thread may call the others; flush() and is_written() write to the
// operating system's cache. Failure: a record that cannot be written stays in memory, where read()
// finds it. An error of maintain() is a failed sync, after which the node must stop.
class Spool {
 public:
  struct Options {
    std::string directory;
    std::uint64_t bytes_max = 1 << 30;  // of all segments, with those of earlier streams
    std::uint64_t segment_bytes = 4 << 20;
    Nanos sync_after{std::chrono::milliseconds(100)};
  };

  // `files` must outlive it.
  Spool(Options options, FileSystem& files, std::uint64_t next_segment_id);
  // The spool of a queue without a disk.
  static Spool& disabled();
  [[nodiscard]] bool is_enabled() const { return options_.bytes_max > 0; }
  // Prepares the first segments for the stream of `member`. The others are as in maintain().
  void begin(std::uint64_t member, std::uint64_t old_bytes, TimePoint now) EXCLUDES(mutex_);

  // Whether append() may be called now. With `may_bypass`, that is also true if waiting would not
  // bring any space: the record then stays in memory.
  [[nodiscard]] bool has_space(std::size_t payload_bytes, bool may_bypass) EXCLUDES(mutex_);
  // Adds the record with the next number to a buffer. Returns whether due() is earlier now.
  [[nodiscard]] bool append(const Record& record, TimePoint now) EXCLUDES(mutex_);
  // Writes the buffer.
  void flush() EXCLUDES(write_mutex_, mutex_);
  // Whether the record is in its file, or settled. Calls flush() if necessary.
  [[nodiscard]] bool is_written(std::uint64_t number) EXCLUDES(write_mutex_, mutex_);
  // Whether a record is only in memory, for lack of space or after a failed write.
  [[nodiscard]] bool has_unwritten() const { return has_unwritten_; }
  // Whether no segment is ready to follow the current one.
  [[nodiscard]] bool lacks_spare() EXCLUDES(mutex_);

  // When maintain() must run next.
  [[nodiscard]] std::optional<TimePoint> due() EXCLUDES(mutex_);
  // Releases the records up to `settled`, syncs others that are old enough, and prepares segments.
  // Earlier streams occupy `old_bytes` of the limit.
  Status maintain(std::uint64_t settled, std::uint64_t old_bytes, TimePoint now)
      EXCLUDES(write_mutex_, mutex_);
  // Syncs all records that are not settled, however young. An error is as that of maintain().
  Status sync_early() EXCLUDES(write_mutex_, mutex_);
  // Removes all records so far from the disk: those in spares at once, and the others once
  // maintain() has released their segments.
  void begin_erasure() EXCLUDES(mutex_);
  // Whether some of those records are left.
  [[nodiscard]] bool is_erasing() EXCLUDES(mutex_);
  // Reads a record that is not settled; numbers must not decrease. Nullopt if it is corrupt. The
  // payload is valid until the next call of this thread.
  Result<std::optional<Record>> read(std::uint64_t number) EXCLUDES(write_mutex_, mutex_);
  // Syncs the records after `settled`, and deletes all other files. Nothing may be appended later.
  Status close(std::uint64_t settled) EXCLUDES(write_mutex_, mutex_);

  struct Usage {
    std::uint64_t bytes = 0;  // of the segments with records that are not settled
    std::uint64_t syncs = 0;
    std::uint64_t unwritten_requests = 0;  // since the start
  };
  [[nodiscard]] Usage usage() EXCLUDES(mutex_);

 private:
  struct Segment {
    std::string path;
    // Guarded by mutex_.
    SegmentHeader header = {};  // `last` includes the buffer; `settled` is not used
    std::uint64_t end = kRecordsOffset;
    // It takes no more records, and is emptied before it is reused.
    bool is_erased = false;
    // Guarded by write_mutex_.
    std::shared_ptr<File> file = nullptr;  // null once it is full and synced
    std::optional<SegmentHeader> stored_header = std::nullopt;
    int next_header_copy = 0;
    std::uint64_t flushed_last = 0;
    std::uint64_t flushed_end = kRecordsOffset;
  };
  // Buffered records for one segment.
  struct Chunk {
    std::shared_ptr<Segment> segment;
    SegmentHeader header;
    std::uint64_t offset = 0;
    Bytes bytes = {};
  };
  struct Unwritten {
    std::int64_t accepted_ms = 0;
    Bytes payload;
    std::uint64_t resends = 0;
    bool is_awaited = false;
  };
  // The records up to `last` that no earlier mark covers arrived at `time`, or shortly after.
  struct Mark {
    std::uint64_t last = 0;
    TimePoint time;
  };
  // The segment that read() is in, and how far it is known to be written.
  struct Reading {
    std::shared_ptr<Segment> segment;
    std::uint64_t last = 0;
    std::uint64_t end = 0;
    std::optional<SegmentReader> reader = std::nullopt;
  };

  [[nodiscard]] bool fits_current(std::size_t bytes) const REQUIRES(mutex_);
  [[nodiscard]] bool fits_spare(std::size_t bytes) const REQUIRES(mutex_);
  // The disk space of all segments.
  [[nodiscard]] std::uint64_t reserved_bytes() const REQUIRES(mutex_);
  [[nodiscard]] bool leaves_free_space(std::uint64_t bytes) const;
  void keep_unwritten(const Record& record) REQUIRES(mutex_);
  void write_buffer() REQUIRES(write_mutex_) EXCLUDES(mutex_);
  void write_chunk(Chunk& chunk) REQUIRES(write_mutex_) EXCLUDES(mutex_);
  // Without `is_last_due`, only those whose `settled` has changed.
  void write_headers(bool is_last_due) REQUIRES(write_mutex_) EXCLUDES(mutex_);
  void release(std::uint64_t settled, bool is_last_due) EXCLUDES(write_mutex_, mutex_);
  Status sync() EXCLUDES(write_mutex_, mutex_);
  void prepare_spares(TimePoint now) EXCLUDES(mutex_);
  Status add_spare(const std::string& path, FileSystem::Open how) EXCLUDES(mutex_);
  // Makes a spare of a file whose records are all settled, or else removes it.
  void reuse(const std::string& path, bool is_wanted, bool is_erased) EXCLUDES(mutex_);
  void read_on(std::uint64_t number) EXCLUDES(write_mutex_, mutex_);

  // Constant after construction.
  const Options options_;
  FileSystem& files_;

  // Touched only by the thread that calls maintain().
  std::uint64_t next_segment_id_;
  bool has_unsynced_names_ = false;
  TimePoint last_due_at_;  // when the headers next get the number of their last record
  Reading reading_;
  // Files with erased records that could not be removed yet.
  std::vector<std::string> unerased_;

  std::atomic<std::uint64_t> flushed_{0};
  std::atomic<bool> has_unwritten_{false};

  // Held during writes, so that is_written() waits for another thread's. Taken before mutex_.
  Mutex write_mutex_;
  bool is_failing_ GUARDED_BY(write_mutex_) = false;

  Mutex mutex_;
  StreamId stream_ GUARDED_BY(mutex_);  // the first record sets its epoch
  std::uint64_t last_ GUARDED_BY(mutex_) = 0;
  std::uint64_t settled_ GUARDED_BY(mutex_) = 0;
  std::deque<std::shared_ptr<Segment>> segments_ GUARDED_BY(mutex_);  // the last is the current one
  std::vector<std::shared_ptr<Segment>> spares_ GUARDED_BY(mutex_);
  std::vector<Chunk> buffer_ GUARDED_BY(mutex_);
  Bytes unused_bytes_ GUARDED_BY(mutex_);  // empty, with capacity for the next chunk
  std::map<std::uint64_t, Unwritten> unwritten_ GUARDED_BY(mutex_);
  std::deque<Mark> unsynced_ GUARDED_BY(mutex_);
  std::uint64_t old_bytes_ GUARDED_BY(mutex_) = 0;
  TimePoint maintained_at_ GUARDED_BY(mutex_);
  // When to try again, if the last attempt to prepare a spare has failed.
  std::optional<TimePoint> prepare_at_ GUARDED_BY(mutex_);
  Usage usage_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::queue
