#include "storage/snapshot/snapshotter.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "common/base/log.h"

namespace rqlite::snapshot {
namespace {

using namespace std::chrono_literals;

// After an attempt that readers blocked.
constexpr std::chrono::milliseconds kRetryAfter = 100ms;
constexpr std::chrono::milliseconds kRetryWhenFull = 1s;
// Each attempt makes reads and writes wait, and another program may read for long.
constexpr std::chrono::milliseconds kAwaitReadsAgainAfter = 10s;

}  // namespace

Snapshotter::Snapshotter(SnapshotDependencies deps, const DatabaseFiles& paths,
                         SnapshotOptions options, SnapshotRecord last, sqlite::WalVfs& vfs)
    : deps_(std::move(deps)),
      paths_(paths),
      options_(options),
      readers_(
          {deps_.files, deps_.copier, deps_.clock, deps_.wake, paths.scratch(), counters_.copies}),
      checkpointer_(deps_, paths, options_, counters_, vfs),
      records_(deps_, options_, checkpointer_, std::move(last)) {}

Snapshotter::~Snapshotter() {
  checkpointer_.detach();
  relocation_.cancel();
  job_.wait();
  relocation_.drop_copy();
  checkpointer_.close_guard();
  if (deps_.observer != nullptr) deps_.observer->on_close();
}

Result<std::unique_ptr<Snapshotter>> Snapshotter::open(SnapshotDependencies deps,
                                                       const DatabaseFiles& paths,
                                                       SnapshotOptions options,
                                                       const SnapshotRecord& last,
                                                       sqlite::WalVfs& vfs) {
  std::unique_ptr<Snapshotter> made(new Snapshotter(std::move(deps), paths, options, last, vfs));
  RETURN_IF_ERROR(made->checkpointer_.open());
  if (Observer* observer = made->observer()) {
    const OpenFiles& files = made->checkpointer_.files();
    observer->on_open(last, {files.main(), files.page_bytes()});
  }
  return made;
}

void Snapshotter::request(Callback done) {
  {
    MutexLock lock(mutex_);
    asked_.push_back(std::move(done));
  }
  deps_.wake();
}

Status Snapshotter::take_now(const AppliedState& applied) {
  if (applied.index == last().index) return {};
  if (readers_.is_read()) return {Code::kUnavailable, "snapshot: the last one is still being read"};
  abandon();
  RETURN_IF_ERROR(checkpointer_.renew_guard());
  Status status = move_all(applied);
  if (status.ok()) checkpointer_.close_guard();
  if (status.code() == Code::kUnavailable) deps_.end_reads();
  return status;
}

Status Snapshotter::keep_within(std::uint64_t wal_bytes, std::uint64_t log_bytes,
                                const AppliedState& applied) {
  const bool exceeds = backlog(applied).wal_bytes > wal_bytes || schedule_.log_bytes() > log_bytes;
  if (!exceeds || phase_ == Phase::kRelocating) return {};
  job_.wait();
  empties_wal_ = true;
  Status status = poll(applied);
  empties_wal_ = false;
  return status;
}

Result<std::unique_ptr<View>> Snapshotter::take_view(raft::Index index) {
  Result<std::unique_ptr<View>> view = checkpointer_.take_view(index, 2 * schedule_.wal_share());
  if (view.ok() && !is_wal_rewritten_) schedule_.note_view((*view)->wal_index().size());
  return view;
}

void Snapshotter::note_applied(const Round& round) {
  const TimePoint now = deps_.clock.now();
  schedule_.note_applied(now, round.log_bytes, round.replay_takes);
  if (round.wal_bytes > 0) schedule_.note_written(now);
  compactor_.note_written(round.wal_bytes);
  if (!is_idle()) return;
  schedule_.wake_by(compactor_.due());
  // Reads have blocked the last attempt, and fast writes could fill the rest of the disk before the
  // next one. So the WAL's limit ends that pause, if waiting for the reads may help.
  const bool may_await_reads = deps_.await_reads && !disk_full_ && now >= await_reads_from_;
  if (may_await_reads && checkpointer_.is_wal_over_limit() &&
      !schedule_.wants_snapshot(now, {.entries = 1, .is_requested = true})) {
    relocation_.note_blocked();
    schedule_.retry_at(now);
  }
}

Status Snapshotter::poll(const AppliedState& applied) {
  RETURN_IF_ERROR(is_idle() ? poll_idle(applied) : poll_job(applied));
  pace_writes();
  return {};
}

Status Snapshotter::poll_idle(const AppliedState& applied) {
  take_requests();
  readers_.take_requests();
  if (applied.index == last().index && !answering_.empty()) {
    if (deps_.observer != nullptr) deps_.observer->on_nothing_new();
    answer({{}, /*nothing_new=*/true});
  }
  if (applied.index == last().index) readers_.hand_out(checkpointer_.files().main(), last());
  const bool held = readers_.is_read();
  if (held && !answering_.empty()) {
    answer({{Code::kUnavailable,
             "snapshot: the last one is still being read, for a backup or another member"},
            false});
  }
  // First, because a shorter WAL may need no snapshot.
  RETURN_IF_ERROR(compactor_.poll());
  const bool wanted = !held && is_wanted(applied);
  const bool is_for_wal = wanted && schedule_.is_for_wal(deps_.clock.now(), backlog(applied));
  tidy_up(applied);
  if (!wanted) return {};
  attempt_ = {.began = deps_.clock.now(),
              .sync_time_before = checkpointer_.sync_time(),
              .is_for_wal = is_for_wal};
  RETURN_IF_ERROR(compactor_.before_snapshot());
  return relocation_.take_due() ? begin_relocation() : begin(applied);
}

void Snapshotter::take_requests() {
  MutexLock lock(mutex_);
  for (Callback& each : std::exchange(asked_, {})) answering_.push_back(std::move(each));
}

void Snapshotter::answer(const Outcome& outcome) {
  for (const Callback& each : std::exchange(answering_, {})) each(outcome);
}

Schedule::Backlog Snapshotter::backlog(const AppliedState& applied) const {
  return {.entries = applied.index.value() - last().index.value(),
          .wal_bytes = checkpointer_.wal_has_news() ? wal_bytes_now() : 0,
          .is_requested = !answering_.empty() || readers_.has_waiting()};
}

bool Snapshotter::is_wanted(const AppliedState& applied) const {
  Schedule::Backlog waiting = backlog(applied);
  waiting.is_requested |= empties_wal_;
  const TimePoint now = deps_.clock.now();
  // This takes a system call, so it is left out between the checks.
  if (now >= schedule_.due()) waiting.surplus_bytes = checkpointer_.main_surplus_bytes();
  return schedule_.wants_snapshot(now, waiting);
}

void Snapshotter::tidy_up(const AppliedState& applied) {
  if (schedule_.advance(deps_.clock.now())) {
    readers_.end_copies_if_full();
    checkpointer_.close_replaced_files();
  }
  const TimePoint next = readers_.make_way(
      checkpointer_.files().main(),
      {[&] { return is_wanted(applied); }, [this] { return checkpointer_.is_wal_over_limit(); }});
  schedule_.wake_by(next);
  schedule_.wake_by(checkpointer_.shrink_wal());
  schedule_.wake_by(compactor_.due());
}

Status Snapshotter::poll_job(const AppliedState& applied) {
  const std::optional<Status> result = job_.take_result();
  if (result && !result->ok()) {
    if (phase_ == Phase::kRelocating) return give_up_relocation(*result);
    if (phase_ == Phase::kSavingOutcomes) records_.note_outcomes_not_saved();
    // Reads that overlap never let the first step copy everything.
    if (result->code() != Code::kUnavailable || !must_await_reads()) return give_up(*result);
    const Status guarded = checkpointer_.renew_guard();
    return guarded.ok() ? finish(applied) : give_up(guarded);
  }
  if (phase_ == Phase::kRelocating) {
    readers_.take_requests();
    (void)readers_.refuse_late();  // copying may take minutes
    if (!result || relocation_.catch_up(job_)) return {};
    return finish_relocation(applied);
  }
  if (!result) return {};
  if (phase_ != Phase::kSyncingWal || empties_wal_) return begin(applied);
  copy();
  return {};
}

Status Snapshotter::begin(const AppliedState& applied) {
  if (Status status = checkpointer_.renew_guard(); !status.ok()) return give_up(status);
  schedule_.note_begun();
  // Writes must not take the space that the checkpoint needs.
  const bool is_tight = disk_full_ || checkpointer_.is_space_tight();
  if (empties_wal_ || is_tight) return finish(applied);
  // If the WAL restarted since the last snapshot, nothing of it is copied yet.
  if (wal_bytes_now() < attempt_.copied_bytes || attempt_.rounds == 0) attempt_.copied_bytes = 0;
  if (records_.has_many_unsaved_outcomes() && attempt_.rounds < options_.rounds_max) {
    attempt_.rounds++;
    phase_ = Phase::kSavingOutcomes;
    records_.save_outcomes(job_);
    return {};
  }
  const std::uint64_t left =
      checkpointer_.wal_has_news() ? wal_bytes_now() - attempt_.copied_bytes : 0;
  const bool gains = left < std::exchange(attempt_.round_bytes, left) / 2;
  if (!gains) attempt_.rounds++;
  const bool is_outrun = (attempt_.rounds > options_.rounds_max || is_wal_too_large()) &&
                         attempt_.pace.is_outrun(left);
  if (left <= options_.held_bytes_max || is_outrun) return finish(applied);
  if (is_wal_rewritten_ && left <= 2 * schedule_.wal_share()) return finish(applied);
  if (Status status = records_.prepare_intent(applied, intent_); !status.ok())
    return give_up(status);
  const std::uint64_t unpaced = attempt_.rounds > options_.rounds_max
                                    ? 0
                                    : schedule_.wal_share() + options_.unpaced_wal_bytes_max;
  attempt_.pace.begin_run(deps_.clock.now(), left, unpaced - std::min(unpaced, intent_.wal_bytes));
  phase_ = Phase::kSyncingWal;
  job_.start(deps_.helper, [this] {
    RETURN_IF_ERROR(checkpointer_.sync_wal_in_pieces());
    return records_.put(intent_);
  });
  return {};
}

void Snapshotter::copy() {
  attempt_.copied_bytes = intent_.wal_bytes;
  phase_ = Phase::kCopying;
  job_.start(deps_.helper, [this] { return checkpointer_.copy_in_pieces(intent_); });
}

Status Snapshotter::finish(const AppliedState& applied) {
  const TimePoint start = deps_.clock.now();
  const Status status = must_await_reads() ? move_all_between_reads(applied) : move_all(applied);
  if (!status.ok()) {
    held_for(deps_.clock.now() - start);
    return give_up(status);
  }
  note_taken(start);
  return {};
}

Status Snapshotter::move_all(const AppliedState& applied) {
  if (checkpointer_.wal_has_news()) {
    RETURN_IF_ERROR(records_.prepare_intent(applied, intent_));
    RETURN_IF_ERROR(checkpointer_.sync_wal());
    RETURN_IF_ERROR(records_.put(intent_));
    RETURN_IF_ERROR(checkpointer_.copy_all(intent_));
  } else {
    // The entries since the last snapshot wrote nothing, so the main file is also current for them.
    intent_ = last();
    counters_.last_bytes = 0;
    RETURN_IF_ERROR(records_.prepare(applied, intent_));
  }
  intent_.complete();
  RETURN_IF_ERROR(records_.put(intent_));
  deps_.writer.connection().let_others_leave_wal();
  return records_.announce(intent_, /*replaced=*/false);
}

bool Snapshotter::must_await_reads() const {
  return deps_.await_reads && relocation_.has_ended_reads() &&
         deps_.clock.now() >= await_reads_from_;
}

Status Snapshotter::move_all_between_reads(const AppliedState& applied) {
  deps_.keep_out(true);
  deps_.await_reads();
  Status status = move_all(applied);
  if (status.code() == Code::kFailed) return status;  // reads might find half a database
  if (status.ok()) checkpointer_.close_guard();
  if (!status.ok() || !checkpointer_.restart_wal().ok())
    await_reads_from_ = deps_.clock.now() + kAwaitReadsAgainAfter;
  deps_.keep_out(false);
  return status;
}

void Snapshotter::note_taken(TimePoint start) {
  held_for(deps_.clock.now() - start);
  checkpointer_.close_guard();
  phase_ = Phase::kIdle;
  disk_full_ = false;
  counters_.taken++;
  if (attempt_.is_for_wal) counters_.taken_for_wal++;
  const TimePoint now = deps_.clock.now();
  schedule_.note_taken(now);
  counters_.last_hold_ns = (now - start).count();
  counters_.last_took_ns = (now - attempt_.began).count();
  counters_.last_sync_ns = (checkpointer_.sync_time() - attempt_.sync_time_before).count();
  answer({});
  if (checkpointer_.has_missed_restart()) {
    relocation_.note_blocked();
  } else {
    relocation_.note_unblocked();
  }
  readers_.put_off_deadlines(now - attempt_.began);
  // No write has come since the snapshot's index, so it also serves those who have asked meanwhile.
  readers_.take_requests();
  readers_.hand_out(checkpointer_.files().main(), last());
}

Status Snapshotter::give_up(const Status& why) {
  const bool full = why.code() == Code::kDiskFull;
  if (!full && why.code() != Code::kUnavailable) return why;
  if (full && !std::exchange(disk_full_, true))
    log("snapshot", "waiting for free disk space: {}", why.text());
  counters_.blocked++;
  if (full) {
    counters_.full_disks++;
    readers_.end_copies_if_full();
  }
  if (!full) relocation_.note_blocked();
  if (attempt_.is_for_wal) counters_.blocked_for_wal++;
  phase_ = Phase::kIdle;
  schedule_.retry_at(deps_.clock.now() + (full ? kRetryWhenFull : kRetryAfter));
  answer({why, false});
  return {};
}

void Snapshotter::abandon() {
  relocation_.cancel();
  job_.wait();
  relocation_.drop_copy();
  const Status left = job_.take_result().value_or(Status());
  if (phase_ == Phase::kSavingOutcomes && !left.ok()) records_.note_outcomes_not_saved();
  checkpointer_.close_guard();
  phase_ = Phase::kIdle;
}

void Snapshotter::pace_writes() {
  const bool is_paced = phase_ == Phase::kSyncingWal || phase_ == Phase::kCopying;
  if (!is_paced && writes_resume_at_ == TimePoint()) return;
  const TimePoint now = deps_.clock.now();
  if (paused_since_ < writes_resume_at_) held_for(std::min(now, writes_resume_at_) - paused_since_);
  if (now >= writes_resume_at_) paused_since_ = now;
  writes_resume_at_ = {};
  if (!is_paced) return;
  writes_resume_at_ =
      attempt_.pace.note_written(now, wal_bytes_now() - intent_.wal_bytes, is_wal_too_large());
}

bool Snapshotter::is_wal_too_large() const {
  return wal_bytes_now() > schedule_.wal_share() + 2 * options_.unpaced_wal_bytes_max;
}

void Snapshotter::held_for(Nanos time) {
  counters_.longest_hold_ns = std::max(counters_.longest_hold_ns.load(), time.count());
}

}  // namespace rqlite::snapshot
