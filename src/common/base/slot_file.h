#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "common/base/bytes.h"
#include "common/base/file_system.h"
#include "common/base/result.h"

namespace rqlite {

// A small durable value. Replacing it costs a single write and sync.
//
// The file has two slots. A new value overwrites the older one, so a torn write leaves the current
// value intact. The file grows only for a value that is larger than its slots, which avoids the
// metadata writes of a rename or an append. Not thread-safe.
class SlotFile {
 public:
  // Opens the file. If there is none, creates it durably with `initial` as its value. kFailed if
  // neither slot can be read: the value is lost, which only damage can cause. Writes the value
  // again, so no other process may have the file open.
  static Result<SlotFile> open(FileSystem& files, const std::string& path, BytesView initial);

  [[nodiscard]] const Bytes& value() const { return value_; }
  // The offset of the other slot, if it was damaged when the file was opened: by a crash during a
  // write, or by damage to a newer value than this one.
  [[nodiscard]] std::optional<std::uint64_t> damaged_at() const { return damaged_at_; }

  // Durable when it returns ok. After a failure the value on disk is the old or the new one.
  Status replace(BytesView value);

 private:
  SlotFile(FileSystem& files, std::string path) : files_(&files), path_(std::move(path)) {}
  // Replaces the file by one with slots that are large enough.
  Status make(std::uint64_t sequence, BytesView value);

  FileSystem* files_;
  std::string path_;
  std::unique_ptr<File> file_;
  std::size_t slot_bytes_ = 0;
  std::uint64_t sequence_ = 0;  // of value_; its parity selects the slot
  Bytes value_;
  std::optional<std::uint64_t> damaged_at_;
};

}  // namespace rqlite
