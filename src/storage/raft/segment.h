#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/file_system.h"
#include "common/base/result.h"
#include "storage/raft/types.h"

namespace rqlite::raft {

// The records of the log on disk.
enum class RecordType : std::uint8_t {
  kOpen = 1,   // first record of a process's run
  kState = 2,  // term and vote; `index` is the log's last entry: later entries are void
  kEntry = 3,
  kChange = 4,
  kStart = 5,  // the log restarts after `index` with `term`: earlier records are void
  kSeal = 6,   // the segment is complete; the log continues in the next one
};

struct Record {
  RecordType type;
  // Identifies the run of the process that wrote the record. After a crash the log is cut off where
  // it is torn, and intact records of the old run may lie behind the cut. They must never pass for
  // records of the new run. So a record whose run differs from the previous record's is valid only
  // if it is a kOpen.
  std::uint32_t run = 0;
  // Offset of the first record written with the same sync. A batch starts only after the previous
  // one is durable, so a damaged record before this offset was once whole.
  std::uint32_t batch = 0;
  Index index;
  Term term;
  BytesView payload;
};

// Layout, little-endian; `size` is a multiple of 8:
//
//   offset  size  content
//        0     8  checksum: XXH3-64 of the payload, seeded with that of the 32 bytes at offset 8,
//                 which is seeded with the segment's salt
//        8     4  length of the payload
//       12     4  batch
//       16     8  index
//       24     8  term
//       32     4  run, masked by the salt so that old data in a recycled file does not match it
//       36     1  type
//       37     3  zero
//       40     n  payload, then zeros to the next multiple of 8
inline constexpr std::size_t kRecordHeaderBytes = 40;

// Masks a run, or unmasks a masked one.
constexpr std::uint32_t masked_run(std::uint32_t run, std::uint64_t salt) {
  return run ^ static_cast<std::uint32_t>(salt);
}

constexpr std::size_t record_bytes(std::size_t payload) {
  return (kRecordHeaderBytes + payload + 7) / 8 * 8;
}

// The payload of a kState record: vote and commit, 8 bytes each.
inline constexpr std::size_t kStatePayloadBytes = 16;
Bytes encode_state(const HardState& state);
// Returns nullopt if the payload is not a state. Precondition: `record` is a kState.
std::optional<HardState> decode_state(const Record& record);

constexpr RecordType record_type(EntryKind kind) {
  return kind == EntryKind::kNormal ? RecordType::kEntry : RecordType::kChange;
}
// Precondition: `type` is that of an entry.
constexpr EntryKind entry_kind(RecordType type) {
  return type == RecordType::kEntry ? EntryKind::kNormal : EntryKind::kChange;
}

// Writes the first kRecordHeaderBytes of the record. The caller adds the payload and its padding.
void encode_record_header(const Record& record, std::uint64_t salt, char* to);

// Returns the record at the start of `bytes` if it is intact. Its type may be from a later release.
// The view points into `bytes`.
std::optional<Record> decode_record(BytesView bytes, std::uint64_t salt);

// A file of the log: a header of kSegmentHeaderBytes, then records. The file is filled with zeros
// in advance, or is an old segment that is reused. So an append only changes blocks that the file
// already has, and its sync needs no entry in the file system's journal.
//
// Header, little-endian:
//
//   offset  size  content
//        0     8  "RQLOG001"
//        8     8  sequence number; segments are read in its order, and it is in the file's name
//       16     8  salt: seeds the records' checksums, so that what a recycled file held before
//                 never looks like a record
//       24     8  size of the file
//       32     8  checksum: XXH3-64 of the 32 bytes before
inline constexpr std::size_t kSegmentHeaderBytes = 4096;

struct Segment {
  std::string path;
  std::uint64_t sequence = 0;
  std::uint64_t salt = 0;
  std::uint64_t bytes = 0;     // of the whole file
  std::shared_ptr<File> file;  // readers may share it

  std::uint64_t end = kSegmentHeaderBytes;  // offset of the next record
  bool has_state = false;                   // it holds a kState record
  // Entry `first + i` is at offset offsets[i] * 8.
  Index first;
  std::vector<std::uint32_t> offsets;

  [[nodiscard]] bool has_entries() const { return !offsets.empty(); }
  // The offset of entry `index`. Precondition: the segment holds the entry.
  [[nodiscard]] std::uint64_t offset_of(Index index) const {
    return offsets[static_cast<std::size_t>(index.value() - first.value())] * std::uint64_t{8};
  }
  // One past the last entry; `first` if there is none.
  [[nodiscard]] Index entries_end() const { return Index(first.value() + offsets.size()); }
};

// Removes the entries from `index` on, which are being replaced, from `segments`.
void forget_entries_from(std::deque<Segment>& segments, Index index);

// "<directory>/<sequence as 16 hex digits>.seg"
std::string segment_path(const std::string& directory, std::uint64_t sequence);

// The sequence number in a file name made by segment_path; nullopt for any other name.
std::optional<std::uint64_t> segment_sequence(const std::string& file_name);

// Makes an empty segment of `bytes`, durably. `recycled`, if not empty, is an unused file of that
// size that becomes the segment; otherwise a new file is written. kDiskFull leaves no file behind.
Result<Segment> make_segment(FileSystem& files, const std::string& directory,
                             std::uint64_t sequence, std::uint64_t salt, std::uint64_t bytes,
                             const std::string& recycled);

// Like make_segment() for a new file, but only reserves the space: fast, for large entries.
Result<Segment> make_segment_unwritten(FileSystem& files, const std::string& directory,
                                       std::uint64_t sequence, std::uint64_t salt,
                                       std::uint64_t bytes);

// Reads the record at `offset` into `buffer`, to which its payload points. kFailed if none is
// intact.
Result<Record> read_record(const Segment& segment, std::uint64_t offset, Bytes& buffer);

// Opens the segment at `path` and reads its header; `end` and the entries are not known yet. If the
// file was truncated, it reads as if zeros followed, until make_whole() is called.
Result<Segment> open_segment(FileSystem& files, const std::string& path);

// Restores the size of a truncated file by appending zeros, durably.
Status make_whole(Segment& segment);

// Where and why the sequence of intact records ends.
struct ScanEnd {
  enum class Why {
    kClean,    // nothing was written after it
    kSealed,   // the log continues in the next segment
    kTorn,     // the last batch is incomplete: it was never durable and must be cut off
    kDamaged,  // intact, newer records follow: durable data is damaged
  };
  Why why;
  std::uint64_t offset;
};

// Reads the records of a segment in order and passes each intact one with its offset to `sink`.
// `bytes` is the whole file. `run` is the run of the previous record, if there is one, and is set
// to that of the last record read. Does no I/O: every decision of recovery about torn and damaged
// records is made here.
using RecordSink = std::function<void(const Record&, std::uint64_t offset)>;
ScanEnd scan_segment(BytesView bytes, std::uint64_t salt, std::optional<std::uint32_t>& run,
                     const RecordSink& sink);

}  // namespace rqlite::raft
