#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/file_system.h"
#include "common/base/result.h"
#include "common/base/status.h"
#include "services/backup/scratch_writer.h"
#include "services/backup/storage.h"
#include "services/backup/succession.h"

namespace rqlite::backup {

// A side backup has the data of a cluster that may not follow the last backup in the storage. Its
// name has that cluster's ID, so it replaces no backup of another cluster.
enum class Side : std::uint8_t {
  // "cluster-<ID>_db.gz": only the operator knows which cluster has the right data.
  kUndecided,
  // "superseded-<ID>_db.gz": a later cluster has taken this one's place, without its last writes.
  kSuperseded,
};

std::string side_name(std::string_view name, Side side, std::string_view cluster);
// Whether `found` is such a name for the backup `name`.
bool is_side_name(std::string_view found, std::string_view name, Side side);
bool is_side_name(std::string_view found, std::string_view name);

// For a restore of `name` from a storage that lists `found`. kInvalid: there is an undecided side
// backup, so the restore would have to guess.
Status check_side_backups(const std::vector<std::string>& found, const std::string& name);

// Stores and deletes the side backups of a node, and remembers how much of its cluster's data the
// regular backups have had. Calls block. Not thread-safe.
class SideBackups {
 public:
  // `storage` and the parts of `scratch` must outlive *this. `place` identifies the storage.
  // `record_path` keeps stored_index() over a restart.
  SideBackups(Storage& storage, std::string name, std::string place, const Scratch& scratch,
              std::string record_path);

  // Reports that the regular backups have had the data of `version`. With index 0, they have only
  // had the backup from which its cluster was restored.
  void note_stored(const Version& version);
  // The highest such index of `cluster`; nullopt if the regular backups were never that cluster's.
  [[nodiscard]] std::optional<std::uint64_t> stored_index(const std::string& cluster) const;

  // Copies `stored`, another cluster's regular backup, to a superseded side backup. `path` is for a
  // temporary file.
  Status copy_aside(const Stored& stored, const std::string& path);
  // Deletes the undecided side backup of `cluster`, if there is one. Logs a failure.
  void remove_undecided(const std::string& cluster);
  // Tells the operator of a side backup that would stop a restore, before one is needed.
  void warn_of_others();

 private:
  // What the record says in place of the cluster, because the operator may change the storage.
  [[nodiscard]] std::string key_of(const std::string& cluster) const {
    return cluster + " " + place_;
  }
  Status download(File& to, const std::string& folder);

  Storage& storage_;
  const std::string name_;
  const std::string place_;
  const Scratch scratch_;
  const std::string record_path_;
  // The content of that file: one version, or none.
  std::vector<Version> record_;
};

}  // namespace rqlite::backup
