#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <unordered_map>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/file_system.h"
#include "common/base/mutex.h"
#include "common/base/result.h"
#include "storage/raft/types.h"
#include "storage/sqlite/connection.h"
#include "storage/sqlite/files/branch_vfs.h"
#include "storage/sqlite/files/entry_vfs.h"

namespace rqlite::snapshot {

class Past;

// The database as it was after one log entry. Unlike a read transaction, a view holds up no
// snapshot. Thread-safe.
class View final : public sqlite::DatabaseImage {
 public:
  // The state of the writing connection at that moment.
  struct State {
    raft::Index index;
    std::uint64_t schema_generation = 0;  // see execution::Writer
    bool foreign_keys = false;
    sqlite::ChangeCounters counters = {};
  };

  ~View() override;
  View(const View&) = delete;
  View& operator=(const View&) = delete;

  [[nodiscard]] const State& state() const { return state_; }
  // Why it cannot be read any more; null while it can.
  [[nodiscard]] const char* why_lost() const { return why_lost_; }

  [[nodiscard]] std::uint64_t size(sqlite::DatabaseFile file) const override {
    return sizes_[static_cast<std::size_t>(file)];
  }
  [[nodiscard]] bool read(sqlite::DatabaseFile file, std::uint64_t offset, char* to,
                          std::size_t size) const override;
  [[nodiscard]] BytesView wal_index() const override { return wal_index_; }

 private:
  friend class Past;
  View() = default;

  std::shared_ptr<Past> past_;
  std::uint64_t number_ = 0;        // greater than those of all earlier views
  std::uint64_t wal_restarts_ = 0;  // before it was taken
  std::uint64_t kept_bytes_max_ = 0;
  std::array<std::uint64_t, 2> sizes_{};
  Bytes wal_index_;
  State state_;
  std::atomic<const char*> why_lost_{nullptr};
};

// Keeps what views still need of the database's files. A commit appends to the WAL, which hides
// nothing. But a checkpoint overwrites the main file, and the WAL is overwritten after it has
// restarted. Those blocks are copied into memory first, for as long as a view needs them.
//
// Without views, a write costs one atomic read. Bound: the oldest views are lost when the blocks
// exceed `kept_bytes_max`. Failure: views are lost, too, if a block cannot be read.
//
// Threads: that of the writer, except for views and kept_bytes(). A checkpoint may run on another
// thread: it alone changes the main file, and a view taken meanwhile has all that it copies.
class Past final : public sqlite::FileWatcher, public std::enable_shared_from_this<Past> {
 public:
  explicit Past(std::uint64_t kept_bytes_max) : kept_bytes_max_(kept_bytes_max) {}

  // These are the database's files from now on.
  void open(std::shared_ptr<File> main, std::shared_ptr<File> wal) EXCLUDES(mutex_);
  // Lets go of them. All views are lost. `why` must be a constant.
  void close(const char* why) EXCLUDES(mutex_);

  // A view of what is committed: the main file, and the WAL's first `wal_bytes` with their index.
  // The bound is higher for it by the size of that WAL, up to `extra_bytes`. Precondition: no
  // transaction is open.
  Result<std::unique_ptr<View>> take_view(Bytes wal_index, std::uint64_t wal_bytes,
                                          const View::State& state, std::uint64_t extra_bytes)
      EXCLUDES(mutex_);

  // Until end_checkpoint(), the main file gets only pages from the WAL's first `wal_bytes`. A view
  // that has all of these reads them from the WAL, and so needs nothing that they overwrite.
  void begin_checkpoint(std::uint64_t wal_bytes) EXCLUDES(mutex_);
  void end_checkpoint() EXCLUDES(mutex_) { begin_checkpoint(UINT64_MAX); }

  // The WAL's index is empty again, so its frames may be overwritten or cut off. A write of the
  // WAL's header implies that.
  void note_wal_restart() EXCLUDES(mutex_);
  [[nodiscard]] bool has_views() EXCLUDES(mutex_);

  void before_write(sqlite::DatabaseFile file, std::uint64_t offset, std::uint64_t size) override
      EXCLUDES(mutex_);
  void before_truncate(sqlite::DatabaseFile file, std::uint64_t size) override EXCLUDES(mutex_) {
    keep(file, size, UINT64_MAX);
  }

  [[nodiscard]] std::uint64_t kept_bytes() const { return kept_bytes_; }

 private:
  friend class View;
  static constexpr std::uint64_t kBlockBytes = 4096;

  // A block as the views up to the number `until` saw it, unless an earlier copy is theirs.
  struct Copy {
    std::uint64_t until = 0;
    std::array<char, kBlockBytes> bytes{};
  };
  using BlockId = std::uint64_t;
  static BlockId id_of(sqlite::DatabaseFile file, std::uint64_t offset) {
    return offset / kBlockBytes * 2 + static_cast<std::uint64_t>(file);
  }
  struct Part {
    std::shared_ptr<File> file;
    std::uint64_t newest_in_need = 0;  // of the views that a write to the file can harm; 0: none
  };

  // Copies the needed blocks between the two offsets.
  void keep(sqlite::DatabaseFile file, std::uint64_t begin, std::uint64_t end) EXCLUDES(mutex_);
  void keep_block(sqlite::DatabaseFile file, std::uint64_t offset) EXCLUDES(mutex_);
  bool read(const View& view, sqlite::DatabaseFile file, std::uint64_t offset, char* to,
            std::size_t size) EXCLUDES(mutex_);
  void leave(const View& view) EXCLUDES(mutex_);
  void lose_up_to(std::uint64_t number, const char* why) REQUIRES(mutex_);
  // Finds out what the views need, and drops the copies that none does.
  void update_needs() REQUIRES(mutex_);

  const std::uint64_t kept_bytes_max_;
  // Written with the lock held.
  std::array<std::atomic<std::uint64_t>, 2> needed_bytes_{};  // from the start of each file
  std::atomic<std::uint64_t> kept_bytes_{0};

  Mutex mutex_;
  std::array<Part, 2> parts_ GUARDED_BY(mutex_);
  std::map<std::uint64_t, View*> views_ GUARDED_BY(mutex_);  // by number; not the lost ones
  std::uint64_t last_number_ GUARDED_BY(mutex_) = 0;
  std::uint64_t wal_restarts_ GUARDED_BY(mutex_) = 0;
  std::uint64_t checkpoint_bytes_ GUARDED_BY(mutex_) = UINT64_MAX;
  // The copies of a block, oldest first; and the blocks by the `until` of their copies.
  std::unordered_map<BlockId, std::vector<std::unique_ptr<Copy>>> copies_ GUARDED_BY(mutex_);
  std::map<std::uint64_t, std::vector<BlockId>> by_until_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::snapshot
