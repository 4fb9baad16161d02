#include "storage/snapshot/set_aside.h"

#include <charconv>
#include <system_error>
#include <utility>

#include "common/base/log.h"
#include "common/base/random.h"

namespace rqlite::snapshot {

Status SetAside::take(const std::string& path, std::uint32_t level,
                      command::Replacement& replacement, sqlite::CheckDepth depth) {
  Status status = prepare(path, level, replacement, depth);
  if (status.ok()) {
    MutexLock lock(mutex_);
    pending_.insert(replacement.file);
    taken_.insert(replacement.file);
    status = files_.rename(path, paths_.set_aside(replacement.file));
    if (!status.ok()) forget(replacement.file);
  }
  if (!status.ok()) {
    discard(path);
    return status;
  }
  status = files_.sync_directory(paths_.set_aside());
  if (!status.ok()) settled(replacement.file);
  return status;
}

Status SetAside::write(std::uint64_t file, std::uint64_t offset, BytesView bytes) {
  {
    MutexLock lock(mutex_);
    if (taken_.contains(file)) return {};
    pending_.insert(file);
    old_.erase(file);
  }
  // A file from before a restart may have a second name, under which it must stay as it is.
  if (offset == 0) RETURN_IF_ERROR(files_.remove(paths_.set_aside(file)));
  // Opened for each piece: once the file has replaced the database, closing a descriptor of it
  // would release SQLite's locks.
  using Open = FileSystem::Open;
  Result<std::unique_ptr<File>> opened =
      files_.open(paths_.set_aside(file), offset == 0 ? Open::kCreateOrTruncate : Open::kExisting);
  if (!opened.ok()) return opened.error();
  if (offset == 0) RETURN_IF_ERROR(files_.sync_directory(paths_.set_aside()));
  RETURN_IF_ERROR((*opened)->write(offset, bytes));
  return (*opened)->sync_data();
}

Result<std::size_t> SetAside::read(std::uint64_t file, std::uint64_t offset, char* to,
                                   std::size_t size) {
  MutexLock lock(reads_);
  const std::string path = paths_.set_aside(file);
  const Result<bool> exists = files_.exists(path);
  if (!exists.ok()) return exists.error();
  if (file == leaving_ || !*exists) {
    return Status(Code::kUnavailable, "the database is not being loaded any more");
  }
  Result<std::unique_ptr<File>> opened = files_.open(path, FileSystem::Open::kReadOnly);
  if (!opened.ok()) return opened.error();
  return (*opened)->read(offset, to, size);
}

void SetAside::leaves(std::uint64_t file) {
  MutexLock lock(reads_);
  leaving_ = file;
}

Status SetAside::adopt(const command::Replacement& part, std::uint64_t file) {
  {
    MutexLock lock(mutex_);
    forget(part.file);
    pending_.insert(file);
    old_.erase(file);
  }
  RETURN_IF_ERROR(files_.rename(paths_.set_aside(part.file), paths_.set_aside(file)));
  return files_.sync_directory(paths_.set_aside());
}

void SetAside::expect(std::uint64_t file) {
  MutexLock lock(mutex_);
  pending_.insert(file);
}

std::string SetAside::reserve(command::Replacement& replacement) {
  replacement.file = random_from_system();
  MutexLock lock(mutex_);
  pending_.insert(replacement.file);
  return paths_.set_aside(replacement.file);
}

Status SetAside::prepare(const std::string& path, std::uint32_t level,
                         command::Replacement& replacement, sqlite::CheckDepth depth) {
  RETURN_IF_ERROR(sqlite::convert_vector_indexes(files_, path, base_vfs_, extensions_));
  Status checked = sqlite::check_file(files_, path, depth, base_vfs_, extensions_);
  if (checked.code() == Code::kInvalid &&
      sqlite::rebuild_indexes_of_added_functions(files_, path, base_vfs_, extensions_)) {
    checked = sqlite::check_file(files_, path, depth, base_vfs_, extensions_);
  }
  RETURN_IF_ERROR(checked);
  RETURN_IF_ERROR(sqlite::recompute_like_results(path, command::like_matches_blobs(level),
                                                 base_vfs_, extensions_));
  Result<std::unique_ptr<File>> file = files_.open(path, FileSystem::Open::kExisting);
  if (!file.ok()) return file.error();
  // Set WAL mode, so that the first connection does not have to write to the file.
  constexpr std::uint64_t kFormatVersionsAt = 18;
  RETURN_IF_ERROR((*file)->write(kFormatVersionsAt, BytesView("\x02\x02", 2)));
  RETURN_IF_ERROR((*file)->sync_data_in_pieces());
  const Result<std::uint64_t> size = (*file)->size();
  if (!size.ok()) return size.error();
  replacement.file = random_from_system();
  replacement.bytes = *size;
  return {};
}

void SetAside::settled(std::uint64_t file) {
  {
    MutexLock lock(mutex_);
    forget(file);
  }
  discard(paths_.set_aside(file));
}

void SetAside::forget(std::uint64_t file) {
  pending_.erase(file);
  taken_.erase(file);
}

void SetAside::let_go(std::uint64_t file) {
  MutexLock lock(mutex_);
  forget(file);
  old_.insert(file);
}

void SetAside::let_go_of_leftovers() {
  const Result<std::vector<std::string>> left = files_.list(paths_.set_aside());
  if (!left.ok()) return;
  MutexLock lock(mutex_);
  for (const std::string& name : *left) {
    std::uint64_t file = 0;
    const auto parsed = std::from_chars(name.data(), name.data() + name.size(), file);
    if (parsed.ec == std::errc() && !pending_.contains(file)) old_.insert(file);
  }
}

void SetAside::remove_old(const std::optional<IncomingFile>& in_snapshot,
                          const std::optional<IncomingFile>& now) {
  std::vector<std::uint64_t> removed;
  {
    MutexLock lock(mutex_);
    std::erase_if(old_, [&](std::uint64_t file) {
      if (in_snapshot && in_snapshot->file == file) return false;
      if (now && now->file == file) return false;
      removed.push_back(file);
      return true;
    });
  }
  for (const std::uint64_t file : removed) discard(paths_.set_aside(file));
}

void SetAside::discard(const std::string& path) {
  if (Status removed = files_.remove(path); !removed.ok()) {
    log("store", "cannot remove a file that is no longer needed: {}", removed.text());
  }
}

IncomingDatabase::IncomingDatabase(SetAside& set_aside, const std::optional<IncomingFile>& file)
    : set_aside_(set_aside), file_(file) {
  if (file_) set_aside_.expect(file_->file);
}

Result<bool> IncomingDatabase::take(const command::Piece& piece, raft::Term term) {
  if (piece.bytes.empty()) {
    if (file_ && file_->file == piece.file) drop();
    return true;
  }
  if (piece.offset > 0 && file_ != IncomingFile{piece.file, piece.offset, term}) {
    drop();
    return false;
  }
  if (file_ && file_->file != piece.file) drop();
  RETURN_IF_ERROR(set_aside_.write(piece.file, piece.offset, piece.bytes));
  file_ = {piece.file, piece.offset + piece.bytes.size(), term};
  return true;
}

bool IncomingDatabase::is_whole(const command::Replacement& replacement, raft::Term term) const {
  return file_ == IncomingFile{replacement.file, replacement.bytes, term};
}

void IncomingDatabase::passed(raft::Term term) {
  if (file_ && file_->term != term) drop();
}

void IncomingDatabase::drop() {
  if (const auto file = std::exchange(file_, std::nullopt)) set_aside_.let_go(file->file);
}

}  // namespace rqlite::snapshot
