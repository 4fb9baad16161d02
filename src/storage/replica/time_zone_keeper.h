#pragma once

#include <atomic>
#include <functional>
#include <optional>
#include <string_view>
#include <utility>

#include "common/base/clock.h"
#include "common/base/result.h"
#include "common/base/time_zone.h"

namespace rqlite::replica {

// What this node knows about time zones by itself.
struct OwnTimeZone {
  // The operator's choice, or else the machine's zone. A new cluster takes it.
  TimeZone zone;
  // An existing cluster takes only a zone that was chosen, because stored values mean its old one.
  bool is_chosen = false;

  // The zone of this node's reads. In a cluster that has none, 'localtime' means UTC. That would be
  // a wrong result on a machine in another zone, so it is an error there.
  [[nodiscard]] TimeZone for_reads(const TimeZone& of_cluster) const;
};

// Makes the leader write the cluster's time zone to the log: the one that the operator has chosen,
// and new offsets when its zone files have them. Older files change nothing, so the offsets do not
// go back and forth between leaders.
//
// Threads: look() runs on the apply thread.
class TimeZoneKeeper {
 public:
  // Proposes the zone, and calls the function, on any thread, once that has succeeded or failed.
  using Propose = std::function<void(const TimeZone&, std::function<void()> ended)>;
  using Find = std::function<Result<TimeZone>(std::string_view name)>;

  // `clock` must outlive *this, and *this the proposals.
  TimeZoneKeeper(OwnTimeZone own, Propose propose, const Clock& clock, Find find = TimeZone::named)
      : own_(std::move(own)), propose_(std::move(propose)), find_(std::move(find)), clock_(clock) {}

  // Call it on a leader that has caught up: after each apply round, and now and then.
  void look(const TimeZone& of_cluster);

 private:
  // The zone that the cluster should have instead, if any.
  [[nodiscard]] std::optional<TimeZone> successor_of(const TimeZone& of_cluster) const;

  const OwnTimeZone own_;
  const Propose propose_;
  const Find find_;
  const Clock& clock_;
  // The zone that the last look has judged, and when to judge it again.
  TimeZone judged_;
  TimePoint judge_again_at_ = TimePoint::min();
  std::atomic<bool> is_proposing_{false};
};

}  // namespace rqlite::replica
