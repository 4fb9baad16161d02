#include "services/backup/keep.h"

#include <array>
#include <chrono>
#include <cstddef>
#include <set>

#include "common/base/check.h"

namespace rqlite::backup {
namespace {

struct Tier {
  std::uint64_t Keep::* count;
  // Returns when the period of a backup begins.
  WallTime (*period_of)(WallTime);
};

std::chrono::sys_days day_of(WallTime time) { return std::chrono::floor<std::chrono::days>(time); }

WallTime month_of(WallTime time) {
  const std::chrono::year_month_day date(day_of(time));
  return std::chrono::sys_days(date.year() / date.month() / 1);
}

WallTime year_of(WallTime time) {
  return std::chrono::sys_days(std::chrono::year_month_day(day_of(time)).year() / 1 / 1);
}

WallTime week_of(WallTime time) {
  return day_of(time) - (std::chrono::weekday(day_of(time)) - std::chrono::Monday);
}

// The finest comes first. No two backups have the same time, so each is a period of `last`.
constexpr std::array<Tier, 6> kTiers{{
    {&Keep::last, [](WallTime time) { return time; }},
    {&Keep::hourly,
     [](WallTime time) -> WallTime { return std::chrono::floor<std::chrono::hours>(time); }},
    {&Keep::daily, [](WallTime time) -> WallTime { return day_of(time); }},
    {&Keep::weekly, week_of},
    {&Keep::monthly, month_of},
    {&Keep::yearly, year_of},
}};

}  // namespace

std::vector<Fate> fates_of(std::span<const WallTime> times, const Keep& keep) {
  CHECK(keep.is_set());
  std::vector<Fate> fates(times.size(), Fate::kDeleted);
  Fate wanted = Fate::kStaysWithWrites;
  for (const Tier& tier : kTiers) {
    if (keep.*tier.count == 0) continue;
    std::set<WallTime> periods;
    for (std::size_t i = 0; i < times.size() && periods.size() < keep.*tier.count; i++) {
      const bool is_last_of_period = periods.insert(tier.period_of(times[i])).second;
      if (is_last_of_period && fates[i] == Fate::kDeleted) fates[i] = wanted;
    }
    wanted = Fate::kStaysAlone;
  }
  return fates;
}

}  // namespace rqlite::backup
