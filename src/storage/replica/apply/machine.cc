#include "storage/replica/apply/machine.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "common/base/check.h"
#include "common/base/disk_space.h"
#include "storage/command/command.h"
#include "storage/command/release.h"
#include "storage/command/user.h"
#include "storage/raft/members.h"
#include "storage/replica/members/cluster_view.h"
#include "storage/replica/members/membership.h"
#include "storage/sqlite/changes/change_capture.h"

namespace rqlite::replica {
namespace {

constexpr const char* kNotKept = "another entry has interrupted the write: nothing is stored";

std::string name_of_entry(const raft::Committed& entry) {
  return "entry " + entry.index.to_string() + " of the log";
}

// A short run of a job counts for neither side. Expiry must slow the senders down, and not send
// their rows to the spool.
WriterTime::Work kind_of(const command::Command& command) {
  if (command.place) return WriterTime::Work::kBatch;
  const bool is_job =
      !command.requests.empty() && command::RequestReader(command.requests.front()).user().is_job();
  return is_job ? WriterTime::Work::kNone : WriterTime::Work::kOther;
}

}  // namespace

Machine::Machine(execution::Writer& writer, snapshot::Snapshotter& snapshotter,
                 snapshot::SetAside& set_aside, AppliedIndex& applied,
                 dedup::ClientSessions& outcomes, const snapshot::SnapshotRecord& state,
                 raft::RaftId self, Options options)
    : writer_(writer),
      snapshotter_(snapshotter),
      applied_(applied),
      set_aside_(set_aside),
      outcomes_(outcomes),
      options_(std::move(options)),
      groups_(writer, outcomes, options_.groups),
      deduplicator_(outcomes, self),
      space_(writer, snapshotter, options_.measure, options_.small_wal_bytes),
      incoming_(set_aside, state.state.incoming),
      now_{state.index, state.term, state.conf_state, state.state, state.last_change},
      last_command_(state.index.value()),
      last_write_(state.index.value()),
      last_change_(state.last_change.value()) {
  writer_.set_time_zone(now_.state.time_zone);
  space_.note_extent(now_.state.session.growth);
  applied_.advance(now_.index);
}

Status Machine::settle(Status status) {
  const Phase next = !status.ok()              ? Phase::kHeldUp
                     : groups_.is_open()       ? Phase::kLateRound
                     : groups_.has_run_ahead() ? Phase::kRanAhead
                     : open_entry()            ? Phase::kOpenEntry
                                               : Phase::kIdle;
  CHECK(may_follow(phase_, next));
  CHECK(next != Phase::kIdle || (round_.entries.empty() && todo_.empty()));
  phase_ = next;
  return status;
}

Status Machine::apply(std::vector<raft::Committed> entries, bool may_wait) {
  CHECK(phase_ != Phase::kHeldUp);
  const raft::Index last =
      phase_ == Phase::kLateRound ? round_.entries.back().index : open_entry().value_or(now_.index);
  CHECK(!entries.empty() && entries.front().index == last.next());
  std::ranges::move(entries, std::back_inserter(todo_));
  if (phase_ == Phase::kLateRound) late_.resume(writer_.clock().now());
  return settle(run_rounds(may_wait));
}

Status Machine::resume() {
  CHECK(phase_ == Phase::kLateRound || phase_ == Phase::kHeldUp);
  return settle(run_rounds(/*may_wait=*/false));
}

Status Machine::run_rounds(bool may_wait) {
  while (true) {
    // Only the first round may wait. Otherwise snapshots might never get their turn.
    if (!round_.entries.empty()) RETURN_IF_ERROR(run_round(std::exchange(may_wait, false)));
    if (groups_.is_open()) return {};
    if (now_.state.level > command::kLevelMax) return make_way();
    if (todo_.empty() || (open_entry() && !has_log_ended_)) return {};
    if (!groups_.has_run_ahead()) {
      space_.look();
      RETURN_IF_ERROR(space_.make_space(wal_bytes_max_before(todo_.front()), now_));
    }
    RETURN_IF_ERROR(begin_round());
  }
}

Status Machine::run_ahead(const std::function<bool()>& must_stop) {
  CHECK(phase_ == Phase::kOpenEntry);
  if (std::exchange(open_->has_begun, true)) return {};
  const raft::Committed& entry = todo_.front();
  const Result<std::optional<command::Command>> command = decode(entry);
  if (!command.ok()) return settle(command.error());
  auto* const proposal = static_cast<WriteProposal*>(entry.proposal.get());
  OpenWrite* const leader = proposal == nullptr ? nullptr : proposal->as_open();
  if (leader != nullptr) leader->began(entry.index);
  Result<execution::RunAhead> run = execution::RunAhead();
  if (deduplicator_.may_admit(**command)) {
    const TimePoint began = writer_.clock().now();
    using enum WriterTime::Work;
    const std::optional<command::StreamPlace>& place = (*command)->place;
    writer_time_.turn_to(place ? kOpenBatch : kOther, began);
    deduplicator_.begins_ahead(entry, place);
    open_->wal_bytes_before = snapshotter_.wal_bytes_now();
    open_->commits_before = writer_.commits();
    run = groups_.run_ahead(**command, wants_effects(), [&] {
      return must_stop() || (leader != nullptr && !leader->goes_on());
    });
    deduplicator_.has_run_ahead(place);
    open_->took = writer_.clock().now() - began;
  }
  if (!run.ok()) return settle({Code::kFailed, name_of_entry(entry) + ": " + run.error().text()});
  if (leader != nullptr) leader->ran(*run);
  // The log must still have space for the deciding entry.
  const bool has_free_space = !options_.measure || options_.measure().free_bytes >=
                                                       DiskSpace::margin(DiskSpace::Use::kDelete);
  return settle(has_free_space ? Status() : groups_.undo_run_ahead());
}

Status Machine::undo_run_ahead() {
  CHECK(phase_ == Phase::kRanAhead);
  return settle(groups_.undo_run_ahead());
}

Status Machine::end_log() {
  CHECK(is_between_rounds(phase_));
  has_log_ended_ = true;
  return settle(run_rounds(/*may_wait=*/false));
}

execution::Writer& Machine::writer() {
  CHECK(is_between_rounds(phase_));
  return writer_;
}

Result<std::unique_ptr<snapshot::View>> Machine::take_view() {
  CHECK(is_between_rounds(phase_));
  return snapshotter_.take_view(now_.index);
}

Status Machine::make_space(bool for_job) {
  CHECK(is_between_rounds(phase_));
  space_.look();
  const bool may_be_large = !for_job && phase_ == Phase::kIdle;
  return space_.make_space(
      may_be_large ? space_.wal_bytes_max(last_writing_) : space_.wal_bytes_max(), now_);
}

std::uint64_t Machine::wal_bytes_max_before(const raft::Committed& entry) const {
  if (!space_.is_short()) return UINT64_MAX;
  const Result<std::optional<command::Command>> decoded = decode(entry);
  if (!decoded.ok() || !*decoded) return space_.wal_bytes_max();
  const command::Command& command = **decoded;
  const bool is_barrier = command.requests.empty() && !command.has_task();
  return space_.wal_bytes_max(is_barrier ? last_writing_ : command.header);
}

Status Machine::begin_round() {
  using Work = execution::GroupApply::Work;
  round_.admissions.clear();
  late_.begin(/*has_successor=*/todo_.size() > 1, round_.took, writer_.clock().now());
  round_.statements = 0;
  round_.took = round_.statements_took = {};
  round_.wal_bytes_before = snapshotter_.wal_bytes_now();
  // If readers have prevented the checkpoint, smaller rounds would only write more.
  round_.wal_bytes_counted = std::min(round_.wal_bytes_before, wal_bytes_max_before(todo_.front()));
  std::vector<Work> work;
  work.reserve(todo_.size());
  Result<std::optional<Work>> first = take_entry();
  if (!first.ok()) return first.error();
  if (!*first) {
    open_ = {todo_.front().index};
    applied_.note_open(open_->index);
    return {};
  }
  work.push_back(std::move(**first));
  groups_.start(std::move(work), wants_effects(), [this]() -> std::optional<Work> {
    end_entry();
    std::optional<Work> next =
        todo_.empty() || is_round_full() ? std::nullopt : std::move(*take_entry());
    if (!next) count_statements();
    return next;
  });
  return {};
}

void Machine::end_entry() {
  if (!std::exchange(round_.is_running, false)) return;
  const execution::GroupApply::Work& work = groups_.work().back();
  for (const command::RequestResult& each : work.results)
    round_.statements += each.statements.size();
  if (deduplicator_.has_run(round_.entries.back(), round_.admissions.back().ticket, work))
    late_.note_awaited();
  if (round_.admissions.back().ticket.place) late_.note_batch_end(writer_.clock().now());
  if (late_.may_wait()) applied_.note_executed(round_.entries.back().index);
}

Nanos Machine::thread_time() const {
  return options_.thread_time != nullptr ? options_.thread_time()
                                         : writer_.clock().now().time_since_epoch();
}

void Machine::count_statements() {
  if (const std::optional<Nanos> since = std::exchange(round_.uncounted_since, std::nullopt))
    round_.statements_took += thread_time() - *since;
}

bool Machine::is_round_full() {
  return round_.is_closed || has_filled_wal() ||
         (late_.is_large() && commit_due() <= writer_.clock().now());
}

bool Machine::has_filled_wal() {
  if (!space_.is_short()) return false;
  const std::uint64_t before_next =
      todo_.empty() ? space_.wal_bytes_max(last_writing_) : wal_bytes_max_before(todo_.front());
  const auto is_too_much = [&](std::uint64_t written) {
    return round_.wal_bytes_counted + written > before_next + space_.wal_bytes_max();
  };
  if (!is_too_much(groups_.written_bytes_max())) return false;
  // Rows share their pages, so the real size may be far below that worst case.
  const std::uint64_t wal = snapshotter_.wal_bytes_now();
  const std::uint64_t committed =
      wal < round_.wal_bytes_before ? wal : wal - round_.wal_bytes_before;
  // The JSON of captured changes may be twice as large, and is written twice.
  return is_too_much(committed + writer_.uncommitted_bytes() + 4 * writer_.captured());
}

TimePoint Machine::commit_due() {
  if (!late_.may_wait() || applied_.anybody_waits(round_.entries.back().index))
    return TimePoint::min();
  // With the results and effects of a statement. The queue has a second copy of each entry.
  constexpr std::size_t kStatementBytes = 256;
  const std::size_t memory = 2 * late_.bytes() + kStatementBytes * round_.statements;
  const std::size_t memory_max =
      std::max(space_.in_flight_bytes_max(), 4 * LateRound::kEndsAtBytes);
  return late_.due(
      {writer_.connection().dirty_pages(), groups_.result_bytes(), memory < memory_max});
}

Result<std::optional<execution::GroupApply::Work>> Machine::take_entry() {
  std::optional<execution::GroupApply::Work> work;
  const raft::Committed& entry = round_.entries.emplace_back(std::move(todo_.front()));
  Result<std::optional<command::Command>> decoded = decode(entry);
  const bool is_open = decoded.ok() && *decoded && (*decoded)->header.is_open;
  const bool is_batch = decoded.ok() && *decoded && (*decoded)->place && !is_open;
  const bool must_wait = round_.entries.size() > 1
                             ? !decoded.ok() || is_open || !late_.takes(is_batch) ||
                                   (*decoded && begins_round(**decoded))
                             : is_open && todo_.size() == 1 && !has_log_ended_;
  if (must_wait) {
    todo_.front() = std::move(round_.entries.back());
    round_.entries.pop_back();
    return work;
  }
  todo_.pop_front();
  if (!decoded.ok()) return decoded.error();
  late_.note_entry(is_batch, entry.payload().size());
  round_.is_running = true;
  const std::size_t count = round_.entries.size();
  if (entry.term != (count > 1 ? round_.entries[count - 2].term : now_.term))
    written_before_term_ = round_.appended_at;
  work.emplace();
  if (std::optional<command::Command>& command = *decoded) {
    round_.appended_at = WallTime(std::chrono::milliseconds(command->header.unix_milliseconds));
    round_.task = command->task;
    if (!command->requests.empty()) last_writing_ = command->header;
    const auto kind = kind_of(*command);
    if (std::exchange(round_.work, kind) != kind) writer_time_.turn_to(kind, writer_.clock().now());
    round_.admissions.push_back(admit(*command, entry.index));
    deduplicator_.begins(entry, round_.admissions.back().ticket);
    work->command = std::move(*command);
  } else {
    round_.admissions.emplace_back();
  }
  round_.is_closed = is_open || entry.kind == raft::EntryKind::kChange || work->command.has_task();
  return work;
}

Result<std::optional<command::Command>> Machine::decode(const raft::Committed& entry) const {
  const auto unknown = [&entry](const char* what) {
    return Status(Code::kFailed,
                  name_of_entry(entry) + what + ": start the one that wrote it. Nothing is lost");
  };
  if (entry.kind == raft::EntryKind::kChange && !entry.context.empty() &&
      !decode_membership_change(entry.context)) {
    return unknown(" changes the members in a way that this release does not know");
  }
  std::optional<command::Command> command;
  if (entry.kind != raft::EntryKind::kNormal || entry.payload().empty()) return command;
  command = command::decode_command(entry.payload());
  if (!command) return unknown(" is not a command that this release knows");
  command->header.index = entry.index.value();
  // An entry that was proposed just before the raise must not store results of the old LIKE again.
  if (command->header.level == command::kEighthLevel &&
      command::like_matches_blobs(now_.state.level)) {
    command->header.level = command::kNinthLevel;
  }
  RETURN_IF_ERROR(options_.skipped.leave_out(entry.index.value(), *command));
  if (const auto* raise = std::get_if<command::LevelRaise>(&command->task);
      raise != nullptr && raise->level > options_.level_max) {
    return Status(Code::kFailed,
                  command::needs_later_release(name_of_entry(entry), raise->level, raise->release));
  }
  return command;
}

const char* Machine::refusal_of(const command::Command& command) const {
  if (now_.state.awaits_backup && !command.requests.empty()) return kAwaitsBackup;
  if (!command.header.is_open) return nullptr;
  const bool is_kept = !todo_.empty() && todo_.front().kind == raft::EntryKind::kNormal &&
                       command::keeps(todo_.front().payload(), command.header.index);
  return is_kept ? nullptr : kNotKept;
}

Machine::Admission Machine::admit(command::Command& command, raft::Index index) {
  Admission admission;
  admission.is_command = true;
  admission.refusal = refusal_of(command);
  if (admission.refusal != nullptr) {
    // It uses up neither its place in a queue's stream nor its number, so it can come again.
    command.requests.clear();
    command.place.reset();
    command.origin.reset();
  }
  admission.ticket = deduplicator_.admit(command, index, now_.state);
  admission.may_write = traits_of(command.task).may_write || !command.requests.empty();
  return admission;
}

bool Machine::begins_round(const command::Command& command) const {
  if (command.has_task()) return traits_of(command.task).begins_round;
  return command.origin && outcomes_.forwarded().begins_epoch(*command.origin);
}

Status Machine::run_round(bool may_wait) {
  RETURN_IF_ERROR(change_files());
  TimePoint began = writer_.clock().now();
  std::uint64_t wal_before = snapshotter_.wal_bytes_now();
  std::uint64_t commits_before = writer_.commits();
  if (const std::optional<OpenEntry> open = std::exchange(open_, std::nullopt);
      groups_.has_run_ahead()) {
    began -= open->took;
    round_.statements_took += open->took;
    wal_before = open->wal_bytes_before;
    commits_before = open->commits_before;
  }
  round_.uncounted_since = thread_time();
  const Status status = groups_.run([this, may_wait] {
    return may_wait && todo_.empty() && !is_round_full() && writer_.clock().now() < commit_due();
  });
  count_statements();
  end_entry();
  round_.has_committed |= writer_.commits() != commits_before;
  // Otherwise, soon after a long write, the queues would take a late commit for more of that write.
  round_.work = groups_.is_open() ? WriterTime::Work::kBatch : WriterTime::Work::kNone;
  writer_time_.turn_to(round_.work, writer_.clock().now());
  if (!status.ok()) return stopped(status);
  if (groups_.is_open()) {
    late_.pause();
  } else {
    RETURN_IF_ERROR(pass_changes());
  }
  round_.took += writer_.clock().now() - began;
  if (groups_.is_open()) return {};
  const std::uint64_t wal = snapshotter_.wal_bytes_now();
  const bool has_restarted = wal < wal_before || (wal == wal_before && round_.has_committed);
  finish_round(has_restarted ? wal : wal - wal_before);
  space_.rescale();
  return {};
}

Status Machine::stopped(const Status& status) const {
  if (groups_.can_retry()) return status.with_context("entry " + now_.index.next().to_string());
  return {Code::kFailed,
          status.text() + ". A restart applies the log again from the last snapshot"};
}

Status Machine::make_way() {
  RETURN_IF_ERROR(snapshotter_.take_now(now_));
  return superseded_at(now_.state.level);
}

Status Machine::superseded_at(std::uint32_t level) const {
  if (options_.on_other_level) options_.on_other_level(level);
  return {Code::kSuperseded, "the cluster has level " + std::to_string(level)};
}

Status Machine::poll_snapshots() {
  CHECK(is_between_rounds(phase_));
  space_.rescale();
  RETURN_IF_ERROR(snapshotter_.poll(now_));
  // A snapshot in progress may still need a file.
  if (snapshotter_.is_idle()) {
    set_aside_.remove_old(snapshotter_.last().state.incoming, now_.state.incoming);
  }
  return {};
}

Status Machine::pass_changes() {
  if (options_.changes == nullptr) return {};
  std::vector<EntryChanges> changes;
  std::size_t bytes = 0;
  for (std::size_t i = 0; i < round_.entries.size(); i++) {
    const execution::GroupApply::Work& work = groups_.work()[i];
    std::uint64_t rows_before = 0;
    for (std::size_t at = work.changes_begin; at < work.changes_end;) {
      Result<Bytes> rows =
          writer_.capture()->take_rows(at, work.changes_end, options_.changes_bytes_max);
      if (!rows.ok()) return rows.error();
      const bool continues = at < work.changes_end;
      const std::uint64_t first = rows_before;
      if (continues) rows_before += sqlite::count_rows(*rows);
      bytes += rows->size();
      changes.push_back({round_.entries[i].index, std::move(*rows), first, continues});
      if (bytes < options_.changes_bytes_max) continue;
      const raft::Index whole(round_.entries[i].index.value() - (continues ? 1 : 0));
      RETURN_IF_ERROR(options_.changes->add(changes, whole));
      changes.clear();
      bytes = 0;
    }
  }
  return options_.changes->add(changes, round_.entries.back().index);
}

void Machine::finish_round(std::uint64_t wal_bytes) {
  std::vector<execution::GroupApply::Work> work = groups_.take();
  std::deque<raft::Committed> entries = std::exchange(round_.entries, {});
  std::uint64_t last_command = last_command_;
  std::uint64_t last_write = last_write_;
  for (std::size_t i = 0; i < entries.size(); i++) {
    if (entries[i].kind == raft::EntryKind::kChange) apply_change(entries[i]);
    Admission& admission = round_.admissions[i];
    deduplicator_.record(entries[i], admission.ticket, work[i]);
    if (admission.is_command) last_command = entries[i].index.value();
    if (admission.may_write) last_write = entries[i].index.value();
  }
  if (std::exchange(round_.has_committed, false)) last_change_ = last_write;
  now_.index = entries.back().index;
  now_.term = entries.back().term;
  now_.state.session = writer_.state();
  space_.note_extent(now_.state.session.growth);
  incoming_.passed(now_.term);
  now_.state.incoming = incoming_.file();
  finish_task();
  now_.last_change = last_change();
  if (std::exchange(round_.got_backup, false)) {
    now_.state.awaits_backup = false;
    if (options_.on_members) options_.on_members(now_);
  }
  appended_at_ = round_.appended_at;
  // A replay gives many small rounds one commit, and does not wait for the processor between them.
  const bool is_small = wal_bytes < LateRound::kEndsAtBytes;
  snapshotter_.note_applied({.log_bytes = late_.bytes(),
                             .wal_bytes = wal_bytes,
                             .replay_takes = is_small ? round_.statements_took : round_.took});
  space_.note_round(late_.bytes(), wal_bytes, round_.took);
  if (observer_ != nullptr) observer_->on_applied(work, now_.index, now_.state, round_.took);
  if (options_.on_batch) options_.on_batch();
  // Release readers first, so that a client that is told of its write can read it.
  applied_.advance(now_.index);
  last_command_ = last_command;
  last_write_ = last_write;
  answer_writers(entries, work);
}

void Machine::answer_writers(std::deque<raft::Committed>& entries,
                             std::vector<execution::GroupApply::Work>& work) {
  // Members without the proposal must forget the refusal, too, or a later write would get it.
  const std::string refusal = std::exchange(round_.refusal, {});
  if (!refusal.empty() && entries.front().proposal) {
    entries.front().proposal->failed({Code::kUnavailable, refusal});
  }
  for (std::size_t i = 0; i < entries.size(); i++) {
    if (round_.admissions[i].refusal == nullptr) {
      deduplicator_.answer(entries[i], round_.admissions[i].ticket, work[i]);
    } else if (entries[i].proposal) {
      entries[i].proposal->failed({Code::kUnavailable, round_.admissions[i].refusal});
    }
  }
}

void Machine::apply_change(const raft::Committed& entry) {
  now_.conf_state = entry.conf_state;
  if (std::optional<MembershipChange> change = decode_membership_change(entry.context)) {
    now_.state.members.insert_or_assign(change->raft_id, std::move(change->member));
  }
  retire_members(now_.state, raft::decode_members(entry.conf_state));
  outcomes_.members_changed(known_nodes(now_.state));
  if (options_.on_members) options_.on_members(now_);
}

Status Machine::install(const snapshot::ReceivedSnapshot& received) {
  CHECK(phase_ != Phase::kLateRound);
  const std::uint32_t level = received.record.state.level;
  if (level < options_.level_min) return superseded_at(level);
  for_each_waiting([](raft::Proposal& each) {
    each.failed({Code::kUnknown, "leadership lost while committing log"});
  });
  RETURN_IF_ERROR(groups_.undo_run_ahead());
  round_.entries.clear();
  todo_.clear();
  open_.reset();
  round_.task = {};
  round_.refusal.clear();
  round_.got_backup = false;
  incoming_.drop();
  groups_.abandon();
  phase_ = Phase::kIdle;
  if (received.incoming) {
    RETURN_IF_ERROR(set_aside_.adopt(*received.incoming, received.record.state.incoming->file));
  }
  RETURN_IF_ERROR(snapshotter_.install(received));
  incoming_.go_on_with(snapshotter_.last().state.incoming);
  if (options_.changes != nullptr)
    RETURN_IF_ERROR(options_.changes->skip(snapshotter_.last().index));
  const snapshot::SnapshotRecord& record = snapshotter_.last();
  now_ = {record.index, record.term, record.conf_state, record.state, record.last_change};
  writer_.set_time_zone(now_.state.time_zone);
  last_change_ = record.last_change.value();
  if (options_.on_members) options_.on_members(now_);
  applied_.advance(now_.index);
  last_command_ = last_write_ = now_.index.value();
  space_.note_extent(now_.state.session.growth);
  return level > command::kLevelMax ? superseded_at(level) : Status();
}

void Machine::tell_not_applied_yet(const std::string& why) {
  for_each_waiting([&why](raft::Proposal& each) { each.not_applied_yet(why); });
}

void Machine::for_each_waiting(const std::function<void(raft::Proposal&)>& tell) {
  for (raft::Committed& entry : round_.entries) {
    if (entry.proposal) tell(*entry.proposal);
  }
  for (raft::Committed& entry : todo_) {
    if (entry.proposal) tell(*entry.proposal);
  }
}

}  // namespace rqlite::replica
