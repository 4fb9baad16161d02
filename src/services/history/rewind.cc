#include "services/history/rewind.h"

#include <algorithm>
#include <span>
#include <vector>

namespace rqlite::history {
namespace {

// The intervals from `first` on that belong to the same database.
std::span<const Interval> chain_from(const Catalog& catalog, const Interval& first) {
  const std::span<const Interval> later = catalog.from(first);
  const auto last = std::ranges::find_if(later, &Interval::was_replaced);
  return {later.begin(), last == later.end() ? last : last + 1};
}

class Rewinder {
 public:
  Rewinder(FileSystem& files, const Base& base, File& to, Progress& progress)
      : files_(files),
        base_(base),
        to_(to),
        progress_(progress),
        is_restored_(base.file_bytes / base.page_bytes) {}

  Status copy(File& main, Source& source) {
    constexpr std::size_t kPieceBytes = 1 << 20;
    if (to_.share_blocks_of(main).ok()) {
      source.note_shared_blocks();
      const Result<std::uint64_t> size = to_.size();
      if (size.ok()) copied_bytes_ = *size;
      return size.status();
    }
    Bytes piece;
    while (copied_bytes_ < base_.file_bytes) {
      RETURN_IF_ERROR(progress_.update("copying the database", copied_bytes_, base_.file_bytes));
      piece.resize(std::min(kPieceBytes, base_.file_bytes - copied_bytes_));
      const Result<std::size_t> got = main.read(copied_bytes_, piece.data(), piece.size());
      if (!got.ok() || *got == 0) return got.status();  // the file may have shrunk
      RETURN_IF_ERROR(write(copied_bytes_, {piece.data(), *got}));
      copied_bytes_ += *got;
    }
    return {};
  }

  Status restore(std::span<const Interval> chain) {
    RETURN_IF_ERROR(to_.truncate(base_.file_bytes));
    std::uint64_t total = 0;
    for (const Interval& interval : chain) total += interval.bytes;
    std::uint64_t done = 0;
    for (const Interval& interval : chain) {
      Result<BlockReader> reader = BlockReader::open(files_, interval.path);
      if (!reader.ok()) return reader.error();
      const auto places = reader->find(BlockKind::kPages, interval.bytes);
      if (!places.ok()) return places.error();
      for (const BlockReader::Place& place : *places) {
        RETURN_IF_ERROR(progress_.update("restoring old pages", done + place.offset, total));
        const Result<Block> block = reader->read(place);
        RETURN_IF_ERROR(block.ok() ? restore_pages(block->body) : block.error());
      }
      done += interval.bytes;
    }
    for (std::size_t page = copied_bytes_ / base_.page_bytes; page < is_restored_.size(); page++) {
      if (!is_restored_[page])
        return {Code::kFailed, "the database file is shorter than history says"};
    }
    return {};
  }

 private:
  // The oldest copy of a page is that of the base.
  Status restore_pages(BytesView pages) {
    const std::size_t size = sizeof(std::uint32_t) + base_.page_bytes;
    if (pages.size() % size != 0) return {Code::kFailed, "a block of pages is malformed"};
    for (; !pages.empty(); pages.remove_prefix(size)) {
      const std::uint32_t page = load_number<std::uint32_t>(pages.data()) - 1;
      if (page >= is_restored_.size() || is_restored_[page]) continue;
      is_restored_[page] = true;
      RETURN_IF_ERROR(write(page * base_.page_bytes, pages.substr(sizeof page, base_.page_bytes)));
    }
    return {};
  }

  // The copy need not be durable, but the log's syncs would wait behind much unwritten data.
  Status write(std::uint64_t offset, BytesView bytes) {
    constexpr std::uint64_t kUnsyncedBytesMax = 16 << 20;
    RETURN_IF_ERROR(to_.write(offset, bytes));
    unsynced_bytes_ += bytes.size();
    if (unsynced_bytes_ < kUnsyncedBytesMax) return {};
    unsynced_bytes_ = 0;
    return to_.sync_data();
  }

  FileSystem& files_;
  const Base& base_;
  File& to_;
  Progress& progress_;
  std::vector<bool> is_restored_;  // by page, from 0
  std::uint64_t copied_bytes_ = 0;
  std::uint64_t unsynced_bytes_ = 0;
};

}  // namespace

Status rewind(Source& source, const Catalog& catalog, const Interval& interval, File& to,
              Progress& progress) {
  Rewinder rewinder(*catalog.files, interval.base, to, progress);
  const Interval& last = chain_from(catalog, interval).back();
  RETURN_IF_ERROR(rewinder.copy(last.was_replaced() ? *last.old_main : *catalog.main, source));
  const Result<Catalog> now = source.catalog();
  if (!now.ok()) return now.error();
  const auto same = std::ranges::find(now->intervals, interval.base, &Interval::base);
  if (same == now->intervals.end()) return dropped();
  return rewinder.restore(chain_from(*now, *same));
}

}  // namespace rqlite::history
