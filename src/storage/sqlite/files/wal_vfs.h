#pragma once

#include <memory>

#include "storage/sqlite/files/wal_buffer.h"

namespace rqlite::sqlite {

// The VFS of one database whose WAL has a WalBuffer. Every connection of this process must open the
// database with it, or with an EntryVfs on it, and no other database in WAL mode. It passes all
// other files through.
//
// Thread-safe. Must outlive its connections.
class WalVfs {
 public:
  // `base` names the underlying VFS; null is the operating system's.
  explicit WalVfs(const char* base);
  ~WalVfs();
  WalVfs(const WalVfs&) = delete;
  WalVfs& operator=(const WalVfs&) = delete;

  [[nodiscard]] const char* name() const;
  [[nodiscard]] bool has_files_of_system() const;

  // The buffer of the connections that open the WAL from now on.
  [[nodiscard]] std::shared_ptr<WalBuffer> buffer() const;
  // Makes that a new one, because another WAL is about to get the name. Open connections keep the
  // old file, and its buffer.
  void renew_buffer();

 private:
  struct State;

  const std::unique_ptr<State> state_;
};

}  // namespace rqlite::sqlite
