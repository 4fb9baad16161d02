#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "common/base/clock.h"

namespace rqlite::snapshot {

// Decides when the WAL's file gives back space that it no longer needs.
//
// Freeing 1 GB at once takes more than a second, for which the writer would be blocked. Even in
// pieces it can delay the log's syncs, on disks that are told of each freed block. So the pieces
// are very small while clients write, unless the disk needs the space.
//
// Has no thread, lock or clock: the caller passes the time. Not thread-safe.
class WalShrinker {
 public:
  struct Options {
    std::uint64_t bytes_kept = 0;
    std::uint64_t piece_bytes = 0;  // while no client writes
  };
  struct Wal {
    std::uint64_t used_bytes = 0;
    std::uint64_t commits = 0;  // changes with each write
  };

  explicit WalShrinker(Options options) : options_(options) {}

  // The file has at least this size now.
  void set_file_bytes(std::uint64_t bytes) { file_bytes_ = bytes; }

  // The size to which the file must be cut now, if any. `free_bytes` returns the disk's free space.
  [[nodiscard]] std::optional<std::uint64_t> cut(TimePoint now, const Wal& wal,
                                                 const std::function<std::uint64_t()>& free_bytes);
  // When to call cut() again; TimePoint::max() if its last call found nothing to free.
  [[nodiscard]] TimePoint due() const { return has_surplus_ ? next_cut_ : TimePoint::max(); }

 private:
  const Options options_;
  std::uint64_t file_bytes_ = 0;
  bool has_surplus_ = false;
  TimePoint next_cut_;
  std::uint64_t commits_ = 0;  // at the last call
  TimePoint busy_until_;
};

}  // namespace rqlite::snapshot
