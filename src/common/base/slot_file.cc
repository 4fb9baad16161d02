#include "common/base/slot_file.h"

#include <xxhash.h>

#include <algorithm>
#include <bit>
#include <optional>
#include <utility>

namespace rqlite {
namespace {

// The file is two slots of equal size, which is a power of two from 64 KiB on. A slot,
// little-endian:
//
//   offset  size  content
//        0     8  checksum: XXH3-64 of everything from offset 8 to the end of the value
//        8     8  sequence number of the value, from 1; even ones live in the first slot
//       16     8  length of the value
//       24     n  the value
constexpr std::size_t kSlotBytesMin = 64 * 1024;
constexpr std::size_t kHeaderBytes = 24;

struct Slot {
  std::uint64_t sequence;
  Bytes value;
};

Bytes encode(std::uint64_t sequence, BytesView value) {
  Bytes bytes(8, '\0');
  append_number(bytes, sequence);
  append_number(bytes, static_cast<std::uint64_t>(value.size()));
  bytes.append(value);
  const std::uint64_t checksum = XXH3_64bits(bytes.data() + 8, bytes.size() - 8);
  std::memcpy(bytes.data(), &checksum, sizeof checksum);
  return bytes;
}

std::optional<Slot> decode(BytesView bytes) {
  if (bytes.size() < kHeaderBytes) return std::nullopt;
  const auto length = load_number<std::uint64_t>(bytes.data() + 16);
  if (length > bytes.size() - kHeaderBytes) return std::nullopt;
  const std::size_t end = kHeaderBytes + static_cast<std::size_t>(length);
  if (load_number<std::uint64_t>(bytes.data()) != XXH3_64bits(bytes.data() + 8, end - 8)) {
    return std::nullopt;
  }
  return Slot{load_number<std::uint64_t>(bytes.data() + 8),
              Bytes(bytes.substr(kHeaderBytes, static_cast<std::size_t>(length)))};
}

}  // namespace

Result<SlotFile> SlotFile::open(FileSystem& files, const std::string& path, BytesView initial) {
  SlotFile slots(files, path);
  Result<bool> exists = files.exists(path);
  if (!exists.ok()) return exists.error();
  if (!*exists) RETURN_IF_ERROR(slots.make(1, initial));
  Result<Bytes> content = files.read_file(path);
  if (!content.ok()) return content.error();
  slots.slot_bytes_ = std::max(kSlotBytesMin, content->size() / 2);
  content->resize(2 * slots.slot_bytes_);

  std::optional<Slot> newest;
  for (std::size_t at = 0; at < content->size(); at += slots.slot_bytes_) {
    const BytesView bytes = BytesView(*content).substr(at, slots.slot_bytes_);
    std::optional<Slot> slot = decode(bytes);
    if (!slot && bytes.find_first_not_of('\0') != BytesView::npos) slots.damaged_at_ = at;
    if (slot && (!newest || slot->sequence > newest->sequence)) newest = std::move(slot);
  }
  if (!newest) return Status(Code::kFailed, path + " is corrupt: neither of its copies is intact");
  slots.sequence_ = newest->sequence;
  slots.value_ = std::move(newest->value);
  Result<std::unique_ptr<File>> file = files.open(path, FileSystem::Open::kExisting);
  if (!file.ok()) return file.error();
  slots.file_ = std::move(*file);
  // If the process has crashed or its last sync has failed, this value may not be on the disk yet.
  // The next value overwrites the other slot, so this one and the file's name must be durable
  // first.
  RETURN_IF_ERROR(slots.file_->write_again(slots.sequence_ % 2 * slots.slot_bytes_,
                                           encode(slots.sequence_, slots.value_)));
  RETURN_IF_ERROR(slots.file_->sync_data());
  RETURN_IF_ERROR(files.sync_directory(parent_directory(path)));
  return slots;
}

Status SlotFile::make(std::uint64_t sequence, BytesView value) {
  const Bytes slot = encode(sequence, value);
  const std::size_t slot_bytes = std::max(kSlotBytesMin, std::bit_ceil(slot.size()));
  Bytes content(2 * slot_bytes, '\0');
  content.replace(sequence % 2 * slot_bytes, slot.size(), slot);
  RETURN_IF_ERROR(files_->replace_file(path_, content));
  slot_bytes_ = slot_bytes;
  return {};
}

Status SlotFile::replace(BytesView value) {
  const Bytes slot = encode(sequence_ + 1, value);
  if (slot.size() > slot_bytes_) {
    RETURN_IF_ERROR(make(sequence_ + 1, value));
    Result<std::unique_ptr<File>> file = files_->open(path_, FileSystem::Open::kExisting);
    if (!file.ok()) return Status(Code::kFailed, file.error().text());
    file_ = std::move(*file);
  } else {
    RETURN_IF_ERROR(file_->write((sequence_ + 1) % 2 * slot_bytes_, slot));
    RETURN_IF_ERROR(file_->sync_data());
  }
  sequence_++;
  value_ = value;
  return {};
}

}  // namespace rqlite
