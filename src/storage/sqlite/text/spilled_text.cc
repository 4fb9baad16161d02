#include "storage/sqlite/text/spilled_text.h"

#include <algorithm>

namespace rqlite::sqlite {

Status SpilledText::spill() {
  if (options_.files == nullptr || end_.size() <= options_.memory_max) return {};
  if (!file_) {
    Result<std::unique_ptr<File>> file =
        options_.files->open(options_.path, FileSystem::Open::kCreatePrivate);
    if (!file.ok()) return file.error();
    file_ = std::move(*file);
  }
  RETURN_IF_ERROR(file_->write(in_file_, end_));
  in_file_ += end_.size();
  end_.clear();
  return {};
}

void SpilledText::cut(std::size_t size) {
  end_.resize(size > in_file_ ? size - in_file_ : 0);
  in_file_ = std::min(in_file_, size);
  if (size > 0) return;
  // One large row may have taken much more memory than the usual ones.
  if (end_.capacity() > 2 * options_.memory_max) end_ = Bytes();
  if (!file_) return;
  free_in_pieces(*file_, [] { return true; });
  file_ = nullptr;
  // What cannot be removed now is overwritten next time.
  (void)options_.files->remove(options_.path);
}

Result<Bytes> SpilledText::read(std::size_t at, std::size_t size) {
  Bytes text(size, '\0');
  const std::size_t from_file = at < in_file_ ? std::min(size, in_file_ - at) : 0;
  if (from_file > 0) {
    const Result<std::size_t> got = file_->read(at, text.data(), from_file);
    if (!got.ok()) return got.error();
    if (*got < from_file) return Status(Code::kFailed, options_.path + " is too short");
  }
  if (from_file < size) end_.copy(&text[from_file], size - from_file, at + from_file - in_file_);
  return text;
}

}  // namespace rqlite::sqlite
