#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/base/file_system.h"
#include "common/base/result.h"
#include "common/base/status.h"
#include "services/backup/storage.h"

namespace rqlite::backup {

// Decides whether a backup may take the place of the last one in the storage. A node with a wrong,
// an old or an empty data directory also leads its cluster, and must not replace a good backup.

// What the storage had when a cluster was restored from it.
struct Origin {
  Version last_backup;
  // The end of its backups and archived writes; nullopt: the operator may have wanted less.
  std::optional<Version> end = std::nullopt;
  bool is_unchanged = false;  // the database still is that end

  // For write_versions().
  [[nodiscard]] std::vector<Version> versions() const;
  // Reads the text of such a file; nullopt if it is empty.
  static std::optional<Origin> parse(BytesView text);
};

// What a database contains, and whose backups it may continue.
struct Claim {
  std::string cluster;
  // The last entry of the log that changed the data, and the last one that the database has seen.
  std::uint64_t changed = 0;
  std::uint64_t seen = 0;
  // Backups that the cluster continues: the last one of the place from which it was restored; with
  // index 0, all of a cluster whose members have founded this one.
  std::vector<Version> origins;
  // The cluster, or the index, of a backup that the operator gives up; empty: none.
  std::string replaces;
  // Backups with this cluster's id that a copy of it has made, whatever their index says.
  std::vector<Version> forks = {};
  std::optional<Origin> origin = std::nullopt;
  std::vector<Version> recovered_from = {};  // how much it has of the clusters with index 0
  std::string database = {};
};

// Whether `last` is one of the claim's origins.
bool is_origin(const Version& last, const Claim& claim);
// Whether the cluster from which this one was restored has stored `last` after that restore, as a
// container does that stops once its successor is ready, and this cluster has a state of its own.
bool is_late(const Version& last, const Claim& claim);

// Whether `last` has all that the database has.
bool has_all(const Version& last, const Claim& claim);

// Whether `stored` is proven to be a backup of this cluster, with nothing that the database lacks.
bool is_own(const Version& stored, const Claim& claim);

// Ok unless `last` is of a database with another name. A restore does not change that: staging
// begins with the backups of production.
Status check_name(const Version& last, const Claim& claim);
// Ok if a backup under a new name may become the newest one after `last`; otherwise a text for the
// operator. Nothing is lost by that, so a backup that names no cluster need only be older.
Status may_follow(const Version& last, const Claim& claim);
// Likewise, for a backup that overwrites `last`.
Status may_replace(const Stored& last, const Claim& claim);

// If `last` is another cluster's: the state that a backup after it continues, or gives up by the
// operator's will. Later writes of that state's cluster are a fork.
std::optional<Version> continued_state(const Version& last, const Claim& claim);
// The same for a backup into an empty storage: it names no real cluster. Two clusters may both find
// the storage empty, and a restore must then learn of both.
Version empty_state();

// What a cluster that is restored from `stored` continues. An object that names neither a cluster
// nor an index is known by its mark.
Version origin_of(const Stored& stored);

// The name of the last backup: `name`, or the newest one of that with a time stamp; nullopt if
// there is none with a stamp.
Result<std::optional<std::string>> last_name(Storage& storage, const std::string& name,
                                             bool timestamp);
// That backup; nullopt if there is none.
Result<std::optional<Stored>> last_backup(Storage& storage, const std::string& name,
                                          bool timestamp);

// Origins and forks are each in a small file. One that cannot be read has none. Writes are durable.
std::vector<Version> read_versions(FileSystem& files, const std::string& path);
Status write_versions(FileSystem& files, const std::string& path,
                      const std::vector<Version>& versions);
// Durable. Ok if it is known already.
Status add_origin(FileSystem& files, const std::string& path, const Version& origin);

}  // namespace rqlite::backup
