#include "services/history/folder.h"

#include <algorithm>
#include <cstring>
#include <set>
#include <utility>

namespace rqlite::history {
namespace {

// The log's syncs wait behind larger amounts.
constexpr std::uint64_t kSyncedAtOnceBytes = 8 << 20;
constexpr std::uint64_t kSyncedByChoresFromBytes = 1 << 20;
constexpr std::uint64_t kFreedAtOnceBytes = 16 << 20;

}  // namespace

std::uint64_t Folder::bytes() const {
  std::uint64_t bytes = tail_ ? tail_->tail()->bytes() : 0;
  for (const Interval& each : intervals_) bytes += each.bytes + each.old_main_bytes;
  return bytes;
}

std::string Folder::path_of(std::string_view name) const {
  return paths_.history() + "/" + std::string(name);
}

Status Folder::adopt(StoredIntervals found) {
  tail_.reset();
  checksum_.reset();
  file_.reset();
  seal_.reset();
  free_deleted();
  intervals_.clear();
  std::set<std::string> kept;
  if (found.tail) {
    RETURN_IF_ERROR(keep_tail(std::move(found.tail)));
    kept.insert(path_of(kTailName));
  }
  if (!found.closed.empty()) kept.insert(path_of(kClustersName));
  if (found.checksum) kept.insert(path_of(kChecksumName));
  for (Interval& each : found.closed) {
    kept.insert(each.path);
    if (each.was_replaced()) kept.insert(each.old_main_path());
    intervals_.push_back(std::move(each));
  }
  const Result<std::vector<std::string>> names = list_history(files_, paths_.history());
  if (!names.ok() || names->empty()) return names.status();
  Status removed;
  for (const std::string& name : *names) {
    const std::string path = path_of(name);
    if (kept.contains(path)) continue;
    if (Status status = files_.remove(path); !status.ok()) removed = std::move(status);
  }
  RETURN_IF_ERROR(removed);
  if (!intervals_.empty()) {
    const auto newest = files_.open(intervals_.back().path, FileSystem::Open::kExisting);
    if (!newest.ok()) return newest.error();
    RETURN_IF_ERROR((*newest)->truncate(intervals_.back().bytes));
    RETURN_IF_ERROR((*newest)->sync_data());
  }
  return files_.sync_directory(paths_.history());
}

Status Folder::drop_oldest() {
  const Interval oldest = std::move(intervals_.front());
  intervals_.pop_front();
  if (oldest.bytes > kFreedAtOnceBytes) {
    if (auto file = files_.open(oldest.path, FileSystem::Open::kExisting); file.ok()) {
      deleted_.push_back(std::move(*file));
      deleted_bytes_ += oldest.bytes;
    }
  }
  RETURN_IF_ERROR(files_.remove(oldest.path));
  // A backup may still read the old main file, so it must not be truncated.
  return files_.remove(oldest.old_main_path());
}

Status Folder::keep_tail(std::shared_ptr<const Tail> tail) {
  const std::string path = path_of(kTailName);
  if (tail->reader.path() == path) {
    tail_.emplace(std::move(tail));
    return {};
  }
  const auto file = files_.open(path + ".new", FileSystem::Open::kCreatePrivate);
  if (!file.ok()) return file.error();
  const Bytes start = encode_base(tail->start);
  RETURN_IF_ERROR((*file)->write(0, start));
  std::vector<BlockReader::Place> blocks;
  BlockReader from = tail->reader;
  for (const BlockReader::Place& place : tail->blocks) {
    const Result<Block> block = from.read(place);
    if (!block.ok()) return block.error();
    blocks.push_back({place.header, blocks.empty() ? start.size() : blocks.back().end()});
    RETURN_IF_ERROR((*file)->write(blocks.back().offset, encode_block(*block)));
  }
  RETURN_IF_ERROR((*file)->sync_data());
  RETURN_IF_ERROR(files_.rename(path + ".new", path));
  RETURN_IF_ERROR(files_.sync_directory(paths_.history()));
  Result<BlockReader> reader = BlockReader::open(files_, path);
  if (!reader.ok()) return reader.error();
  tail_.emplace(std::make_shared<Tail>(Tail{std::move(*reader), tail->start, std::move(blocks)}));
  return {};
}

Status Folder::drop_tail() {
  tail_.reset();
  RETURN_IF_ERROR(files_.remove(path_of(kTailName)));
  return files_.sync_directory(paths_.history());
}

Status Folder::add_cluster_id(const std::string& id) {
  const std::string path = path_of(kClustersName);
  const Result<Bytes> earlier = files_.read_file(path);
  return files_.replace_file(path, (earlier.ok() ? *earlier : Bytes()) +
                                       intervals_.back().base.cluster_id + "\n" + id + "\n");
}

Status Folder::put_checksum(const MainChecksum& checksum) {
  if (!checksum_) {
    // Truncating the file would leave none after a crash.
    auto file = files_.open(path_of(kChecksumName), FileSystem::Open::kExisting);
    if (!file.ok()) file = files_.open(path_of(kChecksumName), FileSystem::Open::kCreatePrivate);
    if (!file.ok()) return file.error();
    checksum_ = std::move(*file);
  }
  return checksum_->write(0, checksum.encode());
}

Status Folder::sync_checksum() {
  if (!checksum_) return {};
  RETURN_IF_ERROR(checksum_->sync_data());
  return files_.sync_directory(paths_.history());
}

Status Folder::begin(const Base& base) {
  const std::string path = path_of(interval_name(base.index));
  if (intervals_.empty()) {
    RETURN_IF_ERROR(files_.make_directories(paths_.history()));
    RETURN_IF_ERROR(files_.sync_directory(paths_.directory));
  }
  Result<std::unique_ptr<File>> file = files_.open(path, FileSystem::Open::kCreatePrivate);
  if (!file.ok()) return file.error();
  file_ = std::move(*file);
  intervals_.push_back({.path = path, .base = base, .last = base.index});
  is_saved_.assign(base.file_bytes / base.page_bytes, false);
  write_bytes_ = unsynced_bytes_ = 0;
  has_durable_name_ = false;
  return write(encode_base(base));
}

Status Folder::write(BytesView block) {
  seal_.reset();
  RETURN_IF_ERROR(file_->write(intervals_.back().bytes, block));
  intervals_.back().bytes += block.size();
  unsynced_bytes_ += block.size();
  return unsynced_bytes_ < kSyncedAtOnceBytes ? Status() : sync();
}

Status Folder::sync() {
  unsynced_bytes_ = 0;
  return file_->sync_data();
}

Status Folder::append(const WritesBlock& writes) {
  const Result<Bytes> block = writes.encode();
  if (!block.ok()) return block.error();
  write_bytes_ += block->size();
  return write(*block);
}

std::vector<std::uint32_t> Folder::take_unsaved(const sqlite::WalPages& pages) {
  std::vector<std::uint32_t> unsaved;
  const auto take = [&](std::size_t page) {
    if (page >= is_saved_.size() || is_saved_[page]) return;
    is_saved_[page] = true;
    unsaved.push_back(static_cast<std::uint32_t>(page + 1));
  };
  for (const std::uint32_t number : pages.numbers) take(number - 1);
  for (std::size_t page = pages.last_kept; page < is_saved_.size(); page++) take(page);
  std::ranges::sort(unsaved);
  return unsaved;
}

Status Folder::save(std::span<const std::uint32_t> numbers, File& main) {
  const std::uint64_t page_bytes = intervals_.back().base.page_bytes;
  Bytes block(kBlockHeaderBytes + numbers.size() * (sizeof(std::uint32_t) + page_bytes), '\0');
  char* at = &block[kBlockHeaderBytes];
  for (const std::uint32_t number : numbers) {
    std::memcpy(at, &number, sizeof number);
    at += sizeof number;
    const Result<std::size_t> got = main.read((number - 1) * page_bytes, at, page_bytes);
    if (!got.ok()) return got.error();
    if (*got != page_bytes) return {Code::kFailed, paths_.main() + " has shrunk unexpectedly"};
    at += page_bytes;
  }
  const BytesView body = BytesView(block).substr(kBlockHeaderBytes);
  block.replace(0, kBlockHeaderBytes, encode_header({.kind = BlockKind::kPages, .body = body}));
  return write(block);
}

Status Folder::seal(const Seal& seal) {
  if (seal_ && seal_->index == seal.index && seal_->lineage == seal.lineage) return {};
  const bool replaces = seal.lineage != snapshot::Lineage::kApplied;
  if (replaces) RETURN_IF_ERROR(files_.link(paths_.main(), intervals_.back().old_main_path()));
  RETURN_IF_ERROR(write(seal.encode()));
  RETURN_IF_ERROR(sync());
  if (!std::exchange(has_durable_name_, true) || replaces) {
    RETURN_IF_ERROR(files_.sync_directory(paths_.history()));
  }
  seal_ = seal;
  return {};
}

Status Folder::end(std::shared_ptr<File> main) {
  Interval& interval = intervals_.back();
  interval.last = last_seal()->last;
  interval.end = std::exchange(seal_, std::nullopt);
  file_.reset();
  if (!interval.was_replaced()) return {};
  const Result<std::uint64_t> size = main->size();
  if (!size.ok()) return size.error();
  interval.old_main = std::move(main);
  interval.old_main_bytes = *size;
  return {};
}

void Folder::free_deleted() {
  deleted_.clear();
  deleted_bytes_ = 0;
}

Folder::Chores Folder::take_chores() {
  Chores chores{nullptr, std::exchange(deleted_, {})};
  deleted_bytes_ = 0;
  if (unsynced_bytes_ >= kSyncedByChoresFromBytes) {
    chores.to_sync = file_;
    unsynced_bytes_ = 0;
  }
  return chores;
}

}  // namespace rqlite::history
