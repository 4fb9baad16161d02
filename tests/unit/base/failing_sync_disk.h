#pragma once

#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/base/file_system.h"

namespace rqlite {

// A view of a file system in which a sync fails as on Linux: what was written stays readable, but
// no later sync brings it to the disk. Only a new write does. Not thread-safe.
class FailingSyncDisk final : public FileSystem {
 public:
  explicit FailingSyncDisk(FileSystem& files) : files_(files) {}

  // The next sync fails, and the writes from now until then are not on the disk.
  void fail_next_sync() { fails_ = true; }
  // Takes back those bytes, unless they were written again.
  void lose_power() {
    for (const auto& [place, byte] : std::exchange(on_disk_, {})) {
      const Result<std::unique_ptr<File>> file = files_.open(place.first, Open::kExisting);
      ASSERT_TRUE(file.ok());
      ASSERT_TRUE((*file)->write(place.second, BytesView(&byte, 1)).ok());
    }
  }

  Result<std::unique_ptr<File>> open(const std::string& path, Open how) override {
    Result<std::unique_ptr<File>> file = files_.open(path, how);
    if (!file.ok()) return file.error();
    return std::unique_ptr<File>(std::make_unique<CachedFile>(*this, path, std::move(*file)));
  }
  Result<bool> exists(const std::string& path) override { return files_.exists(path); }
  Result<FileStamp> stamp(const std::string& path) override { return files_.stamp(path); }
  Result<Kind> kind(const std::string& path) override { return files_.kind(path); }
  Result<std::vector<std::string>> list(const std::string& path) override {
    return files_.list(path);
  }
  Status make_directories(const std::string& path) override {
    return files_.make_directories(path);
  }
  Status rename(const std::string& from, const std::string& to) override {
    renamed_[from] = to;
    return files_.rename(from, to);
  }
  Status link(const std::string& from, const std::string& to) override {
    return files_.link(from, to);
  }
  Status remove(const std::string& path) override { return files_.remove(path); }
  Status remove_all(const std::string& path) override { return files_.remove_all(path); }
  Status sync_directory(const std::string& path) override { return files_.sync_directory(path); }
  Result<std::uint64_t> free_bytes(const std::string& path) override {
    return files_.free_bytes(path);
  }

 private:
  class CachedFile final : public File {
   public:
    CachedFile(FailingSyncDisk& disk, std::string path, std::unique_ptr<File> file)
        : disk_(disk), path_(std::move(path)), file_(std::move(file)) {}

    Result<std::size_t> read(std::uint64_t offset, char* to, std::size_t size) override {
      return file_->read(offset, to, size);
    }
    using File::write;
    Status write(std::uint64_t offset, std::span<const iovec> parts) override {
      std::uint64_t end = offset;
      for (const iovec& part : parts) end += part.iov_len;
      auto& on_disk = disk_.on_disk_;
      const std::string& path = disk_.renamed_.contains(path_) ? disk_.renamed_[path_] : path_;
      if (!disk_.fails_) {
        on_disk.erase(on_disk.lower_bound({path, offset}), on_disk.lower_bound({path, end}));
      }
      for (std::uint64_t at = offset; disk_.fails_ && at < end; at++) {
        char byte = 0;
        RETURN_IF_ERROR(file_->read(at, &byte, 1).status());
        on_disk.try_emplace({path, at}, byte);
      }
      return file_->write(offset, parts);
    }
    Status reserve(std::uint64_t size) override { return file_->reserve(size); }
    Status truncate(std::uint64_t size) override { return file_->truncate(size); }
    Result<std::uint64_t> size() override { return file_->size(); }
    Status sync_data() override {
      if (std::exchange(disk_.fails_, false)) return {Code::kFailed, "the sync has failed"};
      return file_->sync_data();
    }

   private:
    FailingSyncDisk& disk_;
    const std::string path_;
    const std::unique_ptr<File> file_;
  };

  FileSystem& files_;
  bool fails_ = false;
  std::map<std::string, std::string> renamed_;  // a file may be renamed while it is open
  // Where the disk differs from what is read, by path and offset.
  std::map<std::pair<std::string, std::uint64_t>, char> on_disk_;
};

}  // namespace rqlite
