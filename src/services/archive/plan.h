#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "services/archive/bucket.h"
#include "services/archive/object.h"
#include "services/backup/config.h"
#include "services/history/point.h"

namespace rqlite::archive {

// Where a replay ends. Without either limit: at the end of the archive.
struct Goal {
  std::optional<history::Point> point = std::nullopt;
  std::optional<std::int64_t> unix_milliseconds = std::nullopt;  // before the first later write

  static Goal of(const history::Target& target);
  // That of the key "time".
  static Goal of(const backup::RestoreConfig& config);
  // Whether the backup has no write beyond the goal.
  [[nodiscard]] bool can_begin_at(const Object& base) const;
};

// How a goal is restored, as far as names tell.
struct Plan {
  std::string backup;
  std::optional<Object> base = std::nullopt;  // nullopt: the backup is all there is
  std::vector<Object> segments = {};          // that end at the base or later
  Goal goal = {};
  // A later backup proves that the cluster's log went on up to this entry.
  std::uint64_t known_until = 0;
  std::string known_from = {};
  // A later backup that is not known to be of this cluster, whose last writes may then be missing.
  std::string succeeded_by = {};
  // Missing objects that this restore can do without, and writes that it lacks.
  std::vector<std::string> warnings = {};

  // The last archived entry of the base's cluster. Precondition: there is a base.
  [[nodiscard]] std::uint64_t end() const {
    return segments.empty() ? base->last : segments.back().last;
  }
};

// Chooses the backup. A storage without an archive gives that of backup::choose_backup(). `cluster`
// may be empty: a time then selects the cluster that made the backups at that time, and a write
// that of the newest base. Without a goal, it takes the branch with the newest change. Blocks.
// kInvalid: the archive cannot reach the goal.
Result<Plan> plan_restore(const Bucket& bucket, const backup::RestoreConfig& config,
                          const Goal& goal, const std::string& cluster);

// The plan that begins at `base`, which is one of `found`.
Result<Plan> plan_from(const Bucket& bucket, const Bucket::Inventory& found, const Object& base,
                       const Goal& goal);

// The error of a backup that lacks its base although the archive has writes after it, or a gap in
// which the time of `goal` may lie; else ok.
Status check_has_no_writes(const Bucket& bucket, const Bucket::Inventory& found,
                           const std::string& backup, const Goal& goal = {});
// The error for a base without its backup.
Status missing_backup(const Bucket& bucket, const Object& orphan);
// The error for a load or a gap.
Status impassable(const Bucket& bucket, const Object& gap);

}  // namespace rqlite::archive
