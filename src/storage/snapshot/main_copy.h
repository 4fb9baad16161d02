#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "common/base/disk_space.h"
#include "common/base/file_system.h"
#include "common/base/mutex.h"
#include "common/base/worker.h"

namespace rqlite::snapshot {

// Copies `main`, which must not change meanwhile, into an unnamed file that disappears when it is
// closed. The copy is created at `path`. Where the file system allows, the two share their blocks,
// which takes neither time nor space. Otherwise the copy is written and synced piece by piece, so
// that other syncs are not held up, and `is_wanted` is called before each piece. Failure: kDiskFull
// if too little space would stay free; kUnavailable if the copy is no longer wanted.
Result<std::unique_ptr<File>> copy_main_file(FileSystem& files, const std::string& path, File& main,
                                             const std::function<bool()>& is_wanted);

// The same into `copy`, which was just created at `path` and keeps its name. It must be able to
// grow by `growth_bytes` afterwards, and leave the margin of `use`.
Status copy_main_into(FileSystem& files, const std::string& path, File& copy, File& main,
                      std::uint64_t growth_bytes, DiskSpace::Use use,
                      const std::function<bool()>& is_wanted);

// Frees the disk space of copies after their last reader, on the copier's thread and in pieces: the
// reader may be a thread that must not block, and freeing much at once holds up the log. Shared by
// the copies and the snapshotter; either may be destroyed first. Thread-safe.
class UnreadCopies {
 public:
  explicit UnreadCopies(Executor& copier) : copier_(copier) {}

  // `copy`, which goes to `unread` after its last reader.
  static std::shared_ptr<File> watch(std::shared_ptr<UnreadCopies> unread,
                                     std::unique_ptr<File> copy);
  // Call while the copier still exists. Copies are then freed at once.
  void forget() EXCLUDES(mutex_);

 private:
  static void free(const std::shared_ptr<UnreadCopies>& unread, std::shared_ptr<File> copy);

  Mutex mutex_;
  Executor& copier_ GUARDED_BY(mutex_);  // exists until is_forgotten_
  std::atomic<bool> is_forgotten_{false};
};

}  // namespace rqlite::snapshot
