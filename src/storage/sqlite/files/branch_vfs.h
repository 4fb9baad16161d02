#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "common/base/bytes.h"
#include "storage/sqlite/files/entry_vfs.h"
#include "storage/sqlite/files/wal_pages.h"

struct sqlite3;

namespace rqlite::sqlite {

// The files of a database in WAL mode, as they were between two transactions.
class DatabaseImage {
 public:
  virtual ~DatabaseImage() = default;
  [[nodiscard]] virtual std::uint64_t size(DatabaseFile file) const = 0;
  // Returns false if the bytes cannot be read. Precondition: they are within size().
  [[nodiscard]] virtual bool read(DatabaseFile file, std::uint64_t offset, char* to,
                                  std::size_t size) const = 0;
  // See WalIndex.
  [[nodiscard]] virtual BytesView wal_index() const = 0;
};

// A copy of SQLite's index of the WAL, which is in shared memory: 32 KiB for each 4,096 frames.
struct WalIndex {
  Bytes regions;
  std::uint32_t frames = 0;  // committed ones

  [[nodiscard]] WalPages pages() const;
};
// Nullopt if SQLite cannot map it. Precondition: `writer` is the only connection that writes, and
// has no open transaction.
std::optional<WalIndex> copy_wal_index(sqlite3* writer);

// A private copy of a database, made by copy-on-write. A connection that is opened with this VFS
// reads an image. What it writes stays in memory, where no other connection sees it.
//
// Threads: that of its one connection. Must outlive the connection.
class BranchVfs {
 public:
  // The path to open. No file has this name.
  static constexpr const char* kPath = "branch";

  // Hears the new size of all temporary files together, and may refuse a larger one. SQLite's
  // sorting threads call it too, but never two threads at once.
  using MayHold = std::function<bool(std::uint64_t bytes)>;

  // Writes beyond `written_bytes_max`, and those that `may_hold` refuses, fail with SQLITE_FULL.
  // Temporary files are those of the VFS `base`; null is the default one.
  BranchVfs(const char* base, std::uint64_t written_bytes_max, MayHold may_hold);
  ~BranchVfs();
  BranchVfs(const BranchVfs&) = delete;
  BranchVfs& operator=(const BranchVfs&) = delete;

  [[nodiscard]] const char* name() const;

  // Drops all that was written, and shows `image` from now on, which must exist until the next
  // call. Null: all reads fail. Precondition: the connection has no open transaction.
  //
  // The connection may stay open while images of the same files follow each other. It notices from
  // the index whether its cached pages are still right, as it does after another process has
  // written.
  void show(const DatabaseImage* image);

  // Makes one read fail with SQLITE_TOOBIG, after `count` others. Nullopt: none fails.
  void limit_reads(std::optional<int> count);

  // Its memory for written pages and for the index.
  [[nodiscard]] std::uint64_t bytes() const;
  // The memory of its connection's page caches, and that of its schema and prepared statements.
  // The second takes as long to count as they are large.
  [[nodiscard]] std::uint64_t cache_bytes() const;
  [[nodiscard]] std::uint64_t compiled_bytes() const;

  // Until the connection closes, it ignores the PRAGMAs that would keep more in memory: SQLite does
  // not report the memory of sorters, journals and intermediate tables. Such a PRAGMA has no rows,
  // and one column without a name.
  void pin_memory_settings();

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace rqlite::sqlite
