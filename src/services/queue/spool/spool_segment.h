#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/file_system.h"
#include "common/base/result.h"

namespace rqlite::queue {

// The file format of the spool and of dead letters. A segment holds records of one stream, with
// increasing numbers. All integers are little-endian.
//
//   header, at offset 0 and again at 4096        record, from offset 4152 on
//    0  "RQSPL001"                                0  u64 XXH3-64 of the rest, without padding
//    8  u64 member                                8  u64 number
//   16  u64 epoch                                16  i64 time of acceptance, Unix milliseconds
//   24  u64 first                                24  u32 length of the payload
//   32  u64 last                                 28  u32 XXH3-64 of bytes 8 to 27, low half
//   40  u64 settled                              32  u64 `resends`; top bit: `is_awaited`
//   48  u64 XXH3-64 of the above                40  payload, padded with zeros to 8 bytes
//
// Member, epoch and first seed the checksums of the records, so the old content of a reused file
// never passes. No record is readable without a header, hence the copy in another block. A record's
// short checksum lets a reader skip corrupt bytes in linear time.

// The requests that a member's queue accepts between a start and a stop.
struct StreamId {
  std::uint64_t member = 0;  // Raft id
  std::uint64_t epoch = 0;   // number of the first request

  friend bool operator==(const StreamId&, const StreamId&) = default;
};

struct SegmentHeader {
  StreamId stream;
  std::uint64_t first = 0;  // no record has a lower number
  // The other two are rewritten now and then. They may lag, but are never ahead.
  std::uint64_t last = 0;  // the segment got a record with this number
  // Up to this number, the stream's requests are applied, and their dead letters are durable.
  std::uint64_t settled = 0;

  friend bool operator==(const SegmentHeader&, const SegmentHeader&) = default;
};

struct Record {
  std::uint64_t number = 0;
  std::int64_t accepted_ms = 0;
  BytesView payload;
  std::uint64_t resends = 0;  // the number of a dead letter, or 0
  bool is_awaited = false;    // its client waits for the outcome
};

inline constexpr std::size_t kRecordsOffset = 4152;

// The first kRecordsOffset bytes of a segment.
Bytes encode_header(const SegmentHeader& header);
// Rewrites one copy of it, which changes one block of the disk. Alternate between 0 and 1.
Status write_header_copy(File& file, const SegmentHeader& header, int copy);
// The newer copy. Nullopt if neither is intact. kSuperseded if a later release wrote the segment.
Result<std::optional<SegmentHeader>> decode_header(BytesView segment);

// The size of a record in its segment.
std::size_t record_bytes(std::size_t payload_bytes);
void append_record(Bytes& to, const SegmentHeader& header, const Record& record);

// Reads the intact records in a part of a segment, and skips everything else.
class RecordCursor {
 public:
  // `bytes` begin where a record may begin.
  RecordCursor(const SegmentHeader& header, Bytes bytes);

  // The first record whose number is at least `number`. Its payload is valid until the cursor is
  // moved or destroyed. Calls with numbers that do not decrease read the bytes once.
  [[nodiscard]] std::optional<Record> seek(std::uint64_t number);
  // The same, but only the record with exactly this number.
  [[nodiscard]] std::optional<Record> find(std::uint64_t number) {
    const std::optional<Record> record = seek(number);
    return record && record->number == number ? record : std::nullopt;
  }
  // Where the record ends that seek() has returned last; 0 if there was none.
  [[nodiscard]] std::size_t end() const { return end_; }
  // After seek() has found nothing: where it would continue if there were more bytes.
  [[nodiscard]] std::size_t position() const { return at_; }

 private:
  [[nodiscard]] bool has_head_at(std::size_t offset) const;
  [[nodiscard]] std::optional<Record> record_at(std::size_t offset) const;

  std::uint64_t seed_;
  std::uint64_t first_;
  Bytes bytes_;
  std::uint64_t sought_ = 0;  // the last argument of seek()
  std::uint64_t found_ = 0;   // the number of the record at `at_`; 0: not read yet
  std::size_t at_ = 0;
  std::size_t end_ = 0;
};

// The bytes of a file from `begin` to `end`, or to its end. Blocks that stay unreadable come back
// as zeros, so that they cost only their own records.
Result<Bytes> read_segment(FileSystem& files, const std::string& path, std::uint64_t begin,
                           std::uint64_t end = UINT64_MAX);

// Reads the header of a file that an earlier process has left. Returns nullopt if it has none.
// The file is then deleted if it was never used, and otherwise renamed to `path`.corrupt.
Result<std::optional<SegmentHeader>> recover_header(FileSystem& files, const std::string& path);

// Segments are named after a counter of their directory.
std::string segment_path(const std::string& directory, std::uint64_t id);
// The ids of the segments in `directory`, in order; none if it does not exist.
Result<std::vector<std::uint64_t>> list_segments(FileSystem& files, const std::string& directory);
// Makes the names in `directory` durable, and its own.
Status sync_names(FileSystem& files, const std::string& directory);

}  // namespace rqlite::queue
