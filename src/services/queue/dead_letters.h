#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "common/base/file_system.h"
#include "common/base/mutex.h"
#include "common/base/result.h"
#include "services/queue/dead_letter.h"
#include "services/queue/spool_segment.h"

namespace rqlite::queue {

// Keeps the dead letters of this node on disk, in segments.
//
// Exactly once: a segment has only the letters up to `last` of its header, which is written after
// they are synced. A start may report the failures of the last stream again, so the newest segment
// stays, even when it is empty, and letters up to its `last` are ignored. A letter that a user has
// removed therefore never returns.
// Bounds: beyond Options::bytes_max, the oldest segments are deleted, except for pinned letters.
// Threads: any. add(), note_resent() and usage() do not wait for the disk; the other methods do.
// Failure: after an error, nothing is lost, and the call may be repeated.
class DeadLetters {
 public:
  struct Options {
    std::string directory;
    std::uint64_t bytes_max = 64 << 20;  // 0: only pinned letters are kept
  };

  // `files` must outlive it.
  static Result<std::unique_ptr<DeadLetters>> open(Options options, FileSystem& files);

  // Takes failures for the next write(). Those of a stream must come in order.
  void add(std::vector<FailedRequest> failures) EXCLUDES(mutex_);
  // The queue has accepted a copy of this letter. add() gets its outcome.
  void note_resent(std::uint64_t number) EXCLUDES(mutex_);
  // Makes the letters of all failures so far durable, and then removes those that they replace.
  Status write() EXCLUDES(disk_mutex_, mutex_);

  // The letters with numbers from `first` to `last`.
  struct Range {
    std::uint64_t first = 0;
    std::uint64_t last = UINT64_MAX;

    [[nodiscard]] bool contains(std::uint64_t number) const {
      return first <= number && number <= last;
    }
  };
  // Passes the letters that exist now to `take`, oldest first, one segment at a time, until it
  // returns false. Those that cannot be written come last. `take` may block, and may call all
  // methods.
  Status read(Range range, const std::function<bool(std::vector<DeadLetter>)>& take)
      EXCLUDES(disk_mutex_, mutex_);
  // Removes letters, also those that a full disk cannot take, and returns their count.
  // kInvalid: some stay, because they are in the queue again.
  Result<std::uint64_t> remove(Range range) EXCLUDES(disk_mutex_, mutex_);

  struct Usage {
    std::uint64_t letters = 0;  // on disk
    std::uint64_t bytes = 0;
    std::uint64_t pinned_bytes = 0;  // a part of `bytes`
    std::uint64_t dropped = 0;       // for the size limit, since the start
    std::uint64_t highest_number = 0;
    std::size_t pending = 0;  // failures that wait for write()
    std::size_t pending_bytes = 0;
    std::size_t pending_removals = 0;  // likewise, letters that were resent

    [[nodiscard]] bool needs_write() const { return pending + pending_removals > 0; }
  };
  [[nodiscard]] Usage usage() EXCLUDES(mutex_);

 private:
  struct Segment {
    SegmentHeader header;
    bool is_pinned = false;
    std::uint64_t letters = 0;
    std::uint64_t bytes = kRecordsOffset;
  };

  DeadLetters(Options options, FileSystem& files) : options_(std::move(options)), files_(files) {}
  Status recover() EXCLUDES(disk_mutex_, mutex_);
  [[nodiscard]] std::string path_of(std::uint64_t id) const;
  Result<std::vector<DeadLetter>> letters_of(std::uint64_t id) REQUIRES(disk_mutex_);
  std::vector<DeadLetter> unwritten_letters(Range range) EXCLUDES(disk_mutex_);
  // Empties these of `writing_`. They still advance `last`, so that no start reports them again.
  std::uint64_t discard_unwritten(const std::function<bool(const FailedRequest&)>& is_discarded)
      REQUIRES(disk_mutex_) EXCLUDES(mutex_);
  // Moves `added_` to `writing_` and `replaced_`.
  Status take_added() REQUIRES(disk_mutex_) EXCLUDES(mutex_);
  // The letters that these failures replace, by number, as far as they still exist.
  Result<std::map<std::uint64_t, DeadLetter>> originals_of(
      const std::vector<FailedRequest>& failures) REQUIRES(disk_mutex_);
  // Writes the first of `writing_` that fit into one segment, and removes them.
  Status write_some() REQUIRES(disk_mutex_) EXCLUDES(mutex_);
  [[nodiscard]] bool fits(const Segment& segment, const FailedRequest& failure) const;
  Status create(std::uint64_t id, BytesView content) REQUIRES(disk_mutex_);
  Status extend(std::uint64_t id, const Segment& after, BytesView records) REQUIRES(disk_mutex_);
  Result<std::uint64_t> remove_if(Range range,
                                  const std::function<bool(const DeadLetter&)>& is_removed)
      REQUIRES(disk_mutex_) EXCLUDES(mutex_);
  Status sync_directory() REQUIRES(disk_mutex_);
  // Deletes segments that are empty or beyond the limit, and updates usage().
  void trim() REQUIRES(disk_mutex_) EXCLUDES(mutex_);
  void count() REQUIRES(disk_mutex_) EXCLUDES(mutex_);

  const Options options_;
  FileSystem& files_;

  Mutex disk_mutex_;                                                   // taken before mutex_
  std::map<std::uint64_t, Segment> segments_ GUARDED_BY(disk_mutex_);  // by id
  std::uint64_t next_id_ GUARDED_BY(disk_mutex_) = 1;
  // Whether the newest segment is known to end at its `bytes`.
  bool may_extend_ GUARDED_BY(disk_mutex_) = false;
  // Whether a power cut may bring back a file that was replaced or deleted.
  bool has_unsynced_names_ GUARDED_BY(disk_mutex_) = true;
  std::deque<FailedRequest> writing_ GUARDED_BY(disk_mutex_);
  std::multiset<std::uint64_t> replaced_ GUARDED_BY(disk_mutex_);

  Mutex mutex_;
  std::vector<FailedRequest> added_ GUARDED_BY(mutex_);
  std::set<std::uint64_t> resent_ GUARDED_BY(mutex_);
  Usage usage_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::queue
