#include "storage/sqlite/files/view_vfs.h"

#include <fmt/format.h>
#include <sqlite3.h>

#include <algorithm>
#include <string>

#include "common/base/check.h"

namespace rqlite::sqlite {

struct ViewVfs::State {
  struct OpenFile {
    sqlite3_file file;  // first, because SQLite passes a pointer to it
    State* state;
  };

  static State& of(sqlite3_file* file) { return *reinterpret_cast<OpenFile*>(file)->state; }

  static int read(sqlite3_file* file, void* to, int wanted, sqlite3_int64 offset) {
    State& state = of(file);
    char* const bytes = static_cast<char*>(to);
    const auto size = static_cast<std::size_t>(wanted);
    const Result<std::size_t> got =
        state.view.read(static_cast<std::uint64_t>(offset), bytes, size);
    if (!got.ok()) {
      if (state.failure.ok()) state.failure = got.error();
      return SQLITE_IOERR_READ;
    }
    std::fill(bytes + *got, bytes + size, '\0');
    return *got == size ? SQLITE_OK : SQLITE_IOERR_SHORT_READ;
  }

  static int size(sqlite3_file* file, sqlite3_int64* bytes) {
    *bytes = static_cast<sqlite3_int64>(of(file).view.size);
    return SQLITE_OK;
  }

  static sqlite3_io_methods make_methods() {
    sqlite3_io_methods made{};
    made.iVersion = 1;
    made.xClose = [](sqlite3_file*) { return SQLITE_OK; };
    made.xRead = &read;
    made.xWrite = [](sqlite3_file*, const void*, int, sqlite3_int64) { return SQLITE_READONLY; };
    made.xTruncate = [](sqlite3_file*, sqlite3_int64) { return SQLITE_READONLY; };
    made.xSync = made.xLock = made.xUnlock = [](sqlite3_file*, int) { return SQLITE_OK; };
    made.xFileSize = &size;
    made.xCheckReservedLock = [](sqlite3_file*, int* is_reserved) {
      *is_reserved = 0;
      return SQLITE_OK;
    };
    made.xFileControl = [](sqlite3_file*, int, void*) { return SQLITE_NOTFOUND; };
    made.xSectorSize = [](sqlite3_file*) { return 0; };
    made.xDeviceCharacteristics = [](sqlite3_file*) { return SQLITE_IOCAP_IMMUTABLE; };
    return made;
  }

  static int open(sqlite3_vfs* vfs, const char* path, sqlite3_file* file, int flags,
                  int* opened_flags) {
    State& state = *static_cast<State*>(vfs->pAppData);
    if ((flags & SQLITE_OPEN_MAIN_DB) == 0) {
      return state.base->xOpen(state.base, path, file, flags, opened_flags);
    }
    *reinterpret_cast<OpenFile*>(file) = {{&state.methods}, &state};
    if (opened_flags != nullptr) *opened_flags = flags;
    return SQLITE_OK;
  }

  const FileView& view;
  sqlite3_vfs* const base = sqlite3_vfs_find("unix");
  // The other functions of the base do not look at the VFS that they are called with.
  sqlite3_vfs vfs = *base;
  const sqlite3_io_methods methods = make_methods();
  const std::string name = fmt::format("view-{}", fmt::ptr(this));
  Status failure = {};
};

ViewVfs::ViewVfs(const FileView& view) : state_(std::make_unique<State>(view)) {
  sqlite3_vfs& vfs = state_->vfs;
  vfs.szOsFile = std::max(vfs.szOsFile, static_cast<int>(sizeof(State::OpenFile)));
  vfs.zName = state_->name.c_str();
  vfs.pAppData = state_.get();
  vfs.xOpen = &State::open;
  CHECK(sqlite3_vfs_register(&vfs, 0) == SQLITE_OK);
}

ViewVfs::~ViewVfs() { sqlite3_vfs_unregister(&state_->vfs); }

const char* ViewVfs::name() const { return state_->name.c_str(); }

const Status& ViewVfs::failure() const { return state_->failure; }

}  // namespace rqlite::sqlite
