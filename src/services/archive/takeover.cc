#include "services/archive/takeover.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "common/base/duration.h"
#include "common/base/log.h"
#include "services/backup/succession.h"

namespace rqlite::archive {
namespace {

constexpr Nanos kListMarkersEvery = std::chrono::milliseconds(200);
// Two new clusters may write the owner at once, and a service may then refuse one of them.
constexpr int kRefusalsMax = 3;
// Most crashed containers never return to remove their note.
constexpr int kMissedNotesMax = 100;

}  // namespace

Takeover::Takeover(const Bucket& bucket, NodeNames names, const Clock& clock)
    : bucket_(bucket), folder_(bucket, clock), names_(std::move(names)), clock_(clock) {}

Status Takeover::check_database() {
  const Result<std::optional<HandoverFolder::Owner>> owner = folder_.read_owner();
  if (!owner.ok()) return owner.error();
  std::string database = *owner ? (*owner)->database : "";
  if (!*owner) {
    const auto last = backup::last_backup(bucket_.storage(), bucket_.name(), names_.has_timestamps);
    if (!last.ok()) return last.error();
    if (*last) database = (*last)->version.database;
  }
  if (database.empty() || database == names_.database || names_.replaces(database)) return {};
  return invalid(fmt::format(
      R"(this node is for database "{0}", but the storage is that of "{1}". To rename a database, )"
      R"(set "replaces": "{1}" in the file of -auto-backup)",
      names_.database, database));
}

Status Takeover::keep_heartbeat() {
  if (clock_.now() < next_heartbeat_) return {};
  RETURN_IF_ERROR(folder_.put_heartbeat(names_));
  next_heartbeat_ = later(clock_.now(), kBeatEvery);
  return {};
}

Status Takeover::claim() {
  RETURN_IF_ERROR(check_database());
  RETURN_IF_ERROR(keep_heartbeat());
  RETURN_IF_ERROR(folder_.put_starting(names_));
  return folder_.write_owner(names_);
}

Result<Takeover::Entries> Takeover::awaited_markers() {
  Result<Entries> entries = folder_.list();
  if (!entries.ok()) return entries;
  const Result<std::optional<HandoverFolder::Owner>> owner = folder_.read_owner();
  if (!owner.ok()) return owner.error();
  const bool is_owner = *owner && (*owner)->cluster == names_.cluster;
  std::erase_if(*entries, [&](const HandoverFolder::Entry& each) {
    return !is_owner || each.kind != HandoverFolder::Kind::kMarker ||
           each.cluster == names_.cluster;
  });
  return entries;
}

Status Takeover::give_up_on(const Entries& markers) {
  warn("downloader",
       "the cluster before has not handed over within {}, so it has probably crashed. Its last "
       "writes may be missing",
       format_duration(kSilentAfter));
  for (const HandoverFolder::Entry& each : markers) {
    RETURN_IF_ERROR(folder_.put_missed(each));
    RETURN_IF_ERROR(folder_.remove(each.name));
  }
  return {};
}

void Takeover::tidy_up() {
  using enum HandoverFolder::Kind;
  const Result<Entries> entries = folder_.list();
  const Result<std::optional<HandoverFolder::Owner>> owner = folder_.read_owner();
  // The heartbeats of a later owner must stay.
  if (!entries.ok() || !owner.ok() || !*owner || (*owner)->cluster != names_.cluster) return;
  auto notes = std::ranges::count(*entries, kMissed, &HandoverFolder::Entry::kind);
  for (const HandoverFolder::Entry& each : *entries) {
    const bool is_left_over = each.kind == kMissed
                                  ? notes-- > kMissedNotesMax
                                  : each.kind != kMarker && each.cluster != names_.cluster;
    if (is_left_over) (void)folder_.remove(each.name);
  }
}

Status Takeover::take(Sleeper& sleeper, Nanos timeout) {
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
  const TimePoint deadline = std::max(retries_end, later(clock_.now(), 2 * kSilentAfter));
  Entries seen;
  TimePoint silent_at;
  while (true) {
    (void)keep_heartbeat();  // the listing has the same error
    const TimePoint listed_at = clock_.now();
    const Result<Entries> markers = awaited_markers();
    if (!markers.ok() && retries(markers.error())) {
      silent_at = later(clock_.now(), kSilentAfter);  // the old nodes may share the outage
      continue;
    }
    if (!markers.ok()) return markers.error();
    if (markers->empty()) break;
    if (seen.empty()) log("downloader", "waiting until the cluster before has archived its writes");
    constexpr auto kName = &HandoverFolder::Entry::name;
    if (!std::ranges::includes(seen, *markers, {}, kName, kName)) {
      silent_at = later(clock_.now(), kSilentAfter);
    }
    seen = *markers;
    if (listed_at >= silent_at) {
      // The next listing shows a node that has changed its marker just now.
      const Status given_up = give_up_on(seen);
      if (!given_up.ok() && !retries(given_up)) return given_up;
      silent_at = later(clock_.now(), kSilentAfter);
    } else if (clock_.now() >= deadline || !sleeper.sleep(kListMarkersEvery)) {
      return {Code::kDeadline, "the cluster before is still archiving its writes"};
    }
  }
  tidy_up();
  return {};
}

}  // namespace rqlite::archive
