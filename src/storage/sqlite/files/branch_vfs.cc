#include "storage/sqlite/files/branch_vfs.h"

#include <sqlite3.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstring>
#include <deque>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "common/base/check.h"
#include "common/base/mutex.h"
#include "common/base/text.h"

namespace rqlite::sqlite {
namespace {

// SQLite's "WAL-mode File Format", 2: the index consists of regions. The first begins with a
// header, which takes the place of some frames.
constexpr int kRegionBytes = 32768;
constexpr std::uint32_t kFramesPerRegion = 4096;
constexpr std::uint32_t kFramesOfHeader = 34;
constexpr std::size_t kFrameCountAt = 16;
constexpr std::size_t kDatabasePagesAt = 20;
// How many frames are in the main file; moved there by amalgamation/patches/.
constexpr std::size_t kCopiedCountAt = 132;

std::atomic<std::uint64_t> next_branch{1};

bool is_memory_setting(std::string_view pragma) {
  return is_one_of(pragma, {"cache_size", "cache_spill", "default_cache_size", "temp_store"});
}

// The size of all temporary files of a branch. Thread-safe.
class TemporarySpace {
 public:
  explicit TemporarySpace(BranchVfs::MayHold may_hold) : may_hold_(std::move(may_hold)) {}

  // Sets `file_bytes`, the size of one file, unless it may not grow so much.
  bool resize(std::uint64_t& file_bytes, std::uint64_t wanted) EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    const std::uint64_t all = bytes_ - file_bytes + wanted;
    if (!may_hold_(all) && all > bytes_) return false;
    bytes_ = all;
    file_bytes = wanted;
    return true;
  }

 private:
  const BranchVfs::MayHold may_hold_;
  Mutex mutex_;
  std::uint64_t bytes_ GUARDED_BY(mutex_) = 0;
};

// A temporary file whose size counts. The file of the underlying VFS follows it in memory.
struct CountedFile {
  sqlite3_file file;
  TemporarySpace* space;
  std::uint64_t bytes;

  static CountedFile& of(sqlite3_file* file) { return *reinterpret_cast<CountedFile*>(file); }
  static sqlite3_file* base_of(sqlite3_file* file) {
    return reinterpret_cast<sqlite3_file*>(&of(file) + 1);
  }
  bool grow_to(std::uint64_t end) { return end <= bytes || space->resize(bytes, end); }
};

// Version 1 has no memory mapping, and size hints are dropped, so all growth passes through here.
constexpr sqlite3_io_methods kCountedMethods = {
    .iVersion = 1,
    .xClose =
        [](sqlite3_file* file) {
          CountedFile& ours = CountedFile::of(file);
          ours.space->resize(ours.bytes, 0);
          sqlite3_file* base = CountedFile::base_of(file);
          return base->pMethods->xClose(base);
        },
    .xRead =
        [](sqlite3_file* file, void* to, int size, sqlite3_int64 offset) {
          sqlite3_file* base = CountedFile::base_of(file);
          return base->pMethods->xRead(base, to, size, offset);
        },
    .xWrite =
        [](sqlite3_file* file, const void* from, int size, sqlite3_int64 offset) {
          if (!CountedFile::of(file).grow_to(static_cast<std::uint64_t>(offset + size)))
            return SQLITE_FULL;
          sqlite3_file* base = CountedFile::base_of(file);
          return base->pMethods->xWrite(base, from, size, offset);
        },
    .xTruncate =
        [](sqlite3_file* file, sqlite3_int64 size) {
          CountedFile& ours = CountedFile::of(file);
          if (!ours.space->resize(ours.bytes, static_cast<std::uint64_t>(size))) return SQLITE_FULL;
          sqlite3_file* base = CountedFile::base_of(file);
          return base->pMethods->xTruncate(base, size);
        },
    .xSync = [](sqlite3_file*, int) { return SQLITE_OK; },
    .xFileSize =
        [](sqlite3_file* file, sqlite3_int64* size) {
          sqlite3_file* base = CountedFile::base_of(file);
          return base->pMethods->xFileSize(base, size);
        },
    .xLock = [](sqlite3_file*, int) { return SQLITE_OK; },
    .xUnlock = [](sqlite3_file*, int) { return SQLITE_OK; },
    .xCheckReservedLock =
        [](sqlite3_file*, int* is_reserved) {
          *is_reserved = 0;
          return SQLITE_OK;
        },
    .xFileControl = [](sqlite3_file*, int, void*) { return SQLITE_NOTFOUND; },
    .xSectorSize = [](sqlite3_file*) { return 4096; },
    .xDeviceCharacteristics = [](sqlite3_file*) { return 0; },
    .xShmMap = nullptr,
    .xShmLock = nullptr,
    .xShmBarrier = nullptr,
    .xShmUnmap = nullptr,
    .xFetch = nullptr,
    .xUnfetch = nullptr,
};

// One file of a branch: the blocks that were written, on top of the image's file.
class Overlay {
 public:
  explicit Overlay(DatabaseFile file) : file_(file) {}

  void show(const DatabaseImage* image) {
    image_ = image;
    size_ = visible_ = image == nullptr ? 0 : image->size(file_);
    written_ = {};
  }

  [[nodiscard]] std::uint64_t size() const { return size_; }
  [[nodiscard]] std::uint64_t written_bytes() const { return written_.size() * kBlockBytes; }

  int read(char* to, std::size_t size, std::uint64_t offset) const {
    if (!read_image(to, size, offset)) return SQLITE_IOERR_READ;
    const std::uint64_t end = offset + size;
    for (std::uint64_t at = offset; at < end && !written_.empty(); at = block_end(at)) {
      const auto block = written_.find(at / kBlockBytes);
      if (block == written_.end()) continue;
      std::memcpy(to + (at - offset), &block->second[at % kBlockBytes],
                  std::min(end, block_end(at)) - at);
    }
    return end <= size_ ? SQLITE_OK : SQLITE_IOERR_SHORT_READ;
  }

  int write(const char* from, std::size_t size, std::uint64_t offset) {
    const std::uint64_t end = offset + size;
    for (std::uint64_t at = offset; at < end; at = block_end(at)) {
      const auto [block, is_new] = written_.try_emplace(at / kBlockBytes);
      if (is_new && !read_image(block->second.data(), kBlockBytes, at - at % kBlockBytes)) {
        written_.erase(block);
        return SQLITE_IOERR_WRITE;
      }
      std::memcpy(&block->second[at % kBlockBytes], from + (at - offset),
                  std::min(end, block_end(at)) - at);
    }
    size_ = std::max(size_, end);
    return SQLITE_OK;
  }

  void truncate(std::uint64_t size) {
    size_ = std::min(size_, size);
    visible_ = std::min(visible_, size);
    std::erase_if(written_, [size](const auto& each) { return each.first * kBlockBytes >= size; });
  }

 private:
  static constexpr std::uint64_t kBlockBytes = 4096;
  static std::uint64_t block_end(std::uint64_t at) { return at - at % kBlockBytes + kBlockBytes; }

  // Behind the image's end, there are zeros.
  bool read_image(char* to, std::size_t size, std::uint64_t offset) const {
    if (image_ == nullptr) return false;
    const std::size_t there =
        offset < visible_ ? std::min<std::uint64_t>(size, visible_ - offset) : 0;
    std::memset(to + there, 0, size - there);
    return there == 0 || image_->read(file_, offset, to, there);
  }

  const DatabaseFile file_;
  const DatabaseImage* image_ = nullptr;
  std::uint64_t size_ = 0;
  std::uint64_t visible_ = 0;  // of the image's file; the rest was cut off
  std::unordered_map<std::uint64_t, std::array<char, kBlockBytes>> written_;
};

}  // namespace

WalPages WalIndex::pages() const {
  WalPages pages;
  if (frames == 0) return pages;
  pages.last_kept = load_number<std::uint32_t>(&regions[kDatabasePagesAt]);
  pages.numbers.reserve(frames);
  // Each region begins with the page numbers of its frames.
  for (std::size_t slot = kFramesOfHeader; slot < std::size_t{kFramesOfHeader} + frames; slot++) {
    const std::size_t at =
        slot / kFramesPerRegion * kRegionBytes + slot % kFramesPerRegion * sizeof(std::uint32_t);
    pages.numbers.push_back(load_number<std::uint32_t>(&regions[at]));
  }
  return pages;
}

std::optional<WalIndex> copy_wal_index(sqlite3* writer) {
  sqlite3_file* file = nullptr;
  if (sqlite3_file_control(writer, "main", SQLITE_FCNTL_FILE_POINTER, &file) != SQLITE_OK) {
    return std::nullopt;
  }
  WalIndex index;
  for (std::uint32_t i = 0; i * kFramesPerRegion < index.frames + kFramesOfHeader; i++) {
    void volatile* region = nullptr;
    const int code = file->pMethods->xShmMap(file, static_cast<int>(i), kRegionBytes, 0, &region);
    if (code != SQLITE_OK || region == nullptr) return std::nullopt;
    index.regions.append(static_cast<const char*>(const_cast<void*>(region)), kRegionBytes);
    if (i > 0) continue;
    std::memcpy(&index.frames, &index.regions[kFrameCountAt], sizeof index.frames);
    const std::size_t last_region = (index.frames + kFramesOfHeader - 1) / kFramesPerRegion;
    index.regions.reserve((last_region + 1) * kRegionBytes);
    // A checkpoint on another thread may change this number, so read it in one piece.
    const std::uint32_t copied =
        static_cast<const volatile std::uint32_t*>(region)[kCopiedCountAt / sizeof copied];
    std::memcpy(&index.regions[kCopiedCountAt], &copied, sizeof copied);
  }
  return index;
}

// `vfs` must come first, because SQLite passes its address to open().
struct BranchVfs::State {
  sqlite3_vfs vfs{};
  sqlite3_vfs* base = nullptr;
  std::string name;
  std::uint64_t written_bytes_max = 0;
  std::unique_ptr<TemporarySpace> temporary;
  sqlite3* connection = nullptr;  // while it has the main file open
  bool pins_memory_settings = false;
  std::optional<int> reads_left;
  Overlay main{DatabaseFile::kMain};
  Overlay wal{DatabaseFile::kWal};
  // SQLite keeps pointers to the regions, and a deque does not move its elements.
  struct alignas(std::uint64_t) Region {
    std::array<char, kRegionBytes> bytes{};
  };
  std::deque<Region> index;

  struct File {
    sqlite3_file file;
    State* owner;
    Overlay* overlay;

    static File& of(sqlite3_file* file) { return *reinterpret_cast<File*>(file); }
  };
  static const sqlite3_io_methods kMethods;
  static int open(sqlite3_vfs* vfs, const char* path, sqlite3_file* file, int flags,
                  int* out_flags);

  int control(int operation, void* argument) {
    if (operation == SQLITE_FCNTL_PDB) connection = *static_cast<sqlite3**>(argument);
    if (operation != SQLITE_FCNTL_PRAGMA || !pins_memory_settings) return SQLITE_NOTFOUND;
    // Its name and its value. After SQLITE_OK, SQLite does nothing more.
    const auto* words = static_cast<char**>(argument);
    return words[2] != nullptr && is_memory_setting(words[1]) ? SQLITE_OK : SQLITE_NOTFOUND;
  }
  [[nodiscard]] std::uint64_t status(int kind) const {
    sqlite3_int64 bytes = 0;
    sqlite3_int64 highest = 0;
    if (connection != nullptr) sqlite3_db_status64(connection, kind, &bytes, &highest, 0);
    return static_cast<std::uint64_t>(bytes);
  }
  [[nodiscard]] std::uint64_t written_bytes() const {
    return main.written_bytes() + wal.written_bytes();
  }
  char* region(std::size_t number) {
    if (index.size() <= number) index.resize(number + 1);
    return index[number].bytes.data();
  }
};

// Locks always succeed, because there is no other connection.
const sqlite3_io_methods BranchVfs::State::kMethods = {
    .iVersion = 2,
    .xClose =
        [](sqlite3_file* file) {
          State& state = *File::of(file).owner;
          if (File::of(file).overlay != &state.main) return SQLITE_OK;
          state.connection = nullptr;
          state.pins_memory_settings = false;
          return SQLITE_OK;
        },
    .xRead =
        [](sqlite3_file* file, void* to, int size, sqlite3_int64 offset) {
          // Later reads succeed, because SQLite may need them to undo the statement.
          std::optional<int>& left = File::of(file).owner->reads_left;
          if (left && (*left)-- == 0) return SQLITE_TOOBIG;
          return File::of(file).overlay->read(static_cast<char*>(to),
                                              static_cast<std::size_t>(size),
                                              static_cast<std::uint64_t>(offset));
        },
    .xWrite =
        [](sqlite3_file* file, const void* from, int size, sqlite3_int64 offset) {
          const File& ours = File::of(file);
          if (ours.owner->written_bytes() >= ours.owner->written_bytes_max) return SQLITE_FULL;
          return ours.overlay->write(static_cast<const char*>(from), static_cast<std::size_t>(size),
                                     static_cast<std::uint64_t>(offset));
        },
    .xTruncate =
        [](sqlite3_file* file, sqlite3_int64 size) {
          File::of(file).overlay->truncate(static_cast<std::uint64_t>(size));
          return SQLITE_OK;
        },
    .xSync = [](sqlite3_file*, int) { return SQLITE_OK; },
    .xFileSize =
        [](sqlite3_file* file, sqlite3_int64* size) {
          *size = static_cast<sqlite3_int64>(File::of(file).overlay->size());
          return SQLITE_OK;
        },
    .xLock = [](sqlite3_file*, int) { return SQLITE_OK; },
    .xUnlock = [](sqlite3_file*, int) { return SQLITE_OK; },
    .xCheckReservedLock =
        [](sqlite3_file*, int* is_reserved) {
          *is_reserved = 0;
          return SQLITE_OK;
        },
    .xFileControl =
        [](sqlite3_file* file, int operation, void* argument) {
          return File::of(file).owner->control(operation, argument);
        },
    .xSectorSize = [](sqlite3_file*) { return 4096; },
    .xDeviceCharacteristics = [](sqlite3_file*) { return SQLITE_IOCAP_POWERSAFE_OVERWRITE; },
    .xShmMap =
        [](sqlite3_file* file, int region, int, int, void volatile** to) {
          *to = File::of(file).owner->region(static_cast<std::size_t>(region));
          return SQLITE_OK;
        },
    .xShmLock = [](sqlite3_file*, int, int, int) { return SQLITE_OK; },
    .xShmBarrier = [](sqlite3_file*) {},
    .xShmUnmap = [](sqlite3_file*, int) { return SQLITE_OK; },
    .xFetch = nullptr,
    .xUnfetch = nullptr,
};

int BranchVfs::State::open(sqlite3_vfs* vfs, const char* path, sqlite3_file* file, int flags,
                           int* out_flags) {
  auto* state = reinterpret_cast<State*>(vfs);
  file->pMethods = nullptr;
  // Temporary files have no names.
  if (path == nullptr) {
    sqlite3_file* base = CountedFile::base_of(file);
    base->pMethods = nullptr;
    const int code = state->base->xOpen(state->base, path, base, flags, out_flags);
    // As SQLite does, close even a file that has failed to open, if it has methods.
    if (base->pMethods != nullptr)
      CountedFile::of(file) = {{&kCountedMethods}, state->temporary.get(), 0};
    return code;
  }
  const bool is_main = (flags & SQLITE_OPEN_MAIN_DB) != 0 && std::string_view(path) == kPath;
  if (!is_main && (flags & SQLITE_OPEN_WAL) == 0) return SQLITE_CANTOPEN;
  File::of(file) = {{&kMethods}, state, is_main ? &state->main : &state->wal};
  if (out_flags != nullptr) *out_flags = flags;
  return SQLITE_OK;
}

BranchVfs::BranchVfs(const char* base, std::uint64_t written_bytes_max, MayHold may_hold)
    : state_(std::make_unique<State>()) {
  state_->base = sqlite3_vfs_find(base);
  CHECK(state_->base != nullptr);
  state_->name = "branch-" + std::to_string(next_branch++);
  state_->written_bytes_max = written_bytes_max;
  state_->temporary = std::make_unique<TemporarySpace>(std::move(may_hold));
  sqlite3_vfs& vfs = state_->vfs;
  vfs = *state_->base;
  vfs.pNext = nullptr;
  vfs.zName = state_->name.c_str();
  vfs.szOsFile = std::max(vfs.szOsFile + static_cast<int>(sizeof(CountedFile)),
                          static_cast<int>(sizeof(State::File)));
  vfs.xOpen = State::open;
  vfs.xDelete = [](sqlite3_vfs*, const char*, int) { return SQLITE_OK; };
  vfs.xAccess = [](sqlite3_vfs*, const char* path, int, int* exists) {
    *exists = std::string_view(path).ends_with("-wal") ? 1 : 0;
    return SQLITE_OK;
  };
  vfs.xFullPathname = [](sqlite3_vfs*, const char* path, int size, char* to) {
    sqlite3_snprintf(size, to, "%s", path);
    return SQLITE_OK;
  };
  CHECK(sqlite3_vfs_register(&vfs, 0) == SQLITE_OK);
}

BranchVfs::~BranchVfs() { sqlite3_vfs_unregister(&state_->vfs); }

const char* BranchVfs::name() const { return state_->name.c_str(); }

void BranchVfs::show(const DatabaseImage* image) {
  state_->main.show(image);
  state_->wal.show(image);
  const BytesView index = image == nullptr ? BytesView() : image->wal_index();
  for (std::size_t at = 0; at < index.size(); at += kRegionBytes) {
    std::memcpy(state_->region(at / kRegionBytes), &index[at], kRegionBytes);
  }
}

void BranchVfs::limit_reads(std::optional<int> count) { state_->reads_left = count; }

std::uint64_t BranchVfs::bytes() const {
  return state_->written_bytes() + state_->index.size() * kRegionBytes;
}

std::uint64_t BranchVfs::cache_bytes() const { return state_->status(SQLITE_DBSTATUS_CACHE_USED); }

std::uint64_t BranchVfs::compiled_bytes() const {
  return state_->status(SQLITE_DBSTATUS_SCHEMA_USED) + state_->status(SQLITE_DBSTATUS_STMT_USED);
}

void BranchVfs::pin_memory_settings() { state_->pins_memory_settings = true; }

}  // namespace rqlite::sqlite
