#include "storage/snapshot/wal_drain.h"

#include <algorithm>
#include <utility>

#include "common/base/check.h"
#include "storage/snapshot/wal_format.h"

namespace rqlite::snapshot {
namespace {

constexpr std::uint64_t kPieceBytesMax = 32 << 20;
// Also for the blocks that a file system needs to describe a sparse file.
constexpr std::uint64_t kSpareBytes = 512 << 10;

Status read_exactly(File& wal, std::uint64_t offset, Bytes& to) {
  const Result<std::size_t> got = wal.read(offset, to.data(), to.size());
  if (!got.ok()) return got.error();
  return *got == to.size() ? Status() : Status(Code::kFailed, "the WAL ends too early");
}

}  // namespace

WalDrain::WalDrain(File& main, File& wal, SlotFile& slot, SnapshotRecord& record)
    : main_(main),
      wal_(wal),
      slot_(slot),
      record_(record),
      page_bytes_(WalHeader(record.wal_header).page_bytes),
      page_(page_bytes_, '\0') {}

Status WalDrain::read_frames() {
  const BytesView salt = WalHeader(record_.wal_header).salt;
  Bytes bytes(kFrameHeaderBytes, '\0');
  pages_.clear();
  while (frame_offset(pages_.size(), page_bytes_) < record_.wal_bytes) {
    RETURN_IF_ERROR(read_exactly(wal_, frame_offset(pages_.size(), page_bytes_), bytes));
    const FrameHeader frame(bytes);
    if (frame.salt != salt) return {Code::kFailed, "the WAL has a corrupt frame"};
    pages_.push_back(frame.page);
    committed_pages_ = frame.database_pages;
  }
  return {};
}

Status WalDrain::take_back_copies() {
  CHECK(record_.phase == SnapshotRecord::Phase::kIntent);
  RETURN_IF_ERROR(read_frames());
  const Result<std::uint64_t> size = main_.size();
  if (!size.ok()) return size.error();
  std::uint64_t last = (*size + page_bytes_ - 1) / page_bytes_;
  std::ranges::sort(pages_);
  // Without its first page, SQLite would take the database for a new one and delete the WAL.
  while (last > 1 && std::ranges::binary_search(pages_, last)) last--;
  return main_.truncate(last * page_bytes_);
}

Status WalDrain::run(const std::function<std::uint64_t()>& free_bytes) {
  RETURN_IF_ERROR(read_frames());
  if (record_.phase == SnapshotRecord::Phase::kIntent) {
    if (committed_pages_ == 0) return {Code::kFailed, "the WAL does not end with a commit"};
    RETURN_IF_ERROR(wal_.reserve(record_.wal_bytes + std::min(kSpareBytes, free_bytes() / 2)));
    // From here on, the size of the main file is the only record of the database's size.
    RETURN_IF_ERROR(main_.truncate(committed_pages_ * page_bytes_));
    RETURN_IF_ERROR(main_.sync_data());
    record_.phase = SnapshotRecord::Phase::kDrain;
    RETURN_IF_ERROR(save_progress());
  }
  RETURN_IF_ERROR(drop_obsolete_frames());
  const Result<std::uint64_t> size = wal_.size();
  if (!size.ok()) return size.error();
  file_bytes_ = *size;
  while (!pages_.empty()) RETURN_IF_ERROR(move_piece(std::min(free_bytes() / 2, kPieceBytesMax)));
  return {};
}

Status WalDrain::drop_obsolete_frames() {
  const Result<std::uint64_t> size = main_.size();
  if (!size.ok()) return size.error();
  std::vector<bool> has_newer_frame(*size / page_bytes_ + 1);
  const Bytes no_page(4, '\0');
  for (std::size_t frame = pages_.size(); frame-- > 0;) {
    std::uint32_t& page = pages_[frame];
    if (page == 0) continue;
    if (page < has_newer_frame.size() && !has_newer_frame[page]) {
      has_newer_frame[page] = true;
      continue;
    }
    page = 0;
    RETURN_IF_ERROR(wal_.write(frame_offset(frame, page_bytes_), no_page));
  }
  return wal_.sync_data();
}

Status WalDrain::move_piece(std::uint64_t bytes_max) {
  const std::size_t frames = pages_.size();
  RETURN_IF_ERROR(copy_last_frame_with_spare_bytes());
  Status copied;
  while (copied.ok() && !pages_.empty() && (frames - pages_.size()) * page_bytes_ < bytes_max) {
    copied = copy_last_frame();
  }
  // If another file has taken the space, the frames so far give some back.
  if (!copied.ok() && copied.code() != Code::kDiskFull) return copied;
  RETURN_IF_ERROR(main_.sync_data());
  RETURN_IF_ERROR(save_progress());
  return cut_wal(pages_.empty() ? 0 : std::min(file_bytes_, record_.wal_bytes + kSpareBytes));
}

Status WalDrain::cut_wal(std::uint64_t bytes) {
  file_bytes_ = bytes;
  RETURN_IF_ERROR(wal_.truncate(bytes));
  return wal_.sync_data();  // some file systems free the blocks only now
}

Status WalDrain::copy_last_frame_with_spare_bytes() {
  Status copied = copy_last_frame();
  while (copied.code() == Code::kDiskFull && file_bytes_ > record_.wal_bytes) {
    RETURN_IF_ERROR(cut_wal(record_.wal_bytes + (file_bytes_ - record_.wal_bytes) / 2));
    copied = copy_last_frame();
  }
  return copied;
}

Status WalDrain::copy_last_frame() {
  if (const std::uint64_t page = pages_.back(); page != 0) {
    const std::uint64_t frame = frame_offset(pages_.size() - 1, page_bytes_);
    RETURN_IF_ERROR(read_exactly(wal_, frame + kFrameHeaderBytes, page_));
    RETURN_IF_ERROR(main_.write((page - 1) * page_bytes_, page_));
  }
  pages_.pop_back();
  return {};
}

Status WalDrain::save_progress() {
  SnapshotRecord next = record_;
  next.wal_bytes = wal_bytes(pages_.size(), page_bytes_);
  if (pages_.empty()) next.complete();
  RETURN_IF_ERROR(slot_.replace(encode_snapshot_record(next)));
  record_ = std::move(next);
  return {};
}

}  // namespace rqlite::snapshot
