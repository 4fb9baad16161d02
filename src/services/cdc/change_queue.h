#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/base/clock.h"
#include "common/base/file_system.h"
#include "common/base/mutex.h"
#include "common/base/result.h"
#include "services/cdc/change_record.h"
#include "storage/replica/change_sink.h"

namespace rqlite::cdc {

// The changes that receivers may not have yet, on disk.
//
// The apply thread appends them to a file, and syncs it only before a snapshot: after a crash, the
// entries since the last snapshot are applied again, and what is in the file already is ignored.
// Files of delivered changes are deleted.
//
// An entry with many rows comes in parts. They are in one file, and are read once all are there.
//
// Each file, "changes-<number>", begins with the QueueState at that time. So a start reads only the
// last file as a whole. Every file but the last is durable.
//
// After a failed sync, all later ones fail: they would not cover what that one has lost. A start
// writes the last file again, for the same reason.
//
// Threads: the apply thread, and sync() also others; read() and forget_delivered() one thread at a
// time; the rest any.
class ChangeQueue final : public replica::ChangeSink {
 public:
  struct Options {
    std::string directory;
    std::uint64_t file_bytes = 64 << 20;  // then a new file begins
  };

  // `files` and `clock` must outlive the queue. Fails if a file is damaged that was durable.
  static Result<std::unique_ptr<ChangeQueue>> open(Options options, FileSystem& files,
                                                   const Clock& clock);

  Status add(const std::vector<replica::EntryChanges>& changes, raft::Index through) override
      EXCLUDES(mutex_);
  Status sync() override EXCLUDES(mutex_);
  Status skip(raft::Index index) override EXCLUDES(mutex_);

  // Called on the apply thread after it has added changes.
  void on_added(std::function<void()> then) { on_added_ = std::move(then); }

  // The next changes after `sent`, up to the entry `to`: at most `count` entries, with together at
  // most `bytes`, but the first change whatever its size.
  struct Reading {
    std::vector<Change> changes;
    bool is_full = false;  // more follow
  };
  Result<Reading> read(const Position& sent, raft::Index to, std::size_t count, std::size_t bytes);

  // What a member gets that has not captured the changes after `sent`. Like read().
  Result<MissedChanges> missed_after(const Position& sent) EXCLUDES(mutex_);

  // Notes that receivers have everything up to `index`. Smaller numbers than before change nothing.
  void deliver(raft::Index index) EXCLUDES(mutex_);
  // Notes that nothing more is to be sent up to `index`: receivers have it, or nothing changed. So
  // no other member needs to be asked about these entries.
  void settle(raft::Index index) EXCLUDES(mutex_);
  // Frees the space of delivered changes, and keeps for a restart what the last two have noted.
  Status forget_delivered() EXCLUDES(mutex_);

  // Begins a new file at the first call for the entry `erasure`, so that forget_delivered() can
  // delete the earlier ones. kUnavailable until it has.
  Status erase(raft::Index erasure) EXCLUDES(mutex_);

  [[nodiscard]] QueueState state() EXCLUDES(mutex_);
  // How many changes are not delivered. Counts those delivered since forget_delivered(), too.
  [[nodiscard]] std::uint64_t length() EXCLUDES(mutex_);

  struct Counters {
    std::atomic<std::uint64_t> added{0};
    std::atomic<std::uint64_t> known{0};      // ignored: captured before a restart
    std::atomic<std::uint64_t> delivered{0};  // ignored: receivers had them already
    std::atomic<std::uint64_t> syncs{0};
  };
  [[nodiscard]] const Counters& counters() const { return counters_; }

 private:
  // An entry of which more rows are to come.
  struct Unfinished {
    raft::Index index;
    std::uint64_t next_row = 0;  // the last part that is there begins before it
    std::int64_t unix_milliseconds = 0;
    std::uint64_t offset = 0;  // of its first part
  };
  // A place between two records.
  struct Place {
    std::uint64_t file = 1;
    std::uint64_t offset = 0;
    raft::Index last;           // the last change before it
    std::uint64_t changes = 0;  // how many are before it
  };

  // Where reading can begin if everything up to `before` is sent.
  struct Mark {
    Place place;
    Position before;
  };

  ChangeQueue(Options options, FileSystem& files, const Clock& clock)
      : options_(std::move(options)), files_(files), clock_(clock) {}

  [[nodiscard]] std::string path(std::uint64_t file) const;
  Status recover() EXCLUDES(mutex_);
  // Reads all of the last file, and cuts off what a crash left incomplete. False: not even its
  // state is complete.
  Result<bool> recover_last() REQUIRES(mutex_);
  // Returns the first failure of any sync of the last file, given the outcome of another one.
  Status note_sync(const Status& outcome) REQUIRES(mutex_);
  Status begin_file(std::uint64_t number) REQUIRES(mutex_);
  // Begins a new file if space is short and the last one is delivered. Otherwise the rows that a
  // DELETE removes from a full disk would keep it full.
  Status end_delivered_file() EXCLUDES(mutex_);
  Status append(BytesView records) REQUIRES(mutex_);
  Status append_state() REQUIRES(mutex_);
  // Where the last whole entry ends.
  Place end() EXCLUDES(mutex_);
  Status drop_unfinished() REQUIRES(mutex_);
  // The header of the record at `place`, which moves to the next file if it is at the end of one.
  // Nullopt at `end`.
  Result<std::optional<RecordHeader>> next_header(Place& place, const Place& end);
  // Moves `place` behind the record that begins there.
  static void pass(Place& place, const RecordHeader& header);

  const Options options_;
  FileSystem& files_;
  const Clock& clock_;
  std::function<void()> on_added_;
  Counters counters_;

  // Used by the reading thread.
  Place head_;               // behind what forget_delivered() has seen
  std::vector<Mark> marks_;  // around what the last read() returned, in order
  std::shared_ptr<File> read_file_;
  std::uint64_t read_number_ = 0;  // of this file

  // Held while records are written, so that they do not mix. That costs no disk access.
  Mutex mutex_;
  QueueState state_ GUARDED_BY(mutex_);
  std::uint64_t file_number_ GUARDED_BY(mutex_) = 0;
  std::uint64_t offset_ GUARDED_BY(mutex_) = 0;
  std::shared_ptr<File> file_ GUARDED_BY(mutex_);
  Status failed_sync_ GUARDED_BY(mutex_);
  std::optional<Unfinished> unfinished_ GUARDED_BY(mutex_);
  std::uint64_t forgotten_ GUARDED_BY(mutex_) = 0;  // changes before head_
  raft::Index settled_ GUARDED_BY(mutex_);
  // The last erasure that has begun, and the last file from before it.
  raft::Index erasure_ GUARDED_BY(mutex_);
  std::uint64_t erased_file_ GUARDED_BY(mutex_) = 0;
  bool is_noted_ GUARDED_BY(mutex_) = true;  // the file has the delivered index, and the gaps
};

}  // namespace rqlite::cdc
