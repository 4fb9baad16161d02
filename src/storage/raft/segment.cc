#include "storage/raft/segment.h"

#include <fmt/format.h>
#include <xxhash.h>

#include <algorithm>

#include "common/base/check.h"
#include "common/base/text.h"

namespace rqlite::raft {
namespace {

// When a record is written, its header and payload are not contiguous.
std::uint64_t checksum(const char* header, BytesView payload, std::uint64_t salt) {
  const std::uint64_t seed = XXH3_64bits_withSeed(header + 8, kRecordHeaderBytes - 8, salt);
  return XXH3_64bits_withSeed(payload.data(), payload.size(), seed);
}

constexpr std::string_view kMagic = "RQLOG001";
constexpr std::size_t kHeaderUsed = 40;
static_assert(kMagic.size() == 8 && kHeaderUsed <= kSegmentHeaderBytes);

Bytes encode_header(const Segment& segment) {
  Bytes header(kMagic);
  append_number(header, segment.sequence);
  append_number(header, segment.salt);
  append_number(header, segment.bytes);
  append_number(header, static_cast<std::uint64_t>(XXH3_64bits(header.data(), header.size())));
  CHECK(header.size() == kHeaderUsed);
  header.resize(kSegmentHeaderBytes, '\0');
  return header;
}

Status write_zeros(File& file, std::uint64_t from, std::uint64_t to) {
  // Linux caches a file in units as large as the writes that made it. Each later write and sync
  // then visits all blocks of its unit, however few have changed.
  const Bytes zeros(16 << 10, '\0');
  while (from < to) {
    const std::size_t step = std::min<std::uint64_t>(zeros.size() - from % zeros.size(), to - from);
    RETURN_IF_ERROR(file.write(from, BytesView(zeros).substr(0, step)));
    from += step;
  }
  return {};
}

enum class Room { kWritten, kReserved, kRecycled };

// The file gets its final name only when complete and durable, so a named segment is never torn.
Result<Segment> make(FileSystem& files, const std::string& directory, Segment segment, Room room,
                     const std::string& draft) {
  const auto how =
      room == Room::kRecycled ? FileSystem::Open::kExisting : FileSystem::Open::kCreateOrTruncate;
  Result<std::unique_ptr<File>> file = files.open(draft, how);
  if (!file.ok()) return file.error();
  segment.file = std::move(*file);

  Status status;
  if (room == Room::kReserved) status = segment.file->reserve(segment.bytes);
  if (status.ok()) status = segment.file->write(0, encode_header(segment));
  if (status.ok() && room == Room::kWritten) {
    status = write_zeros(*segment.file, kSegmentHeaderBytes, segment.bytes);
  }
  if (status.ok()) status = segment.file->sync_data_in_pieces();
  if (status.ok()) status = files.rename(draft, segment.path);
  if (status.ok()) status = files.sync_directory(directory);
  if (!status.ok()) {
    segment.file.reset();
    // The rest of the file would only take up space. The first error is the one to report.
    (void)files.remove(draft);
    return status;
  }
  return segment;
}

Segment plan(const std::string& directory, std::uint64_t sequence, std::uint64_t salt,
             std::uint64_t bytes) {
  Segment segment;
  segment.path = segment_path(directory, sequence);
  segment.sequence = sequence;
  segment.salt = salt;
  segment.bytes = bytes;
  return segment;
}

bool belongs(const Record& record, std::uint64_t offset, std::optional<std::uint32_t> run) {
  if (record.batch > offset) return false;
  return !run || record.run == *run || record.type == RecordType::kOpen;
}

// Judges by the header alone whether the bytes at `at` may be a record that tells something about
// the cut at `offset`. A recycled segment holds client data, and it would take minutes to checksum,
// at each offset, the length that such data claims. Clients do not know the salt that masks the
// run.
bool may_tell(BytesView bytes, std::uint64_t salt, std::uint64_t at, std::uint64_t offset,
              std::optional<std::uint32_t> run) {
  constexpr std::uint64_t kIndexEnd = std::uint64_t{1} << 48;
  constexpr std::uint64_t kTermEnd = std::uint64_t{1} << 32;
  const auto batch = load_number<std::uint32_t>(&bytes[at + 12]);
  if (batch > at || batch < kSegmentHeaderBytes || batch % 8 != 0) return false;
  if (load_number<std::uint64_t>(&bytes[at + 16]) >= kIndexEnd) return false;
  if (load_number<std::uint64_t>(&bytes[at + 24]) >= kTermEnd) return false;
  if (batch == offset || !run) return true;
  if (masked_run(load_number<std::uint32_t>(&bytes[at + 32]), salt) == *run) return true;
  // A later run is recognized by its first record, which has no payload.
  return bytes[at + 36] == static_cast<char>(RecordType::kOpen) &&
         load_number<std::uint32_t>(&bytes[at + 8]) == 0;
}

// Judges what follows `offset`, where no valid record begins. Does not rely on the order in which
// the blocks of a batch reach the disk.
ScanEnd::Why judge(BytesView bytes, std::uint64_t salt, std::uint64_t offset,
                   std::optional<std::uint32_t> run) {
  // Nothing is ever cut off before a segment's first record. So if that record is intact but does
  // not follow the previous one, the log before it has changed.
  if (offset == kSegmentHeaderBytes && decode_record(bytes.substr(offset), salt)) {
    return ScanEnd::Why::kDamaged;
  }
  bool torn = false;
  if (offset + kRecordHeaderBytes <= bytes.size()) {
    // An incomplete record still shows its run.
    const auto length = load_number<std::uint32_t>(&bytes[offset + 8]);
    const auto shown = load_number<std::uint32_t>(&bytes[offset + 32]);
    torn = run && length < bytes.size() && masked_run(shown, salt) == *run;
  }
  for (std::uint64_t at = offset + 8; at + kRecordHeaderBytes <= bytes.size(); at += 8) {
    if (!may_tell(bytes, salt, at, offset, run)) continue;
    const std::optional<Record> record = decode_record(bytes.substr(at), salt);
    if (!record) continue;
    // Its batch began after `offset`, so whatever was at `offset` was durable by then.
    if (record->batch > offset) return ScanEnd::Why::kDamaged;
    // Part of the batch that is cut off here, whose sync never returned: it belongs to the last
    // run, or is the first batch of a new run. Other records remain from before an earlier cut.
    if (record->batch == offset || (run && record->run == *run)) torn = true;
  }
  return torn ? ScanEnd::Why::kTorn : ScanEnd::Why::kClean;
}

}  // namespace

Bytes encode_state(const HardState& state) {
  Bytes payload;
  append_number(payload, state.vote.value());
  append_number(payload, state.commit.value());
  CHECK(payload.size() == kStatePayloadBytes);
  return payload;
}

std::optional<HardState> decode_state(const Record& record) {
  if (record.payload.size() != kStatePayloadBytes) return std::nullopt;
  return HardState{record.term, RaftId(load_number<std::uint64_t>(record.payload.data())),
                   Index(load_number<std::uint64_t>(record.payload.data() + 8))};
}

void encode_record_header(const Record& record, std::uint64_t salt, char* to) {
  std::memset(to, 0, kRecordHeaderBytes);
  const auto length = static_cast<std::uint32_t>(record.payload.size());
  const std::uint64_t index = record.index.value();
  const std::uint64_t term = record.term.value();
  const std::uint32_t run = masked_run(record.run, salt);
  std::memcpy(to + 8, &length, 4);
  std::memcpy(to + 12, &record.batch, 4);
  std::memcpy(to + 16, &index, 8);
  std::memcpy(to + 24, &term, 8);
  std::memcpy(to + 32, &run, 4);
  to[36] = static_cast<char>(record.type);

  const std::uint64_t sum = checksum(to, record.payload, salt);
  std::memcpy(to, &sum, 8);
}

std::optional<Record> decode_record(BytesView bytes, std::uint64_t salt) {
  if (bytes.size() < kRecordHeaderBytes) return std::nullopt;
  const char* from = bytes.data();
  const auto type = static_cast<std::uint8_t>(from[36]);
  if (type == 0) return std::nullopt;
  const auto length = load_number<std::uint32_t>(from + 8);
  if (length > bytes.size() - kRecordHeaderBytes) return std::nullopt;
  const BytesView payload = bytes.substr(kRecordHeaderBytes, length);
  if (load_number<std::uint64_t>(from) != checksum(from, payload, salt)) return std::nullopt;
  return Record{
      .type = static_cast<RecordType>(type),
      .run = masked_run(load_number<std::uint32_t>(from + 32), salt),
      .batch = load_number<std::uint32_t>(from + 12),
      .index = Index(load_number<std::uint64_t>(from + 16)),
      .term = Term(load_number<std::uint64_t>(from + 24)),
      .payload = payload,
  };
}

void forget_entries_from(std::deque<Segment>& segments, Index index) {
  for (auto segment = segments.rbegin(); segment != segments.rend(); ++segment) {
    if (!segment->has_entries()) continue;
    if (segment->entries_end() <= index) return;
    const std::uint64_t first = segment->first.value();
    const std::uint64_t keep = index.value() > first ? index.value() - first : 0;
    segment->offsets.resize(static_cast<std::size_t>(keep));
  }
}

std::string segment_path(const std::string& directory, std::uint64_t sequence) {
  return fmt::format("{}/{:016x}.seg", directory, sequence);
}

std::optional<std::uint64_t> segment_sequence(const std::string& file_name) {
  constexpr std::size_t kDigits = 16;
  if (file_name.size() != kDigits + 4 || !file_name.ends_with(".seg")) return std::nullopt;
  return to_number(std::string_view(file_name).substr(0, kDigits), 16);
}

Result<Segment> make_segment(FileSystem& files, const std::string& directory,
                             std::uint64_t sequence, std::uint64_t salt, std::uint64_t bytes,
                             const std::string& recycled) {
  Segment segment = plan(directory, sequence, salt, bytes);
  const std::string draft = segment.path + ".new";
  if (recycled.empty()) return make(files, directory, std::move(segment), Room::kWritten, draft);
  if (Status renamed = files.rename(recycled, draft); !renamed.ok()) return renamed;
  // Sync the rename before the header changes: the old name must keep the old header.
  if (Status synced = files.sync_directory(directory); !synced.ok()) return synced;
  return make(files, directory, std::move(segment), Room::kRecycled, draft);
}

Result<Segment> make_segment_unwritten(FileSystem& files, const std::string& directory,
                                       std::uint64_t sequence, std::uint64_t salt,
                                       std::uint64_t bytes) {
  Segment segment = plan(directory, sequence, salt, bytes);
  const std::string draft = segment.path + ".new";
  return make(files, directory, std::move(segment), Room::kReserved, draft);
}

Result<Record> read_record(const Segment& segment, std::uint64_t offset, Bytes& buffer) {
  buffer.resize(kRecordHeaderBytes);
  Result<std::size_t> got = segment.file->read(offset, buffer.data(), buffer.size());
  if (!got.ok()) return got.error();
  // Limits the length that a damaged header claims to the size of the file.
  const std::uint64_t length = load_number<std::uint32_t>(&buffer[8]);
  buffer.resize(kRecordHeaderBytes + std::min(length, segment.bytes));
  got = segment.file->read(offset, buffer.data(), buffer.size());
  if (!got.ok()) return got.error();
  const std::optional<Record> record = decode_record(buffer, segment.salt);
  if (record) return *record;
  return Status(Code::kFailed, fmt::format("{} is corrupt at offset {}", segment.path, offset));
}

Result<Segment> open_segment(FileSystem& files, const std::string& path) {
  Segment segment;
  segment.path = path;
  Result<std::unique_ptr<File>> file = files.open(path, FileSystem::Open::kExisting);
  if (!file.ok()) return file.error();
  segment.file = std::move(*file);

  Bytes header(kHeaderUsed, '\0');
  Result<std::size_t> got = segment.file->read(0, header.data(), header.size());
  if (!got.ok()) return got.error();
  Result<std::uint64_t> size = segment.file->size();
  if (!size.ok()) return size.error();
  segment.sequence = load_number<std::uint64_t>(&header[8]);
  segment.salt = load_number<std::uint64_t>(&header[16]);
  segment.bytes = load_number<std::uint64_t>(&header[24]);
  const bool intact = *got == kHeaderUsed && header.starts_with(kMagic) &&
                      load_number<std::uint64_t>(&header[32]) == XXH3_64bits(header.data(), 32) &&
                      *size <= segment.bytes &&
                      segment_path(parent_directory(path), segment.sequence) == path;
  if (!intact) return Status(Code::kFailed, "the header of " + path + " is corrupt");
  return segment;
}

Status make_whole(Segment& segment) {
  Result<std::uint64_t> size = segment.file->size();
  if (!size.ok()) return size.error();
  if (*size == segment.bytes) return {};
  RETURN_IF_ERROR(write_zeros(*segment.file, *size, segment.bytes));
  return segment.file->sync_data();
}

ScanEnd scan_segment(BytesView bytes, std::uint64_t salt, std::optional<std::uint32_t>& run,
                     const RecordSink& sink) {
  std::uint64_t offset = kSegmentHeaderBytes;
  while (offset < bytes.size()) {
    const std::optional<Record> record = decode_record(bytes.substr(offset), salt);
    if (!record || !belongs(*record, offset, run)) break;
    run = record->run;
    if (record->type == RecordType::kSeal) return {ScanEnd::Why::kSealed, offset};
    sink(*record, offset);
    offset += record_bytes(record->payload.size());
  }
  return {judge(bytes, salt, offset, run), offset};
}

}  // namespace rqlite::raft
