#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "common/base/file_system.h"
#include "common/base/result.h"
#include "services/queue/spool/spool_segment.h"

namespace rqlite::queue {

// Reads the records of a segment's file, with only a window of it in memory. Not thread-safe.
class SegmentReader {
 public:
  static constexpr std::size_t kWindowBytes = 256 << 10;  // it grows for a larger record

  // `files` must outlive it.
  SegmentReader(FileSystem& files, std::string path, const SegmentHeader& header)
      : files_(&files), path_(std::move(path)), header_(header), window_(header, {}) {}

  // The record with this number, if it is intact and ends before the offset `end`. Its payload is
  // valid until the next call. Calls with numbers that do not decrease read the file once.
  Result<std::optional<Record>> find(std::uint64_t number, std::uint64_t end = UINT64_MAX);

  [[nodiscard]] const std::string& path() const { return path_; }

 private:
  FileSystem* files_;
  std::string path_;
  SegmentHeader header_;
  RecordCursor window_;
  std::uint64_t window_begin_ = kRecordsOffset;
  std::uint64_t window_end_ = kRecordsOffset;
  std::uint64_t window_first_ = 0;  // records with lower numbers may be before the window
};

}  // namespace rqlite::queue
