#include "storage/replica/machine.h"

#include <malloc.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/base/check.h"
#include "common/base/file_system.h"
#include "common/base/log.h"
#include "storage/command/command.h"
#include "storage/command/request.h"
#include "storage/raft/members.h"
#include "storage/replica/cluster_view.h"
#include "storage/replica/membership.h"
#include "storage/sqlite/change_capture.h"

namespace rqlite::replica {
namespace {

// A batch ends with the entry that takes it to this size. Its results are all in memory at once,
// and may be many times larger.
constexpr std::size_t kBatchEndsAtBytes = 1 << 20;

constexpr const char* kForwardedTooLate =
    "a forwarded write came too late: the member that sent it has had an answer, was started "
    "again, or is no member";

// Takes the place of a request that an earlier entry has applied, so that the others keep their
// numbers.
BytesView request_that_has_run() {
  static const Bytes kBatch = [] {
    Bytes batch;
    command::append_refused_request(batch, command::kOutcomeNotKept);
    return batch;
  }();
  return command::first_request(kBatch);
}

std::string name_of_entry(const raft::Committed& entry) {
  return "entry " + entry.index.to_string() + " of the log";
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
      groups_(writer, outcomes, options.groups),
      incoming_(set_aside, state.state.incoming),
      now_{state.index, state.term, state.conf_state, state.state},
      last_command_(state.index.value()),
      last_write_(state.index.value()),
      self_(self),
      options_(std::move(options)) {
  applied_.advance(now_.index);
}

void Machine::listen(BatchListener* listener) {
  MutexLock lock(mutex_);
  listener_ = listener;
}

Status Machine::apply(std::vector<raft::Committed> entries) {
  CHECK(batch_.empty() && todo_.empty() && !entries.empty());
  CHECK(entries.front().index == now_.index.next());
  todo_.assign(std::make_move_iterator(entries.begin()), std::make_move_iterator(entries.end()));
  return resume();
}

Status Machine::begin_batch() {
  using Work = execution::GroupApply::Work;
  places_.clear();
  batch_.reserve(todo_.size());  // decoded commands are views into it
  batch_bytes_ = 0;
  std::vector<Work> work;
  work.reserve(todo_.size());
  Result<std::optional<Work>> first = take_entry();
  if (!first.ok()) return first.error();
  work.push_back(std::move(**first));
  groups_.start(std::move(work), observer_ != nullptr && observer_->wants_effects(),
                [this]() -> std::optional<Work> {
                  if (todo_.empty() || is_batch_full()) return std::nullopt;
                  return std::move(*take_entry());
                });
  return {};
}

bool Machine::is_batch_full() const {
  return is_batch_closed_ || batch_bytes_ >= kBatchEndsAtBytes ||
         groups_.written_bytes_max() > wal_bytes_max();
}

Result<std::optional<execution::GroupApply::Work>> Machine::take_entry() {
  std::optional<execution::GroupApply::Work> work;
  const raft::Committed& entry = batch_.emplace_back(std::move(todo_.front()));
  Result<std::optional<command::Command>> decoded = decode(entry);
  if (batch_.size() > 1 && (!decoded.ok() || (*decoded && begins_batch(**decoded)))) {
    todo_.front() = std::move(batch_.back());
    batch_.pop_back();
    return work;
  }
  todo_.pop_front();
  if (!decoded.ok()) return decoded.error();
  batch_bytes_ += entry.payload().size();
  work.emplace();
  if (std::optional<command::Command>& command = *decoded) {
    batch_appended_at_ = WallTime(std::chrono::milliseconds(command->header.unix_milliseconds));
    task_ = command->task;
    places_.push_back(admit(*command, entry.index));
    work->command = std::move(*command);
  } else {
    places_.emplace_back();
  }
  is_batch_closed_ = entry.kind == raft::EntryKind::kChange || work->command.has_task();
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
  RETURN_IF_ERROR(options_.skipped.leave_out(entry.index.value(), *command));
  if (const auto* raise = std::get_if<command::LevelRaise>(&command->task);
      raise != nullptr && raise->level > options_.level_max) {
    return Status(Code::kFailed,
                  command::needs_later_release(name_of_entry(entry), raise->level, raise->release));
  }
  return command;
}

Machine::Place Machine::admit(command::Command& command, raft::Index index) {
  Place at;
  at.is_command = true;
  if (now_.state.awaits_backup && !command.requests.empty()) {
    // It uses up neither its place in a queue's stream nor its number, so it can come again.
    at.is_refused = true;
    command.requests.clear();
    command.place.reset();
    command.origin.reset();
  }
  if (command.origin) {
    at.origin = command.origin;
    at.forwarded = admit(*command.origin, index);
    if (at.forwarded != dedup::ForwardedWrites::Admission::kNew) command.requests.clear();
  }
  if (command.place) admit_queued(command, index, at);
  at.may_write = traits_of(command.task).may_write || !command.requests.empty();
  return at;
}

std::uint64_t Machine::wal_bytes_max() const {
  // With more space, each budget has a reserve for all pages of the database.
  if (!resources_.is_short_of_space()) return UINT64_MAX;
  return std::max(options_.small_wal_bytes, resources_.wal_bytes_max());
}

Status Machine::make_space() {
  const TimePoint now = writer_.clock().now();
  if (options_.measure && (now >= measure_at_ || unmeasured_bytes_ > options_.small_wal_bytes)) {
    resources_ = options_.measure();
    measure_at_ = now + Resources::kMeasureEvery;
    unmeasured_bytes_ = 0;
  }
  if (resources_.is_space_low() && now >= warn_at_) {
    warn_at_ = now + std::chrono::hours(1);
    warn("store",
         "disk space is short: {} are free beside a database of {}. Large writes take longer, and "
         "may not fit",
         format_bytes(resources_.free_bytes), format_bytes(resources_.database_bytes));
  }
  return snapshotter_.wal_bytes_now() > wal_bytes_max() ? snapshotter_.empty_wal(now_) : Status();
}

bool Machine::begins_batch(const command::Command& command) const {
  if (command.has_task()) return traits_of(command.task).begins_batch;
  return command.origin && outcomes_.forwarded().begins_epoch(*command.origin);
}

dedup::ForwardedWrites::Admission Machine::admit(const command::Origin& origin, raft::Index index) {
  if (!now_.state.members.contains(raft::RaftId(origin.member))) {
    return dedup::ForwardedWrites::Admission::kStale;
  }
  return outcomes_.forwarded().admit(origin, index);
}

void Machine::admit_queued(command::Command& command, raft::Index index, Place& at) {
  at.place = command.place;
  at.requests = command.requests.size();
  command::StreamPlace rest = *command.place;
  if (command.header.level >= command::kFifthLevel) {
    const std::uint64_t admitted = outcomes_.admitted_from(rest);
    if (admitted < at.requests) at.applied_before = admitted;
  }
  rest.first += at.applied_before;
  std::fill_n(command.requests.begin(), at.applied_before, request_that_has_run());
  at.admission = outcomes_.admit(rest, at.requests - at.applied_before, index);
  if (at.admission != dedup::QueueSessions::Admission::kNew) command.requests.clear();
}

Status Machine::resume() {
  while (true) {
    if (!batch_.empty()) {
      RETURN_IF_ERROR(change_files());
      const TimePoint began = writer_.clock().now();
      const std::uint64_t wal_before = snapshotter_.wal_bytes_now();
      if (Status status = groups_.run(); !status.ok()) return stopped(status);
      RETURN_IF_ERROR(pass_changes());
      const std::uint64_t wal = snapshotter_.wal_bytes_now();
      // A WAL that is smaller now has restarted.
      finish_batch(writer_.clock().now() - began, wal < wal_before ? wal : wal - wal_before);
      rescale();
    }
    if (now_.state.level > command::kLevelMax) return make_way();
    if (todo_.empty()) return {};
    RETURN_IF_ERROR(make_space());
    RETURN_IF_ERROR(begin_batch());
  }
}

Status Machine::stopped(const Status& status) const {
  if (groups_.can_retry()) return status.with_context("entry " + now_.index.next().to_string());
  return {Code::kFailed,
          status.text() + ". A restart applies the log again from the last snapshot"};
}

Status Machine::make_way() {
  RETURN_IF_ERROR(snapshotter_.take_now(now_));
  return {Code::kSuperseded, "the cluster has level " + std::to_string(now_.state.level)};
}

void Machine::rescale() {
  const bool had_grown = scale_.sizes().cache_bytes > 0;
  scale_.update(writer_.clock().now());
  const WriteScale::Sizes& sizes = scale_.sizes();
  if (!had_grown && sizes.cache_bytes == 0) return;
  // Each time, because a request may have replaced the connection.
  writer_.connection().enlarge_cache(sizes.cache_bytes);
  // The allocator would keep the cache's pages, which lie between blocks that are still in use.
  if (sizes.cache_bytes == 0) malloc_trim(0);
  snapshotter_.let_wal_grow(sizes.wal_bytes);
  batch_bytes_wanted_ = sizes.batch_bytes;
}

void Machine::note_extent() {
  const Extent now{now_.state.session.growth, snapshotter_.wal_bytes_now(),
                   writer_.connection().checkpointed_bytes(),
                   writer_.connection().free_page_bytes()};
  MutexLock lock(extent_mutex_);
  extent_ = now;
}

Machine::Extent Machine::extent() {
  MutexLock lock(extent_mutex_);
  return extent_;
}

Status Machine::poll_snapshots() {
  rescale();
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
  for (std::size_t i = 0; i < batch_.size(); i++) {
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
      changes.push_back({batch_[i].index, std::move(*rows), first, continues});
      if (bytes < options_.changes_bytes_max) continue;
      const raft::Index whole(batch_[i].index.value() - (continues ? 1 : 0));
      RETURN_IF_ERROR(options_.changes->add(changes, whole));
      changes.clear();
      bytes = 0;
    }
  }
  return options_.changes->add(changes, batch_.back().index);
}

void Machine::finish_batch(Nanos took, std::uint64_t wal_bytes) {
  std::vector<execution::GroupApply::Work> work = groups_.take();
  std::vector<raft::Committed> batch = std::exchange(batch_, {});
  std::uint64_t last_command = last_command_;
  std::uint64_t last_write = last_write_;
  for (std::size_t i = 0; i < batch.size(); i++) {
    if (batch[i].kind == raft::EntryKind::kChange) apply_change(batch[i]);
    if (places_[i].place && places_[i].admission == dedup::QueueSessions::Admission::kNew) {
      outcomes_.applied(*places_[i].place, batch[i].index, work[i].results);
      if (work[i].is_deferred) outcomes_.defer_rest(*places_[i].place);
    }
    if (places_[i].origin) keep_forwarded(batch[i], places_[i], work[i]);
    if (places_[i].is_command) last_command = batch[i].index.value();
    if (places_[i].may_write) last_write = batch[i].index.value();
  }
  now_.index = batch.back().index;
  now_.term = batch.back().term;
  now_.state.session = writer_.state();
  note_extent();
  incoming_.passed(now_.term);
  now_.state.incoming = incoming_.file();
  finish_task();
  if (std::exchange(got_backup_, false)) {
    now_.state.awaits_backup = false;
    if (options_.on_members) options_.on_members(now_);
  }
  appended_at_ = batch_appended_at_;
  snapshotter_.note_applied(batch_bytes_, took);
  scale_.note({batch_bytes_, wal_bytes, took});
  unmeasured_bytes_ += wal_bytes;
  if (observer_ != nullptr) observer_->on_applied(work, now_.index, now_.state, took);
  if (options_.on_batch) options_.on_batch();
  // Release readers first, so that a client that is told of its write can read it.
  applied_.advance(now_.index);
  last_command_ = last_command;
  last_write_ = last_write;
  if (!refusal_.empty() && batch.front().proposal) {
    batch.front().proposal->failed({Code::kUnavailable, std::exchange(refusal_, {})});
  }
  for (std::size_t i = 0; i < batch.size(); i++) tell(batch[i], places_[i], work[i]);
}

void Machine::keep_forwarded(const raft::Committed& entry, Place& at,
                             const execution::GroupApply::Work& work) {
  switch (at.forwarded) {
    case dedup::ForwardedWrites::Admission::kNew:
      if (work.is_deferred) return outcomes_.forwarded().deferred(*at.origin);
      return outcomes_.forwarded().applied(*at.origin, entry.index, work.results.front());
    case dedup::ForwardedWrites::Admission::kSeen:
      outcomes_.forwarded().repeated(*at.origin);
      // Look it up now: a later entry may say that it was answered, and the outcome is dropped.
      if (entry.proposal) at.answer = outcomes_.forwarded().find(*at.origin);
      return;
    case dedup::ForwardedWrites::Admission::kStale:
      return;
  }
}

// Passes the entry's outcome to its writer.
void Machine::tell(raft::Committed& entry, Place& at, execution::GroupApply::Work& work) {
  auto* proposal = static_cast<WriteProposal*>(entry.proposal.get());
  const bool waits = proposal != nullptr && proposal->waits();
  if (at.is_refused) {
    if (waits) proposal->failed({Code::kUnavailable, kAwaitsBackup});
    return;
  }
  if (at.origin && at.forwarded != dedup::ForwardedWrites::Admission::kNew) {
    if (!waits) return;
    if (!at.answer) return proposal->failed({Code::kUnknown, kForwardedTooLate});
    work.results.resize(1);
    work.results.front() = std::move(at.answer->result);
    const raft::Index index = index_of_key(entry.payload()).value_or(at.answer->index);
    return proposal->applied(index, std::move(work.results));
  }
  if (at.applied_before > 0 && !work.results.empty()) {
    std::vector<command::RequestResult> before = results_before(at, entry.payload());
    before.resize(at.applied_before);
    std::ranges::move(before, work.results.begin());
  }
  if (work.is_deferred) {
    if (waits) proposal->deferred(work.command, std::move(work.results));
    return;
  }
  if (!at.place) {
    const bool is_replay = work.results.size() == 1 && work.results.front().index != 0;
    const raft::Index index = is_replay ? raft::Index(work.results.front().index) : entry.index;
    if (waits) proposal->applied(index, std::move(work.results));
    return;
  }
  switch (at.admission) {
    case dedup::QueueSessions::Admission::kNew:
      if (waits) {
        proposal->applied(entry.index, std::move(work.results));
      } else if (raft::RaftId(at.place->member) == self_) {
        MutexLock lock(mutex_);
        if (listener_ == nullptr) return;
        listener_->on_stream_applied(at.place->epoch, at.place->first, entry.index,
                                     std::move(work.results));
      }
      return;
    case dedup::QueueSessions::Admission::kSeen:
      if (waits) proposal->applied(entry.index, results_before(at, entry.payload()));
      return;
    case dedup::QueueSessions::Admission::kEarly:
      if (waits) proposal->failed({Code::kUnavailable, "a batch before it is missing"});
      return;
    case dedup::QueueSessions::Admission::kLate:
      if (waits) proposal->failed({Code::kUnavailable, "its queue has been started anew since"});
      return;
  }
}

bool Machine::has_applied(BytesView request) const {
  const command::RequestReader reader(request);
  return !reader.key().empty() && outcomes_.keys().find(reader).has_value();
}

std::optional<raft::Index> Machine::index_of_key(BytesView batch) const {
  const command::RequestReader reader(command::first_request(batch));
  const auto known = reader.key().empty() ? std::nullopt : outcomes_.keys().find(reader);
  return known && known->index != 0 ? std::optional(raft::Index(known->index)) : std::nullopt;
}

// The results of the first time that `batch` was applied, as far as they are kept: failures, and
// the results of requests with an idempotency key.
std::vector<command::RequestResult> Machine::results_before(const Place& at, BytesView batch) {
  std::vector<command::RequestResult> results(at.requests);
  const std::optional<command::Command> decoded = command::decode_command(batch);
  CHECK(decoded && decoded->requests.size() == results.size());
  const raft::RaftId member(at.place->member);
  for (std::size_t i = 0; i < results.size(); i++) {
    const command::RequestReader request(decoded->requests[i]);
    if (!request.key().empty()) {
      auto known = outcomes_.keys().find(request);
      if (known) {
        results[i] = std::move(*known);
        // As far as this node knows, this was the request that ran.
        using Key = command::RequestResult::Key;
        if (results[i].key == Key::kReplayed) results[i].key = Key::kFirst;
        continue;
      }
    }
    results[i] = outcomes_.verdict(member, at.place->first + i).to_result();
  }
  return results;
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
  tell_waiting({Code::kUnknown, "leadership lost while committing log"});
  batch_.clear();
  todo_.clear();
  task_ = {};
  refusal_.clear();
  got_backup_ = false;
  incoming_.drop();
  groups_.abandon();
  if (received.incoming) {
    RETURN_IF_ERROR(set_aside_.adopt(*received.incoming, received.record.state.incoming->file));
  }
  RETURN_IF_ERROR(snapshotter_.install(received));
  incoming_.go_on_with(snapshotter_.last().state.incoming);
  if (options_.changes != nullptr)
    RETURN_IF_ERROR(options_.changes->skip(snapshotter_.last().index));
  const snapshot::SnapshotRecord& record = snapshotter_.last();
  now_ = {record.index, record.term, record.conf_state, record.state};
  if (options_.on_members) options_.on_members(now_);
  applied_.advance(now_.index);
  last_command_ = last_write_ = now_.index.value();
  note_extent();
  return {};
}

void Machine::tell_waiting(const Status& why) {
  for (raft::Committed& entry : batch_) {
    if (entry.proposal) entry.proposal->failed(why);
  }
  for (raft::Committed& entry : todo_) {
    if (entry.proposal) entry.proposal->failed(why);
  }
}

}  // namespace rqlite::replica
