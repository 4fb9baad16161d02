#include "deployments/deployment.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <functional>
#include <utility>

#include "common/base/duration.h"
#include "common/base/log.h"
#include "common/base/text.h"

namespace rqlite::deployments {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t kAliveMax = 3;
// For a start or a resumption without faults.
constexpr Nanos kServesWithin = 45s;
constexpr int kRunbookStepsMax = 3;

// The manual's file for a container without a disk, or one with fewer keys.
std::string storage_file(bool prunes_soon, bool has_timestamps, bool has_archive) {
  std::string keys = has_archive ? R"("history": "1s", "handover": true, )" : "";
  if (has_timestamps) {
    keys += fmt::format(R"("timestamp": true, "keep": {}, "prune_predecessors": true,)",
                        prunes_soon ? 2 : 48);
  }
  return fmt::format(
      R"({{"type": "s3", "interval": "{}", {} "continue_if_missing": true, "timeout": "1h",
           "sub": {{"region": "r", "bucket": "b", "path": "db.gz", "endpoint": "{}",
                    "force_path_style": true, "access_key_id": "a", "secret_access_key": "s"}}}})",
      prunes_soon ? "15s" : "1h", keys, SimBucket::kEndpoint);
}

template <class Items>
auto any_of(Random& random, const Items& items) {
  return items[random.below(items.size())];
}

}  // namespace

Deployment::Deployment(std::uint64_t seed, std::string locks)
    : random_(seed), locks_(std::move(locks)) {}

void Deployment::run() {
  start_empty();
  for (std::uint64_t steps = 3 + random_.below(10); steps > 0; steps--) {
    scheduler::sleep(
        any_time(random_, 0s, any_of(random_, std::array<Nanos, 4>{1s, 4s, 15s, 30s})));
    take_random_step();
  }
  end_faults();
  Container* const writer = &end_outage();
  for (Container* each : alive()) {
    if (each != writer) stop(*each);
  }
  scheduler::sleep(2s);
  stop(*writer);
  if (!was_disturbed_ && writer->exit_status() != 0) fail("the last stop has failed");

  start_empty();
  Container* last = await_writer(kServesWithin);
  while (last == nullptr && remove_undecided_backup()) {
    start_empty();
    last = await_writer(kServesWithin);
  }
  if (last == nullptr) fail("a new container cannot restore");
  ledger_.check_restore(*last, has_archive_);
}

void Deployment::on_log(std::string_view line) {
  ledger_.on_log(line);
  constexpr std::string_view kAdvice = "other cluster's backups, move or delete ";
  if (const std::size_t at = line.find(kAdvice); at != std::string_view::npos) {
    line.remove_prefix(at + kAdvice.size());
    undecided_backup_ = take_until(line, '\n');
  }
}

Container& Deployment::start(Volume& volume) {
  Container& container = containers_.emplace_back(Container::Setup{
      bucket_, random_, volume, storage_file(prunes_soon_, has_timestamps_, has_archive_), locks_,
      any_of(random_, std::array<Nanos, 3>{1s, 3s, 30s}),
      std::bind_front(&Ledger::on_acknowledged, &ledger_),
      std::bind_front(&Ledger::on_exit, &ledger_)});
  log("test", "start {}", container.id());
  if (has_bad_links_ && random_.chance(0.2) && !are_faults_over_) disturb(container);
  return container;
}

std::vector<Container*> Deployment::alive() {
  std::vector<Container*> found;
  for (Container& each : containers_) {
    if (each.is_alive()) found.push_back(&each);
  }
  return found;
}

void Deployment::take_random_step() {
  const std::vector<Container*> living = alive();
  const std::uint64_t step = random_.below(living.empty() ? 4 : 12);
  if (step < 4 && living.size() < kAliveMax) {
    if (step < 2) return bring_back();
    if (has_bad_links_ && !living.empty() && random_.chance(0.25))
      cut_off(*any_of(random_, living));
    Container& successor = start_empty();
    if (has_bad_links_ && !living.empty() && random_.chance(0.3)) {
      // It goes on writing, but looks dead to the container that it has replaced.
      scheduler::sleep(any_time(random_, 0s, 6s));
      cut_off(successor);
      scheduler::sleep(any_time(random_, 0s, 30s));
    }
    return;
  }
  // A rollback ends the newest container, and a good deployment the oldest.
  Container& container = *any_of(random_, living);
  if (container.life() == Container::Life::kPaused) {
    log("test", "resume {}", container.id());
    container.resume();
  } else if (step >= 9 && has_bad_links_) {
    if (step < 11) return disturb(container);
    for (Container* each : living) disturb(*each);
  } else if (step == 8 && has_pauses_) {
    log("test", "pause {}", container.id());
    was_disturbed_ = true;
    container.pause();
  } else if (step >= 6 && has_crashes_) {
    log("test", "kill {}", container.id());
    was_disturbed_ = true;
    container.kill();
    if (random_.chance(0.3)) start(container.volume());
  } else {
    log("test", "terminate {}", container.id());
    container.terminate();
  }
}

void Deployment::bring_back() {
  Volume& volume = volumes_[random_.below(volumes_.size())];
  const auto uses_it = [&](const Container* each) { return &each->volume() == &volume; };
  if (std::ranges::any_of(alive(), uses_it)) {
    start_empty();
    return;
  }
  const auto first = std::ranges::find_if(containers_, [&](auto& each) { return uses_it(&each); });
  log("test", "with the files of {}:", first->id());
  start(volume);
}

void Deployment::disturb(Container& container) {
  was_disturbed_ = true;
  Link& link = container.link();
  const Nanos time = any_time(random_, 1s, 45s);
  if (random_.chance(0.25)) {
    // The objects are tiny, so these rates make an upload take from a moment to many seconds.
    link.bytes_per_second = any_of(random_, std::array{50, 200, 1000});
    link.slow_until = scheduler::elapsed() + time;
    return log("test", "for {}, the link of {} carries {} bytes per second", format_duration(time),
               container.id(), link.bytes_per_second);
  }
  link.bad_until = scheduler::elapsed() + time;
  link.share = any_of(random_, std::array{0.05, 0.3, 1.0});
  link.fault.reset();
  if (random_.chance(0.6)) link.fault = static_cast<Fault>(random_.below(kFaults));
  link.only_uploads = random_.chance(0.4);
  log("test", "for {}, {} of the {} of {} get fault {}", format_duration(time), link.share,
      link.only_uploads ? "uploads" : "requests", container.id(),
      link.fault ? std::to_string(static_cast<int>(*link.fault)) : "any");
}

// For long enough to hide a new cluster's start, and to count as silent.
void Deployment::cut_off(Container& container) {
  was_disturbed_ = true;
  Link& link = container.link();
  const Nanos time = any_time(random_, 12s, 45s);
  link.bad_until = scheduler::elapsed() + time;
  link.share = 1.0;
  link.fault = any_of(random_, std::array{Fault::kRefused, Fault::kHangs});
  link.only_uploads = false;
  log("test", "for {}, {} cannot reach the bucket", format_duration(time), container.id());
}

void Deployment::end_faults() {
  // Silence must last long enough for any timeout to pass.
  scheduler::sleep(any_time(random_, 0s, 30s));
  log("test", "the faults end");
  are_faults_over_ = true;
  Nanos last_effect{0};
  for (Container& each : containers_) {
    if (each.life() == Container::Life::kPaused) each.resume();
    each.link().bad_until = each.link().slow_until = {};
    last_effect = std::max(last_effect, each.link().disturbed_until);
  }
  scheduler::sleep(std::max<Nanos>(last_effect - scheduler::elapsed(), 0s) + 2s);
  for (Container* each : alive()) {
    if (each->is_terminated()) stop(*each);
  }
}

Container& Deployment::end_outage() {
  if (alive().empty()) start_empty();
  for (int steps = 0;; steps++) {
    if (Container* writer = await_writer(kServesWithin)) return *writer;
    // A node restores only what continues its data. Nothing does if it has none, or after pruning,
    // and only an archive shows that anything does.
    const auto has_rows = [](Container* each) { return each->volume().has("(row "); };
    if (!was_disturbed_ && !prunes_soon_ && has_archive_ && std::ranges::any_of(alive(), has_rows))
      fail("no container takes writes, without any fault");
    if (steps == kRunbookStepsMax) fail("the runbook does not end the outage");
    log("test", "follow the runbook");
    follow_runbook();
  }
}

// Does what a container's /readyz says, and then the next step of the manual.
void Deployment::follow_runbook() {
  remove_undecided_backup();
  for (Container* each : alive()) {
    const std::string why = each->refusal();
    log("test", "{} is not ready: {}", each->id(), why);
    const std::string before = "delete ";
    if (why.find(before) == std::string::npos) continue;
    std::string_view rest = std::string_view(why).substr(why.find(before) + before.size());
    return bucket_.remove(std::string(take_until(rest, ' ')));
  }
  const auto is_new = [](const Container* each) { return each->refusal().empty(); };
  if (std::ranges::none_of(alive(), is_new)) {
    start_empty();
    return;
  }
  for (Container* each : alive()) {
    if (!is_new(each)) stop(*each);
  }
}

// Only faults let two clusters write. Then a restore asks the operator, and must not guess.
bool Deployment::remove_undecided_backup() {
  if (!was_disturbed_ || undecided_backup_.empty()) return false;
  log("test", "delete {}", undecided_backup_);
  bucket_.remove(std::exchange(undecided_backup_, {}));
  return true;
}

Container* Deployment::await_writer(Nanos time) {
  // A container that has only just started, or has been hidden, may yet change who writes.
  constexpr Nanos kSteadyFor = 4s;
  constexpr Nanos kLookEvery = 500ms;
  Container* writer = nullptr;
  Nanos steady{0};
  for (Nanos waited{0}; waited < time || writer != nullptr; waited += kLookEvery) {
    const auto found = std::ranges::find_if(containers_, &Container::takes_writes);
    Container* const now = found == containers_.end() ? nullptr : &*found;
    steady = now == std::exchange(writer, now) ? steady + kLookEvery : 0s;
    if (writer != nullptr && steady >= kSteadyFor) break;
    scheduler::sleep(kLookEvery);
  }
  return writer;
}

void Deployment::stop(Container& container) {
  log("test", "terminate {}", container.id());
  container.terminate();
  for (const Nanos deadline = scheduler::elapsed() + 5min; container.is_alive();) {
    if (scheduler::elapsed() > deadline) fail("the stop does not end");
    scheduler::sleep(200ms);
  }
}

}  // namespace rqlite::deployments
