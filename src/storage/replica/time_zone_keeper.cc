#include "storage/replica/time_zone_keeper.h"

#include <chrono>
#include <string>

namespace rqlite::replica {

TimeZone OwnTimeZone::for_reads(const TimeZone& of_cluster) const {
  if (of_cluster.is_set() || zone.is_utc()) return of_cluster;
  return TimeZone::without_offsets(std::string(zone.name()));
}

void TimeZoneKeeper::look(const TimeZone& of_cluster) {
  constexpr std::chrono::seconds kProposeAgainAfter{1};
  constexpr std::chrono::hours kReadFilesAgainAfter{1};
  const TimePoint now = clock_.now();
  if (is_proposing_ || (now < judge_again_at_ && of_cluster == judged_)) return;
  judged_ = of_cluster;
  const std::optional<TimeZone> successor = successor_of(of_cluster);
  judge_again_at_ = now + (successor ? kProposeAgainAfter : kReadFilesAgainAfter);
  if (!successor) return;
  is_proposing_ = true;
  propose_(*successor, [this] { is_proposing_ = false; });
}

std::optional<TimeZone> TimeZoneKeeper::successor_of(const TimeZone& of_cluster) const {
  const bool is_known = of_cluster.is_set() && of_cluster.has_offsets();
  if (own_.is_chosen && (!is_known || own_.zone.name() != of_cluster.name())) return own_.zone;
  // The name of an unknown zone may be an abbreviation. "EST" is also a zone, without summer time.
  if (!is_known) return std::nullopt;
  const Result<TimeZone> found = find_(of_cluster.name());
  const bool is_newer =
      found.ok() && found->release() > of_cluster.release() && !found->has_same_offsets(of_cluster);
  return is_newer ? std::optional(*found) : std::nullopt;
}

}  // namespace rqlite::replica
