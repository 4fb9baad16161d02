#include "common/base/time_zone.h"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <ctime>
#include <exception>
#include <numeric>
#include <protozero/pbf_writer.hpp>
#include <utility>
#include <vector>

#include "common/base/json_text.h"
#include "common/base/protobuf_fields.h"

// The C++ library asks this function for the zone files. Its own answer is a folder of the machine
// on which it was built.
// NOLINTBEGIN(bugprone-reserved-identifier, readability-identifier-naming)
namespace __gnu_cxx {
const char* zoneinfo_dir_override();
const char* zoneinfo_dir_override() {
  const char* const folder = std::getenv("TZDIR");
  return folder == nullptr || *folder == '\0' ? "/usr/share/zoneinfo" : folder;
}
}  // namespace __gnu_cxx
// NOLINTEND(bugprone-reserved-identifier, readability-identifier-naming)

namespace rqlite {
namespace {

constexpr std::chrono::sys_days kEndOfOffsets = std::chrono::year(2038) / std::chrono::February / 1;

enum ZoneField : std::uint8_t { kZoneName = 1, kZoneRelease = 2, kZoneSpans = 3, kZoneOffsets = 4 };

// A container may have another machine's file behind the link that names its zone.
bool agrees_with_c_library(const TimeZone& zone) {
  constexpr std::time_t kHalfYear = std::chrono::seconds(std::chrono::months(6)).count();
  const auto agrees_at = [&zone](std::time_t time) {
    std::tm local{};
    return localtime_r(&time, &local) != nullptr && local.tm_gmtoff == zone.offset_at(time);
  };
  const std::time_t now = std::time(nullptr);
  return agrees_at(now) && agrees_at(now - kHalfYear);
}

Result<TimeZone> zone_of_localtime_file() {
  try {
    return TimeZone::named(std::chrono::current_zone()->name());
  } catch (const std::exception& error) {
    return invalid(error.what());
  }
}

}  // namespace

struct TimeZone::Rules {
  std::string name;
  std::string release = {};
  // In Unix seconds, ascending from 0: when each of `offsets` begins. Both may be empty.
  std::vector<std::int64_t> starts = {};
  std::vector<std::int32_t> offsets = {};

  friend bool operator==(const Rules&, const Rules&) = default;
};

TimeZone::TimeZone(Rules rules) : rules_(std::make_shared<const Rules>(std::move(rules))) {}

const TimeZone::Rules& TimeZone::rules() const {
  static const Rules kNone{.name = "", .starts = {0}, .offsets = {0}};
  return is_set() ? *rules_ : kNone;
}

Result<TimeZone> TimeZone::named(std::string_view name) {
  Rules rules{std::string(name)};
  if (name == "UTC") return TimeZone({.name = "UTC", .starts = {0}, .offsets = {0}});
  try {
    // A node may run for longer than its zone files stay the same.
    const std::chrono::tzdb& database = std::chrono::reload_tzdb();
    const std::chrono::time_zone* const zone = database.locate_zone(name);
    rules.release = database.version;
    for (std::chrono::sys_seconds start{}; start < kEndOfOffsets;) {
      const std::chrono::sys_info span = zone->get_info(start);
      if (rules.offsets.empty() || rules.offsets.back() != span.offset.count()) {
        rules.starts.push_back(start.time_since_epoch().count());
        rules.offsets.push_back(static_cast<std::int32_t>(span.offset.count()));
      }
      start = span.end;
    }
  } catch (const std::exception&) {
    return unknown_time_zone(name);
  }
  return TimeZone(std::move(rules));
}

TimeZone TimeZone::of_machine() {
  tzset();
  // Most servers are in UTC, and need not load the zone files.
  if (timezone == 0 && std::string_view(tzname[0]) == "UTC") return *named("UTC");
  const char* const variable = std::getenv("TZ");
  std::string_view name = variable == nullptr ? "" : variable;
  if (name.starts_with(':')) name.remove_prefix(1);
  if (!name.empty() && !name.starts_with('/')) {
    const Result<TimeZone> zone = named(name);
    return zone.ok() ? *zone : without_offsets(std::string(name));
  }
  const Result<TimeZone> zone = zone_of_localtime_file();
  return zone.ok() && agrees_with_c_library(*zone) ? *zone : without_offsets(tzname[0]);
}

TimeZone TimeZone::without_offsets(std::string name) { return TimeZone(Rules{std::move(name)}); }

std::string_view TimeZone::name() const { return rules().name; }

std::string_view TimeZone::release() const { return rules().release; }

bool TimeZone::has_offsets() const { return !rules().offsets.empty(); }

bool TimeZone::has_same_offsets(const TimeZone& other) const {
  return rules().starts == other.rules().starts && rules().offsets == other.rules().offsets;
}

std::int32_t TimeZone::offset_at(std::int64_t unix_seconds) const {
  const Rules& all = rules();
  const auto next = std::upper_bound(all.starts.begin() + 1, all.starts.end(), unix_seconds);
  return all.offsets[static_cast<std::size_t>(next - all.starts.begin() - 1)];
}

Bytes TimeZone::encode() const {
  const Rules& all = rules();
  std::vector<std::int64_t> spans(all.starts.size());
  std::adjacent_difference(all.starts.begin(), all.starts.end(), spans.begin());
  Bytes bytes;
  protozero::pbf_writer writer(bytes);
  writer.add_string(kZoneName, all.name);
  writer.add_string(kZoneRelease, all.release);
  writer.add_packed_sint64(kZoneSpans, spans.begin(), spans.end());
  writer.add_packed_sint32(kZoneOffsets, all.offsets.begin(), all.offsets.end());
  return bytes;
}

std::optional<TimeZone> TimeZone::decode(BytesView bytes) {
  constexpr std::int64_t kEnd = std::chrono::sys_seconds(kEndOfOffsets).time_since_epoch().count();
  Rules rules;
  const bool is_read = protobuf::read_fields(bytes, [&rules](protozero::pbf_reader& field) {
    switch (field.tag_and_type()) {
      case protobuf::text(kZoneName):
        rules.name = field.get_string();
        return true;
      case protobuf::text(kZoneRelease):
        rules.release = field.get_string();
        return true;
      case protobuf::text(kZoneSpans):
        for (const std::int64_t span : field.get_packed_sint64()) {
          if (span < 0 || span > kEnd) return false;
          rules.starts.push_back(rules.starts.empty() ? span : rules.starts.back() + span);
        }
        return true;
      case protobuf::text(kZoneOffsets):
        for (const std::int32_t offset : field.get_packed_sint32()) rules.offsets.push_back(offset);
        return true;
      default:
        return false;
    }
  });
  if (!is_read || rules.starts.size() != rules.offsets.size()) return std::nullopt;
  return TimeZone(std::move(rules));
}

bool operator==(const TimeZone& one, const TimeZone& other) {
  return one.rules_ == other.rules_ ||
         (one.is_set() && other.is_set() && *one.rules_ == *other.rules_);
}

Status unknown_time_zone(std::string_view name) {
  return invalid("unknown time zone " + json_string(name) +
                 ": use a name such as Europe/Berlin, America/New_York or UTC");
}

}  // namespace rqlite
