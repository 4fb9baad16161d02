#include "services/archive/plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>
#include <variant>

#include "common/base/date_time.h"
#include "services/archive/branches.h"
#include "services/archive/handover_folder.h"
#include "services/backup/object_names.h"
#include "services/backup/restore.h"

namespace rqlite::archive {
namespace {

using History = backup::RestoreConfig::History;

// The newest base of `cluster`, or of any if that is empty, from which the goal lies ahead.
const Object* newest_base(const Bucket::Inventory& found, const Goal& goal,
                          const std::string& cluster) {
  const Object* newest = nullptr;
  for (const Object& base : found.bases) {
    if ((cluster.empty() || base.cluster == cluster) && goal.can_begin_at(base)) newest = &base;
  }
  return newest;
}

Result<backup::Version> version_of(const Bucket& bucket, const std::string& name) {
  const Result<std::optional<backup::Stored>> stored = bucket.storage().find(name);
  if (!stored.ok()) return stored.error();
  return *stored ? (*stored)->version : backup::Version();
}

// An error if the goal has writes whose backup is missing, and that no replay from `base` meets.
Status check_orphans(const Bucket& bucket, const Bucket::Inventory& found, const Goal& goal,
                     const std::string& newest_backup, const Object* base) {
  for (const Object& orphan : found.orphans) {
    if (bucket.backup_of(orphan) < newest_backup || !goal.can_begin_at(orphan)) continue;
    if (base != nullptr && base->cluster == orphan.cluster) continue;
    const Result<std::vector<Object>> segments = bucket.segments(orphan.cluster, orphan.last + 1);
    if (!segments.ok()) return segments.error();
    if (segments->empty() && !newest_backup.empty()) continue;
    return invalid(fmt::format("{}, so the writes from {} on cannot be restored",
                               missing_backup(bucket, orphan).text(),
                               format_unix_milliseconds(orphan.unix_milliseconds)));
  }
  return {};
}

// Whether a gap among `segments` hides writes that the archive should have after `backup`. A gap
// also follows the backups of a period without an archive, but those have no pointer.
Result<bool> has_gap_after(const Bucket& bucket, const std::string& backup,
                           const std::vector<Object>& segments) {
  const auto gap = std::ranges::find(segments, Object::Kind::kGap, &Object::kind);
  if (gap == segments.end()) return false;
  const Result<std::vector<Bucket::Pointer>> pointers =
      bucket.pointers(backup::stamp_in(backup, bucket.name()).value_or(WallTime()));
  if (!pointers.ok()) return pointers.error();
  return std::ranges::any_of(*pointers, [&](const Bucket::Pointer& each) {
    return each.backup == backup && each.cluster == gap->cluster;
  });
}

// For a write, or within one cluster: only a backup with a base will do.
Result<Plan> plan_in_cluster(const Bucket& bucket, const Goal& goal, std::string cluster) {
  const Result<Bucket::Inventory> found = bucket.inventory(cluster);
  if (!found.ok()) return found.error();
  if (found->bases.empty()) {
    if (!found->orphans.empty()) return missing_backup(bucket, found->orphans.back());
    return invalid("no backup has archived writes" +
                   (cluster.empty() ? "" : " of the cluster " + cluster));
  }
  const Object& newest = found->bases.back();
  RETURN_IF_ERROR(check_orphans(bucket, *found, {}, bucket.backup_of(newest), &newest));
  cluster = newest.cluster;
  if (const Object* base = newest_base(*found, goal, cluster))
    return plan_from(bucket, *found, *base, goal);
  const Object& oldest = *std::ranges::find(found->bases, cluster, &Object::cluster);
  return invalid(fmt::format("the archive of the cluster {} begins later, at write {}, {}", cluster,
                             oldest.last, format_unix_milliseconds(oldest.unix_milliseconds)));
}

// `chosen` is the outcome of backup::choose_backup(), and `stamped` the newest backup with a time
// stamp up to the goal, or empty.
Result<Plan> plan_by_time(const Bucket& bucket, const Bucket::Inventory& found, const Goal& goal,
                          const Result<std::string>& chosen, const std::string& stamped) {
  // A time stamp is later than the backup's data, so that of the base may be beyond the goal.
  const Object* base = newest_base(found, goal, "");
  Status lacks_base;
  if (!stamped.empty() && (base == nullptr || bucket.backup_of(*base) < stamped)) {
    lacks_base = check_has_no_writes(bucket, found, stamped, goal);
    if (lacks_base.ok()) {
      base = nullptr;
    } else {
      if (base == nullptr || lacks_base.code() != Code::kInvalid) return lacks_base;
      const Result<backup::Version> version = version_of(bucket, stamped);
      if (!version.ok() || version->cluster != base->cluster) return lacks_base;
    }
  }
  RETURN_IF_ERROR(check_orphans(bucket, found, goal,
                                base == nullptr ? stamped : bucket.backup_of(*base), base));
  if (base == nullptr) return chosen.ok() ? Result<Plan>(Plan{*chosen}) : chosen.error();
  Result<Plan> plan = plan_from(bucket, found, *base, goal);
  if (plan.ok() && !lacks_base.ok()) plan->warnings.push_back(lacks_base.text());
  return plan;
}

// When a new cluster has first given up on each cluster that has not served since. A stalled start
// may add its note long after another cluster has taken over.
Result<std::map<std::string, std::int64_t>> missed_handovers(const Bucket& bucket) {
  const auto entries = HandoverFolder(bucket, system_clock()).list();
  if (!entries.ok()) return entries.error();
  std::map<std::string, std::int64_t> times;
  for (const HandoverFolder::Entry& each : *entries) {
    // The notes are sorted by time.
    if (each.kind == HandoverFolder::Kind::kMissed) times.try_emplace(each.cluster, each.missed_at);
  }
  return times;
}

// The newest backup need not be that of the branch with the newest change.
Status choose_branch(const Bucket& bucket, Plan& plan) {
  Result<std::vector<Branch>> branches = find_branches(bucket, kLinksChecked);
  if (!branches.ok()) return branches.error();
  if (branches->empty()) return {};
  Branch chosen{*plan.base, plan.base->unix_milliseconds};
  // The time of a backup is not that of its last change.
  if (const auto own = std::ranges::find(*branches, chosen.base, &Branch::base);
      own != branches->end()) {
    chosen = *own;
  } else {
    const Result<std::int64_t> changed_at = bucket.last_change_in(plan.segments, chosen.changed_at);
    if (!changed_at.ok()) return changed_at.error();
    chosen.changed_at = std::max(chosen.changed_at, *changed_at);
  }
  std::erase_if(*branches,
                [&](const Branch& each) { return each.base.cluster == chosen.base.cluster; });
  if (std::ranges::none_of(*branches, &Branch::is_open)) return {};
  const auto missed = missed_handovers(bucket);
  if (!missed.ok()) return missed.error();
  // What a cluster writes after it has missed a handover, such as the spool of a crashed node, must
  // not displace the writes of its successor.
  const auto rank = [&](const Branch& branch) {
    const auto found = missed->find(branch.base.cluster);
    return found == missed->end() ? branch.changed_at : std::min(branch.changed_at, found->second);
  };
  for (Branch& each : *branches) {
    if (rank(each) > rank(chosen)) std::swap(each, chosen);
  }
  if (chosen.base != plan.base) {
    Result<Plan> other = plan_in_cluster(bucket, {}, chosen.base.cluster);
    if (!other.ok()) return other.error();
    plan = std::move(*other);
  }
  for (const Branch& each : *branches) {
    if (!each.is_open()) continue;
    plan.warnings.push_back(fmt::format(
        "two clusters have written at the same time, so this restore lacks writes of the cluster "
        "{0}, up to {1}. Get them with rqlite-history restore -cluster {0}, then delete the backup "
        "{2}",
        each.base.cluster, format_unix_milliseconds(each.changed_at), bucket.backup_of(each.base)));
  }
  return {};
}

// A cluster may end while it takes the backup that a load or a gap needs. Nothing can restore its
// later writes, and a container without a disk must still start.
void end_before_gap(const Bucket& bucket, const Bucket::Inventory& found, Plan& plan) {
  const bool has_later_backup =
      plan.known_from != plan.backup && std::ranges::binary_search(found.backups, plan.known_from);
  const auto gap = std::ranges::find_if(plan.segments, [&](const Object& each) {
    return each.kind != Object::Kind::kWrites && each.last > plan.base->last;
  });
  if (has_later_backup || gap == plan.segments.end()) return;
  plan.goal.point = {std::max(gap->after, plan.base->last) + 1, 0};
  plan.warnings.push_back(impassable(bucket, *gap).text() +
                          ". No backup follows, so this restore ends before it");
}

// A restored cluster stores nothing until its first change. Until then, its predecessor's last
// state is its own.
Status allow_time_before_first_change(const Bucket& bucket, Plan& plan) {
  const Result<std::vector<Link>> links = read_links(bucket);
  if (!links.ok()) return links.error();
  const auto covers = [&](const Link& link) {
    return link.predecessor == plan.base->cluster && link.last == plan.end() &&
           link.unchanged_until >= plan.goal.unix_milliseconds;
  };
  if (std::ranges::any_of(*links, covers)) plan.succeeded_by.clear();
  return {};
}

}  // namespace

Goal Goal::of(const history::Target& target) {
  if (const auto* write = std::get_if<history::WriteId>(&target.when)) {
    return {.point = target.is_before ? write->before() : write->after()};
  }
  const std::int64_t time = unix_milliseconds_of(std::get<WallTime>(target.when));
  return {.unix_milliseconds = target.is_before ? time - 1 : time};
}

Goal Goal::of(const backup::RestoreConfig& config) {
  return config.time && *config.time != WallTime::max() ? of(history::Target{*config.time})
                                                        : Goal();
}

bool Goal::can_begin_at(const Object& base) const {
  return (!point || base.last < point->index) &&
         (!unix_milliseconds || base.unix_milliseconds <= *unix_milliseconds);
}

Result<Plan> plan_restore(const Bucket& bucket, const backup::RestoreConfig& config,
                          const Goal& goal, const std::string& cluster) {
  if (goal.point || !cluster.empty()) return plan_in_cluster(bucket, goal, cluster);
  backup::RestoreConfig timed = config;
  if (goal.unix_milliseconds)
    timed.time = WallTime(std::chrono::milliseconds(*goal.unix_milliseconds));
  const Result<std::string> chosen = backup::choose_backup(timed, bucket.storage());
  Result<Plan> alone = chosen.ok() ? Result<Plan>(Plan{*chosen}) : chosen.error();
  if (!chosen.ok() && chosen.error().code() != Code::kFailed) return alone;
  const bool has_stamps =
      timed.time || timed.timestamp || (chosen.ok() && *chosen != bucket.name());
  if (config.history == History::kOff || !has_stamps) return alone;

  const Result<Bucket::Inventory> found =
      bucket.inventory_from(timed.time.value_or(WallTime::max()));
  if (!found.ok()) {
    if (!alone.ok()) return alone;
    // A key for backups alone need not have this permission.
    if (config.history == History::kOn || !backup::is_listing_denied(found.error()))
      return found.error();
    alone->warnings.push_back("archived writes, if there are any, are not restored: " +
                              found.error().text());
    return alone;
  }
  const std::optional<std::string> stamped =
      backup::newest_until(found->backups, bucket.name(), timed.time.value_or(WallTime::max()));
  if (stamped && chosen.ok() && *chosen == bucket.name()) return alone;  // it is the newer one
  Result<Plan> plan = plan_by_time(bucket, *found, goal, chosen, stamped.value_or(""));
  if (!plan.ok()) return plan;
  if (!plan->base) {
    if (config.history == History::kOn)
      plan->warnings.push_back("no writes are archived after " + plan->backup);
  } else if (!goal.unix_milliseconds) {
    RETURN_IF_ERROR(choose_branch(bucket, *plan));
    end_before_gap(bucket, *found, *plan);
  } else if (!plan->succeeded_by.empty()) {
    RETURN_IF_ERROR(allow_time_before_first_change(bucket, *plan));
  }
  return plan;
}

Result<Plan> plan_from(const Bucket& bucket, const Bucket::Inventory& found, const Object& base,
                       const Goal& goal) {
  Plan plan{.backup = bucket.backup_of(base), .base = base, .goal = goal};
  const auto note = [&](const std::string& cluster, std::uint64_t index, const std::string& name) {
    if (cluster != base.cluster || index <= plan.known_until) return;
    plan.known_until = index;
    plan.known_from = name;
  };
  for (const Object& each : found.bases) {
    note(each.cluster, each.last, bucket.backup_of(each));
    if (each.cluster != base.cluster && each.stamp > base.stamp)
      plan.succeeded_by = bucket.backup_of(each);
  }
  for (const Object& each : found.orphans) {
    note(each.cluster, each.last, bucket.backup_of(each));
    if (each.cluster == base.cluster && each.stamp > base.stamp && goal.can_begin_at(each)) {
      plan.warnings.push_back(missing_backup(bucket, each).text());
    }
  }
  // The next backup has no base if archiving had stopped by then.
  if (const auto next = std::ranges::upper_bound(found.backups, plan.backup);
      next != found.backups.end()) {
    const Result<backup::Version> version = version_of(bucket, *next);
    if (!version.ok()) return version.error();
    note(version->cluster, version->index, *next);
    // A copy of a bucket may have lost the backups' metadata. Then only a base tells that this
    // cluster went on.
    const auto goes_on = [&](const Object& each) {
      return each.cluster == base.cluster && bucket.backup_of(each) >= *next;
    };
    const bool is_own = version->cluster.empty() ? std::ranges::any_of(found.bases, goes_on)
                                                 : version->cluster == base.cluster;
    if (!is_own) plan.succeeded_by = *next;
  }
  Result<std::vector<Object>> segments = bucket.segments(base.cluster, base.last);
  if (!segments.ok()) return segments.error();
  plan.segments = std::move(*segments);
  return plan;
}

Status check_has_no_writes(const Bucket& bucket, const Bucket::Inventory& found,
                           const std::string& backup, const Goal& goal) {
  const Result<backup::Version> version = version_of(bucket, backup);
  if (!version.ok()) return version.error();
  // A copy of a bucket may have lost the backups' metadata. Then only times tell.
  const bool is_known = !version->cluster.empty();
  const std::int64_t time =
      unix_milliseconds_of(backup::stamp_in(backup, bucket.name()).value_or(WallTime()));
  for (const std::string& cluster : found.clusters) {
    if (is_known && cluster != version->cluster) continue;
    std::uint64_t next_base = UINT64_MAX;
    for (const auto* bases : {&found.bases, &found.orphans}) {
      for (const Object& base : *bases) {
        if (base.cluster == cluster && bucket.backup_of(base) > backup)
          next_base = std::min(next_base, base.last);
      }
    }
    const Result<std::vector<Object>> segments =
        bucket.segments(cluster, is_known ? version->index + 1 : 0, next_base);
    if (!segments.ok()) return segments.error();
    const Result<std::int64_t> changed_at = bucket.last_change_in(*segments, INT64_MAX);
    if (!changed_at.ok()) return changed_at.error();
    // A restore without a time ends before a gap anyway.
    const Result<bool> has_gap =
        goal.unix_milliseconds ? has_gap_after(bucket, backup, *segments) : false;
    if (!has_gap.ok()) return has_gap.error();
    if (*has_gap || *changed_at > (is_known ? 0 : time)) {
      return invalid(fmt::format("the object {}{}*.json that describes the backup {} is missing",
                                 bucket.folder_of(cluster), Object::kBasePrefix, backup));
    }
  }
  return {};
}

Status missing_backup(const Bucket& bucket, const Object& orphan) {
  return invalid("the backup " + bucket.backup_of(orphan) +
                 " is missing, or its upload has not ended");
}

Status impassable(const Bucket& bucket, const Object& gap) {
  const std::string why =
      gap.kind == Object::Kind::kLoad
          ? "a load replaced the database at " + format_unix_milliseconds(gap.unix_milliseconds)
          : "the leader's history did not have these entries";
  return invalid(fmt::format("the archive has a gap from entry {} to {}: {} ({})", gap.after + 1,
                             gap.last, why, bucket.path_of(gap)));
}

}  // namespace rqlite::archive
