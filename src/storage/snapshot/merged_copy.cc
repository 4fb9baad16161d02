#include "storage/snapshot/merged_copy.h"

#include <algorithm>
#include <utility>

#include "common/base/file_system.h"
#include "common/base/log.h"
#include "storage/snapshot/main_copy.h"
#include "storage/snapshot/wal_format.h"

namespace rqlite::snapshot {
namespace {

constexpr std::uint64_t kFramesAtOnce = 256;

}  // namespace

Status MergedCopy::begin(File& main, File& wal, std::uint64_t frames,
                         std::uint64_t database_bytes) {
  Bytes header(kWalHeaderBytes, '\0');
  const Result<std::size_t> got = wal.read(0, header.data(), header.size());
  if (!got.ok()) return got.error();
  salt_ = WalHeader(header).salt;
  Result<std::unique_ptr<File>> file = files_.open(path_, FileSystem::Open::kCreateOrTruncate);
  if (!file.ok()) return file.error();
  file_ = std::move(*file);
  const Result<std::uint64_t> main_bytes = main.size();
  if (!main_bytes.ok()) return main_bytes.error();
  // In a copy that shares its blocks, each page that is overwritten needs a new one too.
  const std::uint64_t growth_bytes = file_->share_blocks_of(main).ok()
                                         ? std::min(wal_bytes(frames, page_bytes_), database_bytes)
                                         : database_bytes - std::min(database_bytes, *main_bytes);
  // Without the copy, the WAL would take all the space that rows may have.
  RETURN_IF_ERROR(copy_main_into(files_, path_, *file_, main, growth_bytes, DiskSpace::Use::kRows,
                                 [this] { return !cancelled_; }));
  return add(wal, frames);
}

Status MergedCopy::add(File& wal, std::uint64_t frames) {
  const std::uint64_t frame_bytes = kFrameHeaderBytes + page_bytes_;
  const std::uint64_t begin = frame_offset(frames_, page_bytes_);
  const auto add_piece = [this, begin](std::uint64_t offset, BytesView piece) {
    // Piece by piece, for the reason that write_behind.h gives.
    if (offset != begin) RETURN_IF_ERROR(file_->sync_data());
    return write_pages(piece);
  };
  RETURN_IF_ERROR(read_in_pieces(wal, begin, frame_offset(frames, page_bytes_),
                                 kFramesAtOnce * frame_bytes, "the write-ahead log", add_piece));
  frames_ = frames;
  if (pages_ > 0) RETURN_IF_ERROR(file_->truncate(pages_ * page_bytes_));
  return file_->sync_data();
}

Status MergedCopy::write_pages(BytesView frames) {
  if (cancelled_) return {Code::kUnavailable, "the copy is not needed any more"};
  for (; !frames.empty(); frames.remove_prefix(kFrameHeaderBytes + page_bytes_)) {
    const FrameHeader frame(frames);
    if (frame.salt != salt_) return {Code::kUnavailable, "the write-ahead log has restarted"};
    RETURN_IF_ERROR(file_->write((frame.page - 1) * page_bytes_,
                                 frames.substr(kFrameHeaderBytes, page_bytes_)));
    if (frame.database_pages > 0) pages_ = frame.database_pages;
  }
  return {};
}

Result<std::uint64_t> MergedCopy::close() {
  Result<std::uint64_t> size = file_->size();
  file_.reset();
  return size;
}

void MergedCopy::discard() {
  if (file_) free_in_pieces(*file_, [] { return true; });
  file_.reset();
  if (const Status removed = files_.remove(path_); !removed.ok()) {
    log("snapshot", "cannot remove a file that is no longer needed: {}", removed.text());
  }
}

}  // namespace rqlite::snapshot
