#include "storage/replica/apply/applier.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/base/log.h"
#include "storage/command/command.h"

namespace rqlite::replica {
namespace {

using namespace std::chrono_literals;

// Between two retries while the disk is full.
constexpr auto kPause = 200ms;
// How late an expired deadline may be noticed.
constexpr auto kExpiryStep = 50ms;
// Between two checks whether an open round is due, or awaited.
constexpr auto kOpenRoundStep = 2ms;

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
    if (failed_.ok() && !ended_) {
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
  if (machine_.open_entry() || machine_.phase() == Phase::kLateRound)
    return;  // jobs may wait for its end
  std::vector<raft::Committed> entry;
  {
    MutexLock lock(mutex_);
    if (waiting_.size() != 1 || unfinished_ || expects_work_ || stopping_ || is_paced()) return;
    // This thread's client must not wait for the entry of another.
    const raft::Proposal* proposal = waiting_.front().proposal.get();
    if (proposal == nullptr || !proposal->is_of_this_thread()) return;
    entry = std::exchange(waiting_, {});
    is_lent_ = true;
  }
  const TimePoint began = clock_.now();
  const TimePoint due = machine_.snapshots_due();
  const Status status = machine_.apply(std::move(entry), /*may_wait=*/true);
  if (status.ok()) note_applied(began);
  const bool needs_snapshot = machine_.snapshots_due() < due;
  MutexLock lock(mutex_);
  is_lent_ = false;
  // work() retries or reports what has failed, takes snapshots, and ends what is open.
  if (!status.ok()) unfinished_ = status;
  if (needs_snapshot || machine_.open_entry() || machine_.phase() == Phase::kLateRound)
    expects_work_ = true;
}

void Applier::note_applied(TimePoint began) {
  last_took_ns_ = (clock_.now() - began).count();
  if (machine_.phase() != Phase::kLateRound) listener_.on_applied(machine_.now().index);
}

bool Applier::has_work() {
  MutexLock lock(mutex_);
  if (is_lent_) return false;
  if (stopping_ || installing_) return true;
  return stalled_.ok() && ((!waiting_.empty() && !is_paced()) || unfinished_ || expects_work_);
}

bool Applier::is_paced() const {
  return writes_resume_at_ != TimePoint() && !stopping_ && clock_.now() < writes_resume_at_;
}

void Applier::expect_work() {
  MutexLock lock(mutex_);
  expects_work_ = needs_machine_ = true;
}

TimePoint Applier::due() {
  // Poll for expired deadlines only while there are waiters.
  const Nanos pause = applied_.anybody_waits() ? Nanos(kExpiryStep) : look_every_;
  const TimePoint look = clock_.now() + pause;
  MutexLock lock(mutex_);
  if (!stalled_.ok()) return retry_at_;
  // Work that waits for the machine begins as soon as apply_inline() returns it.
  if (expects_work_ || is_lent_) return look;
  return std::min({look, machine_due_, is_paced() ? writes_resume_at_ : look});
}

bool Applier::claim_machine() {
  MutexLock lock(mutex_);
  expects_work_ = true;
  is_claimed_ = !is_lent_;
  return is_claimed_;
}

void Applier::expire_waiting() {
  applied_.expire(clock_.now());
  listener_.expire_waiting();
}

bool Applier::work() {
  if (!claim_machine()) {
    expire_waiting();
    return true;
  }
  const bool goes_on = work_on_machine();
  MutexLock lock(mutex_);
  is_claimed_ = false;
  return goes_on;
}

bool Applier::work_on_machine() {
  MutexLock machine(machine_mutex_);
  if (machine_.phase() != Phase::kLateRound && end_if_done()) {
    if (machine_.phase() == Phase::kRanAhead)
      (void)machine_.undo_run_ahead();  // the applier never uses the writer again
    machine_.tell_not_applied_yet("the node is stopping");
    run_jobs(refusal());
    return false;
  }
  Status status = apply_waiting();
  expire_waiting();
  const bool is_asked = is_asked_to_install();
  // The listener would judge a database that is about to be replaced, and request another one.
  if (!is_asked) listener_.on_look();
  // If the request has come meanwhile, the next call commits the round first.
  const bool installs = machine_.phase() != Phase::kLateRound && is_asked;
  if (is_held_up(status) && !installs && !is_stopping()) return true;
  // The snapshot also replaces entries that could not be applied.
  if (installs && (status.ok() || is_held_up(status))) status = install();
  if (status.ok() && machine_.phase() == Phase::kRanAhead && has_log_ended())
    status = machine_.undo_run_ahead();
  if (status.ok() && is_between_rounds(machine_.phase())) status = keep_house();
  if (status.ok() && machine_.open_entry()) status = run_open_entry();
  if (status.ok()) {
    MutexLock lock(mutex_);
    machine_due_ =
        machine_.phase() == Phase::kRanAhead ? TimePoint::max() : machine_.snapshots_due();
    if (machine_.phase() == Phase::kLateRound) machine_due_ = clock_.now() + kOpenRoundStep;
    writes_resume_at_ = machine_.writes_resume_at();
    return true;
  }
  // Stopping does not wait for disk space: the remaining entries are in the log.
  is_held_up(status) && is_stopping() ? leave(status) : fail(status);
  run_jobs(refusal());
  return false;
}

Status Applier::keep_house() {
  {
    MutexLock lock(mutex_);
    needs_machine_ = false;
  }
  RETURN_IF_ERROR(machine_.make_space());  // for dry runs
  run_jobs(&machine_);
  return machine_.poll_snapshots();
}

Status Applier::run_open_entry() {
  {
    MutexLock lock(mutex_);
    if (!waiting_.empty() || installing_ || !expects_entries_) return {};
    open_entry_ = machine_.open_entry();
    is_open_entry_lost_ = false;
  }
  if (machine_.phase() == Phase::kRanAhead) return {};
  const TimePoint began = clock_.now();
  const Status status = machine_.run_ahead([this] { return is_open_entry_lost_.load(); });
  if (machine_.phase() == Phase::kRanAhead) last_took_ns_ = (clock_.now() - began).count();
  return status;
}

bool Applier::has_log_ended() {
  MutexLock lock(mutex_);
  return !expects_entries_ && waiting_.empty();
}

void Applier::expect_no_entries() {
  MutexLock lock(mutex_);
  expects_entries_ = false;
  expects_work_ = true;
  if (open_entry_) is_open_entry_lost_ = true;
}

Status Applier::apply_waiting() {
  std::optional<Status> unfinished;
  std::vector<raft::Committed> entries;
  const bool is_open = machine_.phase() == Phase::kLateRound;
  bool may_wait = !is_open || clock_.now() < machine_.commit_due();
  {
    MutexLock lock(mutex_);
    expects_work_ = false;
    if (!stalled_.ok() && (stopping_ || installing_ || clock_.now() < retry_at_)) return stalled_;
    unfinished = unfinished_;
    may_wait = may_wait && !needs_machine_ && jobs_.empty() && !installing_ && expects_entries_;
    if (is_open && may_wait && !waiting_.empty()) {
      entries.push_back(std::move(waiting_.front()));
      waiting_.erase(waiting_.begin());
    } else if (!is_open && !unfinished && !is_paced()) {
      entries.swap(waiting_);
    }
  }
  if (!unfinished && entries.empty() && (!is_open || may_wait)) return {};
  if (unfinished && !is_held_up(*unfinished)) return *unfinished;
  // The machine has already spent time on the entries of an open transaction.
  const TimePoint began =
      clock_.now() - (is_open || machine_.phase() == Phase::kRanAhead ? last_took() : Nanos(0));
  const Status status =
      entries.empty() ? machine_.resume() : machine_.apply(std::move(entries), may_wait);
  if (is_held_up(status)) stall(status);
  RETURN_IF_ERROR(status);
  {
    MutexLock lock(mutex_);
    if (!stalled_.ok()) log("store", "resumed applying log entries");
    stalled_ = {};
    unfinished_.reset();
  }
  note_applied(began);
  return {};
}

void Applier::stall(const Status& why) {
  std::vector<std::unique_ptr<raft::Proposal>> proposals;
  {
    // A client that is told may try another write at once, which asks stalled(). So tell it later.
    MutexLock lock(mutex_);
    if (stalled_.ok()) log("store", "paused applying log entries: {}", why.text());
    stalled_ = why;
    unfinished_ = why;
    retry_at_ = clock_.now() + kPause;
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

bool Applier::is_asked_to_install() {
  MutexLock lock(mutex_);
  return installing_.has_value();
}

std::optional<Status> Applier::installed() {
  MutexLock lock(mutex_);
  if (!installing_) return Status();
  if (!ended_) return std::nullopt;
  return failed_.ok() ? Status(Code::kFailed, "the node is stopping") : failed_;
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
    stalled_ = {};
    unfinished_.reset();
    installing_.reset();
  }
  listener_.on_applied(machine_.now().index);
  return {};
}

void Applier::run_between(Job job) {
  {
    MutexLock lock(mutex_);
    if (!ended_ && stalled_.ok()) {
      jobs_.push_back(std::move(job));
      expects_work_ = true;
      return;
    }
  }
  job(refusal());
}

std::unique_ptr<snapshot::View> Applier::view_if_idle() {
  {
    MutexLock lock(mutex_);
    // The caller may be a write's callback, whose thread must not try the lock that it holds.
    if (is_claimed_ || is_lent_) return nullptr;
    if (!waiting_.empty() || unfinished_ || installing_ || ended_) return nullptr;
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
  for (const Job& job : jobs) job(machine);
  machine_.writer_time().turn_to(WriterTime::Work::kNone, clock_.now());
}

Status Applier::stalled() {
  MutexLock lock(mutex_);
  return failed_.ok() ? stalled_ : failed_;
}

void Applier::stop() {
  expect_no_entries();
  MutexLock lock(mutex_);
  stopping_ = true;
}

bool Applier::is_stopping() {
  MutexLock lock(mutex_);
  return stopping_;
}

bool Applier::end_if_done() {
  MutexLock lock(mutex_);
  ended_ = stopping_ && waiting_.empty() && !unfinished_;
  return ended_;
}

void Applier::leave(const Status& why) {
  machine_.tell_not_applied_yet(why.text());
  std::vector<raft::Committed> left;
  {
    MutexLock lock(mutex_);
    failed_ = why;
    ended_ = true;
    left = std::exchange(waiting_, {});
  }
  tell_not_applied_yet(left, why.text());
  applied_.close(why);
}

void Applier::fail(const Status& why) {
  leave(why);
  listener_.on_failure(why);
}

}  // namespace rqlite::replica
