#include "storage/raft/driver_thread.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace rqlite::raft {
namespace {

// Other threads are offered turns only for events up to this size, and only while turns are this
// short. Beyond that a wake-up does not matter, and they have other work.
constexpr std::size_t kOfferedBytesMax = 4 * 1024;
constexpr std::chrono::milliseconds kOfferedTurnMax{2};

Status too_late() { return {Code::kUnavailable, "timed out enqueuing operation"}; }

Status not_running() { return {Code::kUnavailable, "store not open"}; }

}  // namespace

DriverThread::DriverThread(Driver& driver, Executor& reader, Options options,
                           std::function<void(const Status&)> on_failure)
    : options_(options),
      on_failure_(std::move(on_failure)),
      machine_(driver.machine()),
      driver_(driver),
      tick_due_(options.clock.now() + options.tick),
      updates_(options.update_delay),
      due_(tick_due_),
      status_(driver.status()),
      last_command_(driver.last_command()) {
  driver.work_beside(
      {&reader, [this](std::function<void(Driver&)> what) { (void)call(std::move(what)); }});
  thread_ = Thread("raft", [this] { run(); });
}

DriverThread::~DriverThread() { stop(); }

void DriverThread::stop() {
  {
    MutexLock lock(mutex_);
    stopping_ = true;
  }
  changed_.notify_one();
  thread_.join();
}

void DriverThread::propose(std::unique_ptr<Proposal> proposal) {
  {
    MutexLock lock(mutex_);
    if (!stopped_) {
      // Under the lock, so that proposals are ordered by `until`.
      const TimePoint until = options_.patience == std::chrono::nanoseconds(0)
                                  ? TimePoint::max()
                                  : later(options_.clock.now(), options_.patience);
      const std::size_t bytes = proposal->data().size();
      inbox_.proposals.push_back({std::move(proposal), until});
      if (!needs_thread(bytes)) return;
    }
  }
  if (proposal) return proposal->failed(not_running());
  changed_.notify_one();
}

void DriverThread::expire(TimePoint now) {
  std::vector<Waiting> late;
  {
    MutexLock lock(mutex_);
    std::vector<Waiting>& waiting = inbox_.proposals;
    const auto end = std::find_if(waiting.begin(), waiting.end(),
                                  [now](const Waiting& each) { return each.until > now; });
    late.assign(std::make_move_iterator(waiting.begin()), std::make_move_iterator(end));
    waiting.erase(waiting.begin(), end);
  }
  for (const Waiting& each : late) each.proposal->failed(too_late());
}

void DriverThread::read(std::vector<std::unique_ptr<Read>> reads) {
  {
    MutexLock lock(mutex_);
    if (!stopped_) {
      if (inbox_.reads.empty()) {
        inbox_.reads.swap(reads);
      } else {
        std::move(reads.begin(), reads.end(), std::back_inserter(inbox_.reads));
        reads.clear();
      }
      inbox_.any = true;
    }
  }
  for (const std::unique_ptr<Read>& read : reads) read->failed(not_running());
  changed_.notify_one();
}

void DriverThread::deliver(Bytes message) {
  {
    MutexLock lock(mutex_);
    if (stopped_) return;
    const std::size_t bytes = message.size();
    inbox_.messages.push_back(std::move(message));
    if (!needs_thread(bytes)) return;
  }
  changed_.notify_one();
}

bool DriverThread::needs_thread(std::size_t bytes) {
  inbox_.bytes += bytes;
  const bool is_alone = !std::exchange(inbox_.any, true) && sleeps_until_;
  if (is_in_turn_) return false;  // the thread that takes it looks at the inbox afterwards
  return !is_alone || !was_turn_short_ || bytes > kOfferedBytesMax ||
         !InlineCommit::offer([this](InlineCommit::Time time) { work_inline(time); });
}

void DriverThread::applied(Index index) {
  {
    MutexLock lock(mutex_);
    // Only the newest index counts. The thread takes it with its next event or tick, and is woken
    // only if the driver holds entries back until others are applied.
    inbox_.applied = index;
    if (!holding_back_) return;
    inbox_.any = true;
  }
  changed_.notify_one();
}

bool DriverThread::call(std::function<void(Driver&)> what) {
  {
    MutexLock lock(mutex_);
    if (stopped_) return false;
    inbox_.calls.push_back(std::move(what));
    inbox_.any = true;
  }
  changed_.notify_one();
  return true;
}

Core::Status DriverThread::status() {
  MutexLock lock(mutex_);
  return status_;
}

Index DriverThread::last_command() {
  MutexLock lock(mutex_);
  return last_command_;
}

bool DriverThread::can_write() {
  MutexLock lock(mutex_);
  return can_write_;
}

bool DriverThread::is_stuck() {
  MutexLock lock(mutex_);
  return is_stuck_;
}

void DriverThread::run() {
  while (wait()) {
    MutexLock turn(turn_mutex_);
    Inbox inbox;
    {
      MutexLock lock(mutex_);
      inbox = begin_turn();
    }
    finish_turn(inbox);
  }
  MutexLock turn(turn_mutex_);
  driver_.stop(not_running());
  Inbox rest;
  {
    MutexLock lock(mutex_);
    stopped_ = true;
    rest = begin_turn();
  }
  take_in(rest);  // a stopped driver fails all of these
}

bool DriverThread::wait() {
  MutexLock lock(mutex_);
  while (!inbox_.any && !stopping_ && options_.clock.now() < due_) {
    sleeps_until_ = due_;
    options_.clock.wait_until(changed_, mutex_, *sleeps_until_);
  }
  sleeps_until_.reset();
  return !stopping_;
}

void DriverThread::work_inline(InlineCommit::Time time) {
  if (take_offered_turn(time == InlineCommit::Time::kUnlimited)) machine_.apply_inline();
}

bool DriverThread::take_offered_turn(bool may_apply) {
  if (!turn_mutex_.try_lock()) {
    changed_.notify_one();
    return false;
  }
  MutexLock turn(turn_mutex_, std::adopt_lock);
  bool applies = false;
  // A second turn is for the acknowledgements that have come while the first one synced.
  for (int taken = 0;; taken++) {
    Inbox inbox;
    {
      MutexLock lock(mutex_);
      if (!inbox_.any) return applies;
      const bool is_small = inbox_.bytes <= kOfferedBytesMax && inbox_.calls.empty() &&
                            inbox_.proposals.size() <= (taken == 0 ? 1 : 0);
      if (!is_small || taken == 2 || stopping_) {
        changed_.notify_one();
        return applies;
      }
      inbox = begin_turn();
    }
    // In the turn, so that the state machine knows of it by the time that stop() returns.
    if (may_apply && !inbox.proposals.empty() && driver_.status().role == Role::kLeader) {
      applies = machine_.accept_inline();
    }
    finish_turn(inbox);
  }
}

DriverThread::Inbox DriverThread::begin_turn() {
  is_in_turn_ = true;
  return std::exchange(inbox_, {});
}

void DriverThread::finish_turn(Inbox& inbox) {
  take_in(inbox);
  const TimePoint began = options_.clock.now();
  if (began >= tick_due_) {
    driver_.tick();
    // After a delay, missed ticks are not made up for: they must not cause an election.
    tick_due_ = began + options_.tick;
  }
  if (began >= updates_.due()) {
    driver_.send_update();
    updates_.updated();
  }
  run_round();
  const TimePoint now = options_.clock.now();
  updates_.round_ended(now, !inbox.proposals.empty(), driver_.owes_update());
  MutexLock lock(mutex_);
  is_in_turn_ = false;
  was_turn_short_ = now - began <= kOfferedTurnMax;
  due_ = std::min(tick_due_, updates_.due());
  // applied() may have come during the turn, before the driver began to hold entries back.
  if (holding_back_ && inbox_.applied != Index()) due_ = now;
  if (sleeps_until_ && due_ < *sleeps_until_) changed_.notify_one();
}

void DriverThread::take_in(Inbox& inbox) {
  if (inbox.applied != Index()) driver_.applied(inbox.applied);
  for (const auto& what : inbox.calls) what(driver_);
  for (const Bytes& message : inbox.messages) {
    if (driver_.round_is_full()) run_round();
    driver_.step(message);
  }
  for (auto& read : inbox.reads) driver_.read(std::move(read));
  TimePoint now = options_.clock.now();
  for (Waiting& waiting : inbox.proposals) {
    if (driver_.round_is_full()) {
      run_round();
      now = options_.clock.now();
    }
    if (waiting.until <= now) {
      waiting.proposal->failed(too_late());
    } else {
      driver_.propose(std::move(waiting.proposal));
    }
  }
}

void DriverThread::run_round() {
  const Status status = driver_.round();
  {
    MutexLock lock(mutex_);
    status_ = driver_.status();
    last_command_ = driver_.last_command();
    can_write_ = driver_.can_write();
    is_majority_full_ = driver_.is_majority_full();
    majority_free_bytes_ = driver_.majority_free_bytes();
    is_stuck_ = driver_.is_stuck();
    holding_back_ = driver_.holding_back();
  }
  if (!status.ok() && !std::exchange(reported_, true)) on_failure_(status);
}

}  // namespace rqlite::raft
