#include "storage/sqlite/files/wal_buffer.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "common/base/check.h"

namespace rqlite::sqlite {
namespace {

// Each reservation changes the file system's journal, and may take a full disk's last bytes.
constexpr std::uint64_t kReservedAheadBytes = 256 << 10;

}  // namespace

void WalBuffer::open(std::shared_ptr<File> file, FileWatcher& watcher) {
  CHECK(!file_);
  file_ = std::move(file);
  watcher_ = &watcher;
}

void WalBuffer::begin(std::uint64_t end, std::uint64_t bytes_max) {
  MutexLock writing(write_mutex_);
  CHECK(!is_on_);
  bytes_max_ = bytes_max;
  reserved_ = end;
  MutexLock lock(mutex_);
  base_ = end;
  is_on_ = true;
}

Status WalBuffer::flush() {
  MutexLock writing(write_mutex_);
  return flush_locked();
}

Status WalBuffer::flush_locked() {
  if (!is_on_) return {};
  if (size_ > 0) {
    before_direct_write(base_, size_);
    RETURN_IF_ERROR(file_->write(base_, BytesView(memory_.data(), size_)));
  }
  MutexLock lock(mutex_);
  is_on_ = false;
  size_ = 0;
  memory_.clear();
  return {};
}

void WalBuffer::forget_after(std::uint64_t end) {
  MutexLock writing(write_mutex_);
  cut_at(end);
}

void WalBuffer::cut_at(std::uint64_t end) {
  MutexLock lock(mutex_);
  base_ = std::min(base_, end);
  size_ = std::min(size_.load(), end - base_);
}

Result<std::size_t> WalBuffer::read(std::uint64_t offset, char* to, std::size_t size) {
  // The part of `to` that comes from memory.
  std::size_t begin = size;
  std::size_t end = size;
  {
    MutexLock lock(mutex_);
    if (is_on_ && offset + size > base_ && offset < base_ + size_) {
      begin = std::max(offset, base_) - offset;
      end = std::min(offset + size, base_ + size_) - offset;
      std::copy_n(memory_.data() + (offset + begin - base_), end - begin, to + begin);
    }
  }
  if (begin > 0) {
    Result<std::size_t> before = file_->read(offset, to, begin);
    if (!before.ok() || *before < begin) return before;
  }
  if (end == size) return size;
  // After a restart of the WAL, a transaction's view may still read the old frames there.
  const Result<std::size_t> after = file_->read(offset + end, to + end, size - end);
  return after.ok() ? Result<std::size_t>(end + *after) : after;
}

Status WalBuffer::write(std::uint64_t offset, std::span<const iovec> parts) {
  MutexLock writing(write_mutex_);
  for (const iovec& part : parts) {
    const BytesView bytes(static_cast<const char*>(part.iov_base), part.iov_len);
    if (!keep(offset, bytes)) {
      RETURN_IF_ERROR(flush_locked());
      before_direct_write(offset, bytes.size());
      RETURN_IF_ERROR(file_->write(offset, bytes));
    }
    offset += bytes.size();
  }
  return {};
}

bool WalBuffer::keep(std::uint64_t offset, BytesView bytes) {
  const std::uint64_t end = offset + bytes.size();
  if (!is_on_ || offset < base_ || offset > base_ + size_ || end > base_ + bytes_max_) return false;
  if (end > reserved_) {
    // After any error, the write to the file finds out what is wrong.
    if (!file_->reserve(end + kReservedAheadBytes).ok()) {
      lack_ = Lack::kDiskSpace;
      return false;
    }
    reserved_ = end + kReservedAheadBytes;
  }
  MutexLock lock(mutex_);
  if (!memory_.grow_to(end - base_)) {
    lack_ = Lack::kMemory;
    return false;
  }
  std::ranges::copy(bytes, memory_.data() + (offset - base_));
  size_ = std::max(size_.load(), end - base_);
  return true;
}

Status WalBuffer::truncate(std::uint64_t size) {
  MutexLock writing(write_mutex_);
  cut_at(size);
  reserved_ = std::min(reserved_, size);
  return file_->truncate(size);
}

Result<std::uint64_t> WalBuffer::size() {
  {
    MutexLock lock(mutex_);
    if (is_on_) return base_ + size_;
  }
  return file_->size();
}

Status WalBuffer::sync_data() {
  RETURN_IF_ERROR(flush());
  return file_->sync_data();
}

}  // namespace rqlite::sqlite
