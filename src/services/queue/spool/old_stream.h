#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>

#include "common/base/file_system.h"
#include "common/base/result.h"
#include "services/queue/spool/segment_reader.h"
#include "services/queue/spool/spool_segment.h"

namespace rqlite::queue {

// The segments that an earlier start of the node has left in the spool. Holds the content of one of
// them in memory. Not thread-safe.
class OldStream {
 public:
  struct Found;
  // Finds all streams in `directory`. Corrupt content is no error: only a file that cannot be
  // opened is, and one of a later release. `files` must outlive the streams.
  static Result<Found> find_all(FileSystem& files, const std::string& directory);

  [[nodiscard]] StreamId id() const { return id_; }
  // As in SegmentHeader.
  [[nodiscard]] std::uint64_t settled() const { return settled_; }
  // The highest number that is known to have been accepted; at least settled().
  [[nodiscard]] std::uint64_t last() const { return last_; }
  // The size of its files.
  [[nodiscard]] std::uint64_t bytes() const;

  // Nullopt if the record is lost. Its payload is valid until the next call.
  Result<std::optional<Record>> read(std::uint64_t number);
  // Raises settled(), and deletes the segments that are not needed any more: at last(), all. May be
  // repeated after an error.
  Status settle(std::uint64_t number);

 private:
  struct Segment {
    std::string path;
    SegmentHeader header;
    std::uint64_t bytes = 0;
  };

  OldStream(FileSystem& files, StreamId id) : files_(&files), id_(id), settled_(id.epoch - 1) {}
  Status find_end();
  Status sync();
  Status write_settled();
  Status remove_settled();

  FileSystem* files_;
  StreamId id_;
  std::uint64_t settled_;
  std::uint64_t last_ = 0;
  std::deque<Segment> segments_;         // by their first numbers
  std::optional<SegmentReader> reader_;  // of the segment that was read last
};

struct OldStream::Found {
  std::deque<OldStream> streams;  // oldest first
  std::uint64_t next_segment_id = 1;
};

}  // namespace rqlite::queue
