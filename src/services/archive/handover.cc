#include "services/archive/handover.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/base/duration.h"
#include "common/base/log.h"
#include "common/base/text.h"
#include "services/archive/branches.h"

namespace rqlite::archive {
namespace {

constexpr const char* kOwnerName = "owner";
// A slow response must not hide a handover. After a slower one, the next read gets twice its time.
constexpr Nanos kReadTimeout = std::chrono::seconds(2);
constexpr Nanos kListMarkersEvery = std::chrono::milliseconds(200);
// Two new clusters may write the owner at once, and a service may then refuse one of them.
constexpr int kRefusalsMax = 3;

// Both names lack the folder.
std::string heartbeat_of(const std::string& marker) {
  return "." + marker.substr(0, marker.rfind('_'));
}

}  // namespace

Handover::Handover(const Bucket& bucket, Names names, const Clock& clock)
    : bucket_(bucket),
      storage_(bucket.storage()),
      folder_(bucket.root() + bucket.prefix_of("handover") + "nodes/"),
      names_(std::move(names)),
      clock_(clock),
      read_timeout_(kReadTimeout) {}

std::string Handover::marker(std::uint64_t beat) const {
  return fmt::format("{}_{}_{}", names_.cluster, names_.member, beat);
}

Status Handover::put_marker() {
  Status status = keep_heartbeat(true);
  if (status.ok())
    status = storage_.put_object(folder_ + marker(beat_), "This node may have new writes.\n");
  has_marker_ = status.ok();
  is_exposed_ |= !has_marker_;
  return status;
}

Result<std::optional<std::string>> Handover::read(const std::string& name) {
  std::string text;
  const auto take = [&](BytesView piece) {
    text += piece;
    return Status();
  };
  const TimePoint began = clock_.now();
  const Status got = storage_.get(folder_ + name, take, read_timeout_);
  const Nanos took = clock_.now() - began;
  read_timeout_ = std::clamp<Nanos>(2 * took, kReadTimeout, std::chrono::minutes(1));
  if (got.ok()) return std::optional(text);
  if (backup::is_temporary(got)) return got;
  // Only a listing proves that it is missing.
  const Result<std::vector<std::string>> names = storage_.list_in(folder_, {name});
  if (!names.ok() || !names->empty()) return names.ok() ? got : names.error();
  return std::optional<std::string>();
}

Result<std::optional<Handover::OwnerObject>> Handover::read_owner() {
  const Result<std::optional<std::string>> object = read(kOwnerName);
  if (!object.ok()) return object.error();
  if (!*object) return std::optional<OwnerObject>();
  const std::string& text = **object;
  const std::size_t space = std::min(text.find(' '), text.size());
  return std::optional(
      OwnerObject{text.substr(0, space), std::string(trimmed(text.substr(space)))});
}

Status Handover::write_owner() {
  return storage_.replace_object(folder_ + kOwnerName,
                                 fmt::format("{} {}\n", names_.cluster, names_.database));
}

Status Handover::claim() {
  const Result<std::optional<OwnerObject>> owner = read_owner();
  if (!owner.ok()) return owner.error();
  std::string database = *owner ? (*owner)->database : "";
  if (!*owner) {
    const auto last = backup::last_backup(storage_, bucket_.name(), true);
    if (!last.ok()) return last.error();
    if (*last) database = (*last)->version.database;
  }
  // A node that resumes has checked whose writes the storage has.
  if (!has_handed_over_ && !database.empty() && database != names_.database &&
      std::ranges::count(names_.replaced, database) == 0) {
    return invalid(fmt::format(
        R"(this node is for database "{0}", but the storage is that of "{1}". To rename a database, )"
        R"(set "replaces": "{1}" in the file of -auto-backup)",
        names_.database, database));
  }
  RETURN_IF_ERROR(put_marker());
  return write_owner();
}

Status Handover::keep_heartbeat(bool is_new) {
  if (clock_.now() < next_heartbeat_) return {};
  const std::string name = folder_ + heartbeat_of(marker(0));
  const Status status =
      is_new ? storage_.replace_object(
                   name, fmt::format("{}\n", clock_.wall_now().time_since_epoch().count()))
             : storage_.remove(name);
  if (status.ok() || (!is_new && !backup::is_temporary(status)))
    next_heartbeat_ = is_new ? later(clock_.now(), kBeatEvery) : TimePoint::max();
  return status;
}

Status Handover::claim_if_backups_are_own() {
  const Result<std::optional<backup::Stored>> last =
      backup::last_backup(storage_, bucket_.name(), true);
  if (!last.ok()) return last.error();
  return !*last || (*last)->version.cluster == names_.cluster ? write_owner() : Status();
}

Result<std::vector<std::string>> Handover::awaited_markers() {
  Result<std::vector<std::string>> names = storage_.list_in(folder_, {});
  if (!names.ok()) return names;
  const Result<std::optional<OwnerObject>> owner = read_owner();
  if (!owner.ok()) return owner.error();
  const bool is_owner = *owner && (*owner)->cluster == names_.cluster;
  std::erase_if(*names, [&](const std::string& name) {
    return !is_owner || name == kOwnerName || name.starts_with('.') ||
           name.starts_with(names_.cluster + "_");
  });
  return names;
}

Status Handover::take(Sleeper& sleeper, Nanos timeout) {
  const TimePoint retries_end = later(clock_.now(), timeout);
  int refusals = 0;
  const auto retries = [&](const Status& error) {
    if (error.code() == Code::kInvalid || clock_.now() >= retries_end) return false;
    return (backup::is_temporary(error) || ++refusals <= kRefusalsMax) &&
           sleeper.sleep(kListMarkersEvery);
  };
  for (Status claimed = claim(); !claimed.ok(); claimed = claim()) {
    if (!retries(claimed)) return claimed;
  }
  const TimePoint deadline = std::max(retries_end, later(clock_.now(), 2 * kDeadAfter));
  std::vector<std::string> seen;
  TimePoint dead_at;
  while (true) {
    (void)keep_heartbeat(true);  // the listing has the same error
    const Result<std::vector<std::string>> markers = awaited_markers();
    if (!markers.ok() && retries(markers.error())) {
      dead_at = later(clock_.now(), kDeadAfter);  // the old nodes may share the outage
      continue;
    }
    if (!markers.ok() || markers->empty()) return markers.status();
    if (seen.empty()) log("downloader", "waiting until the cluster before has archived its writes");
    if (!std::ranges::includes(seen, *markers)) dead_at = later(clock_.now(), kDeadAfter);
    seen = *markers;
    if (clock_.now() >= dead_at) {
      warn("downloader",
           "the cluster before has not handed over within {}, so it has probably crashed. Its last "
           "writes may be missing",
           format_duration(kDeadAfter));
      for (const std::string& name : seen) {
        RETURN_IF_ERROR(storage_.remove(folder_ + name));
        (void)storage_.remove(folder_ + heartbeat_of(name));  // it may have none
      }
      // The next listing shows a node that has changed its marker just now.
      dead_at = later(clock_.now(), kDeadAfter);
    } else if (clock_.now() >= deadline || !sleeper.sleep(kListMarkersEvery)) {
      return {Code::kDeadline, "the cluster before is still archiving its writes"};
    }
  }
}

Status Handover::poll(Node& node) {
  if (has_handed_over_) return watch_owner();
  if (has_ended_writes_) return hand_over(node);
  if (!has_marker_) RETURN_IF_ERROR(put_marker());
  const Result<std::optional<OwnerObject>> owner = read_owner();
  if (!owner.ok()) return owner.error();
  if (!*owner) return claim_if_backups_are_own();
  if ((*owner)->cluster == names_.cluster) {
    is_exposed_ = false;
    has_owned_ = true;
    return {};
  }
  if (std::ranges::count(names_.replaced, (*owner)->cluster) > 0) return write_owner();
  const std::string why = fmt::format(
      "the cluster {} has taken over the backups, so this node takes no more writes. Stop it, or "
      "start it with an empty data directory and -auto-restore from the storage of these backups",
      (*owner)->cluster);
  warn("uploader", "{}", why);
  node.end_writes(why);
  has_ended_writes_ = true;
  has_missed_ = is_exposed_;
  return hand_over(node);
}

Status Handover::hand_over(Node& node) {
  if (const Status archived = node.archive_writes(later(clock_.now(), kBeatEvery));
      !archived.ok()) {
    // In this order, so that no listing misses the node.
    RETURN_IF_ERROR(
        storage_.put_object(folder_ + marker(beat_ + 1), "This node is handing over.\n"));
    RETURN_IF_ERROR(remove_marker(beat_));
    beat_++;
    return archived;
  }
  if (!has_owned_) {
    // After a crash, it may have had writes that no cluster has waited for.
    const Result<bool> is_fork = has_forked();
    if (!is_fork.ok()) return is_fork.error();
    has_missed_ |= *is_fork;
  }
  RETURN_IF_ERROR(leave());
  has_handed_over_ = true;
  log("uploader", "handed over{}: all writes of this node are archived",
      has_missed_ ? " too late" : "");
  return {};
}

Status Handover::leave() {
  if (has_handed_over_) return {};
  RETURN_IF_ERROR(remove_marker(beat_));
  if (next_heartbeat_ != TimePoint::max()) next_heartbeat_ = {};
  (void)keep_heartbeat(false);  // without its marker, it means nothing
  return {};
}

Status Handover::remove_marker(std::uint64_t beat) {
  const std::string name = marker(beat);
  const Result<std::vector<std::string>> names = storage_.list_in(folder_, {name});
  if (!names.ok()) return names.error();
  if (std::ranges::count(*names, name) > 0) return storage_.remove(folder_ + name);
  const Result<std::optional<OwnerObject>> owner = read_owner();
  has_missed_ |= !owner.ok() || (*owner && (*owner)->cluster != names_.cluster);
  return {};
}

Status Handover::watch_owner() {
  is_abandoned_ = false;
  // After an error, the time begins again: the owner may share the outage.
  const TimePoint seen_at = std::exchange(owner_seen_at_, std::nullopt).value_or(clock_.now());
  const Result<std::optional<OwnerObject>> owner = read_owner();
  if (!owner.ok() || !*owner) return owner.status();
  const Result<std::vector<std::string>> markers =
      storage_.list_in(folder_, {(*owner)->cluster + "_"});
  if (!markers.ok()) return markers.error();
  bool is_alive = false;
  std::string heartbeats;
  for (const std::string& each : *markers) {
    const Result<std::optional<std::string>> heartbeat = read(heartbeat_of(each));
    if (!heartbeat.ok()) return heartbeat.error();
    is_alive |= !*heartbeat;
    heartbeats += heartbeat->value_or("");
  }
  is_alive |= std::exchange(owners_heartbeats_, heartbeats) != heartbeats && !markers->empty();
  owner_seen_at_ = is_alive ? clock_.now() : seen_at;
  is_abandoned_ =
      clock_.now() - *owner_seen_at_ >= kDeadAfter || (*owner)->cluster == names_.cluster;
  return {};
}

Result<bool> Handover::has_forked() {
  const Result<std::vector<Branch>> branches = find_branches(bucket_, kLinksChecked);
  if (!branches.ok()) return branches.error();
  return std::ranges::count_if(*branches, &Branch::is_open) > 1;
}

Result<bool> Handover::has_writes_of(const backup::Version& last,
                                     const std::optional<backup::Origin>& origin) {
  if (last.cluster == names_.cluster) return true;
  if (!origin || !origin->end || last != origin->last_backup) return false;
  // The origin may have taken the storage back meanwhile.
  const auto segments = bucket_.segments(origin->end->cluster, origin->end->index + 1);
  const auto changed_at =
      segments.ok() ? bucket_.last_change_in(*segments, INT64_MAX) : segments.error();
  return changed_at.ok() ? Result<bool>(*changed_at == 0) : changed_at.error();
}

Result<Handover::Resume> Handover::resume(Sleeper& sleeper,
                                          const std::optional<backup::Origin>& origin) {
  // Twice, because a cluster that only seemed to be gone archives its writes during take().
  for (const bool is_owner : {false, true}) {
    const auto last = backup::last_backup(storage_, bucket_.name(), true);
    if (!last.ok()) return last.error();
    const backup::Version version = *last ? (*last)->version : backup::Version{0, names_.cluster};
    const Result<bool> has_all = has_writes_of(version, origin);
    if (!has_all.ok()) return has_all.error();
    const Result<bool> is_fork = has_forked();
    if (!is_fork.ok()) return is_fork.error();
    if (*is_fork || !*has_all) {
      if (is_owner) RETURN_IF_ERROR(remove_marker(beat_));
      if (*is_fork) return Resume::kNot;
      const Result<std::vector<Link>> links = read_links(bucket_);
      if (!links.ok()) return links.error();
      const std::set<std::string> relatives = relatives_of(version.cluster, *links);
      const bool is_related = relatives.contains(names_.cluster) ||
                              (origin && relatives.contains(origin->last_backup.cluster));
      return is_related ? Resume::kByRestore : Resume::kNot;
    }
    if (is_owner) break;
    beat_ = 0;  // the next start takes this marker over
    next_heartbeat_ = {};
    RETURN_IF_ERROR(take(sleeper, Nanos::zero()));
  }
  return Resume::kWithData;
}

}  // namespace rqlite::archive
