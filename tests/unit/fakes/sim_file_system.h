#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/base/file_system.h"
#include "common/base/mutex.h"
#include "common/base/random.h"

namespace rqlite {

// A disk in memory that can lose power.
//
// It keeps written data apart from synced data. crash() then decides, with a seeded generator,
// which unsynced sectors and names reached the disk: any of them, in any order, as on a real disk.
// It can also fail or freeze at the n-th modifying operation, and be full. Thread-safe.
class SimFileSystem final : public FileSystem {
 public:
  SimFileSystem();

  enum class Crash {
    kProcess,  // only the process died: the operating system still has all data
    kPower,    // each unsynced sector is kept or lost
  };
  // Usually kPower.
  static Crash any_crash(Random& random) {
    return random.chance(0.3) ? Crash::kProcess : Crash::kPower;
  }
  // No running code may have a file open.
  void crash(Crash kind, Random& random);

  // After `count` more operations, nothing reaches the disk and everything fails, as for a process
  // that dies. If the first failing operation is a write, half of it is done.
  void freeze_after(std::uint64_t count);
  // The operation after `count` more fails with errno `error`; later ones work. If it is a write,
  // half of it is done.
  void fail_after(std::uint64_t count, int error);
  // Like fail_after(), but counts only sync_data() and sync_directory().
  void fail_sync_after(std::uint64_t count);
  // The read after `count` more fails; nullopt: none does. Returns what was set before.
  std::optional<std::uint64_t> fail_read_after(std::optional<std::uint64_t> count);
  // While this is on, modifying operations neither fail nor count, and the disk has no limit.
  // Returns what was set before.
  bool suspend_faults(bool on);
  // The number of modifying operations so far.
  [[nodiscard]] std::uint64_t operations();
  // The most bytes that were written to a file between two of its syncs.
  [[nodiscard]] std::uint64_t most_bytes_in_a_sync();
  // Sets the time for the stamps of files that change from now on. It does not advance by itself.
  void set_time(WallTime now);
  // Limits the total size of all files; nullopt for no limit.
  void set_capacity(std::optional<std::uint64_t> bytes);
  // The total size of all files, without their holes.
  [[nodiscard]] std::uint64_t used_bytes();

  Result<std::unique_ptr<File>> open(const std::string& path, Open how) override;
  Result<bool> exists(const std::string& path) override;
  Result<FileStamp> stamp(const std::string& path) override;
  Result<Kind> kind(const std::string& path) override;
  Result<std::vector<std::string>> list(const std::string& directory) override;
  Status make_directories(const std::string& path) override;
  Status rename(const std::string& from, const std::string& to) override;
  Status link(const std::string& from, const std::string& to) override;
  Status remove(const std::string& path) override;
  Status remove_all(const std::string& path) override;
  Status sync_directory(const std::string& path) override;
  Result<std::uint64_t> free_bytes(const std::string& path) override;

 private:
  friend class SimFile;

  struct Write {
    std::uint64_t offset;
    Bytes bytes;
    std::optional<std::uint64_t> truncate_to;  // instead of a write
  };
  struct Inode {
    Bytes now;
    Bytes durable;
    std::vector<Write> unsynced;
    std::set<std::uint64_t> holes;  // blocks that truncate() has added and no write has filled
    std::uint64_t number = 0;
    WallTime changed;
  };
  using Names = std::map<std::string, std::shared_ptr<Inode>>;
  struct NameChange {
    std::string path;
    std::shared_ptr<Inode> inode;  // null: removed
    std::string old_path;          // of a rename: removed atomically with it; otherwise empty
    void apply(Names& names) const;
  };

  // Counts a modifying operation. Returns an error if it must fail.
  Status step(const std::string& what, bool is_sync) REQUIRES(mutex_);
  // Takes the space for a write between two offsets.
  Status allocate(Inode& inode, std::uint64_t begin, std::uint64_t end, const std::string& what)
      REQUIRES(mutex_);
  std::uint64_t used() const REQUIRES(mutex_);
  // Whether the last operation came after the disk froze.
  bool was_frozen() const REQUIRES(mutex_);
  void change_name(NameChange change) REQUIRES(mutex_);
  Status rename_directory(const std::string& from, const std::string& to) REQUIRES(mutex_);
  static void put(Bytes& content, std::uint64_t offset, BytesView bytes);
  static void lose_power(Inode& inode, Random& random);

  Mutex mutex_;
  Names now_ GUARDED_BY(mutex_);
  Names durable_ GUARDED_BY(mutex_);
  std::vector<NameChange> unsynced_names_ GUARDED_BY(mutex_);
  std::uint64_t inodes_ GUARDED_BY(mutex_) = 0;  // created so far
  WallTime time_ GUARDED_BY(mutex_){std::chrono::hours(24 * 365 * 50)};
  std::set<std::string> directories_ GUARDED_BY(mutex_);
  std::optional<std::uint64_t> capacity_ GUARDED_BY(mutex_);
  std::uint64_t operations_ GUARDED_BY(mutex_) = 0;
  std::uint64_t most_bytes_in_a_sync_ GUARDED_BY(mutex_) = 0;
  std::optional<std::uint64_t> frozen_from_ GUARDED_BY(mutex_);
  std::optional<std::uint64_t> fail_at_ GUARDED_BY(mutex_);
  bool are_faults_suspended_ GUARDED_BY(mutex_) = false;
  int fail_with_ GUARDED_BY(mutex_) = 0;
  std::optional<std::uint64_t> syncs_to_failure_ GUARDED_BY(mutex_);
  std::optional<std::uint64_t> reads_to_failure_ GUARDED_BY(mutex_);
};

}  // namespace rqlite
