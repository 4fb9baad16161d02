#pragma once

#include <cstdint>

#include "common/base/clock.h"

namespace rqlite::curl {

// Decides whether a request has stalled, from what is seen of it now and then.
//
// libcurl's own limit counts bytes as sent once the kernel has them. The kernel takes megabytes at
// once, so an upload on a slow link looks idle to libcurl while it moves. This class also looks at
// what the other end has acknowledged.
//
// Has no clock: the caller passes the time. Not thread-safe.
class StallWatch {
 public:
  struct Seen {
    // The bytes that libcurl has taken from the request, or has passed on from the response.
    std::uint64_t handled_bytes = 0;
    // The bytes that the kernel still has, because the other end has not acknowledged them.
    std::uint64_t unacknowledged_bytes = 0;
    // Whether libcurl has taken the whole body of the request.
    bool has_taken_body = false;

    friend bool operator==(const Seen&, const Seen&) = default;
  };

  // Request::stall_timeout and Request::relay_time describe the two limits.
  StallWatch(Nanos timeout, Nanos relay_time, TimePoint began)
      : timeout_(timeout), relay_time_(relay_time), moved_at_(began) {}

  void note(const Seen& seen, TimePoint now);
  // When the request counts as stalled, unless it moves before.
  [[nodiscard]] TimePoint deadline() const;

 private:
  const Nanos timeout_;
  const Nanos relay_time_;
  Seen last_;
  TimePoint moved_at_;
};

}  // namespace rqlite::curl
