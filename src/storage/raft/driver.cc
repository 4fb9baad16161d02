#include "storage/raft/driver.h"

#include <algorithm>
#include <utility>

#include "common/base/result.h"
#include "storage/raft/message.h"
#include "storage/raft/rollback.h"

namespace rqlite::raft {
namespace {

Status no_leader() { return {Code::kNoLeader, "leader not found"}; }
Status not_leader() { return {Code::kNotLeader, "not leader"}; }
Status no_room() { return {Code::kDiskFull, "disk is full: another node is asked to lead"}; }
Status stuck() { return {Code::kUnknown, "no majority has stored it in time"}; }
Status leadership_lost() { return {Code::kUnknown, "leadership lost while committing log"}; }

bool is_heartbeat(const Core::Outgoing& message) {
  if (message.kind != MessageKind::kSign) return false;
  const std::optional<MessageContent> content = peek_message(message.bytes);
  return content && content->is_heartbeat;
}

// The member that is asked to take over gets its votes at once.
Lease::Basis lease_basis(const Core::Status& status, const Members& members) {
  if (status.role != Role::kLeader || status.transferring) return Lease::Basis::kNone;
  return members.voters.size() == 1 ? Lease::Basis::kOnlyVoter : Lease::Basis::kMajority;
}

}  // namespace

Driver::Driver(const Options& options, Core& core, Log& log, Transport& transport,
               StateMachine& machine, Bytes conf_state)
    : options_(options),
      core_(core),
      log_(log),
      transport_(transport),
      machine_(machine),
      handover_(options.handover_pause_ticks),
      members_(decode_members(conf_state)) {
  const Core::Status status = core_.status();
  state_ = written_ = {status.term, status.vote, status.commit};
  committed_ = handed_ = status.applied;
  last_change_ = last_command_ = status.last;  // or before
  // A member may have answered a heartbeat just before its restart. The first term has no leader.
  if (status.term <= Term(1)) ticks_since_heartbeat_ = options_.lease_ticks + 2;
}

Status Driver::may_lead() const {
  if (!failed_.ok()) return failed_;
  const Core::Status status = this->status();
  if (status.role != Role::kLeader) {
    return status.leader == RaftId() ? no_leader() : not_leader();
  }
  return {};
}

Status Driver::may_propose() const {
  RETURN_IF_ERROR(may_lead());
  if (is_stuck_) return {Code::kUnavailable, "no majority stores what this node sends"};
  if (!core_.status().transferring) return {};
  if (is_giving_up_) return no_room();
  return {Code::kUnavailable, "leadership transfer in progress"};
}

Status Driver::reserve(std::size_t bytes) {
  Status status = log_.reserve(round_entries_ + 1, round_bytes_ + bytes);
  // An entry that is too large by itself does not mean that the disk is full for others.
  const bool is_large = bytes > options_.message_bytes_max;
  if (status.code() == Code::kDiskFull && !(is_large && log_.has_room())) no_room_ = true;
  if (!status.ok()) return status;
  round_entries_++;
  round_bytes_ += bytes;
  return {};
}

void Driver::propose(std::unique_ptr<Proposal> proposal) {
  Status status = may_propose();
  if (status.ok()) status = reserve(proposal->data().size());
  if (!status.ok()) return proposal->failed(status);
  gathered_.push_back(std::move(proposal));
}

void Driver::propose_gathered() {
  std::vector<std::unique_ptr<Proposal>> together;
  std::size_t bytes = 0;
  for (std::unique_ptr<Proposal>& each : std::exchange(gathered_, {})) {
    const std::size_t size = each->data().size();
    if (!together.empty() && bytes + size > options_.message_bytes_max) {
      propose_together(std::exchange(together, {}));
      bytes = 0;
    }
    bytes += size;
    together.push_back(std::move(each));
  }
  if (!together.empty()) propose_together(std::move(together));
}

void Driver::propose_together(std::vector<std::unique_ptr<Proposal>> proposals) {
  std::vector<BytesView> data;
  data.reserve(proposals.size());
  for (const auto& each : proposals) data.push_back(each->data());
  std::optional<Index> index;
  if (may_propose().ok()) index = core_.propose(data);
  if (!index) {
    const Status why = why_refused();
    for (const auto& each : proposals) each->failed(why);
    return;
  }
  for (auto& each : proposals) {
    pending_.add(*index, core_.status().term, EntryKind::kNormal, std::move(each));
    index = index->next();
  }
}

void Driver::propose_change(ChangeKind kind, RaftId id, BytesView context,
                            std::unique_ptr<Proposal> proposal) {
  Status status = may_propose();
  if (status.ok()) status = reserve(context.size() + 64);
  if (!status.ok()) return proposal->failed(status);
  propose_gathered();  // they came first
  const std::optional<Index> index = core_.propose_change(kind, id, context);
  if (!index) return proposal->failed(why_refused());
  pending_.add(*index, core_.status().term, EntryKind::kChange, std::move(proposal));
}

Status Driver::why_refused() const {
  const Status status = may_propose();
  if (!status.ok()) return status;
  // A leader refuses a proposal only if it would exceed the limit on uncommitted bytes.
  return {Code::kUnavailable, "too much is waiting to be committed"};
}

void Driver::read(std::unique_ptr<Read> read) {
  if (Status status = may_lead(); !status.ok()) return read->failed(status);
  reads_.add(std::move(read));
}

void Driver::step(BytesView message) {
  if (!failed_.ok()) return;
  const std::optional<MessageContent> content = peek_message(message);
  // This address may have belonged to a member with another id before.
  if (!content || content->to != options_.id) return;
  // Leaders never send term 0, which the core would take for a local message.
  if ((content->is_append || content->is_heartbeat) && content->term == Term()) return;
  // Checked first, because the core assumes that no data was rolled back.
  failed_ = find_rollback(*content, message, core_);
  if (!failed_.ok()) return;
  // The core has such a rule too, but forgets it with a restart or a new term.
  if (content->challenges_leader && backs_lease()) return;
  if (content->is_heartbeat && content->term >= state_.term) ticks_since_heartbeat_ = 0;
  handover_.heard(content->from, content->has_room, content->free_bytes);
  // Until the next tick, writes could take all of that member's reserve.
  if (!content->has_room && has_heard_voters())
    is_majority_full_ = handover_.is_majority_full(options_.id, members_);
  // Without room, ignore a request to take over. The leader goes on and may ask another member.
  if (content->hands_over && !(machine_.stalled().ok() && log_.has_room())) return;
  // If no member has space for more data, any of them can lead.
  if (content->hands_over && content->has_room && machine_.is_disk_full()) return;
  // A member without room drops entries, and the leader sends them again. Messages without entries,
  // such as votes and heartbeats, are always accepted: otherwise the cluster would lose its leader.
  if (content->entries > 0) {
    round_entries_ += content->entries;
    round_bytes_ += content->entry_bytes;
    if (!log_.reserve(round_entries_, round_bytes_).ok()) return;
  }
  (void)core_.step(message);  // refused messages are old, misdirected, or from a removed member
}

void Driver::tick() {
  if (!failed_.ok()) return;
  core_.tick();
  look_if_stuck();
  reads_.fail_late({Code::kDeadline, "failed to verify leader: timeout"});
  ticks_since_heartbeat_++;
  ticks_since_erasure_++;
  renew_lease();
  reads_.ask_again(core_);
  if (core_.take_snapshot_wanted()) machine_.snapshot_wanted();
  can_write_ = machine_.stalled().ok() && log_.has_room();
  handover_.tick();
  ticks_as_leader_ = status().role == Role::kLeader ? ticks_as_leader_ + 1 : 0;
  is_majority_full_ = has_heard_voters() && handover_.is_majority_full(options_.id, members_);
  hand_over_if_full();
}

// The first tick may come right after the heartbeat, and the leader's clock may be a little slower.
bool Driver::backs_lease() const {
  return options_.lease_ticks > 0 && ticks_since_heartbeat_ < options_.lease_ticks + 2;
}

void Driver::renew_lease() {
  if (options_.lease == nullptr || options_.lease->basis() != Lease::Basis::kMajority) return;
  // Each renewal costs a heartbeat. Half of the lease is left for the answers.
  const std::uint64_t every = std::max<std::uint64_t>(options_.lease_ticks / 2, 1);
  if (ticks_as_leader_ % every == 0 || !options_.lease->holds())
    reads_.add(options_.lease->renewal());
}

// The first tick may come right after the election, when only a full member has answered.
bool Driver::has_heard_voters() const {
  return ticks_as_leader_ > 1 ||
         (ticks_as_leader_ == 1 && handover_.has_heard_all(options_.id, members_));
}

std::uint64_t Driver::majority_free_bytes() const {
  return has_heard_voters() ? handover_.majority_free_bytes(options_.id, members_) : UINT64_MAX;
}

void Driver::look_if_stuck() {
  const Core::Status status = this->status();
  const bool has_advanced = status.commit != std::exchange(commit_before_, status.commit);
  const bool waits = status.role == Role::kLeader && status.commit < status.last && !has_advanced;
  ticks_without_commit_ = waits ? ticks_without_commit_ + 1 : 0;
  const bool was_stuck = is_stuck_;
  is_stuck_ = options_.patience_ticks > 0 && ticks_without_commit_ >= options_.patience_ticks;
  if (is_stuck_ != was_stuck && options_.on_stuck) options_.on_stuck(is_stuck_);
  if (!is_stuck_) return;
  propose_gathered();
  pending_.tell(stuck());
}

// Without a transfer, reads would still work here, but writes would fail until disk space is freed;
// another member may have some. It also commits the entries that wait here.
void Driver::hand_over_if_full() {
  const bool no_room = std::exchange(no_room_, false);
  const Core::Status status = this->status();
  if (status.role != Role::kLeader || status.transferring) return;
  const bool is_stuck = no_room || machine_.stalled().code() == Code::kDiskFull;
  if (!is_stuck && !machine_.is_disk_full()) return;
  const std::optional<RaftId> to = handover_.next(
      options_.id, members_, [&](RaftId voter) { return core_.matched(voter) >= status.commit; });
  if (!to) return;
  if (options_.on_handover) options_.on_handover(*to);
  is_giving_up_ = is_stuck;  // otherwise a DELETE must not be refused, but wait for the next leader
  transfer_to_ = *to;
}

void Driver::campaign() {
  if (failed_.ok()) core_.campaign();
}

void Driver::send_update() {
  if (owes_update()) core_.send_update();
}

void Driver::transfer(RaftId to) {
  is_giving_up_ = false;
  transfer_to_ = to;
}

void Driver::begin_transfer() {
  const std::optional<RaftId> to = std::exchange(transfer_to_, std::nullopt);
  // A follower's core would forward the request to the current leader.
  if (!to || !failed_.ok() || status().role != Role::kLeader) return;
  core_.transfer(*to);
  notice_status();  // so that other threads stop writing what would be refused
}

void Driver::request_snapshot() {
  if (failed_.ok() && status().role == Role::kFollower) core_.request_snapshot();
}

void Driver::report_unreachable(RaftId id) {
  if (failed_.ok()) core_.report_unreachable(id);
}

void Driver::report_snapshot(RaftId id, bool arrived) {
  if (failed_.ok()) core_.report_snapshot(id, arrived);
}

void Driver::snapshot_taken(const Snapshot& snapshot, Index release) {
  if (!failed_.ok()) return;
  core_.set_snapshot(snapshot);
  core_.compact(std::min(release, snapshot.index));
  // The log keeps what the core may still read.
  log_.release(Index(core_.status().first.value() - 1));
}

Result<Driver::Erasure> Driver::erase_log(Index erasure, Index snapshot) {
  RETURN_IF_ERROR(round());  // uses the space that is reserved
  if (erasure != erasure_) {
    const Status begun = log_.begin_erasure();
    if (begun.code() != Code::kDiskFull && begun.code() != Code::kUnavailable) failed_ = begun;
    RETURN_IF_ERROR(begun);
    erasure_ = erasure;
    ticks_since_erasure_ = 0;
  }
  const std::optional<Index> last = log_.last_to_erase();
  if (!last) return Erasure::kDone;
  if (*last > snapshot) return Erasure::kNeedsSnapshot;
  if (status().role == Role::kLeader && ticks_since_erasure_ < options_.erasure_patience_ticks) {
    const auto lags = [&](RaftId id) { return id != options_.id && core_.matched(id) < *last; };
    if (std::ranges::any_of(members_.voters, lags) || std::ranges::any_of(members_.learners, lags))
      return Erasure::kWaits;
  }
  if (*last >= core_.status().first) core_.compact(*last);
  log_.release(Index(core_.status().first.value() - 1));
  return log_.last_to_erase() ? Erasure::kWaits : Erasure::kDone;
}

Index Driver::releasable(Index snapshot, const Retention& retention) {
  const auto before = [this](std::uint64_t bytes) {
    return Index(log_.first_within(bytes).value() - 1);
  };
  const Index affordable = before(retention.bytes);
  Index release = snapshot;
  if (members_.voters.size() + members_.learners.size() > 1) {
    release = Index(snapshot.value() - std::min(snapshot.value(), retention.entries));
    if (status().role == Role::kLeader) {
      for (const std::vector<RaftId>* group : {&members_.voters, &members_.learners}) {
        for (const RaftId member : *group) {
          // A member whose log is unknown gets a snapshot first.
          const Index matched = core_.matched(member);
          if (matched > Index()) release = std::min(release, matched);
        }
      }
    }
  }
  release = std::max(release, affordable);
  for (auto& [member, index] : kept_after_) {
    release = std::min(release, std::max(index, before(retention.catch_up_bytes)));
    index = std::max(index, core_.matched(member));
  }
  std::erase_if(kept_after_, [&](const auto& each) {
    const Index matched = core_.matched(each.first);
    return !members_.contains(each.first) || (matched >= each.second && matched >= affordable);
  });
  return std::min(snapshot, release);
}

void Driver::keep_after(RaftId member, Index index) { kept_after_[member] = index; }

Status Driver::round() {
  propose_gathered();
  begin_transfer();  // nothing can be proposed after this
  if (failed_.ok()) reads_.ask(core_);
  while (failed_.ok()) {
    const std::optional<Core::Ready> ready = core_.ready();
    if (!ready) break;
    failed_ = handle(*ready);
    notice_status();
  }
  round_entries_ = 0;
  round_bytes_ = 0;
  if (failed_.ok()) hand_out({});
  while (failed_.ok()) {
    const std::optional<Core::Fetch> fetch = core_.take_fetch();
    if (!fetch) break;
    read_beside(*fetch, [this, fetch](const Entries& entries) { core_.fetched(*fetch, entries); });
  }
  if (!failed_.ok()) stop(failed_);
  return failed_;
}

Status Driver::handle(const Core::Ready& ready) {
  note_entries(ready);
  // A member that learns of its removal may be shut down, so the sender must not forget that the
  // removal is committed. And the only voter of a cluster becomes leader at once: if it forgot its
  // term, it could lead in the same term again, with other entries.
  const bool tells_what_is_written = may_commit_change(ready) || begins_term(ready);
  if (!tells_what_is_written) send(ready.messages);
  if (ready.snapshot) RETURN_IF_ERROR(install(*ready.snapshot));
  RETURN_IF_ERROR(persist(ready));
  if (tells_what_is_written) send(ready.messages);
  send(ready.persisted_messages);
  for (const Core::ReadState& state : ready.read_states) {
    reads_.confirmed(state.context, state.index);
  }
  take_committed(ready.committed, ready.data_from);
  core_.persisted(ready.number);
  if (ready.snapshot) core_.applied(ready.snapshot->index);
  return {};
}

void Driver::note_entries(const Core::Ready& ready) {
  if (ready.snapshot) {
    last_change_ = std::min(last_change_, ready.snapshot->index);
    last_command_ = ready.snapshot->index;
  }
  if (ready.entries.empty()) return;
  // These entries replace all that the log had from their index on.
  const Index last_kept(ready.entries.front().index.value() - 1);
  last_change_ = std::min(last_change_, last_kept);
  last_command_ = std::min(last_command_, last_kept);
  for (const EntryView& entry : ready.entries) {
    if (entry.kind == EntryKind::kChange) last_change_ = entry.index;
    if (entry.kind == EntryKind::kNormal && !entry.data.empty()) last_command_ = entry.index;
  }
}

bool Driver::may_commit_change(const Core::Ready& ready) const {
  return written_.commit < last_change_ && ready.hard_state &&
         ready.hard_state->commit > written_.commit;
}

bool Driver::begins_term(const Core::Ready& ready) const {
  return ready.hard_state &&
         (ready.hard_state->term != written_.term || ready.hard_state->vote != written_.vote);
}

Status Driver::persist(const Core::Ready& ready) {
  const bool begins = begins_term(ready);
  if (ready.hard_state) state_ = *ready.hard_state;
  // A new commit index alone is not worth a write, because it is found again after a restart. But
  // it is written along with entries: a leader proposes a membership change only after the previous
  // one is committed, and a member that stores the second must still know that after a restart, or
  // members that no longer count could elect it. It is also written before a change takes effect
  // anywhere: otherwise a restart would ask for the votes of members that are gone for good.
  if (!begins && ready.entries.empty() && !may_commit_change(ready)) return {};
  const std::optional<HardState> news =
      state_ == written_ ? std::nullopt : std::optional<HardState>(state_);
  RETURN_IF_ERROR(log_.append(news, ready.entries));
  written_ = state_;
  return {};
}

Status Driver::install(const Snapshot& snapshot) {
  pending_.fail(leadership_lost());
  RETURN_IF_ERROR(machine_.restore(snapshot));
  RETURN_IF_ERROR(log_.restart_after(snapshot.index, snapshot.term));
  members_ = decode_members(snapshot.conf_state);
  committed_ = handed_ = snapshot.index;
  unapplied_.clear();
  unapplied_bytes_ = 0;
  changes_.clear();
  return {};
}

void Driver::send(const std::vector<Core::Outgoing>& messages) {
  for (const Core::Outgoing& message : messages) {
    BytesView bytes = message.bytes;
    Bytes extended;
    if (is_heartbeat(message)) bytes = extended = with_leader_commit(bytes, core_.status().commit);
    if (const std::uint64_t free = machine_.free_bytes();
        free != UINT64_MAX && ticks_as_leader_ == 0) {
      bytes = extended = with_free_bytes(bytes, free);
    }
    if ((!can_write_ || machine_.is_disk_full()) && message.kind != MessageKind::kSnapshot)
      bytes = extended = without_room(bytes);
    transport_.send(message.to, message.kind, bytes);
  }
}

void Driver::read_beside(const Core::Fetch& fetch, std::function<void(const Entries&)> then) {
  struct Found {
    std::vector<Bytes> data;
    Entries entries;
  };
  const Log::Reader reader =
      log_.reader(fetch.low, fetch.high, static_cast<std::size_t>(fetch.bytes_max));
  beside_.reader->post([reader, call = beside_.call, then = std::move(then)] {
    const auto found = std::make_shared<Found>();
    const Status status = reader([&found](const EntryView& entry) {
      found->data.emplace_back(entry.data);
      found->entries.push_back(entry);
    });
    for (std::size_t i = 0; i < found->data.size(); i++) found->entries[i].data = found->data[i];
    call([found, status, then](Driver& driver) {
      if (driver.failed_.ok()) driver.failed_ = status;
      if (driver.failed_.ok()) then(found->entries);
    });
  });
}

void Driver::notice_status() {
  const Core::Status status = this->status();
  const bool leads = status.role == Role::kLeader;
  if (options_.lease != nullptr) options_.lease->rest_on(lease_basis(status, members_));
  // First, because a proposal's failed() may ask who leads now.
  if (status.role != noticed_.role || status.term != noticed_.term ||
      status.leader != noticed_.leader || status.transferring != noticed_.transferring) {
    machine_.status_changed(status);
  }
  // The next leader may still commit what was proposed in an earlier term.
  if (!pending_.is_empty() && (!leads || pending_.has_older_than(status.term))) {
    pending_.fail(leadership_lost());
  }
  if (!leads) {
    reads_.fail_all(status.leader == RaftId() ? no_leader() : not_leader());
    kept_after_.clear();
  }
  noticed_ = status;
}

Core::Status Driver::status() const {
  Core::Status status = core_.status();
  if (removed()) {
    status.role = Role::kFollower;
    status.leader = RaftId();
  }
  return status;
}

void Driver::stop(const Status& why) {
  if (failed_.ok()) failed_ = why;
  propose_gathered();  // fails them all
  // Proposals may have reached other members.
  pending_.fail({Code::kUnknown, why.text()});
  reads_.fail_all(why);
}

}  // namespace rqlite::raft
