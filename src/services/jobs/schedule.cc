#include "services/jobs/schedule.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace rqlite::jobs {
namespace {

// For the runs that are proposed together. Other writes wait for them.
constexpr std::chrono::milliseconds kRunsTakeAtMost{400};
// On a small disk, snapshots make the batches between two proposals take a second or more.
constexpr std::chrono::milliseconds kRunsTakeAtMostIfBehind{2000};
// Each is an entry of the log, which costs more than the time that is measured for a very quick
// run.
constexpr int kRunsMax = 256;
constexpr std::chrono::milliseconds kFullQueue{50};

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

bool Schedule::note_mistake(const std::string& name, const std::string& mistake) {
  State* const state = find(states_, name);
  return state != nullptr && std::exchange(state->mistake, mistake) != mistake;
}

std::optional<Schedule::State> Schedule::take_next(bool leads, WallTime written_at) {
  const bool is_new_leader = !std::exchange(leads_, leads) && leads;
  const WallTime time_of_day = clock_.wall_now();
  const TimePoint now = clock_.now();
  State* next = nullptr;
  for (State& each : states_) {
    // Also after the clock was set back.
    const WallTime due = std::exchange(each.next_due, next_due(each.job, time_of_day));
    const WallTime last_due = each.next_due - each.job.every;
    if (due <= time_of_day || (is_new_leader && last_due > written_at)) {
      each.last_due = last_due;
      if (leads && !each.ready_at) {
        each.ready_at = now;
        each.is_repeating = false;
        each.repeats_until = each.next_due;
      }
    }
    if (!leads) each.ready_at.reset();
    each.is_behind &= leads;
    if (each.ready_at && *each.ready_at <= now &&
        (next == nullptr || each.ready_at < next->ready_at)) {
      next = &each;
    }
  }
  if (next == nullptr) return std::nullopt;
  next->ready_at.reset();
  return *next;
}

bool Schedule::note_runs(const std::string& name, const Outcome& outcome) {
  State* const state = find(states_, name);
  if (state == nullptr) return false;  // the file was reloaded meanwhile
  // A run that takes longer than its interval must not follow itself without a pause.
  const WallTime time_of_day = clock_.wall_now();
  state->next_due = next_due(state->job, time_of_day);
  state->error = outcome.status.text();
  state->rows += outcome.rows;
  if (outcome.status.ok()) {
    state->last_success = time_of_day;
    state->last_rows =
        outcome.rows + (std::exchange(state->is_repeating, true) ? state->last_rows : 0);
  } else {
    state->failures++;
  }
  const bool repeats = state->job.repeats && outcome.status.ok() && outcome.has_more;
  // Behind a full queue, most of the elapsed time is that of its commits and snapshots.
  const Nanos pause =
      outcome.batches_took >= kFullQueue ? Nanos(0) : outcome.elapsed - 3 * outcome.batches_took;
  if (repeats) state->ready_at = clock_.now() + std::max(pause, Nanos(0));
  state->run_took = outcome.took / std::max(outcome.runs, 1);
  const Nanos share = std::min<Nanos>(2 * outcome.batches_took,
                                      state->is_behind ? kRunsTakeAtMostIfBehind : kRunsTakeAtMost);
  const std::int64_t runs = repeats ? outcome.runs * share / std::max(outcome.took, Nanos(1)) : 1;
  state->runs = static_cast<int>(
      std::clamp<std::int64_t>(runs, 1, std::min(8 * std::max(outcome.runs, 1), kRunsMax)));
  const bool was_behind =
      std::exchange(state->is_behind, repeats && time_of_day >= state->repeats_until);
  return state->is_behind && !was_behind;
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
