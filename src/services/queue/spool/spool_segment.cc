#include "services/queue/spool/spool_segment.h"

#include <fmt/format.h>
#include <xxhash.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <tuple>
#include <utility>

#include "common/base/check.h"
#include "common/base/log.h"
#include "common/base/text.h"

namespace rqlite::queue {
namespace {

constexpr BytesView kMagic = "RQSPL001";
constexpr std::size_t kBlockBytes = 4096;
constexpr std::size_t kHeaderBytes = 56;
constexpr std::size_t kRecordHeadBytes = 40;
constexpr std::size_t kAlignment = 8;
constexpr std::uint64_t kAwaitedBit = std::uint64_t{1} << 63;
constexpr int kReadAttempts = 3;
static_assert(kRecordsOffset == kBlockBytes + kHeaderBytes && kRecordsOffset % kAlignment == 0);

std::uint64_t seed_of(const SegmentHeader& header) {
  const std::array identity{header.stream.member, header.stream.epoch, header.first};
  return XXH3_64bits(identity.data(), sizeof identity);
}

std::uint32_t short_checksum(const char* record, std::uint64_t seed) {
  return static_cast<std::uint32_t>(XXH3_64bits_withSeed(record + 8, 20, seed));
}

std::uint64_t long_checksum(const char* record, std::size_t payload_bytes, std::uint64_t seed) {
  // A seed makes XXH3 slower, and the short checksum, which this one covers, has it already.
  return XXH3_64bits(record + 8, kRecordHeadBytes - 8 + payload_bytes) ^ seed;
}

void read_block_by_block(File& file, std::uint64_t begin, Bytes& to) {
  for (std::size_t at = 0; at < to.size();) {
    const std::size_t size = std::min(to.size() - at, kBlockBytes - (begin + at) % kBlockBytes);
    bool is_read = false;
    for (int i = 0; i < kReadAttempts && !is_read; i++) {
      is_read = file.read(begin + at, &to[at], size).ok();
    }
    if (!is_read) std::fill_n(&to[at], size, '\0');
    at += size;
  }
}

Bytes encode_copy(const SegmentHeader& header) {
  Bytes copy(kMagic);
  for (const std::uint64_t field :
       {header.stream.member, header.stream.epoch, header.first, header.last, header.settled}) {
    append_number(copy, field);
  }
  append_number(copy, std::uint64_t{XXH3_64bits(copy.data(), copy.size())});
  return copy;
}

}  // namespace

Bytes encode_header(const SegmentHeader& header) {
  const Bytes copy = encode_copy(header);
  return copy + Bytes(kBlockBytes - kHeaderBytes, '\0') + copy;
}

Status write_header_copy(File& file, const SegmentHeader& header, int copy) {
  return file.write(copy == 0 ? 0 : kBlockBytes, encode_copy(header));
}

Result<std::optional<SegmentHeader>> decode_header(BytesView segment) {
  const auto age = [](const SegmentHeader& of) { return std::tie(of.first, of.last, of.settled); };
  std::optional<SegmentHeader> newest;
  for (const std::size_t offset : {std::size_t{0}, kBlockBytes}) {
    if (segment.size() < offset + kHeaderBytes) break;
    const BytesView copy = segment.substr(offset, kHeaderBytes);
    const auto field = [copy](std::size_t at) { return load_number<std::uint64_t>(&copy[at]); };
    if (field(48) != XXH3_64bits(copy.data(), 48)) continue;
    if (!copy.starts_with(kMagic)) {
      return Status(Code::kSuperseded,
                    "a later release wrote this file: start that release. Nothing is lost");
    }
    const SegmentHeader header{{field(8), field(16)}, field(24), field(32), field(40)};
    if (!newest || age(header) > age(*newest)) newest = header;
  }
  return newest;
}

std::size_t record_bytes(std::size_t payload_bytes) {
  return kRecordHeadBytes + (payload_bytes + kAlignment - 1) / kAlignment * kAlignment;
}

void append_record(Bytes& to, const SegmentHeader& header, const Record& record) {
  CHECK(record.payload.size() <= UINT32_MAX);
  const std::size_t begin = to.size();
  to.resize(begin + record_bytes(record.payload.size()));
  char* const at = &to[begin];
  const auto put = [at](std::size_t offset, auto value) {
    std::memcpy(at + offset, &value, sizeof value);
  };
  const std::uint64_t seed = seed_of(header);
  put(8, record.number);
  put(16, record.accepted_ms);
  put(24, static_cast<std::uint32_t>(record.payload.size()));
  put(28, short_checksum(at, seed));
  put(32, record.resends | (record.is_awaited ? kAwaitedBit : 0));
  std::ranges::copy(record.payload, at + kRecordHeadBytes);
  put(0, long_checksum(at, record.payload.size(), seed));
}

RecordCursor::RecordCursor(const SegmentHeader& header, Bytes bytes)
    : seed_(seed_of(header)), first_(header.first), bytes_(std::move(bytes)) {}

std::optional<Record> RecordCursor::seek(std::uint64_t number) {
  if (number < std::exchange(sought_, number)) {
    at_ = 0;
  } else if (found_ != 0 && found_ < number) {
    at_ = end_;
  } else if (found_ != 0) {
    return record_at(at_);
  }
  found_ = 0;
  while (at_ + kRecordHeadBytes <= bytes_.size()) {
    if (!has_head_at(at_)) {
      at_ += kAlignment;
      continue;
    }
    const std::optional<Record> record = record_at(at_);
    if (!record) break;
    const std::size_t size = record->payload.size();
    if (record->number >= number &&
        load_number<std::uint64_t>(&bytes_[at_]) == long_checksum(&bytes_[at_], size, seed_)) {
      found_ = record->number;
      end_ = at_ + record_bytes(size);
      return record;
    }
    at_ += record_bytes(size);
  }
  return std::nullopt;
}

bool RecordCursor::has_head_at(std::size_t offset) const {
  const char* const at = &bytes_[offset];
  return load_number<std::uint64_t>(at + 8) >= first_ &&
         load_number<std::uint32_t>(at + 28) == short_checksum(at, seed_);
}

// The record with an intact head there, unless it is cut off. Does not check its payload.
std::optional<Record> RecordCursor::record_at(std::size_t offset) const {
  const char* const at = &bytes_[offset];
  const auto number = load_number<std::uint64_t>(at + 8);
  const auto size = load_number<std::uint32_t>(at + 24);
  if (size > bytes_.size() - offset - kRecordHeadBytes) return std::nullopt;
  const auto origin = load_number<std::uint64_t>(at + 32);
  return Record{number,
                load_number<std::int64_t>(at + 16),
                {at + kRecordHeadBytes, size},
                origin & ~kAwaitedBit,
                (origin & kAwaitedBit) != 0};
}

Result<Bytes> read_segment(FileSystem& files, const std::string& path, std::uint64_t begin,
                           std::uint64_t end) {
  const Result<std::unique_ptr<File>> file = files.open(path, FileSystem::Open::kReadOnly);
  if (!file.ok()) {
    // Waiting would not bring a deleted file back.
    const Result<bool> exists = files.exists(path);
    if (exists.ok() && !*exists) return Bytes();
    return file.error();
  }
  const Result<std::uint64_t> size = (*file)->size();
  if (!size.ok()) return size.error();
  Bytes bytes(std::max(begin, std::min(end, *size)) - begin, '\0');
  if (const auto got = (*file)->read(begin, bytes.data(), bytes.size()); !got.ok()) {
    warn("queue", "{}", got.error().text());
    read_block_by_block(**file, begin, bytes);
  }
  return bytes;
}

Result<std::optional<SegmentHeader>> recover_header(FileSystem& files, const std::string& path) {
  const Result<Bytes> head = read_segment(files, path, 0, kRecordsOffset);
  if (!head.ok()) return head.error();
  Result<std::optional<SegmentHeader>> header = decode_header(*head);
  if (!header.ok()) return header.error().with_context(path);
  if (*header) return header;
  const Result<Bytes> rest = read_segment(files, path, kRecordsOffset);
  if (!rest.ok()) return rest.error();
  // If either call fails, the next start tries again.
  if (rest->find_first_not_of('\0') == Bytes::npos) {
    (void)files.remove(path);
  } else {
    warn("queue", "{0} has no intact header, so its requests are lost: it is kept as {0}.corrupt",
         path);
    (void)files.rename(path, path + ".corrupt");
  }
  return header;
}

std::string segment_path(const std::string& directory, std::uint64_t id) {
  return fmt::format("{}/{:012}.segment", directory, id);
}

Result<std::vector<std::uint64_t>> list_segments(FileSystem& files, const std::string& directory) {
  std::vector<std::uint64_t> ids;
  const Result<FileSystem::Kind> kind = files.kind(directory);
  if (!kind.ok()) return kind.error();
  if (*kind != FileSystem::Kind::kDirectory) return ids;
  const Result<std::vector<std::string>> names = files.list(directory);
  if (!names.ok()) return names.error();
  for (const std::string& name : *names) {
    const std::optional<std::uint64_t> id = to_number(BytesView(name).substr(0, name.find('.')));
    if (id && segment_path("", *id) == "/" + name) ids.push_back(*id);
  }
  return ids;
}

Status sync_names(FileSystem& files, const std::string& directory) {
  RETURN_IF_ERROR(files.sync_directory(directory));
  return files.sync_directory(parent_directory(directory));
}

}  // namespace rqlite::queue
