#include "storage/snapshot/main_copy.h"

#include <utility>

#include "common/base/disk_space.h"
#include "common/base/file_system.h"

namespace rqlite::snapshot {
namespace {

constexpr std::uint64_t kPieceBytes = 1 << 20;

}  // namespace

Result<std::unique_ptr<File>> copy_main_file(FileSystem& files, const std::string& path, File& main,
                                             const std::function<bool()>& is_wanted) {
  Result<std::unique_ptr<File>> made = files.open(path, FileSystem::Open::kCreateOrTruncate);
  if (!made.ok()) return made;
  RETURN_IF_ERROR(files.remove(path));
  const Status copied =
      copy_main_into(files, path, **made, main, 0, DiskSpace::Use::kCopy, is_wanted);
  if (copied.ok()) return made;
  free_in_pieces(**made, [] { return true; });
  return copied;
}

Status copy_main_into(FileSystem& files, const std::string& path, File& copy, File& main,
                      std::uint64_t growth_bytes, DiskSpace::Use use,
                      const std::function<bool()>& is_wanted) {
  const bool shares = copy.share_blocks_of(main).ok();
  if (shares && growth_bytes == 0) return {};
  const Result<std::uint64_t> size = main.size();
  if (!size.ok()) return size.error();
  if (!DiskSpace(files, parent_directory(path)).fits(use, (shares ? 0 : *size) + growth_bytes)) {
    return {Code::kDiskFull, "there is no disk space for a copy of the database"};
  }
  if (shares) return {};
  RETURN_IF_ERROR(copy.reserve(*size));
  const auto copy_piece = [&](std::uint64_t offset, BytesView piece) -> Status {
    if (!is_wanted()) return {Code::kUnavailable, "its reader has gone"};
    RETURN_IF_ERROR(copy.write(offset, piece));
    return copy.sync_data();
  };
  return read_in_pieces(main, 0, *size, kPieceBytes, "the database file", copy_piece);
}

std::shared_ptr<File> UnreadCopies::watch(std::shared_ptr<UnreadCopies> unread,
                                          std::unique_ptr<File> copy) {
  File* const file = copy.get();
  return {file, [unread = std::move(unread), copy = std::shared_ptr<File>(std::move(copy))](
                    File*) mutable { free(unread, std::move(copy)); }};
}

void UnreadCopies::free(const std::shared_ptr<UnreadCopies>& unread, std::shared_ptr<File> copy) {
  MutexLock lock(unread->mutex_);
  if (unread->is_forgotten_) return;
  unread->copier_.post([&is_forgotten = unread->is_forgotten_, unread, copy = std::move(copy)] {
    free_in_pieces(*copy, [&] { return !is_forgotten; });
  });
}

void UnreadCopies::forget() {
  MutexLock lock(mutex_);
  is_forgotten_ = true;
}

}  // namespace rqlite::snapshot
