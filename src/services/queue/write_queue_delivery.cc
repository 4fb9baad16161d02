// How a WriteQueue sends its batches, and passes on their outcomes.
#include <algorithm>
#include <utility>

#include "common/base/log.h"
#include "services/queue/spaced_numbers.h"
#include "services/queue/spool/spooled_request.h"
#include "services/queue/write_queue.h"

namespace rqlite::queue {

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
      auto answer = replica::on_outcome([this, first](Result<replica::Applied> outcome) {
        outcome.ok() ? on_applied(first, *std::move(outcome)) : on_failed(first, outcome.error());
      });
      mutex_.unlock();
      if (send->stored_at) {
        target_.confirm(*send->stored_at, std::move(answer));
      } else {
        // After a crash, the dead letter of an applied request comes from its record.
        spool_.flush();
        target_.write(std::move(send->batch), {target_.raft_id().value(), epoch_, first},
                      std::move(answer));
      }
      mutex_.lock();
    }
    if (std::exchange(needs_commit_, false) && life_ < Life::kDrained) {
      const raft::Index index = executed_index_;
      mutex_.unlock();
      target_.confirm(index, replica::on_done([](const Status&) {}));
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
  if (life_ >= Life::kDrained) return std::nullopt;
  const TimePoint now = clock_.now();
  if (std::optional<Pipeline::Send> again = pipeline_.next_to_send(now)) {
    if (again->is_repeated) counts_.resends++;
    return again;
  }
  const std::optional<pacing::Slot> slot = pacing::next_batch(state(now), writer_load(now));
  if (!slot || slot->from > now) return std::nullopt;
  Batch batch = batcher_.take(slot->bytes_max);
  if (is_flushing() && batch.reason == FlushReason::kTime) batch.reason = FlushReason::kWaiter;
  if (!admissions_.empty() || backlog_.requests > 0) batch.reason = FlushReason::kSize;
  if (backlog_.requests > 0) spooler_->wake();
  counts_.count_sent(batch, now);
  pipeline_.add(std::move(batch.requests), batch.arrived.front(), now);
  return pipeline_.next_to_send(now);
}

void WriteQueue::on_applied(std::uint64_t first, replica::Applied outcome) {
  std::optional<CompletedBatch> answers;
  {
    MutexLock lock(mutex_);
    std::optional<Pipeline::CompletedBatch> completed =
        pipeline_.applied(first, std::move(outcome), clock_.now());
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
  std::vector<Request>& requests = completed.requests;
  const TimePoint now = clock_.now();
  account_ = pacing::after_delivery(
      state(now),
      {{requests.size(), completed.bytes}, completed.failures(), completed.was_deferred()}, now);
  completed.outcome.results.resize(requests.size());
  // Before the spooler takes the failed requests, which have their users' names.
  senders_.note(requests, completed.outcome.results, now);
  const std::uint64_t first = requests.front().number;
  for (auto each = waiters_.lower_bound(first);
       each != waiters_.end() && each->first <= requests.back().number;
       each = waiters_.erase(each)) {
    requests[each->first - first].waiter = std::move(each->second);
  }
  if (spooler_) pass_to_spooler(completed);
  return {std::move(completed), take_settled()};
}

void WriteQueue::pass_to_spooler(Pipeline::CompletedBatch& completed) {
  const StreamId stream{target_.raft_id().value(), epoch_};
  std::vector<FailedRequest> failures;
  for (std::size_t i = 0; i < completed.requests.size(); i++) {
    spooler_->log_errors(completed.requests[i], completed.outcome.results[i]);
    add_failure(failures, stream, completed.requests[i], completed.outcome.results[i]);
  }
  spooler_->completed(std::move(failures), pipeline_.completed_to());
  if (spool_.lacks_spare()) spooler_->wake();
}

void WriteQueue::finish_answers(CompletedBatch answers) {
  auto& [requests, outcome, took, bytes] = answers.completed;
  for (std::size_t i = 0; i < requests.size(); i++) {
    if (!requests[i].waiter) continue;
    const std::uint64_t own = outcome.results[i].index;
    requests[i].waiter->applied(requests[i].number, own == 0 ? outcome.index : raft::Index(own),
                                std::move(outcome.results[i]));
  }
  for (const std::function<void()>& each : answers.settled) each();
  MutexLock lock(mutex_);
  answering_--;
  // Notify under the lock: once drain() sees the change, the queue may be destroyed.
  completed_.notify_all();
}

void WriteQueue::on_stream_begins(std::size_t bytes) {
  MutexLock lock(mutex_);
  cost_.begin(bytes, clock_.now());
}

void WriteQueue::on_stream_ends(std::size_t bytes) {
  MutexLock lock(mutex_);
  cost_.end(bytes, clock_.now());
}

bool WriteQueue::on_stream_executed(std::uint64_t epoch, std::uint64_t last, raft::Index index,
                                    bool is_proposer) {
  MutexLock lock(mutex_);
  const TimePoint now = clock_.now();
  executed_index_ = index;
  // The replay of an earlier start sends one batch at a time. But until its first one is done, such
  // entries come from the log of a restart, which late commits make quick.
  bool is_awaited = is_proposer || replay_.applied_index != raft::Index();
  if (epoch == epoch_) {
    const Pipeline::Commit commit = pipeline_.executed(last, now);
    is_awaited = commit == Pipeline::Commit::kIsOfLastBatch
                     ? !pacing::next_slot(state(now), writer_load(now))
                     : commit == Pipeline::Commit::kIsAwaited;
  }
  needs_commit_ |= is_awaited && !is_proposer;
  const bool may_have_slot =
      pipeline_.batches() >= limits_.under_way.batches && batcher_.requests() > 0;
  if (needs_commit_ || may_have_slot) changed_.notify_one();
  return is_awaited;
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
  Pipeline::Failure failure{};
  {
    MutexLock lock(mutex_);
    counts_.count_failure(why.code());
    failure = pipeline_.failed(first, why, clock_.now());
    if (failure == Pipeline::Failure::kOutage)
      account_ = pacing::after_failure(account_, why.code(), clock_.now());
  }
  if (failure == Pipeline::Failure::kReplaced)
    log("queue", "cannot store the batch that starts at sequence number {}: {}", spaced(first),
        why.text());
  changed_.notify_one();
}

}  // namespace rqlite::queue
