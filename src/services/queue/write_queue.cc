#include "services/queue/write_queue.h"

#include <algorithm>
#include <utility>

#include "common/base/log.h"
#include "storage/command/request.h"

namespace rqlite::queue {
namespace {

using namespace std::chrono_literals;

// How long to wait for the leader to confirm batches that this node has applied, and that are
// therefore stored.
constexpr std::chrono::nanoseconds kLastWordPatience = 1s;

// The delay before another attempt to extend the sequence numbers.
constexpr std::chrono::nanoseconds kExtendAgain = 1s;

}  // namespace

class WriteQueue::Answer final : public replica::WriteCallback {
 public:
  Answer(WriteQueue& queue, std::uint64_t first, std::uint64_t attempt)
      : queue_(queue), first_(first), attempt_(attempt) {}
  void committed() override { queue_.on_committed(first_, attempt_); }
  void applied(raft::Index index, std::vector<command::RequestResult> results) override {
    queue_.on_applied(first_, index, std::move(results));
  }
  void failed(const Status& why) override { queue_.on_failed(first_, why); }

 private:
  WriteQueue& queue_;
  const std::uint64_t first_;
  const std::uint64_t attempt_;
};

WriteQueue::WriteQueue(Limits limits, SequenceNumbers numbers, replica::BatchSink& target,
                       const Clock& clock)
    : limits_(limits),
      epoch_(numbers.first()),
      target_(target),
      clock_(clock),
      numbers_(std::move(numbers)),
      batcher_(limits.waiting),
      pipeline_(limits.under_way) {
  target_.listen(this);
}

void WriteQueue::start() {
  thread_ = Thread("queue", [this] { run(); });
}

WriteQueue::~WriteQueue() {
  stop_listening();
  {
    MutexLock lock(mutex_);
    stopping_ = true;
  }
  changed_.notify_one();
  thread_.join();
  (void)tell_rest();
}

void WriteQueue::enqueue(Request request) {
  accepted_ = request.number;
  counts_.count_accepted(request);
  batcher_.push(std::move(request), clock_.now());
}

Result<std::uint64_t> WriteQueue::push(Bytes& encoded, std::unique_ptr<Waiter>& waiter) {
  if (encoded.empty()) command::append_empty_request(encoded);
  const std::size_t statements = command::statements_in(encoded);
  bool send = false;
  bool wake = false;
  std::uint64_t number = 0;
  {
    MutexLock lock(mutex_);
    if (draining_ || stopping_) {
      counts_.refused_stopping++;
      return shutting_down();
    }
    if (Status status = batcher_.has_room(encoded.size()); !status.ok()) {
      if (status.code() == Code::kTooLarge) counts_.refused_large++;
      return status;
    }
    // Requests that wait for space came first.
    const std::optional<std::uint64_t> next = admissions_.empty() ? numbers_.next() : std::nullopt;
    if (!next) return Status(Code::kFull, "queue is full");
    number = *next;
    const std::optional<TimePoint> before = batcher_.due();
    enqueue({number, std::move(encoded), std::move(waiter), statements});
    const std::optional<TimePoint> due = batcher_.due();
    send = due && *due <= clock_.now() && pipeline_.has_room() && !sending_;
    // Wake the thread only if this request changes when it must act.
    wake = !send && due != before && pipeline_.has_room();
  }
  if (send) send_due();
  if (wake) changed_.notify_one();
  return number;
}

std::uint64_t WriteQueue::push_when_room(Bytes encoded, std::unique_ptr<AdmissionWaiter> waiter,
                                         TimePoint deadline) {
  if (encoded.empty()) command::append_empty_request(encoded);
  const std::size_t statements = command::statements_in(encoded);
  std::uint64_t ticket = 0;
  Status refused;
  {
    MutexLock lock(mutex_);
    if (draining_ || stopping_) {
      counts_.refused_stopping++;
      refused = shutting_down();
    } else if (Status room = batcher_.has_room(encoded.size()); room.code() == Code::kTooLarge) {
      counts_.refused_large++;
      refused = room;
    } else {
      ticket = ++tickets_;
      admissions_.enter(ticket, {std::move(encoded), std::move(waiter), deadline, statements});
    }
  }
  if (ticket == 0) {
    waiter->refused(refused);
  } else {
    changed_.notify_one();
  }
  return ticket;
}

std::uint64_t WriteQueue::when_settled(std::uint64_t number, std::function<void()> settled) {
  {
    MutexLock lock(mutex_);
    const bool own = number >= epoch_ && number <= accepted_;
    if (own && number > pipeline_.applied_to() && !stopping_) {
      settling_.emplace(number, Settling{++tickets_, std::move(settled)});
      return tickets_;
    }
  }
  settled();
  return 0;
}

void WriteQueue::stop_waiting(std::uint64_t ticket) {
  std::optional<AdmissionQueue::Entry> gone;
  Settling settling;
  MutexLock lock(mutex_);
  gone = admissions_.take(ticket);
  // There may be space for the next ones now.
  if (gone) return changed_.notify_one();
  for (auto each = settling_.begin(); each != settling_.end(); ++each) {
    if (each->second.ticket != ticket) continue;
    settling = std::move(each->second);
    settling_.erase(each);
    return;
  }
}

std::vector<std::function<void()>> WriteQueue::take_settled() {
  std::vector<std::function<void()>> settled;
  const auto end = settling_.upper_bound(pipeline_.applied_to());
  for (auto each = settling_.begin(); each != end; ++each) {
    settled.push_back(std::move(each->second.settled));
  }
  settling_.erase(settling_.begin(), end);
  return settled;
}

Progress WriteQueue::progress(std::uint64_t number) {
  MutexLock lock(mutex_);
  if (number < epoch_ || number > accepted_) return Progress::kUnknown;
  if (number <= pipeline_.applied_to()) return Progress::kSettled;
  return number <= pipeline_.committed_to() ? Progress::kPersisted : Progress::kQueued;
}

raft::Index WriteQueue::applied_index() {
  MutexLock lock(mutex_);
  return applied_index_;
}

Report WriteQueue::report() {
  MutexLock lock(mutex_);
  Report report{counts_};
  report.depth = batcher_.requests();
  report.bytes = batcher_.bytes();
  report.in_flight = pipeline_.requests();
  report.accepted = accepted_;
  auto if_any = [&](std::uint64_t number) { return number < epoch_ ? 0 : number; };
  report.persisted = if_any(pipeline_.committed_to());
  report.applied = if_any(pipeline_.applied_to());
  if (pipeline_.batches() > 0) {
    report.oldest_age = clock_.now() - pipeline_.oldest();
  } else if (report.depth > 0) {
    report.oldest_age = clock_.now() - batcher_.oldest();
  }
  report.waiting_for_room = admissions_.size();
  return report;
}

void WriteQueue::run() {
  while (wait_for_work()) work();
}

void WriteQueue::work() {
  extend_numbers();
  admit_and_expire();
  send_due();
}

std::optional<TimePoint> WriteQueue::due() {
  MutexLock lock(mutex_);
  return next_event();
}

bool WriteQueue::admits_somebody() const {
  return !admissions_.empty() && !numbers_.exhausted() &&
         batcher_.has_room(admissions_.first().encoded.size()).ok();
}

std::optional<TimePoint> WriteQueue::next_event() const {
  std::optional<TimePoint> next;
  auto consider = [&next](std::optional<TimePoint> time) {
    if (time && (!next || *time < *next)) next = time;
  };
  if (numbers_.wants_extension()) consider(extend_at_);
  if (!sending_ && !drained_) {
    consider(pipeline_.due());
    if (pipeline_.has_room()) consider(batch_due());
  }
  consider(admissions_.next_deadline());
  if (admits_somebody()) consider(TimePoint::min());
  return next;
}

std::optional<TimePoint> WriteQueue::batch_due() const {
  // While requests wait for space, do not wait for a batch to fill.
  if (!admissions_.empty() && batcher_.requests() > 0) return batcher_.oldest();
  return batcher_.due();
}

bool WriteQueue::wait_for_work() {
  MutexLock lock(mutex_);
  while (!stopping_) {
    const std::optional<TimePoint> next = next_event();
    if (next && *next <= clock_.now()) return true;
    if (next) {
      clock_.wait_until(changed_, mutex_, *next);
    } else {
      changed_.wait(mutex_);
    }
  }
  return false;
}

void WriteQueue::extend_numbers() {
  SequenceNumbers* numbers = nullptr;
  {
    MutexLock lock(mutex_);
    if (!numbers_.wants_extension() || extend_at_ > clock_.now()) return;
    numbers = &numbers_;
  }
  // Write to disk without the lock, so that clients do not wait. Only this thread calls extend(),
  // which may run concurrently with next().
  const Result<std::uint64_t> bound = numbers->extend();
  MutexLock lock(mutex_);
  if (bound.ok()) {
    numbers_.set_bound(*bound);
  } else {
    extend_at_ = clock_.now() + kExtendAgain;
    log("queue", "cannot reserve more sequence numbers: {}", bound.error().text());
  }
}

// Refuses requests whose deadline has passed, and queues others in order while there is space.
void WriteQueue::admit_and_expire() {
  std::vector<AdmissionQueue::Entry> late;
  {
    MutexLock lock(mutex_);
    late = admissions_.take_late(clock_.now());
    counts_.refused_full += late.size();
    while (admits_somebody()) {
      AdmissionQueue::Entry first = admissions_.take_first();
      const std::uint64_t number = *numbers_.next();
      // Call the waiter under the lock, so that no other request is queued between taking the
      // number and enqueue(). The waiter must not block.
      std::unique_ptr<Waiter> waiter = first.waiter->accepted(number);
      enqueue({number, std::move(first.encoded), std::move(waiter), first.statements});
    }
  }
  for (const AdmissionQueue::Entry& each : late) {
    each.waiter->refused({Code::kFull, "queue is full"});
  }
}

void WriteQueue::send_due() {
  bool wake = false;
  {
    MutexLock lock(mutex_);
    // Another thread is sending, one at a time to keep the order. Before it stops it checks again,
    // under the lock, for batches that are due, so it also sends this one.
    if (sending_) return;
    sending_ = true;
    while (std::optional<Pipeline::Send> send = next_to_send()) {
      const std::uint64_t first = send->first;
      auto answer = std::make_unique<Answer>(*this, first, send->attempt);
      mutex_.unlock();
      if (send->stored_at) {
        target_.confirm(*send->stored_at, std::move(answer));
      } else {
        target_.write(std::move(send->batch), epoch_, first, std::move(answer));
      }
      mutex_.lock();
    }
    sending_ = false;
    completed_.notify_all();
    const std::optional<TimePoint> next = next_event();
    wake = next.has_value();
  }
  if (wake) changed_.notify_one();
}

std::optional<Pipeline::Send> WriteQueue::next_to_send() {
  if (drained_ || stopping_) return std::nullopt;
  const TimePoint now = clock_.now();
  if (std::optional<Pipeline::Send> again = pipeline_.next_to_send(now)) {
    if (!again->stored_at) counts_.resends++;
    return again;
  }
  const std::optional<TimePoint> due = batch_due();
  if (!due || *due > now || !pipeline_.has_room()) return std::nullopt;
  Batch batch = batcher_.take();
  if (!admissions_.empty()) batch.reason = FlushReason::kSize;
  counts_.count_sent(batch, now);
  pipeline_.add(std::move(batch.requests), batch.arrived.front(), now);
  return pipeline_.next_to_send(now);
}

void WriteQueue::on_committed(std::uint64_t first, std::uint64_t attempt) {
  MutexLock lock(mutex_);
  pipeline_.committed(first, attempt);
}

void WriteQueue::on_applied(std::uint64_t first, raft::Index index,
                            std::vector<command::RequestResult> results) {
  std::optional<CompletedBatch> answers;
  {
    MutexLock lock(mutex_);
    std::optional<Pipeline::CompletedBatch> completed =
        pipeline_.applied(first, {index, std::move(results)}, clock_.now());
    if (!completed) return;
    answers = begin_answers(std::move(*completed));
  }
  // Send the next batch before calling this one's waiters.
  send_due();
  changed_.notify_one();
  finish_answers(std::move(*answers));
}

WriteQueue::CompletedBatch WriteQueue::begin_answers(Pipeline::CompletedBatch completed) {
  answering_++;
  counts_.count_completed(completed);
  applied_index_ = std::max(applied_index_, completed.outcome.index);
  return {std::move(completed), take_settled()};
}

void WriteQueue::finish_answers(CompletedBatch answers) {
  auto& [requests, outcome, took] = answers.completed;
  outcome.results.resize(requests.size());
  for (std::size_t i = 0; i < requests.size(); i++) {
    if (!requests[i].waiter) continue;
    requests[i].waiter->applied(requests[i].number, outcome.index, std::move(outcome.results[i]));
  }
  for (const std::function<void()>& each : answers.settled) each();
  MutexLock lock(mutex_);
  answering_--;
  // Notify under the lock: once drain() sees the change, the queue may be destroyed.
  completed_.notify_all();
}

void WriteQueue::on_stream_applied(std::uint64_t epoch, std::uint64_t first, raft::Index index,
                                   std::vector<command::RequestResult> results) {
  // Batches of an earlier start have no waiters here.
  if (epoch != epoch_) return;
  MutexLock lock(mutex_);
  pipeline_.applied_here(first, {index, std::move(results)});
  completed_.notify_all();
}

void WriteQueue::on_failed(std::uint64_t first, const Status& why) {
  bool never = false;
  {
    MutexLock lock(mutex_);
    counts_.count_failure(why.code());
    never = pipeline_.failed(first, why, clock_.now());
  }
  if (never)
    log("queue", "cannot store the batch that starts at sequence number {}: {}", first, why.text());
  changed_.notify_one();
}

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
