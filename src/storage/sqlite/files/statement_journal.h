#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include "storage/sqlite/files/growing_bytes.h"

struct sqlite3_file;
struct sqlite3_vfs;

namespace rqlite::sqlite {

// The file in which SQLite keeps the pages that a failed statement must restore. Its beginning lies
// in a buffer, which the next journal uses again. Only the rest goes to a temporary file.
//
// SQLite takes it for a file all the same. So neither its meter nor any result depends on the size
// of the buffer, and members may have different ones.
//
// Threads: that of its connection.
class StatementJournal {
 public:
  // For the journals that open from now on. A smaller size frees the buffer; 0: there is none.
  void set_bytes_max(std::size_t bytes);

  // Makes `file` this journal, until SQLite closes it. `vfs` and `flags` are for the temporary
  // file. False: there is no buffer, or another journal has it.
  [[nodiscard]] bool open(sqlite3_file* file, sqlite3_vfs* vfs, int flags);

 private:
  // These return SQLite's codes.
  int read(char* to, std::size_t size, std::size_t offset);
  int write(const char* from, std::size_t size, std::size_t offset);
  int open_rest();
  int close();

  // How many of these bytes belong into the buffer.
  [[nodiscard]] std::size_t in_buffer(std::size_t size, std::size_t offset) const;
  [[nodiscard]] sqlite3_file* rest() const { return reinterpret_cast<sqlite3_file*>(rest_.get()); }

  std::size_t bytes_max_ = 0;
  GrowingBytes buffer_;

  // Of the open journal.
  sqlite3_vfs* vfs_ = nullptr;  // null while none is open
  int flags_ = 0;
  // The offset from which the temporary file has the bytes.
  std::size_t rest_begins_ = 0;
  std::size_t size_ = 0;
  // The object of that file, whose size its VFS decides. Null until the file is needed.
  std::unique_ptr<char[]> rest_;
};

}  // namespace rqlite::sqlite
