#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/base/file_system.h"
#include "common/base/result.h"
#include "common/json/config.h"
#include "services/backup/encryption.h"
#include "services/backup/keep.h"

namespace rqlite::backup {

// The settings of each kind of storage. docs/operations/backups.md describes them.
struct S3Config {
  std::string region = {};  // empty: as the environment or the shared files say
  std::string bucket = {};
  std::string path = {};
  std::string access_key_id = {};  // and secret_access_key: used if both are set
  std::string secret_access_key = {};
  std::string endpoint = {};  // with its scheme; empty: that of AWS
  bool force_path_style = false;
  std::string encryption = {};  // on the server; empty: the bucket's default
  std::string kms_key_id = {};
  std::string ca_file = {};  // from the settings of the AWS tools; empty: the system's CAs

  [[nodiscard]] bool is_aws() const {
    return endpoint.empty() || endpoint.ends_with("amazonaws.com");
  }
};
struct GcsConfig {
  std::string bucket = {};
  std::string name = {};
  std::string credentials_path = {};
  std::string endpoint = "https://storage.googleapis.com";
  std::string kms_key_name = {};  // empty: the bucket's default
};
struct DirectoryConfig {
  std::string dir = {};  // absolute
  std::string name = {};
};
using Place = std::variant<S3Config, GcsConfig, DirectoryConfig>;

// As operators see it in the log and in the status: "s3://bucket/path".
std::string text_of(const Place& place);
// The file with the CAs of the storage's certificate; empty: those of the system.
std::string ca_file_of(const Place& place);
// The name of the backup there, without a time stamp.
const std::string& name_of(const Place& place);

// Returns `text` with its environment variables expanded, as expand_environment() does it. An error
// names a variable that is not set: other credentials than the intended ones might be found. An
// empty one gets a warning in the log.
Result<Bytes> with_variables(BytesView text, const Environment& environment);

// The file of -auto-backup.
struct BackupConfig {
  Place place;
  std::chrono::nanoseconds interval{0};
  bool timestamp = false;  // each backup has a name of its own
  bool compress = true;
  bool vacuum = false;
  Keep keep = {};
  bool prune_predecessors = false;  // `keep` also counts and deletes those of earlier clusters
  std::string replaces = {};        // as in Claim
  bool verify = false;              // regularly restore the last backup, to see whether that works
  std::chrono::nanoseconds history{0};  // between two uploads of new writes; 0: there are none
  // Whether a cluster that stops stores its last writes.
  bool backup_at_stop = true;
  // For storing them. Kubernetes kills a process after 30 s by default.
  std::chrono::nanoseconds stop_timeout = std::chrono::seconds(20);
  // See archive::Handover. Nullopt: the file of -auto-restore decides.
  std::optional<bool> handover = std::nullopt;
  bool has_daily_copies = false;  // see DailyCopies

  // From flags, because an earlier release would ignore such keys and store plain text.
  Encryption encryption = {};
  std::vector<age::Identity> identities = {};  // for `verify`

  // `json` has its environment variables expanded. kInvalid: one line for each mistake.
  static Result<BackupConfig> parse(BytesView json);
};

// The file of -auto-restore.
struct RestoreConfig {
  Place place;
  std::chrono::nanoseconds timeout = std::chrono::seconds(30);
  bool continue_on_failure = false;
  bool continue_if_missing = false;  // only if the storage lists neither a backup nor an archive
  // Restore the newest backup up to this time. Nullopt: the newest of all.
  std::optional<WallTime> time;
  // The backups are known to have time stamps, as a file of -auto-backup can say. Without this and
  // `time`, a storage that cannot be listed is taken to have only the configured name.
  bool timestamp = false;
  // Whether the writes that are archived after the backup are replayed.
  enum class History { kIfListed, kOn, kOff };
  History history = History::kIfListed;
  bool inexact = false;  // see history::Replayer

  // Whether it asks for the newest backup, and all writes after that.
  [[nodiscard]] bool takes_all() const {
    const bool lists_storage = timestamp || continue_if_missing;
    return (time ? *time == WallTime::max() : lists_storage) && history != History::kOff;
  }

  static Result<RestoreConfig> parse(BytesView json);
};

// Read the file `path` of -auto-backup or -auto-restore, with its environment variables. For S3,
// the settings of the AWS tools supply the CAs, and the endpoint if the file names none.
Result<BackupConfig> read_backup_config(const std::string& path, FileSystem& files,
                                        const Environment& environment);
Result<RestoreConfig> read_restore_config(const std::string& path, FileSystem& files,
                                          const Environment& environment);
// Reads either file for a restore outside a node.
Result<RestoreConfig> read_offline_config(const std::string& path, FileSystem& files,
                                          const Environment& environment);

}  // namespace rqlite::backup
