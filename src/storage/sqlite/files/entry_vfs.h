#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>

namespace rqlite::sqlite {

// The two files that hold a database.
enum class DatabaseFile : std::uint8_t { kMain, kWal };

// Hears of each change to a database's files before it happens, on the thread that writes.
class FileWatcher {
 public:
  virtual ~FileWatcher() = default;
  virtual void before_write(DatabaseFile file, std::uint64_t offset, std::uint64_t size) = 0;
  virtual void before_truncate(DatabaseFile file, std::uint64_t size) = 0;
};

// The VFS of the writing connection. It passes file operations through, but its clock shows the
// time of the log entry that is being applied. So CURRENT_TIMESTAMP and 'now' are the same on all
// members, also in defaults and triggers. It also records what SQLite's error codes omit: whether a
// write met a full disk, and whether an error concerned a temporary file.
//
// Threads: that of its one connection. Must outlive the connections opened with it.
class EntryVfs {
 public:
  // `base` names the underlying VFS; null is the default one.
  explicit EntryVfs(const char* base = nullptr);
  ~EntryVfs();
  EntryVfs(const EntryVfs&) = delete;
  EntryVfs& operator=(const EntryVfs&) = delete;

  // The name to open connections with.
  [[nodiscard]] const char* name() const;

  void set_time(std::int64_t unix_milliseconds);
  // Null: there is none. It must exist until it is replaced.
  void set_watcher(FileWatcher* watcher);

  // Writes fail while `condition` holds. That ends a step that no interrupt can, such as the one in
  // which VACUUM copies the database back. Null: they do not.
  void refuse_writes_while(std::function<bool()> condition);

  // While this is on, adjacent frames of the WAL reach the file in pieces of up to 128 KiB, which
  // takes a tenth of the time. Only for a COMMIT that is rolled back if it fails: a write may
  // return the error of earlier frames, and turning this off drops those that wait.
  void gather_frames(bool is_on);

  // See StatementJournal::set_bytes_max(). At first it is 0.
  void keep_journal_in_memory(std::size_t bytes_max);

  // How far writes to the WAL have reached, or tried to, since it last restarted.
  [[nodiscard]] std::int64_t wal_end() const;

  // From now on, transactions begin without moving a read mark of the WAL, which would take two
  // system calls. They still read all that is committed. An old mark only limits a checkpoint that
  // runs meanwhile to the newest mark of a reader. The connection itself cannot checkpoint any
  // more.
  void leave_read_marks();

  // Details of errors since the last call that SQLite's error codes omit.
  struct Trouble {
    bool disk_full = false;       // a write found no room
    bool temporary_file = false;  // a temporary file could not be created, written or read
  };
  Trouble take_trouble();

  // Whether a read of a file other than a temporary one has ever failed. SQLite ignores some
  // errors, such as that of a virtual table which PRAGMA table_list connects. From then on, no file
  // can be opened, so that VACUUM INTO cannot copy what may be wrong.
  [[nodiscard]] bool has_failed_read() const;
  // For VACUUM INTO, whose file and outcome concern one node only.
  void ignore_failed_reads(bool ignores);

 private:
  struct State;
  std::unique_ptr<State> state_;
};

// SQLite takes and releases file locks for each transaction of a WAL database, with two system
// calls for a read and six for a write. They coordinate processes; between connections of one
// process SQLite uses its own counters.
//
// After this call the process keeps each lock that it has taken until it closes the file. So other
// processes can read a database that is open here, but can neither write to it nor checkpoint it:
// SQLite reports that it is locked.
//
// It also makes SQLite's writes take spare space (base/spare_space.h) when the disk is full.
//
// Idempotent. May be called on any thread, before the first connection is opened.
void keep_wal_locks();

}  // namespace rqlite::sqlite
