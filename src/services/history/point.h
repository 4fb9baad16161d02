#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "common/base/clock.h"
#include "common/base/result.h"

namespace rqlite::history {

// A state of the database: after all log entries below `index`, and after the first `requests`
// requests of that entry.
struct Point {
  std::uint64_t index = 0;
  std::uint32_t requests = 0;

  friend auto operator<=>(const Point&, const Point&) = default;
};

// "4711" names a log entry, and "4711.37" its 37th request.
struct WriteId {
  std::uint64_t index = 0;
  std::uint32_t request = 0;  // from 1; 0: all

  // Request `number`, from 1, of an entry with `requests`. An only request has the entry's name.
  static WriteId of(std::uint64_t index, std::uint32_t number, std::size_t requests) {
    return {index, requests == 1 ? 0 : number};
  }

  [[nodiscard]] Point before() const { return {index, request == 0 ? 0 : request - 1}; }
  [[nodiscard]] Point after() const { return {request == 0 ? index + 1 : index, request}; }
  [[nodiscard]] std::string to_string() const;

  friend bool operator==(const WriteId&, const WriteId&) = default;
};

// "4711-4720" includes both ends. One write is a range, too.
struct WriteRange {
  WriteId first;
  WriteId last;
};

// A state as a user names it. At a time: before the first write with a later time stamp. Before a
// time: before the first with that or a later one.
struct Target {
  std::variant<WriteId, WallTime> when;
  bool is_before = false;
};

// These fail with kInvalid, and a text for the user.
Result<WriteId> parse_write(std::string_view text);
Result<WriteRange> parse_range(std::string_view text);
// As parse_date_time(). With `now`, also a duration before it, such as "10m" or "2d".
Result<WallTime> parse_time(std::string_view text, std::optional<WallTime> now = std::nullopt);
// A write or a time.
Result<Target> parse_target(std::string_view text, bool is_before,
                            std::optional<WallTime> now = std::nullopt);

}  // namespace rqlite::history
