#include "storage/snapshot/merged_copy.h"

#include <utility>

#include "common/base/file_system.h"
#include "common/base/log.h"
#include "storage/snapshot/database_files.h"
#include "storage/snapshot/main_copy.h"

namespace rqlite::snapshot {
namespace {

// SQLite's WAL (file format, section 4.1). Numbers are big-endian.
//
//   header  32 bytes: at 16 the salt, 8 bytes
//   frame   24 bytes: page number, pages in the database if the frame ends a transaction or 0, the
//           salt, a checksum; then the page
constexpr std::size_t kSaltInHeaderAt = 16;
constexpr std::size_t kSaltBytes = 8;
constexpr std::size_t kFrameHeaderBytes = 24;
constexpr std::size_t kPagesAt = 4;
constexpr std::size_t kSaltInFrameAt = 8;

constexpr std::uint64_t kFramesAtOnce = 256;

std::uint64_t read_number(BytesView bytes) {
  std::uint64_t number = 0;
  for (const char each : bytes.substr(0, 4)) {
    number = number << 8 | static_cast<unsigned char>(each);
  }
  return number;
}

}  // namespace

Status MergedCopy::begin(File& main, File& wal, std::uint64_t frames) {
  Bytes header(kWalHeaderBytes, '\0');
  const Result<std::size_t> got = wal.read(0, header.data(), header.size());
  if (!got.ok()) return got.error();
  salt_ = header.substr(kSaltInHeaderAt, kSaltBytes);
  Result<std::unique_ptr<File>> file = files_.open(path_, FileSystem::Open::kCreateOrTruncate);
  if (!file.ok()) return file.error();
  file_ = std::move(*file);
  RETURN_IF_ERROR(copy_main_into(files_, path_, *file_, main, wal_bytes(frames, page_bytes_),
                                 [this] { return !cancelled_; }));
  return add(wal, frames);
}

Status MergedCopy::add(File& wal, std::uint64_t frames) {
  const std::uint64_t frame_bytes = kFrameHeaderBytes + page_bytes_;
  const std::uint64_t begin = kWalHeaderBytes + frames_ * frame_bytes;
  const auto add_piece = [this, begin](std::uint64_t offset, BytesView piece) {
    // Piece by piece, for the reason that write_behind.h gives.
    if (offset != begin) RETURN_IF_ERROR(file_->sync_data());
    return write_pages(piece);
  };
  RETURN_IF_ERROR(read_in_pieces(wal, begin, kWalHeaderBytes + frames * frame_bytes,
                                 kFramesAtOnce * frame_bytes, "the write-ahead log", add_piece));
  frames_ = frames;
  if (pages_ > 0) RETURN_IF_ERROR(file_->truncate(pages_ * page_bytes_));
  return file_->sync_data();
}

Status MergedCopy::write_pages(BytesView frames) {
  if (cancelled_) return {Code::kUnavailable, "the copy is not needed any more"};
  for (; !frames.empty(); frames.remove_prefix(kFrameHeaderBytes + page_bytes_)) {
    if (frames.substr(kSaltInFrameAt, kSaltBytes) != salt_) {
      return {Code::kUnavailable, "the write-ahead log has restarted"};
    }
    const std::uint64_t number = read_number(frames);
    const std::uint64_t pages = read_number(frames.substr(kPagesAt));
    RETURN_IF_ERROR(
        file_->write((number - 1) * page_bytes_, frames.substr(kFrameHeaderBytes, page_bytes_)));
    if (pages > 0) pages_ = pages;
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
