// How a WriteQueue stops, and what it then tells of the requests that are left.
#include <algorithm>
#include <chrono>
#include <utility>

#include "common/base/log.h"
#include "services/queue/write_queue.h"

namespace rqlite::queue {
namespace {

// How long to wait for the leader to confirm batches that this node has applied, and that are
// therefore stored.
constexpr std::chrono::seconds kLastWordPatience(1);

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
    while ((pipeline_.batches() > 0 || answering_ > 0 || !is_idle()) && !gave_up_) {
      if (pipeline_.added_to() == accepted_ && pipeline_.is_applied_here()) {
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
  const Status closed = spooler_ ? spooler_->close() : Status();
  if (!closed.ok()) warn("queue", "{}", closed.text());
  Left left = tell_rest(spool_ != nullptr && closed.ok());
  // The next start makes dead letters from the spool.
  if (spooler_ && (spool_ == nullptr || !closed.ok() || spool_->has_unwritten())) {
    left.unkept_failures = spooler_->dead_letters().usage().pending;
  }
  return left;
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

WriteQueue::Left WriteQueue::tell_rest(bool is_spooled) {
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
    if (spool_ != nullptr) possible = std::max(accepted_, possible);
    (is_spooled && !spool_->has_unwritten() ? left.spooled : left.in_doubt) = {persisted + 1,
                                                                               possible};
    left.not_stored = {possible + 1, std::max(accepted_, possible)};
    rest = pipeline_.take_all();
    while (batcher_.requests() > 0) {
      for (Request& request : batcher_.take().requests) rest.push_back(std::move(request));
    }
    for (auto& [number, waiter] : std::exchange(waiters_, {}))
      rest.push_back({number, {}, std::move(waiter)});
  }
  for (const AdmissionQueue::Entry& each : refused) each.waiter->refused(shutting_down());
  for (const auto& [number, each] : settling) each.settled();
  // The next start applies persisted requests, if this one has not.
  const Status stored(Code::kUnknown,
                      "the node stops: the write is in the log and is applied by its next start");
  const Status in_doubt(Code::kUnknown,
                        "the outcome is unknown: the node stopped while the write was on its way");
  const Status spooled(
      Code::kUnknown,
      "the node stops: the write is in its spool and is applied after its next start");
  const Status not_stored(Code::kUnavailable, "the node stopped before it was stored");
  for (const Request& request : rest) {
    if (!request.waiter) continue;
    const std::uint64_t number = request.number;
    const Status& unsettled = is_spooled && spool_->is_written(number) ? spooled : in_doubt;
    request.waiter->failed(
        number, number <= persisted ? stored : (number <= possible ? unsettled : not_stored));
  }
  return left;
}

}  // namespace rqlite::queue
