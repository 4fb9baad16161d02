#include "services/queue/write_queue.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "common/base/log.h"
#include "services/queue/due.h"
#include "services/queue/spool/spooled_request.h"
#include "storage/command/request.h"

namespace rqlite::queue {
namespace {

using namespace std::chrono_literals;

// The delay before another attempt to extend the sequence numbers.
constexpr std::chrono::nanoseconds kExtendAgain = 1s;

// How long a stop waits for the leader to confirm batches that this node has applied, and that are
// therefore stored.
constexpr std::chrono::nanoseconds kConfirmationTimeout = 1s;

// See AdmissionQueue::enter(). A connection has only one request at a time, so it needs no name.
Bytes sender_of(const Arrival& arrival) {
  // Resent letters keep their order, whoever their users are.
  if (arrival.original.number != 0) return "letters";
  const command::UserView user =
      command::RequestReader(command::first_request(arrival.encoded)).user();
  return user.is_limited() ? "user " + Bytes(user.name) : Bytes();
}

std::optional<TimePoint> due_of(const std::optional<pacing::Slot>& batch) {
  return batch ? std::optional(batch->from) : std::nullopt;
}

// The age of a spooled request. The clock may have gone back since.
Nanos age_of(std::int64_t accepted_ms, const Clock& clock) {
  if (accepted_ms == 0) return {};
  return std::chrono::milliseconds(
      std::max<std::int64_t>(0, unix_milliseconds_of(clock.wall_now()) - accepted_ms));
}

}  // namespace

WriteQueue::WriteQueue(Limits limits, SequenceNumbers numbers, replica::BatchSink& target,
                       const Clock& clock, std::unique_ptr<Spooler> spooler)
    : limits_(limits),
      epoch_(numbers.first()),
      target_(target),
      clock_(clock),
      spooler_(std::move(spooler)),
      spool_(spooler_ ? spooler_->spool() : Spool::disabled()),
      numbers_(std::move(numbers)),
      batcher_(limits.waiting) {
  if (spooler_) spooler_->attach(*this, target);
  target_.listen(this);
}

void WriteQueue::start() {
  thread_ = Thread("queue", [this] {
    while (wait_for_work()) work_in_memory();
  });
  if (spooler_) spooler_->start();
}

WriteQueue::~WriteQueue() {
  bool is_listening = false;
  {
    MutexLock lock(mutex_);
    is_listening = std::exchange(life_, Life::kEnded) < Life::kDrained;
  }
  // Without our lock: the target may hold its own while it calls this listener, which takes ours.
  if (is_listening) target_.listen(nullptr);
  changed_.notify_one();
  thread_.join();
  if (spooler_) spooler_->stop();
  (void)tell_rest(false);
}

pacing::QueueState WriteQueue::state(TimePoint now) const {
  return {.waiting_limits = limits_.waiting,
          .in_flight_limits = limits_.under_way,
          .account = account_,
          .is_idle = is_idle(),
          .backlog = backlog_,
          .in_batcher = {batcher_.requests(), batcher_.bytes()},
          .in_flight = pipeline_.in_flight(),
          .may_spool = spool_.is_enabled() && !spool_.has_unwritten(),
          .seconds_per_byte = cost_.seconds_per_byte(now),
          .usual_seconds_per_byte = cost_.usual_seconds_per_byte(),
          // The first batch of this start ends all earlier streams.
          .may_send = replay_.is_done && !waits_for_dead_letters(),
          .is_urgent = !admissions_.empty() || is_flushing(),
          .oldest = batcher_.requests() > 0 ? batcher_.oldest() : now,
          .batcher_due = batcher_.due()};
}

replica::WriterLoad WriteQueue::writer_load(TimePoint now) const {
  if (life_ >= Life::kDrained) return {};
  return target_.writer_load(now);
}

bool WriteQueue::fits_spool(std::size_t bytes) const {
  // A request that is neither spooled nor delivered times out, and each retry would add a copy.
  const bool may_bypass = account_.last_failure == Code::kOk;
  return spool_.has_space(bytes, may_bypass);
}

std::uint64_t WriteQueue::enqueue(AdmissionQueue::Entry& entry, const pacing::QueueState& queue,
                                  const pacing::Admission& admission, TimePoint now) {
  account_ = pacing::after_admission(queue, admission, now);
  Arrival& arrival = entry.arrival;
  const std::uint64_t number = *numbers_.next();
  const auto [resends, accepted_ms] = arrival.original;
  const bool is_awaited = arrival.waiter != nullptr && resends == 0;
  Request request{
      .number = number,
      .encoded = std::move(arrival.encoded),
      .waiter = std::move(arrival.waiter),
      .statements = entry.statements,
      .accepted_ms = accepted_ms != 0 ? accepted_ms : unix_milliseconds_of(clock_.wall_now()),
      .resends = resends,
      .is_awaited = is_awaited};
  is_idle_.store(false, std::memory_order_release);
  accepted_ = request.number;
  counts_.count_accepted(request);
  if (request.resends != 0) dead_letters().note_resent(request.resends);
  if (spool_.append({request.number, request.accepted_ms, request.encoded, request.resends,
                     request.is_awaited},
                    now))
    spooler_->wake();
  const std::size_t bytes = request.encoded.size();
  const bool fits_in_memory = backlog_.requests == 0 && pacing::has_capacity(queue, bytes) &&
                              batcher_.bytes() < limits_.memory_bytes;
  if (fits_in_memory || !spool_.is_enabled()) {
    batcher_.push(std::move(request), now);
  } else {
    backlog_ = {backlog_.requests + 1, backlog_.bytes + bytes};
    if (request.waiter) set_waiter(number, std::move(request.waiter));
  }
  return number;
}

void WriteQueue::set_waiter(std::uint64_t number, std::unique_ptr<Waiter> waiter) {
  flush_to_ = std::max(flush_to_, number);
  waiters_.emplace(number, std::move(waiter));
  await(number);
}

void WriteQueue::await(std::uint64_t number) {
  pipeline_.await(number);
  needs_commit_ |= pipeline_.applied_to() < number && number <= pipeline_.executed_to();
}

// While there is a backlog, only the spooler adds to the batcher, so all that it reads will fit.
WriteQueue::Wanted WriteQueue::wanted_from_spool() {
  MutexLock lock(mutex_);
  if (batcher_.requests() > 0) return {};
  return {.first = accepted_ + 1 - backlog_.requests,
          .requests = std::min<std::uint64_t>(backlog_.requests, limits_.waiting.capacity),
          .bytes = std::min(
              {limits_.memory_bytes, limits_.waiting.bytes_max, pacing::kBacklogBatchBytes})};
}

void WriteQueue::on_spooler_progress(std::vector<Request> requests,
                                     const Replay::Progress& replay) {
  std::vector<std::function<void()>> settled;
  {
    MutexLock lock(mutex_);
    const TimePoint now = clock_.now();
    for (Request& each : requests) {
      // The placeholder of a lost request has another size.
      backlog_.bytes -= std::min(backlog_.bytes, each.encoded.size());
      if (--backlog_.requests == 0) backlog_.bytes = 0;
      flush_to_ = std::max(flush_to_, each.number);
      const TimePoint arrived = now - age_of(each.accepted_ms, clock_);
      batcher_.push(std::move(each), arrived);
    }
    if (replay.requests < replay_.requests) {
      const pacing::Delivery delivery{.amount = {replay_.requests - replay.requests},
                                      .is_replay = !replay.is_done};
      account_ = pacing::after_delivery(state(now), delivery, now);
    }
    if (replay.failure != Code::kOk)
      account_ = pacing::after_failure(account_, replay.failure, now);
    applied_index_ = std::max(applied_index_, replay.applied_index);
    replay_ = replay;
    settled = take_settled();
  }
  changed_.notify_one();
  completed_.notify_all();
  for (const std::function<void()>& each : settled) each();
}

std::uint64_t WriteQueue::push(Arrival arrival) {
  if (arrival.encoded.empty()) command::append_empty_request(arrival.encoded);
  const std::size_t bytes = arrival.encoded.size();
  const std::size_t statements = command::statements_in(arrival.encoded);
  AdmissionQueue::Entry entry{std::move(arrival), statements};
  Result<std::uint64_t> decision = 0;
  bool send = false;
  bool wake = false;
  {
    MutexLock lock(mutex_);
    const TimePoint now = clock_.now();
    const pacing::QueueState queue = state(now);
    const replica::WriterLoad writer = writer_load(now);
    const pacing::Admission admission =
        pacing::admit(queue, writer, {bytes, fits_spool(bytes)}, now);
    if (life_ != Life::kRunning) {
      counts_.refused_stopping++;
      decision = shutting_down();
    } else if (admission.reason == pacing::Admission::Reason::kTooLarge) {
      counts_.refused_large++;
      decision = batcher_.has_room(bytes);
    } else if (admission.is_now() && admissions_.empty() && !numbers_.exhausted()) {
      const std::optional<TimePoint> before = due_of(pacing::next_batch(queue, writer));
      decision = enqueue(entry, queue, admission, now);
      const std::optional<TimePoint> due = due_of(pacing::next_batch(state(now), writer));
      send = due && *due <= now && !sending_;
      // Wake the thread only if this request changes when it must act.
      wake = !send && due != before;
    } else if (entry.arrival.deadline <= now) {
      counts_.refused_full++;
      decision = queue_is_full();
    } else {
      Bytes sender = sender_of(entry.arrival);
      admissions_.enter(++tickets_, std::move(sender), std::move(entry));
      changed_.notify_one();
      return tickets_;
    }
  }
  entry.arrival.on_decision(decision);
  if (send) send_due();
  if (wake) changed_.notify_one();
  return 0;
}

bool WriteQueue::add_waiter(std::uint64_t number, std::unique_ptr<Waiter> waiter) {
  {
    MutexLock lock(mutex_);
    if (number <= pipeline_.applied_to() || life_ >= Life::kDrained) return false;
    set_waiter(number, std::move(waiter));
  }
  send_due();
  return true;
}

Code WriteQueue::last_failure() {
  MutexLock lock(mutex_);
  return account_.last_failure;
}

std::uint64_t WriteQueue::flush() {
  std::uint64_t last = 0;
  {
    MutexLock lock(mutex_);
    last = flush_to_ = std::max(accepted_, epoch_ - 1);
    await(last);
  }
  send_due();
  return last;
}

std::uint64_t WriteQueue::settled_to() const {
  return replay_.is_done ? std::max(pipeline_.applied_to(), epoch_ - 1) : replay_.settled;
}

bool WriteQueue::is_settled(std::uint64_t number) {
  MutexLock lock(mutex_);
  return number <= settled_to();
}

std::uint64_t WriteQueue::when_settled(std::uint64_t number, std::function<void()> settled) {
  {
    MutexLock lock(mutex_);
    // For flush(), the number before the epoch stands for all of the replay.
    const bool own = (number >= epoch_ - 1 && number <= std::max(accepted_, epoch_ - 1)) ||
                     (spooler_ && spooler_->is_replayed(number));
    if (own && number > settled_to() && life_ < Life::kDrained) {
      settling_.emplace(number, Settling{++tickets_, std::move(settled)});
      await(number);
      if (needs_commit_) changed_.notify_one();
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
  is_idle_.store(replay_.is_done && settled_to() >= accepted_, std::memory_order_release);
  const auto end = settling_.upper_bound(settled_to());
  for (auto each = settling_.begin(); each != end; ++each) {
    settled.push_back(std::move(each->second.settled));
  }
  settling_.erase(settling_.begin(), end);
  return settled;
}

Progress WriteQueue::progress(std::uint64_t number) {
  MutexLock lock(mutex_);
  if (spooler_ && spooler_->is_replayed(number)) {
    return number <= settled_to() ? Progress::kSettled : Progress::kReplaying;
  }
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
  report.backlog = backlog_.requests + replay_.requests;
  report.depth = batcher_.requests() + report.backlog;
  report.bytes = batcher_.bytes();
  report.in_flight = pipeline_.requests();
  report.accepted = accepted_;
  auto if_any = [&](std::uint64_t number) { return number < epoch_ ? 0 : number; };
  report.persisted = if_any(pipeline_.committed_to());
  report.applied = if_any(pipeline_.applied_to());
  if (!replay_.is_done) {
    report.oldest_age = age_of(replay_.oldest_ms, clock_);
  } else if (pipeline_.batches() > 0) {
    report.oldest_age = clock_.now() - pipeline_.oldest();
  } else if (batcher_.requests() > 0) {
    report.oldest_age = clock_.now() - batcher_.oldest();
  }
  report.waiting_for_room = admissions_.size();
  report.failed_requests += replay_.failed_requests;
  report.lost_requests = replay_.lost_requests;
  report.spool_bytes = replay_.bytes;
  if (spooler_) spooler_->add_to(report);
  return report;
}

void WriteQueue::work() {
  if (spooler_ && spooler_->due().value_or(TimePoint::max()) <= clock_.now()) spooler_->work();
  work_in_memory();
}

void WriteQueue::work_in_memory() {
  extend_numbers();
  admit_and_expire();
  send_due();
}

std::optional<TimePoint> WriteQueue::due() {
  MutexLock lock(mutex_);
  return earlier(next_event(), spooler_ ? spooler_->due() : std::nullopt);
}

std::optional<pacing::Admission> WriteQueue::next_admission(const pacing::QueueState& queue,
                                                            const replica::WriterLoad& writer,
                                                            TimePoint now) const {
  if (admissions_.empty() || numbers_.exhausted()) return std::nullopt;
  const AdmissionQueue::Next next = admissions_.next(pacing::passed_bytes_max(queue));
  return pacing::admit(queue, writer, {next.bytes, fits_spool(next.bytes)}, now);
}

std::optional<TimePoint> WriteQueue::next_event() const {
  const TimePoint now = clock_.now();
  const pacing::QueueState queue = state(now);
  const replica::WriterLoad writer = writer_load(now);
  std::optional<TimePoint> next = admissions_.next_deadline();
  auto consider = [&next](std::optional<TimePoint> time) { next = earlier(next, time); };
  if (numbers_.wants_extension()) consider(extend_at_);
  if (!sending_ && life_ < Life::kDrained) {
    if (needs_commit_) return TimePoint::min();
    consider(pipeline_.due());
    consider(due_of(pacing::next_batch(queue, writer)));
  }
  if (const std::optional<pacing::Admission> admission = next_admission(queue, writer, now))
    consider(admission->is_now() ? TimePoint::min() : admission->ask_at);
  return next;
}

bool WriteQueue::is_flushing() const {
  return flush_to_ > std::max(pipeline_.added_to(), epoch_ - 1);
}

bool WriteQueue::wait_for_work() {
  MutexLock lock(mutex_);
  while (life_ != Life::kEnded) {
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

// Refuses requests whose deadline has passed, and queues others while there is space.
void WriteQueue::admit_and_expire() {
  std::vector<std::pair<AdmissionQueue::Entry, Result<std::uint64_t>>> decided;
  {
    MutexLock lock(mutex_);
    const TimePoint now = clock_.now();
    for (AdmissionQueue::Entry& late : admissions_.take_late(now)) {
      counts_.refused_full++;
      decided.emplace_back(std::move(late), queue_is_full());
    }
    const replica::WriterLoad writer = writer_load(now);
    while (!admissions_.empty()) {
      const pacing::QueueState queue = state(now);
      const std::optional<pacing::Admission> admission = next_admission(queue, writer, now);
      if (!admission || !admission->is_now()) break;
      AdmissionQueue::Entry next = admissions_.take_next(pacing::passed_bytes_max(queue));
      const std::uint64_t number = enqueue(next, queue, *admission, now);
      decided.emplace_back(std::move(next), number);
    }
  }
  for (auto& [entry, decision] : decided) entry.arrival.on_decision(decision);
}

Status WriteQueue::queue_is_full() const {
  const bool is_disk_full = account_.last_failure == Code::kDiskFull;
  return {Code::kFull, is_disk_full ? std::string("queue is full: ") + replica::kOnlyReserveLeft
                                    : "queue is full"};
}

Status WriteQueue::shutting_down() { return {Code::kUnavailable, "shutting down"}; }

void WriteQueue::refuse_new() {
  std::vector<AdmissionQueue::Entry> refused;
  {
    MutexLock lock(mutex_);
    life_ = std::max(life_, Life::kDraining);
    batcher_.drain();
    await(accepted_);
    refused = admissions_.take_all();
    counts_.refused_stopping += refused.size();
  }
  for (AdmissionQueue::Entry& each : refused) each.arrival.on_decision(shutting_down());
  send_due();
}

WriteQueue::Left WriteQueue::drain(std::chrono::nanoseconds patience) {
  const TimePoint deadline = later(clock_.now(), patience);
  refuse_new();
  bool is_listening = false;
  {
    MutexLock lock(mutex_);
    TimePoint until = deadline;
    while (pipeline_.batches() > 0 || answering_ > 0 || !is_idle()) {
      if (pipeline_.added_to() == accepted_ && pipeline_.is_applied_here()) {
        until = std::min(until, later(clock_.now(), kConfirmationTimeout));
      }
      if (clock_.now() >= until) break;
      clock_.wait_until(completed_, mutex_, until);
    }
    // No send starts from here on. One in progress still uses the target.
    is_listening = std::exchange(life_, Life::kDrained) < Life::kDrained;
    while (sending_) completed_.wait(mutex_);
  }
  if (is_listening) target_.listen(nullptr);
  answer_applied_here();
  const Status closed = spooler_ ? spooler_->close() : Status();
  if (!closed.ok()) warn("queue", "{}", closed.text());
  const bool is_spooled = spool_.is_enabled() && closed.ok();
  Left left = tell_rest(is_spooled);
  // The next start makes dead letters from the spool.
  if (spooler_ && (!is_spooled || spool_.has_unwritten())) {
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
    if (spool_.is_enabled()) possible = std::max(accepted_, possible);
    (is_spooled && !spool_.has_unwritten() ? left.spooled : left.in_doubt) = {persisted + 1,
                                                                              possible};
    left.not_stored = {possible + 1, std::max(accepted_, possible)};
    rest = pipeline_.take_all();
    while (batcher_.requests() > 0) {
      for (Request& request : batcher_.take().requests) rest.push_back(std::move(request));
    }
    for (auto& [number, waiter] : std::exchange(waiters_, {}))
      rest.push_back({number, {}, std::move(waiter)});
  }
  for (AdmissionQueue::Entry& each : refused) each.arrival.on_decision(shutting_down());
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
    const Status& unsettled = is_spooled && spool_.is_written(number) ? spooled : in_doubt;
    request.waiter->failed(
        number, number <= persisted ? stored : (number <= possible ? unsettled : not_stored));
  }
  return left;
}

}  // namespace rqlite::queue
