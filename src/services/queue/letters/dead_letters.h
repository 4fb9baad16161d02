#pragma once

#include <atomic>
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
#include "services/queue/letters/dead_letter.h"
#include "services/queue/letters/letter_filter.h"
#include "services/queue/letters/letter_summary.h"
#include "services/queue/spool/spool_segment.h"

namespace rqlite::queue {

// Keeps the dead letters of this node on disk, in segments.
//
// Exactly once: a segment has only the letters up to `last` of its header, which is written after
// they are synced. A start may report the failures of the last stream again, so the newest segment
// stays, even when it is empty, and letters up to its `last` are ignored. A letter that a user has
// removed therefore never returns.
// Bounds: no letter is ever dropped. While is_full_for() a user, callers leave its failures with
// its clients. Threads: any. Only write(), read() and remove() wait for the disk. Failure: after an
// error, nothing is lost, and the call may be repeated.
class DeadLetters {
 public:
  struct Options {
    std::string directory;
    std::uint64_t bytes_max = 64 << 20;     // 0: requests that have run get no letter
    std::uint64_t segment_bytes = 1 << 20;  // changing a letter rewrites its segment
  };

  // `files` must outlive it.
  static Result<std::unique_ptr<DeadLetters>> open(Options options, FileSystem& files);

  // Takes failures for the next write(). Those of a stream must come in order.
  void add(std::vector<FailedRequest> failures) EXCLUDES(mutex_);
  // The queue has accepted a copy of this letter. add() gets its outcome.
  void note_resent(std::uint64_t number) EXCLUDES(mutex_);
  // Makes the letters of all failures so far durable, and then updates those that were resent.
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
  // Removes the letters that `filter` selects whole, also those that a full disk cannot take, and
  // returns their count.
  // kInvalid: some stay, because they are in the queue again.
  Result<std::uint64_t> remove(Range range, const LetterFilter& filter = {})
      EXCLUDES(disk_mutex_, mutex_);

  struct Usage {
    std::uint64_t letters = 0;  // on disk
    std::uint64_t bytes = 0;
    std::uint64_t highest_number = 0;
    std::size_t pending = 0;  // failures that wait for write()
    std::size_t pending_bytes = 0;
    std::size_t pending_updates = 0;  // outcomes of resent letters that wait for write()

    [[nodiscard]] bool needs_write() const { return pending + pending_updates > 0; }
  };
  [[nodiscard]] Usage usage() EXCLUDES(mutex_);
  // Whether the letters have reached Options::bytes_max. Takes no lock.
  [[nodiscard]] bool is_full() const { return is_full_; }
  // Whether they are full, and the user holds its share of them. At twice the limit, that goes for
  // every user. Takes a lock only if they are full.
  [[nodiscard]] bool is_full_for(BytesView user) EXCLUDES(mutex_);
  struct Summary {
    LetterSummary::Groups groups;
    std::uint64_t last_number = 0;
  };
  [[nodiscard]] Summary summary() EXCLUDES(mutex_);
  // Whether the number lies among those of the letters, so that this node has given it out.
  [[nodiscard]] bool covers(std::uint64_t number) EXCLUDES(mutex_);

 private:
  struct Segment {
    SegmentHeader header;
    std::uint64_t letters = 0;
    std::uint64_t bytes = kRecordsOffset;
    std::uint64_t last_number = 0;  // of a letter that it still has
    LetterSummary summary = {};

    // Counts the letter, and appends its record.
    void append(Bytes& records, const DeadLetter& letter);
  };
  struct Unwritten {
    StreamId stream;
    DeadLetter letter;
    LetterSummary summary = {};  // of this letter
    // A user has removed it. It still advances `last`, so that no start reports it again.
    bool is_discarded = false;
  };
  using Selector = std::function<bool(const DeadLetter&)>;

  DeadLetters(Options options, FileSystem& files) : options_(std::move(options)), files_(files) {}
  Status recover() EXCLUDES(disk_mutex_, mutex_);
  [[nodiscard]] std::string path_of(std::uint64_t id) const;
  Result<std::vector<DeadLetter>> letters_of(std::uint64_t id) REQUIRES(disk_mutex_);
  // Applies `updates_` to the letters.
  void update(std::vector<DeadLetter>& letters) const REQUIRES(disk_mutex_);
  std::vector<DeadLetter> unwritten_letters(const Selector& is_selected) REQUIRES(disk_mutex_)
      EXCLUDES(mutex_);
  Status discard_unwritten(const Selector& is_selected) REQUIRES(disk_mutex_) EXCLUDES(mutex_);
  // Writes the first `letters` of `unwritten_`, and removes them.
  Status write_first(std::size_t letters) REQUIRES(disk_mutex_) EXCLUDES(mutex_);
  // Does so with as many of them as fit into one segment, and returns their count.
  Result<std::size_t> write_some(std::size_t letters) REQUIRES(disk_mutex_) EXCLUDES(mutex_);
  Status create(std::uint64_t id, BytesView content) REQUIRES(disk_mutex_);
  Status extend(std::uint64_t id, const Segment& after, BytesView records) REQUIRES(disk_mutex_);
  // Updates the segments that overlap `range`, removes the selected letters, and returns their
  // count.
  Result<std::uint64_t> rewrite(Range range, const Selector& is_removed) REQUIRES(disk_mutex_)
      EXCLUDES(mutex_);
  Status sync_directory() REQUIRES(disk_mutex_);
  // Adds or replaces a segment, and its part of `summary_`.
  void put_segment(std::uint64_t id, Segment segment) REQUIRES(disk_mutex_, mutex_);
  // Publishes the state of `segments_` to the methods that do not wait for the disk.
  void count() REQUIRES(disk_mutex_, mutex_);
  void note_fullness() REQUIRES(mutex_);

  const Options options_;
  FileSystem& files_;

  Mutex disk_mutex_;                                                   // taken before mutex_
  std::map<std::uint64_t, Segment> segments_ GUARDED_BY(disk_mutex_);  // by id
  std::uint64_t next_id_ GUARDED_BY(disk_mutex_) = 1;
  // Whether the newest segment is known to end at its `bytes`.
  bool may_extend_ GUARDED_BY(disk_mutex_) = false;
  // Whether a power cut may bring back a file that was replaced or deleted.
  bool has_unsynced_names_ GUARDED_BY(disk_mutex_) = true;
  // The outcomes of copies, by the number of their letter, until its segment is rewritten.
  std::multimap<std::uint64_t, FailedRequest> updates_ GUARDED_BY(disk_mutex_);

  std::atomic<bool> is_full_{false};

  Mutex mutex_;
  std::deque<Unwritten> unwritten_ GUARDED_BY(mutex_);  // removing one also needs disk_mutex_
  std::vector<FailedRequest> added_updates_ GUARDED_BY(mutex_);
  LetterSummary summary_ GUARDED_BY(mutex_);  // the sum of those in `segments_` and `unwritten_`
  std::uint64_t last_written_ GUARDED_BY(mutex_) = 0;
  std::vector<Range> written_ranges_ GUARDED_BY(mutex_);
  std::set<std::uint64_t> resent_ GUARDED_BY(mutex_);
  Usage usage_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::queue
