#include "storage/replica/apply/applier.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/base/check.h"
#include "common/base/log.h"
#include "storage/command/command.h"

namespace rqlite::replica {
namespace {

using namespace std::chrono_literals;

// Between two retries while the disk is full.
constexpr auto kPause = 200ms;
// How late an expired deadline may be noticed.
constexpr auto kExpiryStep = 50ms;
// Between two checks whether a late round is due, or awaited.
constexpr auto kLateRoundStep = 2ms;

// Whether the error may be temporary.
bool is_held_up(const Status& status) {
  return status.code() == Code::kDiskFull || status.code() == Code::kUnavailable;
}

void tell_not_applied_yet(std::vector<raft::Committed>& entries, const std::string& why) {
  for (raft::Committed& entry : entries) {
    if (entry.proposal) entry.proposal->not_applied_yet(why);
  }
}

}  // namespace

Applier::Applier(Machine& machine, AppliedIndex& applied, const Clock& clock, Listener& listener,
                 Nanos look_every)
    : machine_(machine),
      running_(machine.writer().running()),
      space_(machine.space()),
      applied_(applied),
      clock_(clock),
      listener_(listener),
      look_every_(look_every),
      machine_due_(machine.snapshots_due()) {}

bool Applier::apply(std::vector<raft::Committed> entries) {
  for (raft::Committed& entry : entries) {
    if (entry.proposal) entry.proposal->committed();
  }
  {
    MutexLock lock(mutex_);
    if (failure_.ok() && life_ != Life::kEnded) {
      if (const std::optional<raft::Index> open = std::exchange(open_entry_, std::nullopt)) {
        is_open_entry_lost_ = !command::keeps(entries.front().payload(), open->value());
      }
      std::ranges::move(entries, std::back_inserter(waiting_));
      return true;
    }
  }
  tell_not_applied_yet(entries, "the node is stopping");
  return false;
}

void Applier::apply_inline() {
  if (!machine_mutex_.try_lock()) return;
  MutexLock machine(machine_mutex_, std::adopt_lock);
  if (machine_.phase() != Phase::kIdle) return;  // jobs may wait for its end
  std::vector<raft::Committed> entry;
  {
    MutexLock lock(mutex_);
    if (holder_ != Holder::kNobody || life_ != Life::kRunning || wants_turn_) return;
    if (waiting_.size() != 1 || is_paced()) return;
    // This thread's client must not wait for the entry of another.
    const raft::Proposal* proposal = waiting_.front().proposal.get();
    if (proposal == nullptr || !proposal->is_of_this_thread()) return;
    entry = std::exchange(waiting_, {});
    holder_ = Holder::kInline;
  }
  const TimePoint began = clock_.now();
  const TimePoint due = machine_.snapshots_due();
  const Status status = machine_.apply(std::move(entry), /*may_wait=*/true);
  if (status.ok()) note_applied(began);
  const bool needs_snapshot = machine_.snapshots_due() < due;
  MutexLock lock(mutex_);
  holder_ = Holder::kNobody;
  if (!status.ok() && !is_held_up(status)) failure_ = status;
  // work() retries or reports what has failed, takes snapshots, and ends what is open.
  if (needs_snapshot || machine_.phase() != Phase::kIdle) wants_turn_ = true;
}

void Applier::note_applied(TimePoint began) {
  last_took_ns_ = (clock_.now() - began).count();
  if (machine_.phase() != Phase::kLateRound) listener_.on_applied(machine_.now().index);
}

bool Applier::has_work() {
  MutexLock lock(mutex_);
  if (holder_ == Holder::kInline) return false;
  if (life_ == Life::kStopping || installing_) return true;
  return !stall_ && (wants_turn_ || (!waiting_.empty() && !is_paced()));
}

bool Applier::is_paced() const {
  return writes_resume_at_ != TimePoint() && life_ < Life::kStopping &&
         clock_.now() < writes_resume_at_;
}

void Applier::expect_work() {
  MutexLock lock(mutex_);
  wants_turn_ = wants_housekeeping_ = true;
}

TimePoint Applier::due() {
  // Poll for expired deadlines only while there are waiters.
  const Nanos pause = applied_.anybody_waits() ? Nanos(kExpiryStep) : look_every_;
  const TimePoint look = clock_.now() + pause;
  MutexLock lock(mutex_);
  if (stall_) return stall_->retry_at;
  // Work that waits for the machine begins as soon as apply_inline() returns it.
  if (wants_turn_ || holder_ == Holder::kInline) return look;
  return std::min({look, machine_due_, is_paced() ? writes_resume_at_ : look});
}

void Applier::expire_waiting() {
  applied_.expire(clock_.now());
  listener_.expire_waiting();
}

bool Applier::work() {
  bool is_lent = false;
  {
    MutexLock lock(mutex_);
    if (life_ == Life::kEnded) return false;
    is_lent = holder_ == Holder::kInline;
    wants_turn_ = is_lent;
    if (!is_lent) holder_ = Holder::kApplyThread;
  }
  if (is_lent) {
    expire_waiting();
    return true;
  }
  const bool goes_on = take_turn();
  MutexLock lock(mutex_);
  holder_ = Holder::kNobody;
  return goes_on;
}

bool Applier::take_turn() {
  MutexLock machine(machine_mutex_);
  Status status;
  {
    MutexLock lock(mutex_);
    status = failure_;  // of an inline commit
  }
  for (Step step = Step::kBegin; status.ok();) {
    Order order = next_order(step);
    step = order.step;
    status = carry_out(std::move(order));
    if (step >= Step::kRest) return step == Step::kRest;
  }
  bool is_stopping = false;
  {
    MutexLock lock(mutex_);
    is_stopping = life_ == Life::kStopping;
  }
  abandon(status);
  if (!is_stopping || !is_held_up(status)) listener_.on_failure(status);
  return false;
}

applying::Inbox Applier::inbox() const {
  using enum applying::Inbox::Stall;
  return {.life = life_,
          .has_entries = !waiting_.empty(),
          .has_snapshot = installing_.has_value(),
          .wants_writer = wants_housekeeping_ || !jobs_.empty(),
          .is_paced = is_paced(),
          .stall = !stall_                           ? kNotYet
                   : clock_.now() < stall_->retry_at ? kPauses
                                                     : kRetryIsDue};
}

Applier::Order Applier::next_order(Step last) {
  const Phase phase = machine_.phase();
  const bool is_commit_due =
      last == Step::kBegin && phase == Phase::kLateRound && clock_.now() >= machine_.commit_due();
  MutexLock lock(mutex_);
  CHECK(holder_ == Holder::kApplyThread && (!stall_ || phase == Phase::kHeldUp));
  applying::Inbox now = inbox();
  now.is_commit_due = is_commit_due;
  Order order{.step = applying::next_step(last, phase, now), .may_wait = now.lets_round_wait()};
  if (order.step == Step::kApply) {
    order.entries.swap(waiting_);
  } else if (order.step == Step::kExtend) {
    order.entries.push_back(std::move(waiting_.front()));
    waiting_.erase(waiting_.begin());
  } else if (order.step == Step::kKeepHouse) {
    wants_housekeeping_ = false;
  } else if (order.step == Step::kRunAhead) {
    open_entry_ = machine_.open_entry();
    is_open_entry_lost_ = false;
  } else if (order.step == Step::kEnd) {
    life_ = Life::kEnded;
  }
  return order;
}

Status Applier::carry_out(Order order) {
  switch (order.step) {
    case Step::kApply:
    case Step::kExtend:
    case Step::kCommit:
    case Step::kRetry:
      return advance(std::move(order));
    case Step::kInstall:
      return install();
    case Step::kUndo:
      return machine_.undo_run_ahead();
    case Step::kKeepHouse:
      return keep_house();
    case Step::kRunAhead:
      return run_ahead();
    case Step::kPoll:
      poll();
      break;
    case Step::kRest:
      rest();
      break;
    case Step::kEnd:
      end();
      break;
    case Step::kAbandon:
      abandon(stalled());
      break;
    case Step::kBegin:
      break;
  }
  return {};
}

Status Applier::advance(Order order) {
  // The machine has already spent time on the changes that are pending.
  const Phase phase = machine_.phase();
  const bool goes_on = phase == Phase::kLateRound || phase == Phase::kRanAhead;
  const TimePoint began = clock_.now() - (goes_on ? last_took() : Nanos(0));
  const Status status = order.entries.empty()
                            ? machine_.resume()
                            : machine_.apply(std::move(order.entries), order.may_wait);
  if (is_held_up(status)) {
    stall(status);
    return {};
  }
  RETURN_IF_ERROR(status);
  if (phase == Phase::kHeldUp) {
    MutexLock lock(mutex_);
    if (std::exchange(stall_, std::nullopt)) log("store", "resumed applying log entries");
  }
  note_applied(began);
  return {};
}

void Applier::poll() {
  expire_waiting();
  {
    MutexLock lock(mutex_);
    // The listener would judge a database that is about to be replaced, and request another one.
    if (installing_) return;
  }
  listener_.on_look();
}

Status Applier::keep_house() {
  bool has_jobs = false;
  {
    MutexLock lock(mutex_);
    has_jobs = !jobs_.empty();  // one that comes later gets the next turn
  }
  RETURN_IF_ERROR(machine_.make_space(has_jobs));
  if (has_jobs) run_jobs(&machine_);
  return machine_.poll_snapshots();
}

Status Applier::run_ahead() {
  if (machine_.phase() == Phase::kRanAhead) return {};
  const TimePoint began = clock_.now();
  const Status status = machine_.run_ahead([this] { return is_open_entry_lost_.load(); });
  if (machine_.phase() == Phase::kRanAhead) last_took_ns_ = (clock_.now() - began).count();
  return status;
}

void Applier::rest() {
  const Phase phase = machine_.phase();
  MutexLock lock(mutex_);
  machine_due_ = phase == Phase::kLateRound  ? clock_.now() + kLateRoundStep
                 : phase == Phase::kRanAhead ? TimePoint::max()
                                             : machine_.snapshots_due();
  writes_resume_at_ = machine_.writes_resume_at();
}

void Applier::end() {
  // An error does not matter, because the writer is never used again.
  if (machine_.phase() == Phase::kRanAhead) (void)machine_.undo_run_ahead();
  machine_.tell_not_applied_yet("the node is stopping");
  run_jobs(refusal());
}

void Applier::abandon(const Status& why) {
  machine_.tell_not_applied_yet(why.text());
  std::vector<raft::Committed> left;
  {
    MutexLock lock(mutex_);
    failure_ = why;
    life_ = Life::kEnded;
    left = std::exchange(waiting_, {});
  }
  tell_not_applied_yet(left, why.text());
  applied_.close(why);
  run_jobs(refusal());
}

void Applier::stall(const Status& why) {
  std::vector<std::unique_ptr<raft::Proposal>> proposals;
  {
    // A client that is told may try another write at once, which asks stalled(). So tell it later.
    MutexLock lock(mutex_);
    if (!stall_) log("store", "paused applying log entries: {}", why.text());
    stall_ = {why, clock_.now() + kPause};
    for (raft::Committed& entry : waiting_) {
      if (!entry.proposal) continue;
      entry.data = Bytes(entry.payload());
      proposals.push_back(std::move(entry.proposal));
    }
  }
  // The stall may last, so tell the waiting clients now that the outcome is unknown.
  machine_.tell_not_applied_yet(why.text());
  run_jobs(refusal());
  for (const auto& each : proposals) each->not_applied_yet(why.text());
}

std::optional<snapshot::ReceivedSnapshot> Applier::expect(
    std::optional<snapshot::ReceivedSnapshot> received) {
  MutexLock lock(mutex_);
  return std::exchange(expected_, std::move(received));
}

Status Applier::begin_install(const raft::Snapshot& snapshot) {
  std::vector<raft::Committed> passed_over;
  {
    MutexLock lock(mutex_);
    if (!expected_ || expected_->record.index != snapshot.index ||
        expected_->record.term != snapshot.term) {
      return {Code::kFailed,
              "the content of a snapshot at " + snapshot.index.to_string() + " is not here"};
    }
    passed_over = std::exchange(waiting_, {});
    open_entry_.reset();
    installing_ = std::exchange(expected_, std::nullopt);
    // The Raft thread waits for the installation, and must not wait for a long request.
    running_.interrupt();
  }
  for (raft::Committed& entry : passed_over) {
    if (entry.proposal)
      entry.proposal->failed({Code::kUnknown, "leadership lost while committing log"});
  }
  return {};
}

std::optional<Status> Applier::installed() {
  MutexLock lock(mutex_);
  if (!installing_) return Status();
  if (life_ != Life::kEnded) return std::nullopt;
  return failure_.ok() ? Status(Code::kFailed, "the node is stopping") : failure_;
}

Status Applier::install() {
  std::optional<snapshot::ReceivedSnapshot> received;
  {
    MutexLock lock(mutex_);
    received = installing_;
    running_.resume();
  }
  RETURN_IF_ERROR(machine_.install(*received));
  {
    MutexLock lock(mutex_);
    stall_.reset();
    installing_.reset();
  }
  listener_.on_applied(machine_.now().index);
  return {};
}

void Applier::run_between(Job job) {
  {
    MutexLock lock(mutex_);
    if (life_ != Life::kEnded && !stall_) {
      jobs_.push_back(std::move(job));
      wants_turn_ = true;
      return;
    }
  }
  job(refusal());
}

std::unique_ptr<snapshot::View> Applier::view_if_idle() {
  {
    MutexLock lock(mutex_);
    // The caller may be a write's callback, whose thread must not try the lock that it holds.
    if (holder_ != Holder::kNobody) return nullptr;
    if (!waiting_.empty() || installing_ || life_ == Life::kEnded) return nullptr;
    if (!machine_mutex_.try_lock()) return nullptr;
  }
  MutexLock machine(machine_mutex_, std::adopt_lock);
  if (!is_between_rounds(machine_.phase())) return nullptr;
  Result<std::unique_ptr<snapshot::View>> view = machine_.take_view();
  return view.ok() ? std::move(*view) : nullptr;
}

Status Applier::refusal() {
  const Status why = stalled();
  return why.code() == Code::kDiskFull ? why : Status(Code::kUnavailable, "store not ready");
}

void Applier::run_jobs(const Result<Machine*>& machine) {
  std::vector<Job> jobs;
  {
    MutexLock lock(mutex_);
    jobs.swap(jobs_);
  }
  if (jobs.empty()) return;
  // A preflight takes as long as its write.
  machine_.writer_time().turn_to(WriterTime::Work::kOther, clock_.now());
  for (Job& job : jobs) job(machine);
  machine_.writer_time().turn_to(WriterTime::Work::kNone, clock_.now());
}

Status Applier::stalled() {
  MutexLock lock(mutex_);
  return failure_.ok() && stall_ ? stall_->why : failure_;
}

void Applier::expect_no_entries() {
  MutexLock lock(mutex_);
  life_ = std::max(life_, Life::kDraining);
  wants_turn_ = true;
  if (open_entry_) is_open_entry_lost_ = true;
}

void Applier::stop() {
  expect_no_entries();
  MutexLock lock(mutex_);
  life_ = std::max(life_, Life::kStopping);
}

}  // namespace rqlite::replica
