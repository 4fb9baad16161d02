#include "storage/sqlite/files/statement_journal.h"

#include <sqlite3.h>

#include <algorithm>
#include <cstring>
#include <new>

namespace rqlite::sqlite {
namespace {

struct JournalFile {
  sqlite3_file file;  // first, because SQLite passes a pointer to it
  StatementJournal* journal;
};

StatementJournal& journal_of(sqlite3_file* file) {
  return *reinterpret_cast<JournalFile*>(file)->journal;
}

}  // namespace

void StatementJournal::set_bytes_max(std::size_t bytes) {
  if (bytes < bytes_max_ && vfs_ == nullptr) buffer_.clear();
  bytes_max_ = bytes;
}

bool StatementJournal::open(sqlite3_file* file, sqlite3_vfs* vfs, int flags) {
  // SQLite neither locks such a file nor asks for its device.
  static constexpr sqlite3_io_methods kMethods = [] {
    sqlite3_io_methods methods{};
    methods.iVersion = 1;
    methods.xClose = [](sqlite3_file* own) { return journal_of(own).close(); };
    methods.xRead = [](sqlite3_file* own, void* to, int size, sqlite3_int64 offset) {
      return journal_of(own).read(static_cast<char*>(to), static_cast<std::size_t>(size),
                                  static_cast<std::size_t>(offset));
    };
    methods.xWrite = [](sqlite3_file* own, const void* from, int size, sqlite3_int64 offset) {
      return journal_of(own).write(static_cast<const char*>(from), static_cast<std::size_t>(size),
                                   static_cast<std::size_t>(offset));
    };
    methods.xTruncate = [](sqlite3_file* own, sqlite3_int64 size) {
      journal_of(own).size_ = std::min(journal_of(own).size_, static_cast<std::size_t>(size));
      return SQLITE_OK;
    };
    methods.xSync = [](sqlite3_file*, int) { return SQLITE_OK; };
    methods.xFileSize = [](sqlite3_file* own, sqlite3_int64* size) {
      *size = static_cast<sqlite3_int64>(journal_of(own).size_);
      return SQLITE_OK;
    };
    methods.xFileControl = [](sqlite3_file*, int, void*) { return SQLITE_NOTFOUND; };
    return methods;
  }();
  if (bytes_max_ == 0 || vfs_ != nullptr) return false;
  vfs_ = vfs;
  flags_ = flags;
  rest_begins_ = bytes_max_;
  size_ = 0;
  *reinterpret_cast<JournalFile*>(file) = {{&kMethods}, this};
  return true;
}

std::size_t StatementJournal::in_buffer(std::size_t size, std::size_t offset) const {
  return std::min(size, rest_begins_ - std::min(rest_begins_, offset));
}

int StatementJournal::read(char* to, std::size_t size, std::size_t offset) {
  // SQLite reads only records that it has written.
  if (offset + size > size_) return SQLITE_IOERR_READ;
  const std::size_t kept = in_buffer(size, offset);
  if (kept > 0) std::memcpy(to, buffer_.data() + offset, kept);
  if (kept == size) return SQLITE_OK;
  return rest()->pMethods->xRead(rest(), to + kept, static_cast<int>(size - kept),
                                 static_cast<sqlite3_int64>(offset + kept));
}

int StatementJournal::write(const char* from, std::size_t size, std::size_t offset) {
  // Without more memory, the file begins earlier.
  if (!buffer_.grow_to(std::min(offset + size, rest_begins_))) rest_begins_ = buffer_.capacity();
  const std::size_t kept = in_buffer(size, offset);
  if (kept > 0) std::memcpy(buffer_.data() + offset, from, kept);
  int code = kept == size || rest_ ? SQLITE_OK : open_rest();
  if (code == SQLITE_OK && kept < size) {
    code = rest()->pMethods->xWrite(rest(), from + kept, static_cast<int>(size - kept),
                                    static_cast<sqlite3_int64>(offset + kept));
  }
  if (code == SQLITE_OK) size_ = std::max(size_, offset + size);
  return code;
}

int StatementJournal::open_rest() {
  rest_.reset(new (std::nothrow) char[static_cast<std::size_t>(vfs_->szOsFile)]());
  if (!rest_) return SQLITE_IOERR_WRITE;
  const int code = vfs_->xOpen(vfs_, nullptr, rest(), flags_, nullptr);
  if (code != SQLITE_OK) rest_.reset();
  return code;
}

int StatementJournal::close() {
  const int code = rest_ ? rest()->pMethods->xClose(rest()) : SQLITE_OK;
  rest_.reset();
  vfs_ = nullptr;
  if (bytes_max_ < rest_begins_) buffer_.clear();
  return code;
}

}  // namespace rqlite::sqlite
