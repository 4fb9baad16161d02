#include "services/archive/handover.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "common/base/log.h"
#include "services/archive/branches.h"
#include "services/archive/takeover.h"

namespace rqlite::archive {
namespace {

using enum HandoverFolder::Kind;

std::string has_taken_over(const std::string& cluster) {
  return fmt::format(
      "the cluster {} has taken over the backups, so this node takes no more writes. Stop it "
      "once that cluster is ready. If that cluster has crashed, start it again, or start a node "
      "with an empty data directory and -auto-restore from the storage of these backups",
      cluster);
}

std::string may_still_write(const std::string& cluster, const std::string& marker) {
  return fmt::format(
      "the cluster {} may still take writes, so this node takes none. If that cluster is gone for "
      "good, delete {} from the storage",
      cluster, marker);
}

constexpr const char* kLacksWrites =
    "another cluster has stored writes that this node lacks, so this node takes none";

}  // namespace

Handover::Handover(const Bucket& bucket, NodeNames names, Node& node, const Clock& clock)
    : bucket_(bucket),
      folder_(bucket, clock),
      names_(std::move(names)),
      node_(node),
      clock_(clock) {}

Status Handover::poll() {
  if (state_ == State::kClaiming) {
    RETURN_IF_ERROR(claim());
  } else if (state_ == State::kServing) {
    RETURN_IF_ERROR(serve());
  } else if (state_ == State::kWaiting) {
    return wait();
  }
  return state_ == State::kHandingOver ? hand_over() : Status();
}

Status Handover::claim() {
  // Without this first look, the marker of a node that will never serve would hold up the owner.
  RETURN_IF_ERROR(serve());
  if (state_ != State::kClaiming) return {};
  if (marker_.empty()) RETURN_IF_ERROR(renew_marker());
  const Result<Entries> entries = list();
  if (!entries.ok()) return entries.error();
  if (const HandoverFolder::Entry* other = other_marker(*entries)) {
    begin_handing_over(may_still_write(other->cluster, folder_.path_of(other->name)));
    return {};
  }
  const Result<Standing> found = standing();
  if (!found.ok()) return found.error();
  if (*found == Standing::kBehind || *found == Standing::kForked) {
    begin_handing_over(kLacksWrites);
    return {};
  }
  // A new cluster that stores the owner after this read finds the marker.
  RETURN_IF_ERROR(serve());
  if (state_ != State::kClaiming) return {};
  if (marker_.empty()) return {Code::kUnavailable, "a new cluster has removed this node's marker"};
  RETURN_IF_ERROR(remove_own(*entries));
  RETURN_IF_ERROR(remove_outdated(*entries));
  has_missed_ = false;
  missed_at_ = INT64_MAX;
  has_served_ = true;
  state_ = State::kServing;
  node_.admit_writes();
  return {};
}

Status Handover::serve() {
  const Result<std::string> other = other_owner();
  if (other.ok() && !other->empty()) begin_handing_over(has_taken_over(*other));
  return other.status();
}

Result<std::string> Handover::other_owner() {
  const Result<std::optional<HandoverFolder::Owner>> owner = folder_.read_owner();
  if (!owner.ok()) return owner.error();
  is_named_ = *owner && (*owner)->cluster == names_.cluster;
  if (is_named_) return std::string();
  if (*owner && !names_.replaces((*owner)->cluster)) return (*owner)->cluster;
  if (!*owner) {
    // A node with the wrong data must not displace the right one.
    const auto last = backup::last_backup(bucket_.storage(), bucket_.name(), names_.has_timestamps);
    if (!last.ok()) return last.error();
    if (*last && (*last)->version.cluster != names_.cluster) return std::string();
  }
  RETURN_IF_ERROR(folder_.write_owner(names_));
  is_named_ = true;
  return std::string();
}

Result<Handover::Entries> Handover::list() {
  Result<Entries> entries = folder_.list();
  if (!entries.ok()) return entries;
  for (const HandoverFolder::Entry& each : *entries) {
    if (each.kind != kMissed || each.cluster != names_.cluster) continue;
    has_missed_ |= each.is_of(names_);
    missed_at_ = std::min(missed_at_, each.missed_at);
  }
  // A new cluster or an operator has removed the marker, so no cluster will wait for this node.
  if (!marker_.empty() &&
      std::ranges::count(*entries, marker_, &HandoverFolder::Entry::name) == 0) {
    has_missed_ |= has_served_;
    marker_.clear();
  }
  return entries;
}

const HandoverFolder::Entry* Handover::other_marker(const Entries& entries) const {
  const auto found = std::ranges::find_if(entries, [this](const HandoverFolder::Entry& each) {
    return each.kind == kMarker && each.cluster != names_.cluster && !names_.replaces(each.cluster);
  });
  return found == entries.end() ? nullptr : &*found;
}

Status Handover::remove_own(const Entries& entries) {
  for (const HandoverFolder::Entry& each : entries) {
    if (each.is_of(names_) && each.name != marker_ && each.kind != kMissed)
      RETURN_IF_ERROR(folder_.remove(each.name));
  }
  return {};
}

Status Handover::remove_outdated(const Entries& entries) {
  for (const HandoverFolder::Entry& each : entries) {
    // Members that join after a recovery do not know which cluster this one replaces.
    if (each.kind == kMissed ? each.cluster == names_.cluster : names_.replaces(each.cluster))
      RETURN_IF_ERROR(folder_.remove(each.name));
  }
  return {};
}

Status Handover::renew_marker() {
  Result<std::string> marker = folder_.add_marker(names_);
  if (!marker.ok()) return marker.error();
  marker_ = *std::move(marker);
  return {};
}

void Handover::begin_handing_over(const std::string& why) {
  state_ = State::kHandingOver;
  explain(why);
}

void Handover::explain(const std::string& why) {
  if (std::exchange(why_, why) == why) return;
  warn("uploader", "{}", why);
  node_.end_writes(why);
}

Status Handover::hand_over() {
  const Status archived = node_.archive_writes(later(clock_.now(), Takeover::kBeatEvery));
  if (!archived.ok()) {
    const Result<Entries> entries = list();
    if (!entries.ok()) return entries.error();
    const bool is_awaited =
        std::ranges::any_of(*entries, [this](const HandoverFolder::Entry& each) {
          return each.kind == kMarker && each.is_of(names_);
        });
    if (is_awaited) RETURN_IF_ERROR(keep_others_waiting(archived));
    RETURN_IF_ERROR(remove_own(*entries));
    return archived;
  }
  if (!has_served_) {
    // An earlier start may have had writes without a marker.
    const Result<bool> is_fork = has_forked();
    if (!is_fork.ok()) return is_fork.error();
    has_missed_ |= *is_fork;
  }
  RETURN_IF_ERROR(leave());
  state_ = State::kWaiting;
  log("uploader", "handed over{}: all writes of this node are archived",
      has_missed_ ? " too late" : "");
  return {};
}

Status Handover::keep_others_waiting(const Status& failure) {
  const Result<bool> is_too_late = backup::is_temporary(failure) ? false : has_other_owner_stored();
  if (!is_too_late.ok()) return is_too_late.error();
  // A new marker shows that the node is at work. It comes first, so that no listing misses both.
  if (!*is_too_late) return renew_marker();
  has_missed_ = true;
  marker_.clear();
  return {};
}

Result<bool> Handover::has_other_owner_stored() {
  const Result<std::optional<HandoverFolder::Owner>> owner = folder_.read_owner();
  if (!owner.ok()) return owner.error();
  if (!*owner || (*owner)->cluster == names_.cluster) return false;
  const auto last = backup::last_backup(bucket_.storage(), bucket_.name(), names_.has_timestamps);
  if (!last.ok()) return last.error();
  return *last && (*last)->version.cluster == (*owner)->cluster;
}

Status Handover::leave() {
  if (state_ == State::kWaiting) return {};
  const Result<Entries> entries = list();
  if (!entries.ok()) return entries.error();
  marker_.clear();
  return remove_own(*entries);
}

Status Handover::wait() {
  if (resume_ != Resume::kNot) return {};
  // After an error, the time begins again: the owner may share the outage.
  const std::optional<TimePoint> quiet_since = std::exchange(quiet_since_, std::nullopt);
  const Result<std::optional<HandoverFolder::Owner>> owner = folder_.read_owner();
  if (!owner.ok()) return owner.error();
  const Result<Entries> entries = folder_.list();
  if (!entries.ok()) return entries.error();
  // A request that has failed may have stored a marker after all.
  RETURN_IF_ERROR(remove_own(*entries));
  const std::string cluster = *owner ? (*owner)->cluster : "";
  if (const HandoverFolder::Entry* other = other_marker(*entries)) {
    // The marker of a node that is only handing over is gone in a moment.
    if (cluster == names_.cluster)
      explain(may_still_write(other->cluster, folder_.path_of(other->name)));
    return {};
  }
  const Result<bool> is_still = has_still_heartbeats(*entries, cluster);
  if (!is_still.ok()) return is_still.error();
  const bool is_new_owner = cluster == names_.cluster && !std::exchange(is_named_, true);
  if (cluster != names_.cluster) is_named_ = false;
  const TimePoint since = *is_still ? quiet_since.value_or(clock_.now()) : clock_.now();
  // Another member of this cluster has already waited that long.
  if (is_new_owner || clock_.now() - since >= Takeover::kSilentAfter) return decide_resume();
  quiet_since_ = since;
  return {};
}

Result<bool> Handover::has_still_heartbeats(const Entries& entries, const std::string& owner) {
  std::string heartbeats = owner;
  for (const HandoverFolder::Entry& each : entries) {
    if (each.kind != kHeartbeat || each.cluster != owner) continue;
    const Result<std::optional<std::string>> heartbeat = folder_.read(each.name);
    if (!heartbeat.ok()) return heartbeat.error();
    heartbeats += heartbeat->value_or("");
  }
  return std::exchange(owners_heartbeats_, heartbeats) == heartbeats;
}

Status Handover::decide_resume() {
  const Result<Standing> found = standing();
  if (!found.ok()) return found.error();
  if (*found == Standing::kCurrent || (*found == Standing::kUnrelated && is_named_)) {
    // The next start checks it all again, with a marker.
    if (!is_named_) RETURN_IF_ERROR(folder_.write_owner(names_));
    resume_ = Resume::kWithData;
    return {};
  }
  Status may = node_.may_restore();
  if (*found == Standing::kUnrelated) may = invalid("they do not continue this node's data");
  if (*found == Standing::kForked || has_missed_) may = invalid("they may lack its last writes");
  if (may.ok()) resume_ = Resume::kByRestore;
  if (may.code() != Code::kInvalid) return may;
  explain(fmt::format(
      "the cluster that has taken over the backups is gone, but has stored writes, which this node "
      "does not restore: {}. Replace this cluster with one that restores the right data",
      may.text()));
  return {};
}

Result<Handover::Standing> Handover::standing() {
  if (has_missed_) {
    const Result<bool> is_fork = has_forked();
    if (!is_fork.ok()) return is_fork.error();
    if (*is_fork) return Standing::kForked;
  }
  const auto stored = backup::last_backup(bucket_.storage(), bucket_.name(), names_.has_timestamps);
  if (!stored.ok()) return stored.error();
  if (!*stored) return Standing::kCurrent;
  // A cluster's first change causes a backup, before any other object of that cluster.
  const backup::Version& last = (*stored)->version;
  if (names_.replaces(last.cluster)) return Standing::kCurrent;
  if (last.cluster == names_.cluster) return standing_at_end_of(names_.cluster);
  const std::optional<backup::Origin> origin = node_.origin();
  const std::optional<backup::Version> end = origin ? origin->end : std::nullopt;
  if (origin && !end && last.cluster == origin->last_backup.cluster) return Standing::kUnrelated;
  // The origin may have finished a backup during the restore, or have taken the storage back.
  if (end &&
      (last == origin->last_backup || (last.cluster == end->cluster && last.index <= end->index))) {
    const auto segments = bucket_.segments(end->cluster, end->index + 1);
    const auto changed_at =
        segments.ok() ? bucket_.last_change_in(*segments, INT64_MAX) : segments.error();
    if (!changed_at.ok()) return changed_at.error();
    if (*changed_at != 0) return Standing::kBehind;
    return standing_at_end_of(end->cluster);
  }
  const Result<std::vector<Link>> links = read_links(bucket_);
  if (!links.ok()) return links.error();
  const std::set<std::string> relatives = relatives_of(last.cluster, *links);
  const bool is_related = relatives.contains(names_.cluster) ||
                          (origin && relatives.contains(origin->last_backup.cluster));
  return is_related ? Standing::kBehind : Standing::kUnrelated;
}

Result<Handover::Standing> Handover::standing_at_end_of(const std::string& cluster) {
  const Result<std::vector<Link>> links = read_links(bucket_);
  if (!links.ok()) return links.error();
  std::set<std::string> successors;
  for (const Link& each : *links) {
    if (each.predecessor == cluster && each.last != UINT64_MAX && each.cluster != names_.cluster &&
        !names_.replaces(each.cluster))
      successors.insert(each.cluster);
  }
  if (successors.empty()) return Standing::kCurrent;
  const Result<std::vector<Branch>> branches = find_branches(bucket_, kLinksChecked);
  if (!branches.ok()) return branches.error();
  bool has_later_writes = false;
  for (const Branch& each : *branches) {
    if (!each.is_open()) continue;
    // It has written after its successors began, so they are forks.
    if (each.base.cluster == cluster) return Standing::kCurrent;
    has_later_writes |= successors.contains(each.base.cluster);
  }
  return has_later_writes ? Standing::kBehind : Standing::kCurrent;
}

Result<bool> Handover::has_forked() {
  const Result<std::vector<Link>> links = read_links(bucket_);
  if (!links.ok()) return links.error();
  const auto own_link = std::ranges::find(*links, names_.cluster, &Link::cluster);
  // The next cluster may have written before this one's first change.
  const std::int64_t since =
      own_link == links->end() ? 0 : std::min(own_link->unchanged_until, missed_at_);
  const Result<std::vector<Branch>> branches = find_branches(bucket_, kLinksChecked);
  if (!branches.ok()) return branches.error();
  bool is_open = false;
  bool has_rival = false;
  for (const Branch& each : *branches) {
    if (each.base.cluster == names_.cluster) {
      is_open = each.is_open();
    } else {
      has_rival |= each.changed_at > since;
    }
  }
  return is_open && has_rival;
}

}  // namespace rqlite::archive
