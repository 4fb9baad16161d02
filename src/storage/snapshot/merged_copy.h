#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "common/base/file_system.h"

namespace rqlite::snapshot {

// A database file with the content of the main file and its WAL, made while writes continue. It
// does to a copy what a checkpoint does to the main file, for which a program with an old view
// would be in the way.
//
// From the start of begin() until the copy is used, no checkpoint may run, and the WAL must not
// restart. Any error leaves a copy that is of no use.
//
// Threads: one at a time, except for cancel().
class MergedCopy {
 public:
  // `files` must outlive it. The copy is made at `path`.
  MergedCopy(FileSystem& files, std::string path, std::uint64_t page_bytes)
      : files_(files), path_(std::move(path)), page_bytes_(page_bytes) {}

  // Copies `main`, and adds the first `frames` of `wal`, of which the last one ends a transaction.
  // The database has `database_bytes` with them. kDiskFull: there is too little space.
  Status begin(File& main, File& wal, std::uint64_t frames, std::uint64_t database_bytes);
  // Adds the frames that came since, in the same way. The copy is then durable.
  Status add(File& wal, std::uint64_t frames);
  [[nodiscard]] std::uint64_t frames() const { return frames_; }
  // Closes the file and returns its size.
  Result<std::uint64_t> close();
  // Deletes the file.
  void discard();

  // Makes begin() and add() fail soon with kUnavailable. From any thread.
  void cancel() { cancelled_ = true; }

 private:
  // Writes the pages of some whole frames to their places.
  Status write_pages(BytesView frames);

  FileSystem& files_;
  const std::string path_;
  const std::uint64_t page_bytes_;
  std::unique_ptr<File> file_;
  std::string salt_;          // of the WAL: another one means that it has restarted
  std::uint64_t frames_ = 0;  // added so far
  std::uint64_t pages_ = 0;   // of the database, after the last transaction
  std::atomic<bool> cancelled_{false};
};

}  // namespace rqlite::snapshot
