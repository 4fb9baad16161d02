#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/base/mutex.h"
#include "common/base/pause.h"
#include "common/base/thread.h"
#include "services/archive/archiver.h"
#include "services/backup/archive.h"
#include "services/backup/config.h"
#include "services/backup/storage_pool.h"
#include "services/history/progress.h"
#include "services/history/replayer.h"

namespace rqlite::archive {

// Runs the archiver while this node leads, and reports on it.
//
// Threads: its own, "archive". The thread of the backups calls on_copy() and backup::Archive, the
// owner stop(), and any flush() and report().
class ArchiveService final : public backup::Archive {
 public:
  struct Dependencies {
    backup::Database& database;  // thread-safe; these two must outlive *this
    history::Source& history;
    std::function<Nanos()> apply_time;  // as in history::Recorder::Report
    history::Replayer::Options replay;  // for verifications
    backup::StoragePool::Dependencies storage;
  };
  // Precondition: `config` has the key "history".
  ArchiveService(backup::BackupConfig config, Dependencies dependencies);
  ~ArchiveService() override { stop(); }
  ArchiveService(const ArchiveService&) = delete;
  ArchiveService& operator=(const ArchiveService&) = delete;

  // Has all applied writes uploaded now, even if this node does not lead, and waits for that
  // attempt until `deadline`. Ok if a restore has them.
  Status flush(TimePoint deadline);
  // Interrupts all calls, except for waits of the database.
  void stop();

  struct Report {
    std::uint64_t objects = 0;  // these two since the start
    std::uint64_t bytes = 0;
    // The others only on the leader.
    std::uint64_t last_index = 0;  // a restore reaches this entry; 0: it would not reach the end
    Status failure;                // of the last attempt
    std::string backup_reason;
    // When a restore last had all writes, or else when this node began to lead.
    std::optional<TimePoint> complete_at;
  };
  [[nodiscard]] Report report() const EXCLUDES(mutex_);

  // The next backup has this state. `keys`: as in BaseContent.
  void on_copy(std::uint64_t index, const execution::SessionState& session, Bytes keys);

  // backup::Archive
  bool wants_backup() override;
  Status before_backup(const std::string& name, const std::string& sha256, bool is_extra,
                       const std::optional<backup::Version>& continued) override;
  Result<std::vector<std::string>> backups_of_branches(backup::Storage& storage) override;
  Result<bool> is_related(backup::Storage& storage, const std::string& other) override;
  Result<bool> may_fork(backup::Storage& storage, const std::string& origin,
                        const std::string& other) override;
  void after_backup() override;
  void prune(backup::Storage& storage, const std::string& name,
             const std::set<std::string>& alone) override;
  Status verify(backup::Storage& storage, const std::string& name, const std::string& path,
                const Restore& restore) override;
  Status compare_checksums(backup::Storage& storage, const std::string& name) override;

 private:
  void run();
  // Returns the time from its start to the next one.
  Nanos round() EXCLUDES(archiver_mutex_, mutex_);
  // The work of flush().
  Status last_round() EXCLUDES(archiver_mutex_, mutex_);
  void log_outcome(const Status& outcome);
  void publish() REQUIRES(archiver_mutex_) EXCLUDES(mutex_);
  // The base of the backup `name`, after the one before if this node can replay that.
  [[nodiscard]] std::vector<Object> bases_to_verify(const Bucket::Inventory& found,
                                                    const std::string& name) const;

  const backup::BackupConfig config_;
  const Dependencies deps_;
  const Clock& clock_;
  backup::StoragePool storage_;
  const Bucket bucket_;
  Pause pause_;
  history::Progress verification_;
  std::atomic<int> flushes_wanted_{0};

  // Written by run(), under the lock of `pause_`.
  int flushes_done_ = 0;
  Status flushed_;

  // Touched only by run().
  std::optional<TimePoint> warn_at_;  // nullopt: the last attempt succeeded
  bool has_warned_ = false;
  bool is_complete_ = false;  // a restore had all writes after the last successful round

  // Touched only by the thread of the backups.
  BackupState copy_;
  Nanos apply_time_at_copy_{0};
  std::optional<Object> base_of_copy_;

  // Held during I/O, so that a base is stored between two segments. Taken before `mutex_`.
  Mutex archiver_mutex_;
  Archiver archiver_ GUARDED_BY(archiver_mutex_);

  mutable Mutex mutex_;
  Report report_ GUARDED_BY(mutex_);

  Thread thread_;
};

}  // namespace rqlite::archive
