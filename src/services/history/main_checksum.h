#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/file_system.h"
#include "common/base/result.h"
#include "storage/sqlite/files/wal_pages.h"

namespace rqlite::history {

// Identifies the content of the main file at a snapshot. It is stored as five numbers of 8 bytes,
// little-endian and in this order, and their XXH3-64.
struct MainChecksum {
  std::uint64_t index = 0;  // of the snapshot
  std::uint64_t file_bytes = 0;
  std::uint64_t page_bytes = 0;
  std::uint64_t sum = 0;                  // see sum_pages()
  std::int64_t modified_nanoseconds = 0;  // the file's time when it had this content

  [[nodiscard]] Bytes encode() const;
  // Nullopt if `bytes` is torn.
  static std::optional<MainChecksum> decode(BytesView bytes);

  // Whether `main` has this content. Reads it only if its time has changed.
  [[nodiscard]] Result<bool> matches(File& main, const FileStamp& stamp) const;
};

std::int64_t modified_nanoseconds_of(const FileStamp& stamp);

// Adds up the XXH3-64 of each of these pages, seeded with its number. `numbers` ascend, from 1.
Result<std::uint64_t> sum_pages(File& main, std::uint64_t page_bytes,
                                std::span<const std::uint32_t> numbers);

// The sum of all pages of the main file, at a cost that follows the changes: pages leave the sum
// before a snapshot overwrites them, and return afterwards, when there is time. Not thread-safe.
class PageSum {
 public:
  // Begins again with a file of `pages`, whose sum may be known.
  void restart(std::uint64_t pages, std::optional<std::uint64_t> sum);
  // A snapshot is about to change the file. It counts as changing until settle().
  Status remove(const sqlite::WalPages& changes, File& main, std::uint64_t page_bytes);
  void settle(std::uint64_t pages);

  // The number of pages that wait for add(); 0 while the file changes.
  [[nodiscard]] std::uint64_t missing() const;
  // Nullopt while the file changes, or pages are missing.
  [[nodiscard]] std::optional<std::uint64_t> sum() const;

  // The caller reads and sums these pages without a lock.
  struct Piece {
    std::vector<std::uint32_t> numbers;
    std::uint64_t version = 0;
  };
  [[nodiscard]] Piece next(std::size_t pages_max) const;
  // False if anything has happened since next(): the piece may have been read during a change.
  [[nodiscard]] bool wants(const Piece& piece) const { return piece.version == version_; }
  // Precondition: wants(piece).
  void add(const Piece& piece, std::uint64_t sum);

 private:
  // `sum_` has the pages up to `summed_`, except those in `removed_`.
  std::uint64_t sum_ = 0;
  std::uint64_t summed_ = 0;
  std::deque<std::uint32_t> removed_;
  std::vector<bool> is_removed_;  // by number; writes wait while remove() looks up a whole WAL
  std::uint64_t pages_ = 0;
  bool is_changing_ = false;
  std::uint64_t version_ = 0;
};

}  // namespace rqlite::history
