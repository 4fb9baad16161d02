#pragma once

#include <algorithm>
#include <cstdint>

namespace rqlite::sqlite {

// What the statements of one request may use together. Every member counts alike (meter.h), so all
// of them stop a request at the same step. Zero means no limit.
struct Budget {
  // Instructions of SQLite's virtual machine, weighted by their work.
  std::uint64_t steps = 0;
  // For new rows, less those that the request deletes again, and for sorters and temporary tables.
  std::uint64_t disk_bytes = 0;
  // For the values that a statement holds at one time, and for preparing it.
  std::uint64_t memory_bytes = 0;
  // Pages that a request writes again also take disk space. Members count the worst case for each
  // change, but at most this much in all. With zero, members count no such pages.
  std::uint64_t rewritten_bytes = 0;
  // The size of the leader's database. With it, members also count the worst case for the copies of
  // pages that statements and savepoints keep, and for pages that larger rows split. It is zero if
  // a dry run has measured these.
  std::uint64_t database_bytes = 0;

  // SQLite's own limit for a value or a row.
  static constexpr std::uint64_t kValueBytesMax = 1'000'000'000;
  // The limit also applies to texts that SQLite makes when it first uses a virtual table.
  static constexpr std::uint64_t kValueBytesMin = 64 << 10;

  // A write that stores little more than it carries always has the disk space for that.
  static constexpr std::uint64_t kDiskBytesPerRequestByte = 16;

  // Takes off the disk space that other requests have used since the leader set this budget.
  void share_disk(std::uint64_t used_bytes, std::uint64_t request_bytes) {
    const std::uint64_t least = 1 + kDiskBytesPerRequestByte * request_bytes;
    disk_bytes =
        std::max(disk_bytes - std::min(disk_bytes, used_bytes), std::min(disk_bytes, least));
    // Their pages, which may be half empty, may be written again to the WAL and to a journal.
    if (database_bytes != 0) {
      database_bytes += used_bytes;
    } else {
      rewritten_bytes += 2 * used_bytes;
    }
  }

  // For a dry run, which measures the space for pages in place of their worst case.
  [[nodiscard]] Budget without_estimates() const { return {steps, disk_bytes, memory_bytes}; }
  // For a request whose disk space is measured while it runs. The meter counts each row twice, so
  // this limit only ends an endless one.
  [[nodiscard]] Budget for_measuring() const { return {steps, 2 * disk_bytes, memory_bytes}; }

  // The most for all rows that a request returns, and for its largest value.
  [[nodiscard]] std::uint64_t result_bytes() const {
    return memory_bytes == 0 ? UINT64_MAX : memory_bytes / 2;
  }
  [[nodiscard]] std::uint64_t value_bytes() const {
    return std::clamp(result_bytes(), kValueBytesMin, kValueBytesMax);
  }

  friend bool operator==(const Budget&, const Budget&) = default;
};

}  // namespace rqlite::sqlite
