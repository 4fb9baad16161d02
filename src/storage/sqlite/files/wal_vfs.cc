#include "storage/sqlite/files/wal_vfs.h"

#include <fmt/format.h>
#include <sqlite3.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

#include "common/base/check.h"
#include "common/base/mutex.h"

namespace rqlite::sqlite {
namespace {

// The object of the base's file follows it.
struct OpenWal {
  sqlite3_file file;  // first, because SQLite passes a pointer to it
  std::shared_ptr<WalBuffer> buffer;

  static OpenWal& of(sqlite3_file* file) { return *reinterpret_cast<OpenWal*>(file); }
  sqlite3_file* base() { return reinterpret_cast<sqlite3_file*>(this + 1); }
};

template <auto Method, typename... Arguments>
int pass_on(sqlite3_file* file, Arguments... arguments) {
  sqlite3_file* const base = OpenWal::of(file).base();
  return (base->pMethods->*Method)(base, arguments...);
}

int code_of(const Status& status, int failure) {
  if (status.ok()) return SQLITE_OK;
  return status.code() == Code::kDiskFull ? SQLITE_FULL : failure;
}

// A reader that finds the buffer off may use the file: a flush has written all of its frames.
int read_wal(sqlite3_file* file, void* to, int size, sqlite3_int64 offset) {
  WalBuffer& buffer = *OpenWal::of(file).buffer;
  if (!buffer.is_on()) return pass_on<&sqlite3_io_methods::xRead>(file, to, size, offset);
  const std::span bytes(static_cast<char*>(to), static_cast<std::size_t>(size));
  const Result<std::size_t> got =
      buffer.read(static_cast<std::uint64_t>(offset), bytes.data(), bytes.size());
  if (!got.ok()) return SQLITE_IOERR_READ;
  std::ranges::fill(bytes.subspan(*got), '\0');
  return *got == bytes.size() ? SQLITE_OK : SQLITE_IOERR_SHORT_READ;
}

int write_wal(sqlite3_file* file, const void* from, int size, sqlite3_int64 offset) {
  WalBuffer& buffer = *OpenWal::of(file).buffer;
  const BytesView bytes(static_cast<const char*>(from), static_cast<std::size_t>(size));
  const auto at = static_cast<std::uint64_t>(offset);
  if (buffer.is_on()) return code_of(buffer.write(at, bytes), SQLITE_IOERR_WRITE);
  buffer.before_direct_write(at, bytes.size());
  return pass_on<&sqlite3_io_methods::xWrite>(file, from, size, offset);
}

int truncate_wal(sqlite3_file* file, sqlite3_int64 size) {
  WalBuffer& buffer = *OpenWal::of(file).buffer;
  if (!buffer.is_on()) return pass_on<&sqlite3_io_methods::xTruncate>(file, size);
  return code_of(buffer.truncate(static_cast<std::uint64_t>(size)), SQLITE_IOERR_TRUNCATE);
}

int sync_wal(sqlite3_file* file, int flags) {
  WalBuffer& buffer = *OpenWal::of(file).buffer;
  if (!buffer.is_on()) return pass_on<&sqlite3_io_methods::xSync>(file, flags);
  return code_of(buffer.sync_data(), SQLITE_IOERR_FSYNC);
}

int size_of_wal(sqlite3_file* file, sqlite3_int64* size) {
  WalBuffer& buffer = *OpenWal::of(file).buffer;
  if (!buffer.is_on()) return pass_on<&sqlite3_io_methods::xFileSize>(file, size);
  const Result<std::uint64_t> bytes = buffer.size();
  if (bytes.ok()) *size = static_cast<sqlite3_int64>(*bytes);
  return code_of(bytes.status(), SQLITE_IOERR_FSTAT);
}

int close_wal(sqlite3_file* file) {
  const int code = pass_on<&sqlite3_io_methods::xClose>(file);
  std::destroy_at(&OpenWal::of(file).buffer);
  return code;
}

constexpr sqlite3_io_methods kWalMethods = [] {
  sqlite3_io_methods methods{};
  methods.iVersion = 1;  // the shared memory belongs to the main file
  methods.xClose = close_wal;
  methods.xRead = read_wal;
  methods.xWrite = write_wal;
  methods.xTruncate = truncate_wal;
  methods.xSync = sync_wal;
  methods.xFileSize = size_of_wal;
  methods.xLock = pass_on<&sqlite3_io_methods::xLock>;
  methods.xUnlock = pass_on<&sqlite3_io_methods::xUnlock>;
  methods.xCheckReservedLock = pass_on<&sqlite3_io_methods::xCheckReservedLock>;
  methods.xFileControl = pass_on<&sqlite3_io_methods::xFileControl>;
  methods.xSectorSize = pass_on<&sqlite3_io_methods::xSectorSize>;
  methods.xDeviceCharacteristics = pass_on<&sqlite3_io_methods::xDeviceCharacteristics>;
  return methods;
}();

}  // namespace

struct WalVfs::State {
  static int open(sqlite3_vfs* vfs, const char* path, sqlite3_file* file, int flags,
                  int* opened_flags) {
    State& state = *reinterpret_cast<State*>(vfs);
    if ((flags & SQLITE_OPEN_WAL) == 0)
      return state.base->xOpen(state.base, path, file, flags, opened_flags);
    OpenWal& wal = OpenWal::of(file);
    file->pMethods = nullptr;
    const int code = state.base->xOpen(state.base, path, wal.base(), flags, opened_flags);
    if (code != SQLITE_OK) return code;
    MutexLock lock(state.mutex);
    std::construct_at(&wal.buffer, state.buffer);
    file->pMethods = &kWalMethods;
    return SQLITE_OK;
  }

  sqlite3_vfs vfs{};  // first, because SQLite passes a pointer to it
  sqlite3_vfs* base = nullptr;
  bool has_files_of_system = false;
  std::string name;
  Mutex mutex;
  std::shared_ptr<WalBuffer> buffer GUARDED_BY(mutex) = std::make_shared<WalBuffer>();
};

WalVfs::WalVfs(const char* base) : state_(std::make_unique<State>()) {
  state_->base = sqlite3_vfs_find(base);
  CHECK(state_->base != nullptr);
  state_->has_files_of_system = base == nullptr;
  state_->name = fmt::format("wal-{}", fmt::ptr(this));
  sqlite3_vfs& vfs = state_->vfs = *state_->base;
  vfs.szOsFile += static_cast<int>(sizeof(OpenWal));
  vfs.zName = state_->name.c_str();
  vfs.pNext = nullptr;
  vfs.xOpen = &State::open;
  CHECK(sqlite3_vfs_register(&vfs, 0) == SQLITE_OK);
}

WalVfs::~WalVfs() { sqlite3_vfs_unregister(&state_->vfs); }

const char* WalVfs::name() const { return state_->name.c_str(); }

bool WalVfs::has_files_of_system() const { return state_->has_files_of_system; }

std::shared_ptr<WalBuffer> WalVfs::buffer() const {
  MutexLock lock(state_->mutex);
  return state_->buffer;
}

void WalVfs::renew_buffer() {
  std::shared_ptr<WalBuffer> other = std::make_shared<WalBuffer>();
  MutexLock lock(state_->mutex);
  state_->buffer.swap(other);
}

}  // namespace rqlite::sqlite
