#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "common/base/status.h"
#include "services/backup/archive.h"
#include "services/backup/config.h"
#include "services/backup/scratch_writer.h"
#include "services/backup/storage.h"
#include "services/backup/uploader.h"

namespace rqlite::backup {

// What the last verification has shown.
struct Verification {
  WallTime at;
  Status outcome;
  // The backup is encrypted, and this node has no private key. Otherwise ok means that a restore
  // would work.
  bool is_checksum_only = false;

  // For the operator.
  [[nodiscard]] std::string text() const;
};

// Restores the last backup to a temporary file once a day, to know whether that works. Without a
// private key, it compares an encrypted backup with the checksum that was stored beside it.
//
// Has no thread: the caller calls check() at each interval and watch() often, and only the leader
// verifies. last() is thread-safe. What says nothing about the backup, such as a broken connection
// or a full disk, is logged, and tried again after an hour. After an unusable backup, the next one
// is verified at once.
class Verifier {
 public:
  static constexpr std::chrono::nanoseconds kInterval = std::chrono::hours(24);
  static constexpr std::chrono::nanoseconds kTryAgainAfter = std::chrono::hours(1);

  struct Dependencies {
    Database& database;  // these must outlive *this
    Storage& storage;
    Scratch scratch;
    std::function<std::string()> scratch_path;  // a new one each time
    Archive* archive = nullptr;                 // its writes are verified, too
  };
  Verifier(const BackupConfig& config, Dependencies dependencies);

  void check() EXCLUDES(mutex_);
  // Forgets an unusable backup if this node no longer leads: it would not learn of a better one.
  void watch() EXCLUDES(mutex_);
  // Whether the last verification has found a backup that cannot be restored.
  [[nodiscard]] bool has_failed() const EXCLUDES(mutex_);
  // Nullopt: there was none since the start.
  [[nodiscard]] std::optional<Verification> last() const EXCLUDES(mutex_);

 private:
  // Restores the backup `name` to a file, and checks that.
  Status verify(const std::string& name);
  Status restore(const std::string& name, File& to, const std::string& folder);
  Status compare_checksum(const std::string& name, const Stored& stored);

  const std::string place_;  // for the log
  const std::string plain_name_;
  const bool timestamp_;
  const std::vector<age::Identity> identities_;
  const Dependencies deps_;
  TimePoint next_;
  std::optional<Stored> unusable_;  // the backup of the last attempt, if it failed

  mutable Mutex mutex_;
  std::optional<Verification> last_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::backup
