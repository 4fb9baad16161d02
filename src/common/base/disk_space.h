#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "common/base/file_system.h"

namespace rqlite {

// Decides who may take the free space of a disk. Each use leaves a margin for the later ones.
//
// If a file system does not report its free space, that counts as unlimited. A write then fails
// when the disk is full.
//
// Thread-safe. Each question measures the disk again.
class DiskSpace {
 public:
  // As the disk fills, these uses end in this order.
  enum class Use : std::uint8_t {
    kCatchUp,      // the log grows beyond its limit, for a member that installs a snapshot
    kCopy,         // a new backup, or another copy of the database
    kBacklog,      // the spool grows, and delivered changes stay in their file
    kRunningCopy,  // a slow backup keeps the copy that it has
    kHistory,      // also its past states and undos
    kRows,         // its margin is the reserve
    kDelete,       // a write that adds no rows
    kDrain,        // a snapshot moves the WAL in pieces
    kLog,          // also a snapshot from another member
  };

  // The reserve is for the log and the WAL of a DELETE. That changes about one page of each index
  // for each row, so the least reserve is enough for thousands of rows.
  static constexpr std::uint64_t kReserveBytesMin = 16 << 20;
  static constexpr std::uint64_t reserve_for(std::uint64_t database_bytes) {
    return std::clamp<std::uint64_t>(database_bytes / 64, kReserveBytesMin, 1 << 30);
  }
  // The free space that `use` leaves.
  static constexpr std::uint64_t margin(Use use, std::uint64_t reserve_bytes = kReserveBytesMin) {
    const std::uint64_t beyond_least = reserve_bytes - kReserveBytesMin;
    switch (use) {
      case Use::kCatchUp:
        return (1024 << 20) + beyond_least;
      case Use::kCopy:
      case Use::kBacklog:
        return (256 << 20) + beyond_least;
      case Use::kRunningCopy:
        return (128 << 20) + beyond_least;
      case Use::kHistory:
        return (64 << 20) + beyond_least;
      case Use::kRows:
        return reserve_bytes;
      case Use::kDelete:
        return 2 << 20;
      case Use::kDrain:
        return 1 << 20;
      case Use::kLog:
        break;
    }
    return 0;
  }
  // The store says how large the database of this process is. All other devices have the least
  // reserve.
  static void set_database(std::uint64_t device, std::uint64_t database_bytes);

  // The disk that holds `directory`. `files` must outlive *this.
  DiskSpace(FileSystem& files, std::string directory)
      : files_(files), directory_(std::move(directory)) {}

  [[nodiscard]] std::uint64_t free_bytes() const;
  [[nodiscard]] std::uint64_t margin_of(Use use) const;
  // What `use` may still take.
  [[nodiscard]] std::uint64_t available(Use use) const;
  [[nodiscard]] bool fits(Use use, std::uint64_t bytes = 0) const {
    return free_bytes() >= bytes + margin_of(use);
  }
  // Ok, or kDiskFull with the figures. `what` is the subject of that sentence.
  [[nodiscard]] Status may_take(Use use, std::uint64_t bytes, std::string_view what) const;

 private:
  FileSystem& files_;
  const std::string directory_;
};

}  // namespace rqlite
