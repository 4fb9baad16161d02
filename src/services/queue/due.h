#pragma once

#include <optional>

#include "common/base/clock.h"

namespace rqlite::queue {

// The earlier of two times at which work is due; nullopt means never.
constexpr std::optional<TimePoint> earlier(std::optional<TimePoint> one,
                                           std::optional<TimePoint> other) {
  return one && (!other || *one < *other) ? one : other;
}

}  // namespace rqlite::queue
