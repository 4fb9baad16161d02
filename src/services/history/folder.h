#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "common/base/file_system.h"
#include "common/base/result.h"
#include "services/history/entry.h"
#include "services/history/interval.h"
#include "services/history/stored_intervals.h"
#include "services/history/tail.h"
#include "storage/snapshot/database_files.h"
#include "storage/sqlite/files/wal_pages.h"

namespace rqlite::history {

// Writes and deletes the files in history/. The newest interval may be open.
//
// Not thread-safe. Failure: after any error, the caller must clear() it.
class Folder {
 public:
  // Both must outlive it.
  Folder(FileSystem& files, const snapshot::DatabaseFiles& paths) : files_(files), paths_(paths) {}

  [[nodiscard]] const std::deque<Interval>& intervals() const { return intervals_; }
  [[nodiscard]] bool is_open() const { return file_ != nullptr; }
  [[nodiscard]] std::uint64_t bytes() const;

  // Goes on with the closed intervals and the tail of an earlier run, and deletes all others.
  Status adopt(StoredIntervals found);
  Status clear() { return adopt({}); }
  // Precondition: it is closed.
  Status drop_oldest();

  // Null if there is no tail.
  [[nodiscard]] TailCheck* tail() { return tail_ ? &*tail_ : nullptr; }
  // Durable. Precondition: it has one.
  Status drop_tail();

  // Notes durably that the cluster of the open interval is about to get this id.
  Status add_cluster_id(const std::string& id);

  // Replaces the one before. It is durable only after sync_checksum().
  Status put_checksum(const MainChecksum& checksum);
  Status sync_checksum();

  // Precondition: !is_open(), and the newest interval, if there is one, ends at `base`.
  Status begin(const Base& base);

  // The methods from here to end() are about the open interval.
  Status append(const WritesBlock& writes);
  // All writes up to `index` are appended.
  void reach(std::uint64_t index) { intervals_.back().last = index; }
  [[nodiscard]] std::uint64_t write_bytes() const { return write_bytes_; }
  // The pages of its base that `pages` changes or removes, and that no earlier call has returned.
  // In ascending order.
  std::vector<std::uint32_t> take_unsaved(const sqlite::WalPages& pages);
  Status save(std::span<const std::uint32_t> numbers, File& main);
  // Makes all of it durable. If the seal replaces the database, also keeps the main file.
  Status seal(const Seal& seal);
  // Null unless that is its last block.
  [[nodiscard]] const Seal* last_seal() const { return seal_ ? &*seal_ : nullptr; }
  // Closes it at last_seal(). `main` is the main file from before that snapshot.
  Status end(std::shared_ptr<File> main);

  // Slow work for a thread that holds no lock.
  struct Chores {
    std::shared_ptr<File> to_sync;               // so that seal() has little to do; may be null
    std::vector<std::unique_ptr<File>> to_free;  // deleted, and too large to free at once
  };
  Chores take_chores();
  // Of the files in Chores::to_free.
  [[nodiscard]] std::uint64_t deleted_bytes() const { return deleted_bytes_; }
  // Frees these files at once.
  void free_deleted();

 private:
  [[nodiscard]] std::string path_of(std::string_view name) const;
  // Gives it a file of its own, if it is in that of an interval.
  Status keep_tail(std::shared_ptr<const Tail> tail);
  Status write(BytesView block);
  Status sync();

  FileSystem& files_;
  const snapshot::DatabaseFiles& paths_;
  std::deque<Interval> intervals_;
  std::vector<std::unique_ptr<File>> deleted_;
  std::uint64_t deleted_bytes_ = 0;
  std::optional<TailCheck> tail_;
  std::unique_ptr<File> checksum_;  // null until the first is put

  // Of the open interval.
  std::shared_ptr<File> file_;
  std::vector<bool> is_saved_;  // by page, from 0
  std::uint64_t write_bytes_ = 0;
  std::uint64_t unsynced_bytes_ = 0;
  bool has_durable_name_ = false;
  std::optional<Seal> seal_;
};

}  // namespace rqlite::history
