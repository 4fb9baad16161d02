#include "services/jobs/schedule.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace rqlite::jobs {
namespace {

// The first time after `now`.
WallTime next_due(const Job& job, WallTime now) {
  const Nanos late = ((now.time_since_epoch() - job.offset) % job.every + job.every) % job.every;
  return now + (job.every - late);
}

Schedule::State* find(std::vector<Schedule::State>& states, const std::string& name) {
  const auto found =
      std::ranges::find(states, name, [](const Schedule::State& each) { return each.job.name; });
  return found != states.end() ? &*found : nullptr;
}

}  // namespace

void Schedule::set_jobs(const std::vector<Job>& jobs) {
  std::vector<State> old = std::exchange(states_, {});
  for (const Job& job : jobs) {
    State* const known = find(old, job.name);
    State& state = states_.emplace_back(known != nullptr ? *known : State());
    if (state.job.every != job.every || state.job.offset != job.offset) {
      state.next_due = next_due(job, clock_.wall_now());
    }
    state.job = job;
  }
}

std::optional<Job> Schedule::take_next(bool leads) {
  const WallTime time_of_day = clock_.wall_now();
  const TimePoint now = clock_.now();
  State* next = nullptr;
  for (State& each : states_) {
    // Also after the clock was set back.
    const WallTime due = std::exchange(each.next_due, next_due(each.job, time_of_day));
    if (due <= time_of_day) {
      each.last_due = each.next_due - each.job.every;
      if (leads && !each.ready_at) {
        each.ready_at = now;
        each.is_repeating = false;
      }
    }
    if (!leads) each.ready_at.reset();
    if (each.ready_at && *each.ready_at <= now &&
        (next == nullptr || each.ready_at < next->ready_at)) {
      next = &each;
    }
  }
  if (next == nullptr) return std::nullopt;
  next->ready_at.reset();
  return next->job;
}

void Schedule::note_run(const std::string& name, Nanos took, const Result<std::uint64_t>& rows) {
  State* const state = find(states_, name);
  if (state == nullptr) return;  // the file was reloaded meanwhile
  // A run that takes longer than its interval must not follow itself without a pause.
  const WallTime time_of_day = clock_.wall_now();
  state->next_due = next_due(state->job, time_of_day);
  state->error = rows.status().text();
  if (!rows.ok()) {
    state->failures++;
    return;
  }
  state->last_success = time_of_day;
  state->last_rows = *rows + (std::exchange(state->is_repeating, true) ? state->last_rows : 0);
  state->rows += *rows;
  if (state->job.repeats && *rows > 0) state->ready_at = clock_.now() + took;
}

Nanos Schedule::time_to_wait() const {
  Nanos wait = std::chrono::seconds(1);
  for (const State& each : states_) {
    wait = std::min<Nanos>(
        wait, each.ready_at ? *each.ready_at - clock_.now() : each.next_due - clock_.wall_now());
  }
  return std::max(wait, Nanos::zero());
}

}  // namespace rqlite::jobs
