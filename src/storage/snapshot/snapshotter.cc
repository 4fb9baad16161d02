#include "storage/snapshot/snapshotter.h"

#include <algorithm>
#include <utility>

#include "common/base/check.h"
#include "common/base/log.h"
#include "common/base/random.h"
#include "storage/snapshot/frozen_main.h"
#include "storage/snapshot/outside_readers.h"
#include "storage/snapshot/recovery.h"
#include "storage/snapshot/wal_drain.h"
#include "storage/snapshot/wal_format.h"
#include "storage/sqlite/wal_lock.h"

namespace rqlite::snapshot {
namespace {

using namespace std::chrono_literals;

// After an attempt that readers blocked.
constexpr std::chrono::milliseconds kRetryAfter = 100ms;
constexpr std::chrono::milliseconds kRetryWhenFull = 1s;
// The WAL grows only to what a snapshot moves in this time, which the write queue can bridge.
constexpr std::chrono::milliseconds kGrownHoldMax = 1s;
// Each attempt makes the reads of this node wait, and another program may read for long.
constexpr std::chrono::milliseconds kDrainAgainAfter = 10s;
// After a failed attempt to move to new files.
constexpr std::chrono::milliseconds kMoveAgainAfter = 1min;

Status reads_block_drain() {
  return {Code::kDiskFull, "disk is full, and a read keeps the WAL from being moved in pieces"};
}

}  // namespace

Snapshotter::Snapshotter(Dependencies deps, const DatabaseFiles& paths, Options options,
                         SnapshotRecord last, const char* base_vfs)
    : deps_(std::move(deps)),
      paths_(paths),
      options_(options),
      past_(std::make_shared<Past>(options.past_bytes_max)),
      readers_({deps_.files, deps_.copier, deps_.clock, deps_.wake, paths.scratch(),
                options.wal_bytes_for_reads, counters_.copies}),
      main_syncs_(sqlite::DatabaseFile::kMain, options.unsynced_main_bytes_max, at_once_, *past_),
      wal_syncs_(sqlite::DatabaseFile::kWal, options.unsynced_wal_bytes_max, deps_.helper, *past_),
      open_(deps_.files, paths, base_vfs),
      last_(std::move(last)) {
  next_look_ = due_ = later(deps_.clock.now(), options_.interval);
  deps_.writer.set_watcher(&wal_syncs_);
}

Snapshotter::~Snapshotter() {
  deps_.writer.set_watcher(nullptr);
  past_->close("its node has stopped");
  if (copy_) copy_->cancel();
  wait_for_helper();
  drop_copy();
  open_.close_guard();
  if (deps_.observer != nullptr) deps_.observer->on_close();
}

Result<std::unique_ptr<Snapshotter>> Snapshotter::open(Dependencies deps,
                                                       const DatabaseFiles& paths, Options options,
                                                       const SnapshotRecord& last,
                                                       const char* base_vfs) {
  std::unique_ptr<Snapshotter> made(
      new Snapshotter(std::move(deps), paths, options, last, base_vfs));
  RETURN_IF_ERROR(made->open_.open());
  made->use_open_files();
  if (Observer* observer = made->observer()) {
    observer->on_open(last, {made->open_.main(), made->open_.page_bytes()});
  }
  return made;
}

void Snapshotter::use_open_files() {
  past_->open(open_.main(), open_.wal());
  main_syncs_.open(open_.main());
  wal_syncs_.open(open_.wal());
}

void Snapshotter::wait_for_helper() {
  MutexLock lock(mutex_);
  while (helper_jobs_ > 0) idle_.wait(mutex_);
}

// Abandons the snapshot in progress, which is no longer of use.
void Snapshotter::abandon_this() {
  if (copy_) copy_->cancel();
  wait_for_helper();
  drop_copy();
  bool ready = false;
  const Status left = take_helper_result(ready);
  if (phase_ == Phase::kSavingOutcomes && !left.ok()) deps_.outcomes.drop_unsaved();
  open_.close_guard();
  phase_ = Phase::kIdle;
}

Status Snapshotter::take_now(const Applied& applied) {
  if (applied.index == last_.index) return {};
  if (readers_.is_read()) return {Code::kUnavailable, "snapshot: the last one is still being read"};
  abandon_this();
  RETURN_IF_ERROR(renew_guard());
  Status status = move_all(applied);
  if (status.ok()) open_.close_guard();
  if (status.code() == Code::kUnavailable) deps_.end_reads();
  return status;
}

Status Snapshotter::empty_wal(const Applied& applied) {
  if (!wal_has_news() || phase_ == Phase::kMoving) return {};
  wait_for_helper();
  empties_wal_ = true;
  Status status = poll(applied);
  empties_wal_ = false;
  return status;
}

Result<std::unique_ptr<View>> Snapshotter::take_view(raft::Index index) {
  execution::Writer& writer = deps_.writer;
  std::optional<sqlite::WalIndex> wal = writer.connection().wal_index();
  if (!wal) return Status(Code::kUnavailable, "the index of the WAL cannot be read");
  return past_->take_view(
      std::move(wal->regions), wal_bytes(wal->frames, open_.page_bytes()),
      {index, writer.schema_generation(), writer.foreign_keys(), writer.connection().counters()},
      has_grown() ? 2 * grown_wal_bytes_ : 0);
}

void Snapshotter::request(Callback done) {
  {
    MutexLock lock(mutex_);
    asked_.push_back(std::move(done));
  }
  deps_.wake();
}

std::uint64_t Snapshotter::wal_bytes_now() const {
  return wal_bytes(deps_.writer.connection().wal_position().frames, open_.page_bytes());
}

// Whether anything was written since the WAL was copied completely. If not, the WAL may still hold
// old frames, but the next write overwrites them, so no later frame can depend on them.
bool Snapshotter::wal_has_news() const {
  return deps_.writer.connection().wal_position().commits != moved_commits_;
}

bool Snapshotter::has_grown() const {
  return options_.grown_replay_max > Nanos(0) && grown_wal_bytes_ > options_.urgent_wal_bytes;
}

std::uint64_t Snapshotter::urgent_wal_bytes() const {
  if (replay_takes_ >= options_.grown_replay_max) return options_.urgent_wal_bytes;
  return std::max(options_.urgent_wal_bytes, std::min(grown_wal_bytes_, held_in_time_bytes_));
}

bool Snapshotter::is_wanted(const Applied& applied) const {
  const TimePoint now = deps_.clock.now();
  if (applied.index == last_.index || now < not_before_) return false;
  if (empties_wal_ || !answering_.empty() || readers_.has_waiting()) return true;
  if (log_bytes_ >= options_.urgent_log_bytes) return true;
  const std::uint64_t wal = wal_has_news() ? wal_bytes_now() : 0;
  if (options_.wal_bytes_max > 0 && wal >= urgent_wal_bytes()) return true;
  if (now < next_look_) return false;
  return applied.index.value() - last_.index.value() >= options_.entries_max ||
         (options_.wal_bytes_max > 0 && wal >= options_.wal_bytes_max);
}

bool Snapshotter::is_for_wal(const Applied& applied) const {
  return answering_.empty() && !readers_.has_waiting() && log_bytes_ < options_.urgent_log_bytes &&
         applied.index.value() - last_.index.value() < options_.entries_max;
}

Status Snapshotter::checkpoint(sqlite::FileWatcher& watcher) {
  open_.watch_checkpoints(watcher);
  const TimePoint start = deps_.clock.now();
  const Result<std::uint64_t> main_bytes = open_.main()->size();
  if (!main_bytes.ok()) return main_bytes.error();
  past_->begin_checkpoint(intent_.wal_bytes);
  const Result<sqlite::Connection::Checkpoint> done = open_.checkpointer().checkpoint_passive();
  if (done.status().code() == Code::kDiskFull) {
    // The new pages stay in the WAL, so their copies would only keep the disk full.
    (void)open_.main()->truncate(*main_bytes);
  }
  past_->end_checkpoint();
  counters_.last_checkpoint_ns = (deps_.clock.now() - start).count();
  counters_.checkpoints++;
  if (!done.ok()) {
    counters_.failed_checkpoints++;
    return done.error();
  }
  if (done->copied_frames < 0) return readers_in_the_way();
  count(*done);
  const std::uint64_t copied =
      wal_bytes(static_cast<std::uint64_t>(done->copied_frames), open_.page_bytes());
  CHECK(copied <= intent_.wal_bytes);  // the guard reads at N, so no later frame is copied
  return copied == intent_.wal_bytes ? Status() : readers_in_the_way();
}

std::uint64_t Snapshotter::free_bytes() const {
  return deps_.free_bytes ? deps_.free_bytes() : free_bytes_for(deps_.files, paths_);
}

std::uint64_t Snapshotter::main_growth_bytes() const {
  const std::uint64_t after = deps_.writer.connection().checkpointed_bytes();
  const Result<std::uint64_t> now = open_.main()->size();
  return now.ok() ? after - std::min(after, *now) : 0;
}

Status Snapshotter::checkpoint_or_drain() {
  const std::uint64_t free = free_bytes();
  const bool can_drain = free >= options_.drain_free_bytes_min;
  // The WAL's file keeps its size after a copy, so a large one must leave space for the next write.
  constexpr std::uint64_t kLargeBytes = 16 << 20;
  const std::uint64_t growth = main_growth_bytes();
  if (!can_drain || growth + (growth < kLargeBytes ? 0 : kLargeBytes) < free) {
    Status copied = checkpoint(*past_);  // no syncs in between, because writes wait
    if (copied.ok()) return sync(main_syncs_, &WriteBehind::sync_data);
    if (!can_drain || copied.code() != Code::kDiskFull) return copied;
  }
  if (deps_.clock.now() < drain_not_before_) return reads_block_drain();
  open_.close_guard();
  deps_.keep_out(true);
  Status status = drain();
  if (status.code() == Code::kFailed) return status;  // reads would find half a database
  deps_.keep_out(false);
  if (!status.ok()) RETURN_IF_ERROR(renew_guard());
  return status;
}

Status Snapshotter::drain() {
  sqlite::WalLock lock(open_.checkpointer());
  if (!lock.take(options_.drain_waits_for_reads, deps_.end_reads)) {
    drain_not_before_ = deps_.clock.now() + kDrainAgainAfter;
    return reads_block_drain();
  }
  log("snapshot", "moving the WAL in pieces, because the disk has no space for a copy. Reads wait");
  past_->close("the disk had no space for its pages");
  const Status moved = WalDrain(*open_.main(), *open_.wal(), deps_.slot, intent_).run([this] {
    return free_bytes();
  });
  if (!moved.ok() && intent_.phase != SnapshotRecord::Phase::kIntent) {
    lock.keep();
    return {Code::kFailed, "moving the WAL: " + moved.text() + ". The next start continues"};
  }
  past_->open(open_.main(), open_.wal());
  RETURN_IF_ERROR(moved);
  lock.restart_wal();
  sqlite::Connection& writer = deps_.writer.connection();
  writer.set_wal_position({0, writer.wal_position().commits});
  counters_.drained++;
  return {};
}

void Snapshotter::count(const sqlite::Connection::Checkpoint& done) {
  if (done.copied_frames != done.wal_frames) counters_.partial_checkpoints++;
  // Copied frames stay counted until the WAL restarts with another header.
  if (intent_.wal_header != counted_wal_header_) {
    counted_wal_header_ = intent_.wal_header;
    counted_frames_ = 0;
  }
  const std::uint64_t before = counted_frames_;
  counted_frames_ = std::max(before, static_cast<std::uint64_t>(done.copied_frames));
  counters_.moved_frames += counted_frames_ - before;
}

Status Snapshotter::sync(WriteBehind& file, Status (WriteBehind::*how)()) {
  const TimePoint start = deps_.clock.now();
  Status status = (file.*how)();
  syncing_ += deps_.clock.now() - start;
  return status;
}

void Snapshotter::held_for(Nanos time) {
  counters_.longest_hold_ns = std::max(counters_.longest_hold_ns.load(), time.count());
}

Status Snapshotter::poll(const Applied& applied) {
  RETURN_IF_ERROR(step(applied));
  pace_writes();
  return {};
}

bool Snapshotter::is_wal_too_large() const {
  return wal_bytes_now() / 2 > options_.unpaced_wal_bytes_max;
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
      pace_.note_written(now, wal_bytes_now() - intent_.wal_bytes, is_wal_too_large());
}

Status Snapshotter::step(const Applied& applied) {
  if (phase_ == Phase::kIdle) {
    take_requests();
    readers_.take_requests();
    if (applied.index == last_.index && !answering_.empty()) {
      if (deps_.observer != nullptr) deps_.observer->on_nothing_new();
      answer({{}, /*nothing_new=*/true});
    }
    if (applied.index == last_.index) readers_.hand_out(open_.main(), last_);
    const bool held = readers_.is_read();
    if (held && !answering_.empty()) {
      answer({{Code::kUnavailable,
               "snapshot: the last one is still being read, for a backup or another member"},
              false});
    }
    const bool wanted = !held && is_wanted(applied);
    if (const TimePoint now = deps_.clock.now(); now >= due_) {
      if (now >= next_look_) {
        next_look_ = later(now, options_.interval);
        readers_.end_copies_if_full();
        open_.close_replaced();
      }
      due_ = next_look_;
    }
    const TimePoint next = readers_.make_way(
        open_.main(), {[&] { return is_wanted(applied); }, [this] { return wal_bytes_now(); }});
    due_ = std::min(due_, next);
    shrink_wal();
    rounds_ = 0;
    round_bytes_ = 0;
    pace_ = {};
    if (!wanted) return {};
    began_ = deps_.clock.now();
    syncing_ = {};
    for_wal_ = is_for_wal(applied);
    // The WAL may have restarted since. And without news it could restart while it is copied.
    const bool moves = std::exchange(moves_, false) && wal_has_news() &&
                       wal_bytes_now() >= options_.wal_bytes_for_reads;
    return moves ? begin_move() : begin(applied);
  }
  bool ready = false;
  if (Status status = take_helper_result(ready); !status.ok()) {
    if (phase_ == Phase::kMoving) return give_up_moving(status);
    if (phase_ == Phase::kSavingOutcomes) deps_.outcomes.drop_unsaved();
    return give_up(status);
  }
  if (phase_ == Phase::kMoving) {
    readers_.take_requests();
    (void)readers_.refuse_late();  // copying may take minutes
  }
  if (!ready) return {};
  if (phase_ == Phase::kMoving) return go_on_moving(applied);
  if (phase_ != Phase::kSyncingWal || empties_wal_) return begin(applied);
  copy();
  return {};
}

void Snapshotter::take_requests() {
  MutexLock lock(mutex_);
  for (Callback& each : std::exchange(asked_, {})) answering_.push_back(std::move(each));
}

void Snapshotter::shrink_wal() {
  const sqlite::Connection::WalPosition at = deps_.writer.connection().wal_position();
  const WalShrinker::Wal wal{wal_bytes(at.frames, open_.page_bytes()), at.commits};
  if (const std::optional<std::uint64_t> size =
          shrinker_.cut(deps_.clock.now(), wal, [this] { return free_bytes(); })) {
    past_->before_truncate(sqlite::DatabaseFile::kWal, *size);
    // If this fails, the file keeps its size until the next snapshot.
    if (!open_.wal()->truncate(*size).ok()) shrinker_.set_file_bytes(0);
  }
  due_ = std::min(due_, shrinker_.due());
}

// Writes most outcomes to the journal while client writes continue.
void Snapshotter::save_outcomes() {
  phase_ = Phase::kSavingOutcomes;
  dedup::ClientSessions& outcomes = deps_.outcomes;
  if (outcomes.unsaved_dropped() || deps_.journal.wants_rewrite(outcomes.record_bytes())) {
    run_on_helper([this, all = outcomes.take_all()] { return deps_.journal.rewrite(all); });
  } else {
    run_on_helper([this, news = outcomes.take_unsaved()] { return deps_.journal.append(news); });
  }
}

Status Snapshotter::save_rest() {
  dedup::ClientSessions& outcomes = deps_.outcomes;
  const Status status = outcomes.unsaved_dropped() ? deps_.journal.rewrite(outcomes.take_all())
                                                   : deps_.journal.append(outcomes.take_unsaved());
  if (!status.ok()) outcomes.drop_unsaved();
  return status;
}

void Snapshotter::note_wal_pages() {
  wal_pages_.emplace();
  if (deps_.observer == nullptr || !wal_has_news()) return;
  const std::optional<sqlite::WalIndex> index = deps_.writer.connection().wal_index();
  wal_pages_ = index ? std::optional(index->pages()) : std::nullopt;
}

Status Snapshotter::announce(bool replaced) {
  if (deps_.observer != nullptr)
    deps_.observer->on_snapshot(last_, {open_.main(), open_.page_bytes()}, replaced);
  deps_.on_taken(last_, replaced);
  return deps_.journal.drop_old();
}

Status Snapshotter::put_record(const SnapshotRecord& record, Lineage lineage) {
  if (deps_.save_changes) RETURN_IF_ERROR(deps_.save_changes());
  if (deps_.observer != nullptr) {
    deps_.observer->before_snapshot(record.index, lineage,
                                    std::exchange(wal_pages_, sqlite::WalPages()));
  }
  return deps_.slot.replace(encode_snapshot_record(record));
}

Status Snapshotter::note_state(const Applied& applied, SnapshotRecord& record) {
  record.index = applied.index;
  record.term = applied.term;
  record.conf_state = applied.conf_state;
  record.state = applied.state;
  record.state.positions = deps_.outcomes.positions();
  RETURN_IF_ERROR(save_rest());
  record.state.journal = deps_.journal.extent();
  return {};
}

Status Snapshotter::begin(const Applied& applied) {
  if (Status status = renew_guard(); !status.ok()) return give_up(status);
  log_bytes_ = 0;
  replay_takes_ = {};
  // Writes must not take the space that the checkpoint needs.
  const bool is_tight = disk_full_ || 2 * main_growth_bytes() > free_bytes();
  if (empties_wal_ || is_tight) return finish(applied);
  // If the WAL restarted since the last snapshot, nothing of it is copied yet.
  if (wal_bytes_now() < copied_bytes_ || rounds_ == 0) copied_bytes_ = 0;
  const bool much_kept = deps_.outcomes.unsaved_bytes() > options_.held_outcomes_bytes_max ||
                         deps_.outcomes.unsaved_dropped() ||
                         deps_.journal.wants_rewrite(deps_.outcomes.record_bytes());
  if (much_kept && rounds_ < options_.rounds_max) {
    rounds_++;
    save_outcomes();
    return {};
  }
  const std::uint64_t left = wal_has_news() ? wal_bytes_now() - copied_bytes_ : 0;
  const bool gains = left < std::exchange(round_bytes_, left) / 2;
  if (!gains) rounds_++;
  const bool is_outrun =
      (rounds_ > options_.rounds_max || is_wal_too_large()) && pace_.is_outrun(left);
  if (left <= options_.held_bytes_max || is_outrun) return finish(applied);
  // With large groups, the next commit changes most pages again, so the first step would only write
  // them twice.
  if (has_grown() && left <= 2 * grown_wal_bytes_) return finish(applied);
  if (Status status = make_intent(applied); !status.ok()) return give_up(status);
  const std::uint64_t unpaced = rounds_ > options_.rounds_max ? 0 : options_.unpaced_wal_bytes_max;
  pace_.begin_run(deps_.clock.now(), left, unpaced - std::min(unpaced, intent_.wal_bytes));
  phase_ = Phase::kSyncingWal;
  run_on_helper([this] {
    RETURN_IF_ERROR(sync(wal_syncs_, &WriteBehind::sync_data_in_pieces));
    return put_record(intent_);
  });
  return {};
}

Status Snapshotter::make_intent(const Applied& applied) {
  RETURN_IF_ERROR(sqlite::status_of(deps_.writer.connection().end_stray_read(), "checkpoint"));
  intent_ = {};
  intent_.phase = SnapshotRecord::Phase::kIntent;
  RETURN_IF_ERROR(note_state(applied, intent_));
  note_wal_pages();
  intent_.wal_bytes = wal_bytes_now();
  intent_.wal_header.resize(kWalHeaderBytes);
  Result<std::size_t> got =
      open_.wal()->read(0, intent_.wal_header.data(), intent_.wal_header.size());
  if (!got.ok()) return got.error();
  return *got == kWalHeaderBytes ? Status() : Status(Code::kFailed, "the WAL has no header");
}

void Snapshotter::copy() {
  copied_bytes_ = intent_.wal_bytes;
  phase_ = Phase::kCopying;
  run_on_helper([this] {
    RETURN_IF_ERROR(checkpoint(main_syncs_));
    return sync(main_syncs_, &WriteBehind::sync_data_in_pieces);
  });
}

Status Snapshotter::finish(const Applied& applied) {
  const TimePoint start = deps_.clock.now();
  const Status status = move_all(applied);
  if (!status.ok()) {
    held_for(deps_.clock.now() - start);
    return give_up(status);
  }
  if (round_bytes_ > options_.urgent_wal_bytes) {
    const auto held = std::max<Nanos>(deps_.clock.now() - start, 1ms);
    held_in_time_bytes_ = round_bytes_ * static_cast<std::uint64_t>(kGrownHoldMax / 1ms) /
                          static_cast<std::uint64_t>(held / 1ms);
  }
  note_taken(start);
  return {};
}

void Snapshotter::note_taken(TimePoint start) {
  held_for(deps_.clock.now() - start);
  open_.close_guard();
  phase_ = Phase::kIdle;
  disk_full_ = false;
  counters_.taken++;
  if (for_wal_) counters_.taken_for_wal++;
  const TimePoint now = deps_.clock.now();
  counters_.last_hold_ns = (now - start).count();
  counters_.last_took_ns = (now - began_).count();
  counters_.last_sync_ns = syncing_.count();
  answer({});
  if (missed_restart_) {
    end_or_leave_reads();
  } else {
    over_limit_since_.reset();
    moves_ = false;
  }
  readers_.put_off_deadlines(now - began_);
  // No write has come since the snapshot's index, so it also serves those who have asked meanwhile.
  readers_.take_requests();
  readers_.hand_out(open_.main(), last_);
}

Status Snapshotter::move_all(const Applied& applied) {
  if (wal_has_news()) {
    RETURN_IF_ERROR(make_intent(applied));
    RETURN_IF_ERROR(sync(wal_syncs_, &WriteBehind::sync_data));
    RETURN_IF_ERROR(put_record(intent_));
    const std::uint64_t bytes = intent_.wal_bytes;
    RETURN_IF_ERROR(checkpoint_or_drain());
    counters_.last_bytes = bytes;
    moved_commits_ = deps_.writer.connection().wal_position().commits;
    missed_restart_ = std::exchange(moved_wal_header_, intent_.wal_header) == intent_.wal_header &&
                      !intent_.wal_header.empty();
    if (missed_restart_) counters_.missed_restarts++;
    if (Result<std::uint64_t> size = open_.wal()->size(); size.ok())
      shrinker_.set_file_bytes(*size);
  } else {
    // The entries since the last snapshot wrote nothing, so the main file is also current for them.
    intent_ = last_;
    counters_.last_bytes = 0;
    RETURN_IF_ERROR(note_state(applied, intent_));
  }
  intent_.complete();
  RETURN_IF_ERROR(put_record(intent_));
  deps_.writer.connection().let_others_leave_wal();
  last_ = intent_;
  return announce(/*replaced=*/false);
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
  if (!full) end_or_leave_reads();
  if (for_wal_) counters_.blocked_for_wal++;
  phase_ = Phase::kIdle;
  next_look_ = due_ = not_before_ = deps_.clock.now() + (full ? kRetryWhenFull : kRetryAfter);
  answer({why, false});
  return {};
}

void Snapshotter::answer(const Outcome& outcome) {
  for (const Callback& each : std::exchange(answering_, {})) each(outcome);
}

void Snapshotter::run_on(Executor& executor, std::function<Status()> work) {
  {
    MutexLock lock(mutex_);
    helper_jobs_++;
  }
  executor.post([this, work = std::move(work)] {
    Status status = work();
    {
      MutexLock lock(mutex_);
      helper_result_ = std::move(status);
    }
    deps_.wake();
    // Must come last: once the destructor sees this, *this may be gone.
    MutexLock lock(mutex_);
    if (--helper_jobs_ == 0) idle_.notify_all();
  });
}

Status Snapshotter::take_helper_result(bool& ready) {
  MutexLock lock(mutex_);
  ready = helper_result_.has_value();
  return ready ? *std::exchange(helper_result_, std::nullopt) : Status();
}

Status Snapshotter::renew_guard() {
  return open_.renew_guard(deps_.writer.connection().wal_position().commits);
}

Status Snapshotter::check_set_aside(const command::Replacement& file) {
  const std::string path = paths_.set_aside(file.file);
  Result<std::unique_ptr<File>> opened = deps_.files.open(path, FileSystem::Open::kReadOnly);
  if (!opened.ok()) return opened.error();
  Result<std::uint64_t> size = (*opened)->size();
  if (!size.ok()) return size.error();
  if (*size == file.bytes) return {};
  return {Code::kFailed, path + " is not the file that was to replace the database"};
}

Status Snapshotter::replace_database(const Applied& applied,
                                     const command::Replacement& replacement) {
  RETURN_IF_ERROR(check_set_aside(replacement));
  abandon_this();
  SnapshotRecord record;
  RETURN_IF_ERROR(note_state(applied, record));
  // The budgets of the next entries still refer to the growth.
  record.state.session = {
      .counters = {}, .foreign_keys = {}, .growth = applied.state.session.growth};
  RETURN_IF_ERROR(exchange(record, replacement, Lineage::kLoaded));
  return taken_over(std::move(record), /*replaced=*/true);
}

Status Snapshotter::install(const ReceivedSnapshot& received) {
  if (received.file) RETURN_IF_ERROR(check_set_aside(*received.file));
  abandon_this();
  if (!deps_.outcomes.replace(received.record.state.positions, known_nodes(received.record.state),
                              received.kept))
    return dedup::unknown_outcomes();
  RETURN_IF_ERROR(deps_.journal.rewrite(deps_.outcomes.take_all()));
  SnapshotRecord record = received.record;
  record.state.journal = deps_.journal.extent();
  if (received.file) {
    RETURN_IF_ERROR(exchange(record, *received.file, Lineage::kInstalled));
  } else {
    RETURN_IF_ERROR(deps_.slot.replace(encode_snapshot_record(record)));
  }
  return taken_over(std::move(record), /*replaced=*/true);
}

Status Snapshotter::exchange(SnapshotRecord record, const command::Replacement& file,
                             Lineage lineage) {
  record.phase = SnapshotRecord::Phase::kReplace;
  record.replacement = file.file;
  note_wal_pages();
  RETURN_IF_ERROR(put_record(record, lineage));

  // The point of no return: after a crash, the next start completes the replacement.
  deps_.keep_out(true);
  past_->close("the database's files were replaced");
  main_syncs_.close();
  wal_syncs_.close();
  Status status = open_.replace_by(file.file, deps_.writer, record.state.session);
  if (status.ok()) use_open_files();
  record.complete();
  if (status.ok()) status = deps_.slot.replace(encode_snapshot_record(record));
  if (!status.ok()) return {Code::kFailed, "replacing the database: " + status.text()};
  deps_.keep_out(false);
  return {};
}

Status Snapshotter::taken_over(SnapshotRecord record, bool replaced) {
  if (replaced) counters_.exchanged++;
  last_ = std::move(record);
  log_bytes_ = copied_bytes_ = 0;
  shrinker_.set_file_bytes(0);
  moved_commits_ = deps_.writer.connection().wal_position().commits;
  moved_wal_header_.clear();
  missed_restart_ = false;
  over_limit_since_.reset();
  return announce(replaced);
}

void Snapshotter::end_or_leave_reads() {
  if (wal_bytes_now() < options_.wal_bytes_for_reads) return;
  deps_.end_reads();
  const TimePoint now = deps_.clock.now();
  if (!over_limit_since_) over_limit_since_ = now;
  moves_ = now >= *over_limit_since_ + options_.reads_end_within && now >= move_not_before_;
}

Status Snapshotter::begin_move() {
  moves_ = false;
  if (Status status = renew_guard(); !status.ok()) return give_up(status);
  move_to_ = random_from_system();
  copy_ = std::make_shared<MergedCopy>(deps_.files, paths_.set_aside(move_to_), open_.page_bytes());
  phase_ = Phase::kMoving;
  run_on(deps_.copier, [this, frames = deps_.writer.connection().wal_position().frames] {
    return copy_->begin(*open_.main(), *open_.wal(), frames);
  });
  return {};
}

Status Snapshotter::go_on_moving(const Applied& applied) {
  const std::uint64_t frames = deps_.writer.connection().wal_position().frames;
  const std::uint64_t left = wal_bytes(frames - copy_->frames(), open_.page_bytes());
  if (left > options_.held_bytes_max && ++rounds_ <= options_.rounds_max) {
    run_on(deps_.copier, [this, frames] { return copy_->add(*open_.wal(), frames); });
    return {};
  }
  const TimePoint start = deps_.clock.now();
  SnapshotRecord record;
  Status status = copy_->add(*open_.wal(), frames);
  if (status.ok()) status = note_state(applied, record);
  const Result<std::uint64_t> size = copy_->close();
  if (status.ok()) status = size.status();
  if (status.ok()) status = deps_.files.sync_directory(paths_.set_aside());
  if (!status.ok()) return give_up_moving(status);
  open_.close_guard();
  const std::string who = outside_readers(deps_.files, paths_.shm());
  status = exchange(record, {move_to_, *size}, Lineage::kApplied);
  if (status.code() == Code::kDiskFull) return give_up_moving(status);
  RETURN_IF_ERROR(status);
  copy_.reset();
  warn("snapshot",
       "moved to new database files, because a read by {} blocked the old ones. They take up disk "
       "space until that program has closed them",
       who.empty() ? "another program" : who);
  counters_.moved++;
  RETURN_IF_ERROR(taken_over(std::move(record), /*replaced=*/false));
  note_taken(start);
  return {};
}

Status Snapshotter::give_up_moving(const Status& why) {
  warn(
      "snapshot",
      "cannot move to new database files: {}. {} grows until all programs that read {} have exited",
      why.text(), paths_.wal(), paths_.main());
  drop_copy();
  move_not_before_ = deps_.clock.now() + kMoveAgainAfter;
  return give_up(readers_in_the_way());
}

void Snapshotter::drop_copy() {
  if (!copy_) return;
  deps_.copier.post([copy = std::exchange(copy_, nullptr)] { copy->discard(); });
}

}  // namespace rqlite::snapshot
