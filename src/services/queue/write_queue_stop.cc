// How a write queue stops: what it still does, and what it tells those who wait.
#include <algorithm>
#include <utility>

#include "services/queue/write_queue.h"

namespace rqlite::queue {
namespace {

using namespace std::chrono_literals;

// How long to wait for the leader to confirm batches that this node has applied, and that are
// therefore stored.
constexpr std::chrono::nanoseconds kLastWordPatience = 1s;

}  // namespace

Status WriteQueue::shutting_down() { return {Code::kUnavailable, "shutting down"}; }

void WriteQueue::refuse_new() {
  std::vector<AdmissionQueue::Entry> refused;
  {
    MutexLock lock(mutex_);
    draining_ = true;
    batcher_.drain();
    refused = admissions_.take_all();
    counts_.refused_stopping += refused.size();
  }
  for (const AdmissionQueue::Entry& each : refused) each.waiter->refused(shutting_down());
  send_due();
}

// Calls the target without our lock: the target may hold its own lock while it calls this listener,
// which then takes ours.
void WriteQueue::stop_listening() {
  {
    MutexLock lock(mutex_);
    if (!std::exchange(listening_, false)) return;
  }
  target_.listen(nullptr);
}

WriteQueue::Left WriteQueue::drain(std::chrono::nanoseconds patience) {
  const TimePoint deadline = later(clock_.now(), patience);
  refuse_new();
  {
    MutexLock lock(mutex_);
    TimePoint until = deadline;
    while ((pipeline_.batches() > 0 || answering_ > 0 || batcher_.requests() > 0) && !gave_up_) {
      if (batcher_.requests() == 0 && pipeline_.is_applied_here()) {
        until = std::min(until, later(clock_.now(), kLastWordPatience));
      }
      if (clock_.now() >= until) break;
      clock_.wait_until(completed_, mutex_, until);
    }
    // No send starts from here on. One in progress still uses the target.
    drained_ = true;
    while (sending_) completed_.wait(mutex_);
  }
  stop_listening();
  answer_applied_here();
  return tell_rest();
}

void WriteQueue::answer_applied_here() {
  for (;;) {
    std::optional<CompletedBatch> answers;
    {
      MutexLock lock(mutex_);
      std::optional<Pipeline::CompletedBatch> completed = pipeline_.take_applied_here(clock_.now());
      if (!completed) return;
      answers = begin_answers(std::move(*completed));
    }
    finish_answers(std::move(*answers));
  }
}

void WriteQueue::give_up() {
  {
    MutexLock lock(mutex_);
    gave_up_ = true;
  }
  completed_.notify_all();
}

WriteQueue::Left WriteQueue::tell_rest() {
  std::vector<Request> rest;
  std::vector<AdmissionQueue::Entry> refused;
  std::multimap<std::uint64_t, Settling> settling;
  std::uint64_t persisted = 0;
  std::uint64_t possible = 0;
  Left left;
  {
    MutexLock lock(mutex_);
    refused = admissions_.take_all();
    settling = std::exchange(settling_, {});
    persisted = std::max(pipeline_.committed_to(), epoch_ - 1);
    possible = std::max(pipeline_.possible_to(), persisted);
    left.in_doubt = {persisted + 1, possible};
    left.not_stored = {possible + 1, std::max(accepted_, possible)};
    rest = pipeline_.take_all();
    while (batcher_.requests() > 0) {
      for (Request& request : batcher_.take().requests) rest.push_back(std::move(request));
    }
  }
  for (const AdmissionQueue::Entry& each : refused) each.waiter->refused(shutting_down());
  for (const auto& [number, each] : settling) each.settled();
  // The next start applies persisted requests, if this one has not.
  const Status stored(Code::kUnknown,
                      "the node stops: the write is in the log and is applied by its next start");
  const Status in_doubt(Code::kUnknown,
                        "the outcome is unknown: the node stopped while the write was on its way");
  const Status not_stored(Code::kUnavailable, "the node stopped before it was stored");
  for (const Request& request : rest) {
    if (!request.waiter) continue;
    const std::uint64_t number = request.number;
    request.waiter->failed(
        number, number <= persisted ? stored : (number <= possible ? in_doubt : not_stored));
  }
  return left;
}

}  // namespace rqlite::queue
