#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/base/clock.h"
#include "common/base/file_system.h"
#include "common/base/mutex.h"
#include "common/base/pause.h"
#include "services/backup/archive.h"
#include "services/backup/config.h"
#include "services/backup/daily_copies.h"
#include "services/backup/retention.h"
#include "services/backup/side_backups.h"
#include "services/backup/storage.h"
#include "services/backup/succession.h"

namespace rqlite::backup {

// The cluster that owns the storage. Only a handover makes one known.
enum class Owner : std::uint8_t { kUnknown, kThis, kAnother };

// The database that is backed up.
class Database {
 public:
  virtual ~Database() = default;

  // Whether this node leads its cluster: only the leader makes backups.
  virtual bool leads() = 0;
  // Whether it leads, or has known no other leader since it led.
  virtual bool led_last() { return leads(); }
  // As of the last entry that may have changed the data; index 0 if there has been none.
  virtual Version version() = 0;
  // Nullopt: the cluster was not restored, or does not know from where.
  virtual std::optional<Origin> origin() = 0;
  // The last entry that the database has seen, whether or not it changed the data.
  virtual std::uint64_t seen() = 0;
  // On a leader: an entry at the start of its term. Earlier leaders have seen no later one.
  virtual std::uint64_t term_start() = 0;
  // Blocks until a majority has confirmed that this node still leads.
  virtual Status confirm_leadership() = 0;
  struct CopyOptions {
    bool vacuum = false;  // the copy has no free pages
    bool checks = false;  // look for damage in the copy
  };
  struct Copied {
    // When the database had the state of the copy.
    WallTime at;
    // Ok if the check has found no damage, or was not asked for. kInvalid: the copy is damaged. Any
    // other error: the check has not ended.
    Status check;
  };
  // Passes a copy of the database to `take`, with everything up to the last version() and perhaps
  // more. Blocks.
  virtual Result<Copied> copy(const CopyOptions& options, const OnPiece& take) = 0;
  // Whether a database could begin with the file at `path`. Blocks. kInvalid: it could not.
  virtual Status check_copy(const std::string& path) = 0;

  // Whether it is empty, or still the state that it was restored to.
  [[nodiscard]] bool has_nothing_new();
};

// Counts since the start of the node, and the last upload.
struct UploadReport {
  std::uint64_t checks = 0;  // whether there is anything new
  std::uint64_t copies = 0;  // of the database
  std::uint64_t failed_copies = 0;
  std::uint64_t uploads = 0;
  std::uint64_t failed_uploads = 0;
  std::uint64_t skipped = 0;        // nothing had changed
  std::uint64_t skipped_there = 0;  // the storage had this version from an earlier run
  std::uint64_t unknown_there = 0;  // the storage did not say which version it has
  std::uint64_t bytes = 0;
  std::uint64_t last_bytes = 0;
  std::uint64_t last_index = 0;  // 0: none since the start
  // The storage is known to have had all changes up to this entry, from any node.
  std::uint64_t stored_index = 0;
  WallTime last_at;
  std::chrono::nanoseconds last_took{0};
  bool is_failing = false;  // the last attempt failed
  // What the check has found in this leader's last backup; ok if nothing.
  Status damage;

  // The newest backup of this cluster in the storage, whichever node has made it.
  bool has_looked = false;  // the storage has said whether there is one
  std::optional<WallTime> newest_at;
  // When the storage last had all data, as far as this leader knows, or else when it began to look;
  // nullopt if this node does not lead.
  std::optional<WallTime> complete_at;
};

// Decides whether a backup is due, and makes it. The copy goes to a temporary file first, so that a
// slow network holds up neither the database nor another try. Only a backup that was checked and
// found sound takes the place of older ones, so no leader needs to know what an earlier one found.
//
// Has no thread: the caller calls check() at each interval, and watch() and serve_archive() often.
// report() is thread-safe.
class Uploader {
 public:
  struct Dependencies {
    Database& database;  // these must outlive *this
    Storage& storage;
    FileSystem& files;
    const Clock& clock;
    Sleeper& sleeper;
    std::vector<Version> origins;               // as in Claim
    std::function<std::string()> scratch_path;  // a new one each time
    std::string forks_path = {};                // keeps Claim::forks over a restart
    Archive* archive = nullptr;                 // null: the key "history" is not set
    std::function<Owner()> owner = [] { return Owner::kUnknown; };
    std::vector<Version> recovered_from = {};  // as in Claim
    std::string name = {};                     // of the database
    // Whether the last verification has found that a backup cannot be restored.
    std::function<bool()> has_failed_verification = [] { return false; };
    // The file of SideBackups.
    std::string record_path = {};
  };
  Uploader(BackupConfig config, Dependencies dependencies);

  // The least time between two requests of watch() to the storage.
  static constexpr std::chrono::nanoseconds kLookAgainAfter = std::chrono::minutes(1);

  void check() EXCLUDES(mutex_);
  // Keeps the report's newest backup up to date, also on nodes that do not lead. After this node
  // has begun to lead, returns once in how much time the next backup is due: the interval counts
  // from the last backup, so that neither restarts nor elections postpone the next one.
  std::optional<std::chrono::nanoseconds> watch() EXCLUDES(mutex_);
  // Makes a backup if the archive wants one. Pauses longer each time that this does not satisfy it,
  // unless `is_urgent`.
  void serve_archive(bool is_urgent = false) EXCLUDES(mutex_);
  // For a node that stops or hands over, and has no archive: makes a backup unless the storage has
  // all changes. kNoLeader: only another node may make it. A temporary error: try again.
  Status back_up_last() EXCLUDES(mutex_);
  [[nodiscard]] UploadReport report() const EXCLUDES(mutex_);

 private:
  // Why a backup is made.
  enum class Occasion : std::uint8_t {
    kDue,            // an interval has passed, or the node stops
    kArchive,        // the archive needs a new base
    kUrgentArchive,  // likewise, and a stop, a handover or a load waits for it
  };

  void count(const std::function<void(UploadReport&)>& change) EXCLUDES(mutex_);
  void report_attempt(const Status& status) EXCLUDES(mutex_);
  // Counts a check that has found nothing to do.
  void skip(std::uint64_t UploadReport::* why) EXCLUDES(mutex_);
  // Whether this node leads. Forgets what it knew as the leader if it does not.
  bool leads() EXCLUDES(mutex_);
  Claim claim_of(const Version& version);
  Status store_last(const Version& version) EXCLUDES(mutex_);
  Result<std::optional<Stored>> last_backup();
  // Returns last_backup(), and notes it for the report, and in `claim` if it is a fork.
  Result<std::optional<Stored>> look(Claim& claim) EXCLUDES(mutex_);
  // Only this leader can have made a backup with entries of its term. A later one than its own is
  // from a copy of the cluster, even once this node has reached its index.
  bool is_of_copy(const Version& stored, const Claim& claim);
  // Whether another node should have stored a newer backup than the known one by now.
  [[nodiscard]] bool expects_newer(const Version& version) const;
  // Ok if a backup with this claim may come after `last`, the outcome of last_backup().
  Status may_store(const Result<std::optional<Stored>>& last, const Claim& claim);
  // Whether the operator has changed the recipients since `stored`, or turned encryption on or off.
  [[nodiscard]] bool has_other_recipients(const Stored& stored) const;

  // A backup in a temporary file.
  struct Copy {
    std::unique_ptr<File> content;
    Seal seal;
    std::string plain_sha256;  // these two only for Archive::before_backup()
    bool is_extra = false;
    Database::Copied copied = {};
    // Whether older backups may be deleted or replaced for this one, which was checked for that.
    bool displaces = false;
  };
  // Tries several times: readers may block a snapshot for a while.
  Result<Copy> copy(bool checks) EXCLUDES(mutex_);
  Result<Copy> copy_once(bool checks);
  // Writes the database, compressed and encrypted if configured, to the empty file `to` in
  // `folder`.
  // Returns a Copy without `content`.
  Result<Copy> write_copy(File& to, const std::string& folder, bool checks);
  // `claim` is from before the copy: what the database sees later is not in the backup.
  Status make_backup(Claim claim, const Result<std::optional<Stored>>& last, Occasion occasion)
      EXCLUDES(mutex_);
  // Makes sure that `late`, for which is_late() holds, outlasts the next backup.
  Status spare(const Stored& late);
  // The kind of side backup for data that may not follow `last`; nullopt: it gets none.
  std::optional<Side> side_for(const Version& last, const Claim& claim);
  // Stores that side backup, unless the storage has it. Returns `refusal` with the outcome.
  Status store_beside(const Status& refusal, const Version& last, const Claim& claim)
      EXCLUDES(mutex_);
  Status store_side_backup(const std::string& name, const Claim& claim) EXCLUDES(mutex_);
  Status upload(const Copy& made, const Claim& claim, const std::optional<Stored>& last)
      EXCLUDES(mutex_);
  // Whether the backup `name`, with this outcome of its check, may take the place of older ones.
  // Logs why not.
  bool is_sound(const std::string& name, const Status& check) EXCLUDES(mutex_);
  // Deletes the backups and the archived writes that `keep` does not want.
  void prune(const std::string& newest, const Claim& claim);
  Result<std::set<std::string>> delete_outdated(const std::string& newest, const Claim& claim);
  // Stores `made` under `name` if nothing forbids it now. `last` was there before the copy.
  Status store(const std::string& name, const Copy& made, const Claim& claim,
               const std::optional<Stored>& last);

  const BackupConfig config_;
  const std::string place_;  // for the log
  const std::string recipients_id_;
  const Dependencies deps_;
  std::optional<Retention> retention_;  // nullopt: all backups stay
  std::optional<DailyCopies> daily_copies_;
  SideBackups sides_;

  bool leads_ = false;
  bool is_scheduled_ = false;     // this leader has learnt when its first backup is due
  std::optional<Stored> newest_;  // of this cluster, or of its origin
  TimePoint next_look_{};
  TimePoint next_extra_{};  // backup for the archive
  Nanos extra_pause_{0};
  // The text of the outcome of the last store_last() that has tried to make a backup.
  std::string last_backup_failure_;
  std::vector<Version> forks_;
  std::uint64_t sent_ = 0;  // the highest index that this node has tried to store

  mutable Mutex mutex_;
  UploadReport report_ GUARDED_BY(mutex_);
};

// The first of the times `start` + n * `interval` that is later than `now`: what was due during a
// long upload is left out.
TimePoint next_check(TimePoint start, std::chrono::nanoseconds interval, TimePoint now);

}  // namespace rqlite::backup
