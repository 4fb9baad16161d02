#include "storage/sqlite/files/entry_vfs.h"

#include <fcntl.h>
#include <sqlite3.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <cstdarg>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "common/base/check.h"
#include "common/base/spare_space.h"
#include "common/base/transient_files.h"
#include "storage/sqlite/files/statement_journal.h"
#include "storage/sqlite/randomness.h"

namespace rqlite::sqlite {

namespace {

// Julian day 2440587.5 is 1970-01-01 00:00 UTC. SQLite counts in milliseconds.
constexpr std::int64_t kUnixEpochJulianMs = 210866760000000;
constexpr double kMsPerDay = 86400000.0;

// The number of method tables that a VFS may use for its files: one for each way of locking, for
// each role.
constexpr std::size_t kMethodTablesMax = 16;

enum class FileRole { kMain, kWal, kJournal, kTemporary };

FileRole role_of(int open_flags) {
  if ((open_flags & SQLITE_OPEN_MAIN_DB) != 0) return FileRole::kMain;
  if ((open_flags & SQLITE_OPEN_WAL) != 0) return FileRole::kWal;
  return (open_flags & SQLITE_OPEN_MAIN_JOURNAL) != 0 ? FileRole::kJournal : FileRole::kTemporary;
}

// SQLite's "WAL-mode File Format", 2.3.1: the locks of the read marks that can move.
constexpr int kFirstMarkLock = 4;
constexpr int kMarks = SQLITE_SHM_NLOCK - kFirstMarkLock;

std::atomic<std::uint64_t> next_number{1};

// Otherwise the file that SQLite writes is a reader's.
thread_local bool writes_for_entry = false;

}  // namespace

// `vfs` must come first, because SQLite passes its address to the callbacks.
struct EntryVfs::State {
  sqlite3_vfs vfs{};
  sqlite3_vfs* base = nullptr;
  std::string name;
  std::int64_t julian_ms = kUnixEpochJulianMs;
  Trouble trouble;
  bool has_failed_read = false;
  bool ignores_failed_reads = false;

  FileWatcher* watcher = nullptr;
  std::function<bool()> refuses_writes;
  std::int64_t wal_end = 0;
  bool gathers_frames = false;
  std::string piece;  // frames that are not written yet
  std::int64_t piece_offset = 0;
  StatementJournal journal;
  bool leaves_read_marks = false;
  int refused_marks = 0;  // since the connection last got a read lock

  // A file uses the base's methods, except for reads and changes, which are watched. The table is
  // followed by its owner, because a method only receives the file.
  struct Methods {
    sqlite3_io_methods table;
    const sqlite3_io_methods* base;
    State* owner;
    FileRole role;

    // pMethods points to the first member.
    static const Methods& of(sqlite3_file* file) {
      return *reinterpret_cast<const Methods*>(file->pMethods);
    }
    [[nodiscard]] bool is_watched() const {
      return owner->watcher != nullptr && (role == FileRole::kMain || role == FileRole::kWal);
    }
    [[nodiscard]] DatabaseFile file() const {
      return role == FileRole::kMain ? DatabaseFile::kMain : DatabaseFile::kWal;
    }
  };
  std::array<Methods, kMethodTablesMax> methods{};
  std::size_t methods_used = 0;

  // Returns `code`.
  int note(int code, FileRole role) {
    if (code == SQLITE_OK || code == SQLITE_IOERR_SHORT_READ) return code;
    trouble.disk_full = trouble.disk_full || code == SQLITE_FULL;
    trouble.temporary_file = trouble.temporary_file || role == FileRole::kTemporary;
    return code;
  }

  // To move a mark, SQLite tries to lock each in turn. If all are busy, it takes the newest as it
  // is. If none is in use, it tries them again, and then must succeed.
  bool refuses_lock(int first, int count, int flags) {
    if (!leaves_read_marks || first < kFirstMarkLock || count != 1) return false;
    if (flags == (SQLITE_SHM_LOCK | SQLITE_SHM_SHARED)) refused_marks = 0;
    return flags == (SQLITE_SHM_LOCK | SQLITE_SHM_EXCLUSIVE) && refused_marks++ < kMarks;
  }

  int write(sqlite3_file* file, std::string_view bytes, std::int64_t offset) {
    const Methods& ours = Methods::of(file);
    if (refuses_writes && refuses_writes()) return SQLITE_FULL;
    if (ours.role == FileRole::kWal)
      wal_end = std::max(offset == 0 ? 0 : wal_end, offset + std::ssize(bytes));
    if (ours.is_watched())
      watcher->before_write(ours.file(), static_cast<std::uint64_t>(offset), bytes.size());
    const bool outer = std::exchange(writes_for_entry, true);
    const int code = ours.base->xWrite(file, bytes.data(), static_cast<int>(bytes.size()), offset);
    writes_for_entry = outer;
    return note(code, ours.role);
  }

  int write_piece(sqlite3_file* wal) {
    const int code = piece.empty() ? SQLITE_OK : write(wal, piece, piece_offset);
    piece.clear();
    return code;
  }

  // SQLite's "WAL-mode File Format", 4.1: a frame is a header and a page. Bytes 4 to 7 of the
  // header are zero, except in the last frame of a commit.
  int gather(sqlite3_file* wal, std::string_view bytes, std::int64_t offset) {
    constexpr std::size_t kHeaderBytes = 24;
    constexpr std::size_t kPageBytesMin = 512;
    constexpr std::size_t kPieceBytes = 128 << 10;  // SQLite's own VFS writes only less at once
    const bool is_frame =
        bytes.size() % kPageBytesMin == kHeaderBytes && bytes.size() > kHeaderBytes;
    if (!is_frame || offset != piece_offset + std::ssize(piece)) {
      if (const int code = write_piece(wal); code != SQLITE_OK) return code;
    }
    if (!is_frame) return write(wal, bytes, offset);
    if (piece.empty()) piece_offset = offset;
    piece += bytes;
    const bool is_last = bytes.substr(4, 4) != std::string_view("\0\0\0\0", 4);
    return is_last || piece.size() + bytes.size() >= kPieceBytes ? write_piece(wal) : SQLITE_OK;
  }

  const sqlite3_io_methods* watched(const sqlite3_io_methods* original, FileRole role) {
    for (std::size_t i = 0; i < methods_used; i++) {
      if (methods[i].base == original && methods[i].role == role) return &methods[i].table;
    }
    CHECK(methods_used < kMethodTablesMax);
    Methods& added = methods[methods_used++];
    added = {*original, original, this, role};
    added.table.xWrite = [](sqlite3_file* file, const void* from, int size, sqlite3_int64 offset) {
      const Methods& ours = Methods::of(file);
      const std::string_view bytes(static_cast<const char*>(from), static_cast<std::size_t>(size));
      return ours.role == FileRole::kWal && ours.owner->gathers_frames
                 ? ours.owner->gather(file, bytes, offset)
                 : ours.owner->write(file, bytes, offset);
    };
    added.table.xTruncate = [](sqlite3_file* file, sqlite3_int64 size) {
      const Methods& ours = Methods::of(file);
      if (ours.is_watched()) {
        ours.owner->watcher->before_truncate(ours.file(), static_cast<std::uint64_t>(size));
      }
      return ours.base->xTruncate(file, size);
    };
    if (role == FileRole::kMain && original->iVersion >= 2 && original->xShmLock != nullptr) {
      added.table.xShmLock = [](sqlite3_file* file, int first, int count, int flags) {
        const Methods& ours = Methods::of(file);
        if (ours.owner->refuses_lock(first, count, flags)) return SQLITE_BUSY;
        return ours.base->xShmLock(file, first, count, flags);
      };
    }
    added.table.xRead = [](sqlite3_file* file, void* to, int size, sqlite3_int64 offset) {
      const Methods& ours = Methods::of(file);
      const int written = ours.role == FileRole::kWal ? ours.owner->write_piece(file) : SQLITE_OK;
      if (written != SQLITE_OK) return written;
      const int code = ours.base->xRead(file, to, size, offset);
      if ((code & 0xff) == SQLITE_IOERR && code != SQLITE_IOERR_SHORT_READ &&
          ours.role != FileRole::kTemporary && !ours.owner->ignores_failed_reads) {
        ours.owner->has_failed_read = true;
      }
      return ours.owner->note(code, ours.role);
    };
    return &added.table;
  }
};

EntryVfs::EntryVfs(const char* base) : state_(std::make_unique<State>()) {
  state_->base = sqlite3_vfs_find(base);
  CHECK(state_->base != nullptr);
  state_->vfs = *state_->base;
  state_->name = "entry-" + std::to_string(next_number++);
  state_->vfs.zName = state_->name.c_str();
  state_->vfs.pNext = nullptr;
  state_->vfs.xOpen = [](sqlite3_vfs* vfs, const char* path, sqlite3_file* file, int flags,
                         int* out_flags) {
    auto* state = reinterpret_cast<State*>(vfs);
    if (state->has_failed_read) {
      file->pMethods = nullptr;
      return SQLITE_IOERR;
    }
    if ((flags & SQLITE_OPEN_SUBJOURNAL) != 0 && state->journal.open(file, vfs, flags))
      return SQLITE_OK;
    const RandomnessScope own({});  // names of temporary files must differ
    const int code = state->base->xOpen(state->base, path, file, flags, out_flags);
    if (code == SQLITE_OK) file->pMethods = state->watched(file->pMethods, role_of(flags));
    return state->note(code, role_of(flags));
  };
  state_->vfs.xCurrentTimeInt64 = [](sqlite3_vfs* vfs, sqlite3_int64* time) {
    *time = reinterpret_cast<State*>(vfs)->julian_ms;
    return SQLITE_OK;
  };
  state_->vfs.xCurrentTime = [](sqlite3_vfs* vfs, double* time) {
    *time = static_cast<double>(reinterpret_cast<State*>(vfs)->julian_ms) / kMsPerDay;
    return SQLITE_OK;
  };
  CHECK(sqlite3_vfs_register(&state_->vfs, 0) == SQLITE_OK);
}

EntryVfs::~EntryVfs() { sqlite3_vfs_unregister(&state_->vfs); }

const char* EntryVfs::name() const { return state_->name.c_str(); }

void EntryVfs::set_time(std::int64_t unix_milliseconds) {
  state_->julian_ms = kUnixEpochJulianMs + unix_milliseconds;
}

void EntryVfs::set_watcher(FileWatcher* watcher) { state_->watcher = watcher; }

void EntryVfs::refuse_writes_while(std::function<bool()> condition) {
  state_->refuses_writes = std::move(condition);
}

void EntryVfs::gather_frames(bool is_on) {
  state_->gathers_frames = is_on;
  state_->piece.clear();
}

void EntryVfs::keep_journal_in_memory(std::size_t bytes_max) {
  state_->journal.set_bytes_max(bytes_max);
}

std::int64_t EntryVfs::wal_end() const { return state_->wal_end; }

void EntryVfs::leave_read_marks() { state_->leaves_read_marks = true; }

EntryVfs::Trouble EntryVfs::take_trouble() { return std::exchange(state_->trouble, {}); }

bool EntryVfs::has_failed_read() const { return state_->has_failed_read; }

void EntryVfs::ignore_failed_reads(bool ignores) { state_->ignores_failed_reads = ignores; }

namespace {

// The bytes of the shared-memory file that represent locks (SQLite's "WAL-mode File Format",
// 2.3.1).
constexpr off_t kFirstLock = 120;
// The write, checkpoint and recover locks are only ever taken exclusively. After them come the read
// locks. Readers share them; they are taken exclusively to move a read mark or to restart the WAL.
// That must wait for readers in other processes, so it always makes the system call.
constexpr off_t kFirstReadLock = 123;
constexpr off_t kLocksEnd = 128;

// The locks that this process holds, one bit each, by file descriptor. SQLite calls with the file's
// mutex held. Files with larger descriptors are locked as usual.
struct Held {
  std::atomic<std::uint8_t> any;
  std::atomic<std::uint8_t> exclusive;
};
constexpr std::size_t kFilesMax = 1 << 16;
std::array<Held, kFilesMax> held_by_file;

int lock_file(int file, int command, ...) {
  std::va_list arguments;
  va_start(arguments, command);
  void* const argument = va_arg(arguments, void*);
  va_end(arguments);
  auto* const lock = static_cast<struct flock*>(argument);
  const bool of_wal = command == F_SETLK && lock->l_whence == SEEK_SET &&
                      lock->l_start >= kFirstLock && lock->l_start < kLocksEnd;
  if (!of_wal || static_cast<std::size_t>(file) >= kFilesMax) {
    return ::fcntl(file, command, argument);
  }
  const auto bits =
      static_cast<std::uint8_t>(((1U << lock->l_len) - 1) << (lock->l_start - kFirstLock));
  Held& held = held_by_file[static_cast<std::size_t>(file)];
  const std::uint8_t any = held.any.load(std::memory_order_relaxed);
  const std::uint8_t exclusive = held.exclusive.load(std::memory_order_relaxed);
  const bool reads = lock->l_start >= kFirstReadLock;
  // Releasing an exclusive lock downgrades it to a shared one.
  const short wanted = lock->l_type == F_WRLCK ? F_WRLCK : F_RDLCK;
  const bool has_it = reads ? wanted == F_RDLCK && (any & bits) == bits && (exclusive & bits) == 0
                            : (exclusive & bits) == bits;
  if (has_it) return 0;
  struct flock changed = *lock;
  changed.l_type = wanted;
  if (::fcntl(file, F_SETLK, &changed) != 0) return -1;
  held.any.store(any | bits, std::memory_order_relaxed);
  held.exclusive.store(wanted == F_WRLCK ? exclusive | bits : exclusive & ~bits,
                       std::memory_order_relaxed);
  return 0;
}

int close_file(int file) {
  if (static_cast<std::size_t>(file) < kFilesMax) {
    // Before the descriptor can be reused for another file.
    Held& held = held_by_file[static_cast<std::size_t>(file)];
    held.any.store(0, std::memory_order_relaxed);
    held.exclusive.store(0, std::memory_order_relaxed);
  }
  return close_grown_file(file);
}

ssize_t write_file(int file, const void* from, std::size_t size, off_t offset) {
  const FileGrowth growth = writes_for_entry && TransientWork::current() == nullptr
                                ? FileGrowth::kLasting
                                : note_file_growth(file, static_cast<std::uint64_t>(offset) + size);
  if (growth == FileGrowth::kTransient) return ::pwrite(file, from, size, offset);
  if (growth == FileGrowth::kRefused) {
    errno = ENOSPC;
    return -1;
  }
  for (SpareSpaceRetry retry;;) {
    const ssize_t written = ::pwrite(file, from, size, offset);
    if (written >= 0 || !retry.is_worth_it(file, errno)) return written;
  }
}

bool replace_system_calls() {
  sqlite3_vfs* const vfs = sqlite3_vfs_find("unix");
  CHECK(vfs != nullptr);
  CHECK(vfs->xSetSystemCall(vfs, "fcntl", reinterpret_cast<sqlite3_syscall_ptr>(lock_file)) ==
        SQLITE_OK);
  CHECK(vfs->xSetSystemCall(vfs, "close", reinterpret_cast<sqlite3_syscall_ptr>(close_file)) ==
        SQLITE_OK);
  for (const char* name : {"pwrite", "pwrite64"}) {
    CHECK(vfs->xSetSystemCall(vfs, name, reinterpret_cast<sqlite3_syscall_ptr>(write_file)) ==
          SQLITE_OK);
  }
  return true;
}

}  // namespace

void keep_wal_locks() { [[maybe_unused]] static const bool kReplaced = replace_system_calls(); }

}  // namespace rqlite::sqlite
