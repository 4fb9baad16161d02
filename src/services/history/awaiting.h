#pragma once

#include <memory>
#include <optional>

#include "common/base/clock.h"
#include "common/base/pause.h"
#include "services/history/progress.h"

namespace rqlite::history {

// On a job's thread: calls `begin` with a callback, and waits for its value. Nullopt: the job was
// cancelled, or the deadline has passed.
template <typename Value, typename Begin>
std::optional<Value> await_value(Progress& progress, const Clock& clock, Begin begin,
                                 TimePoint deadline = TimePoint::max()) {
  const auto pause = std::make_shared<Pause>(clock);
  const Progress::Interruptible interruptible(progress, [pause] { pause->stop(); });
  const Awaited<Value> outcome(pause);
  begin(outcome.taker());
  return outcome.wait_until(deadline);
}

}  // namespace rqlite::history
