#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>

#include "common/base/file_system.h"
#include "common/base/mutex.h"
#include "storage/sqlite/files/entry_vfs.h"
#include "storage/sqlite/files/growing_bytes.h"

namespace rqlite::sqlite {

// The WAL's file, with a write-behind buffer for its end. While the buffer is on, the file has the
// bytes before an offset, and memory has the rest. WalVfs shows both to SQLite.
//
// flush() writes the rest and turns the buffer off. That is right at any moment, and leaves the
// file as it would be without a buffer. A write that the buffer cannot take flushes it first.
//
// The file always has disk space for the bytes in memory. So a full disk fails the write that meets
// it, and not a flush, which comes after its commits were published.
//
// Threads: reads and flushes may run beside each other, and beside one thread that does the rest.
class WalBuffer final : public File {
 public:
  // Why a write has turned the buffer off.
  enum class Lack : std::uint8_t { kNothing, kMemory, kDiskSpace };

  // Call this once, before all but is_on(). `watcher` hears of the writes that reach the file, on
  // any thread, until close().
  void open(std::shared_ptr<File> file, FileWatcher& watcher);
  // Only reads may follow. What is in memory never reaches the file.
  void close() { watcher_ = nullptr; }

  // Turns the buffer on, for up to `bytes_max` after the WAL's `end`. Precondition: it is off.
  void begin(std::uint64_t end, std::uint64_t bytes_max) EXCLUDES(write_mutex_, mutex_);
  // After an error, the bytes stay in memory, and the buffer stays on.
  Status flush() EXCLUDES(write_mutex_, mutex_);
  // The WAL ends here now, so no flush needs to write what follows. The file keeps its space.
  void forget_after(std::uint64_t end) EXCLUDES(write_mutex_, mutex_);

  [[nodiscard]] bool is_on() const { return is_on_; }
  // Says so only once.
  [[nodiscard]] Lack take_lack() { return lack_.exchange(Lack::kNothing); }
  [[nodiscard]] std::uint64_t bytes_in_memory() const { return size_; }
  // While the buffer is off, SQLite writes through its own descriptor, and calls this first.
  void before_direct_write(std::uint64_t offset, std::uint64_t size) {
    if (watcher_ != nullptr) watcher_->before_write(DatabaseFile::kWal, offset, size);
  }

  Result<std::size_t> read(std::uint64_t offset, char* to, std::size_t size) override
      EXCLUDES(mutex_);
  using File::write;
  Status write(std::uint64_t offset, std::span<const iovec> parts) override
      EXCLUDES(write_mutex_, mutex_);
  Status reserve(std::uint64_t size) override { return file_->reserve(size); }
  Status truncate(std::uint64_t size) override EXCLUDES(write_mutex_, mutex_);
  // While the buffer is on, the file may be longer than that.
  Result<std::uint64_t> size() override EXCLUDES(mutex_);
  Status sync_data() override EXCLUDES(write_mutex_, mutex_);

 private:
  // Whether the buffer has taken the bytes.
  bool keep(std::uint64_t offset, BytesView bytes) REQUIRES(write_mutex_) EXCLUDES(mutex_);
  Status flush_locked() REQUIRES(write_mutex_) EXCLUDES(mutex_);
  void cut_at(std::uint64_t end) REQUIRES(write_mutex_) EXCLUDES(mutex_);

  // Constant between open() and close().
  std::shared_ptr<File> file_;
  FileWatcher* watcher_ = nullptr;

  Mutex write_mutex_;  // held by each change, also while it writes the file; before mutex_
  std::uint64_t bytes_max_ GUARDED_BY(write_mutex_) = 0;
  // The file has disk space up to this offset.
  std::uint64_t reserved_ GUARDED_BY(write_mutex_) = 0;
  std::atomic<Lack> lack_{Lack::kNothing};

  // Changing these takes both locks, so either is enough to read them.
  Mutex mutex_;
  std::atomic<bool> is_on_{false};
  std::uint64_t base_ = 0;  // the offset of the first byte in memory
  std::atomic<std::uint64_t> size_{0};
  GrowingBytes memory_;
};

}  // namespace rqlite::sqlite
