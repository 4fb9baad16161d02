#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/bytes.h"
#include "common/base/result.h"

namespace rqlite {

// A time zone with its offsets from 1970 to 2038. SQLite maps all other years into these.
//
// It holds a copy of the offsets, so its results do not depend on a machine's zone files.
// Immutable, and cheap to copy.
class TimeZone {
 public:
  // No zone was chosen. It has no name, and the offsets of UTC.
  TimeZone() = default;

  // Reads the zone files in $TZDIR or /usr/share/zoneinfo, which takes some milliseconds at first.
  // Without them, it takes the rules that the C++ library has brought along.
  static Result<TimeZone> named(std::string_view name);
  // That of $TZ or /etc/localtime. It lacks offsets if it has no known name.
  static TimeZone of_machine();
  // A zone in which local time is an error.
  static TimeZone without_offsets(std::string name);

  [[nodiscard]] bool is_set() const { return rules_ != nullptr; }
  [[nodiscard]] std::string_view name() const;
  // The release of the time zone database that it was taken from, such as "2025b".
  [[nodiscard]] std::string_view release() const;
  [[nodiscard]] bool has_offsets() const;
  [[nodiscard]] bool is_utc() const { return has_same_offsets(TimeZone()); }
  [[nodiscard]] bool has_same_offsets(const TimeZone& other) const;
  // The seconds to add to UTC. Precondition: has_offsets().
  [[nodiscard]] std::int32_t offset_at(std::int64_t unix_seconds) const;

  // In protobuf encoding. Precondition: is_set().
  //
  //   1 string  name
  //   2 string  release
  //   3 sint64  packed, for each offset: the seconds since the one before began, or since 1970
  //   4 sint32  packed: the offsets
  [[nodiscard]] Bytes encode() const;
  static std::optional<TimeZone> decode(BytesView bytes);

  friend bool operator==(const TimeZone& one, const TimeZone& other);

 private:
  struct Rules;
  explicit TimeZone(Rules rules);
  [[nodiscard]] const Rules& rules() const;

  std::shared_ptr<const Rules> rules_;
};

// "unknown time zone …", with an example of a name.
Status unknown_time_zone(std::string_view name);

}  // namespace rqlite
