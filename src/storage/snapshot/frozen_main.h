#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/base/clock.h"
#include "common/base/file_system.h"
#include "common/base/mutex.h"
#include "common/base/result.h"
#include "common/base/worker.h"
#include "storage/snapshot/main_copy.h"
#include "storage/snapshot/snapshot_record.h"

namespace rqlite::snapshot {

// Who reads the main file. Others wait until the reader has a copy of the file. If there is no
// space for one, a backup is eventually ended, but a transfer to a member is not.
enum class MainFileReader { kBackup, kMember };

// The bytes that a FrozenMain reads: the main file or, once others need that file, a copy.
// Thread-safe.
class FrozenBytes {
 public:
  FrozenBytes(std::shared_ptr<File> main, MainFileReader reader)
      : reader_(reader), main_(main.get()), file_(std::move(main)) {}

  // Like those of File. A read in progress delays go_on_with().
  Result<std::size_t> read(std::uint64_t offset, char* to, std::size_t size) EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    if (!ended_.ok()) return ended_;
    return file_->read(offset, to, size);
  }
  Result<std::uint64_t> size() EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    if (!ended_.ok()) return ended_;
    return file_->size();
  }
  [[nodiscard]] MainFileReader reader() const { return reader_; }
  // Whether `main` is the file with which it began.
  [[nodiscard]] bool began_with(const std::shared_ptr<File>& main) const {
    return main.get() == main_;
  }

  void go_on_with(std::shared_ptr<File> copy) EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    file_ = std::move(copy);
  }
  // Makes all further reads fail with `why`.
  void end(Status why) EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    ended_ = std::move(why);
    file_ = nullptr;
  }
  // There is no space for a copy.
  void must_read_main() { has_no_copy_ = true; }
  [[nodiscard]] bool has_no_copy() const { return has_no_copy_; }

 private:
  const MainFileReader reader_;
  const File* const main_;
  std::atomic<bool> has_no_copy_{false};
  Mutex mutex_;
  std::shared_ptr<File> file_ GUARDED_BY(mutex_);
  Status ended_ GUARDED_BY(mutex_);
};

// Tracks whether a backup or a transfer reads the main file, which must not change meanwhile.
// Shared by the reader and the snapshotter, which writes to the file; either may be destroyed
// first.
class MainFileHold {
 public:
  // `wake` is called on each release, on the releasing thread.
  explicit MainFileHold(std::function<void()> wake) : wake_(std::move(wake)) {}

  void take(std::shared_ptr<FrozenBytes> by) EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    by_ = std::move(by);
  }
  // `by` no longer reads the main file. No effect if it had already stopped.
  void release(const std::shared_ptr<FrozenBytes>& by) EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    if (by_ != by) return;
    by_ = nullptr;
    if (wake_) wake_();
  }
  // Null if there is no reader.
  [[nodiscard]] std::shared_ptr<FrozenBytes> holder() EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    return by_;
  }
  // Call when the snapshotter is destroyed. Then there is no holder, and `wake` is not called.
  void forget() EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    wake_ = nullptr;
    by_ = nullptr;
  }

 private:
  Mutex mutex_;
  std::function<void()> wake_ GUARDED_BY(mutex_);
  std::shared_ptr<FrozenBytes> by_ GUARDED_BY(mutex_);
};

// The database at one index, as the bytes of its main file. Writes continue meanwhile;
// snapshotter.h says how this delays snapshots. read(), size() and record() are thread-safe.
class FrozenMain {
 public:
  FrozenMain(std::shared_ptr<MainFileHold> hold, std::shared_ptr<FrozenBytes> bytes,
             SnapshotRecord record)
      : hold_(std::move(hold)), bytes_(std::move(bytes)), record_(std::move(record)) {
    hold_->take(bytes_);
  }
  ~FrozenMain() { hold_->release(bytes_); }
  FrozenMain(const FrozenMain&) = delete;
  FrozenMain& operator=(const FrozenMain&) = delete;

  // Like those of File.
  Result<std::size_t> read(std::uint64_t offset, char* to, std::size_t size) {
    return bytes_->read(offset, to, size);
  }
  Result<std::uint64_t> size() { return bytes_->size(); }
  [[nodiscard]] const SnapshotRecord& record() const { return record_; }

 private:
  const std::shared_ptr<MainFileHold> hold_;
  const std::shared_ptr<FrozenBytes> bytes_;
  const SnapshotRecord record_;
};

using FreezeCallback = std::function<void(Result<std::unique_ptr<FrozenMain>>)>;

// Why a snapshot is not possible now.
Status readers_in_the_way();

// Gives the main file to one reader after another: to backups, and to other members.
//
// A reader delays the next snapshot only briefly: if others wait for the file, the reader is
// switched to a copy. If another database has replaced the main file, the reader keeps the old
// file, and delays nobody. Without space for a copy, a member continues to read the main file. So
// does a backup, until the WAL reaches the size that ends other reads, or a member waits. When the
// disk is nearly full, copies for backups are deleted first.
//
// Threads: the apply thread, except for request().
class MainFileReaders {
 public:
  // All must outlive it. `wake` makes the apply thread look again soon; thread-safe.
  struct Dependencies {
    FileSystem& files;
    Executor& copier;  // for copying the main file, which may take minutes
    const Clock& clock;
    std::function<void()> wake;
    std::string scratch;                 // directory for the copies
    std::atomic<std::uint64_t>& copies;  // counts the copies that were begun
  };
  explicit MainFileReaders(Dependencies dependencies);
  ~MainFileReaders() {
    hold_->forget();
    unread_->forget();
  }
  MainFileReaders(const MainFileReaders&) = delete;
  MainFileReaders& operator=(const MainFileReaders&) = delete;

  // Waits for the file up to `patience`. `done` is called on the apply thread.
  void request(Nanos patience, MainFileReader reader, FreezeCallback done) EXCLUDES(mutex_);
  // Accepts the requests of other threads. Their timeouts count from now.
  void take_requests() EXCLUDES(mutex_);

  [[nodiscard]] bool has_waiting() const { return !waiting_.empty(); }
  // Whether the main file is being read, and so must not change.
  [[nodiscard]] bool is_read() const { return hold_->holder() != nullptr; }

  // Gives `main` to the next reader, if the file is free. It has the content that `record`
  // describes.
  void hand_out(const std::shared_ptr<File>& main, const SnapshotRecord& record);
  // The time of a snapshot does not count against those who wait.
  void put_off_deadlines(Nanos by) {
    for (Request& each : waiting_) each.deadline += by;
  }
  // Refuses those who have waited too long. Returns the first deadline of those who still wait.
  TimePoint refuse_late();
  // Switches the reader of `main` to a copy if a snapshot or others have waited long enough, and
  // refuses those who have waited too long. Returns when to call this again.
  struct Others {
    std::function<bool()> snapshot_waits;
    std::function<bool()> is_wal_over_limit;
  };
  TimePoint make_way(const std::shared_ptr<File>& main, const Others& others);
  // Ends backups whose copies take up space that is needed.
  void end_copies_if_full();

 private:
  struct Request {
    Nanos timeout;
    MainFileReader reader;
    FreezeCallback done;
    TimePoint deadline = {};  // once it is taken
  };
  void begin_copy(const std::shared_ptr<File>& main, const std::shared_ptr<FrozenBytes>& holder);
  // Ends a backup that reads the main file and has no copy.
  void end_backup(const std::shared_ptr<FrozenBytes>& holder);
  [[nodiscard]] bool member_waits() const;

  const Dependencies deps_;
  const std::shared_ptr<MainFileHold> hold_;
  const std::shared_ptr<UnreadCopies> unread_;
  std::vector<Request> waiting_;
  TimePoint held_since_;
  bool is_copied_ = false;                          // a copy for the current reader was begun
  std::vector<std::weak_ptr<FrozenBytes>> copies_;  // for backups

  Mutex mutex_;
  std::vector<Request> asked_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::snapshot
