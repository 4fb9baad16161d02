#include "storage/replica/propose/proposer.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>

#include "storage/execution/preflight.h"
#include "storage/replica/apply/machine.h"

namespace rqlite::replica {
namespace {

// Other writes may keep changing what a measured request needs. Its last entry then decides.
constexpr int kDeferralsMax = 8;
// A shorter one is over before any request can begin, which the preflight reports.
constexpr std::chrono::microseconds kTimeoutMin{1};

// Whether `batch`, from another node, is one well-formed request. A malformed entry would stop
// every member.
bool is_forwardable(BytesView batch, const command::Origin& origin) {
  const std::optional<command::Command> decoded = command::decode_command(batch);
  if (!decoded || decoded->has_task() || decoded->place || decoded->origin) return false;
  if (decoded->requests.size() != 1) return false;
  command::RequestReader reader(decoded->requests.front());
  while (reader.next()) continue;
  return reader.ok() && origin.answered_below <= origin.number;
}

bool is_unqueued_write(BytesView encoded) {
  const std::optional<command::Command> command = command::decode_command(encoded);
  if (!command) return false;
  const auto* const load = std::get_if<command::Replacement>(&command->task);
  return load != nullptr ? !load->is_awaited : !command->requests.empty() && !command->place;
}

Status not_forwardable() { return {Code::kInvalid, "what was forwarded is not one write"}; }

}  // namespace

Proposer::Proposer(Consensus& consensus, ApplyThread& apply_thread, Machine& machine,
                   ClusterView& view, std::function<Resources()> measure, TimeLimitOf time_limit_of,
                   const Clock& clock, bool foreign_keys)
    : consensus_(consensus),
      apply_thread_(apply_thread),
      machine_(machine),
      view_(view),
      measure_(std::move(measure)),
      time_limit_of_(std::move(time_limit_of)),
      clock_(clock),
      foreign_keys_(foreign_keys),
      resources_(measure_()),
      seeds_(random_from_system()) {}

Resources Proposer::resources() {
  // A budget has to assume the worst of what the database has gained since the measurement.
  constexpr std::int64_t kGrowthMax = 4 << 20;
  const TimePoint now = clock_.now();
  const std::int64_t growth = machine_.extent().growth;
  {
    MutexLock lock(mutex_);
    if (now < measure_at_ && growth - resources_.growth < kGrowthMax) return resources_;
    measure_at_ = now + Resources::kMeasureEvery;
  }
  const Resources measured = measure_();
  MutexLock lock(mutex_);
  return resources_ = measured;
}

command::Header Proposer::make_header() {
  command::Header header;
  header.level = view_.level();
  header.foreign_keys = foreign_keys_ && command::entries_set_foreign_keys(header.level);
  header.unix_milliseconds =
      std::chrono::duration_cast<std::chrono::milliseconds>(clock_.wall_now().time_since_epoch())
          .count();
  {
    MutexLock lock(mutex_);
    header.seed = seeds_.next();
  }
  return header;
}

command::Header Proposer::make_header(const Resources& resources, const Write& write) {
  command::Header header = make_header();
  if (!command::has_budgets(header.level) || write.batch.empty()) return header;
  header.budget = resources.budget_for(write.batch.size());
  if (header.budget.disk_bytes != 0) header.growth = resources.growth;
  // A hold ends with its entry, so other writes would overtake a second one.
  header.is_tentative = command::has_tentative_entries(header.level) && !write.hold &&
                        write.deferrals < kDeferralsMax &&
                        resources.is_short_of_space(write.batch.size());
  if (command::has_open_entries(header.level)) {
    header.first_steps =
        resources.first_steps(time_limit_of(write, write.timeout), write.batch.size());
  } else if (const Nanos limit = time_limit_of(write, {}); limit > Nanos(0)) {
    const std::uint64_t steps = resources.steps_for(limit, write.batch.size());
    if (header.budget.steps == 0 || steps < header.budget.steps) header.budget.steps = steps;
  }
  return header;
}

Nanos Proposer::time_limit_of(command::UserView user, Nanos timeout) const {
  const Nanos of_user = time_limit_of_ && user.is_limited() ? time_limit_of_(user.name) : Nanos(0);
  if (of_user <= Nanos(0)) return timeout;
  return timeout > Nanos(0) ? std::min(of_user, timeout) : of_user;
}

Nanos Proposer::time_limit_of(const Write& write, Nanos timeout) const {
  if (!time_limit_of_ || (write.place && write.deferrals == 0)) return timeout;
  return time_limit_of(command::RequestReader(command::first_request(write.batch)).user(), timeout);
}

void Proposer::write(Bytes batch, const std::optional<command::StreamPlace>& place,
                     std::unique_ptr<WriteCallback> callback) {
  submit({{std::move(batch), place, std::nullopt, std::move(callback)}});
}

void Proposer::write_request(Bytes request, const WriteOptions& options,
                             std::unique_ptr<WriteCallback> callback) {
  const auto& [origin, timeout] = options;
  if (origin && !is_forwardable(request, *origin)) return callback->failed(not_forwardable());
  Write write{{std::move(request), std::nullopt, origin, std::move(callback)}, timeout};
  if (timeout > Nanos(0) && (timeout < kTimeoutMin || !command::has_open_entries(view_.level()))) {
    write.deadline = later(clock_.now(), timeout);
  }
  submit(std::move(write));
}

void Proposer::hold_writes(UniqueFunction<void(Result<WriteGate::Hold>)> then) {
  gate_.take_turn([this, then = std::move(then)](WriteGate::Hold hold) mutable {
    auto applied = [then = std::move(then), hold = std::move(hold)](const Status& status) mutable {
      status.ok() ? then(std::move(hold)) : then(status);
    };
    propose_now(command::encode_command(Bytes(), make_header()), on_done(std::move(applied)));
  });
}

void Proposer::write_first(Bytes request, WriteGate::Hold hold,
                           std::unique_ptr<WriteCallback> callback) {
  Write write{{std::move(request), std::nullopt, std::nullopt, std::move(callback)}};
  write.hold = std::move(hold);
  // A deferral would end the hold.
  if (write.hold && command::has_open_entries(view_.level())) {
    return open(std::move(write), resources());
  }
  submit(std::move(write));
}

void Proposer::submit(Write write) {
  const Resources now = resources();
  limit_batch(write, now);
  if (const command::Header header = make_header(now, write);
      write.batch.empty() || (write.deadline == TimePoint::max() && !is_disk_full(now) &&
                              !PreflightCheck::is_needed(header, now, write.batch.size()))) {
    return propose(std::move(write), header);
  }
  submit_later(std::move(write));
}

void Proposer::limit_batch(Write& write, const Resources& resources) {
  if (!write.place || !command::has_tentative_entries(view_.level())) return;
  defer_beyond(resources.batch_bytes_max(), write, propose_again({}));
}

ProposeAgain Proposer::propose_again(Nanos timeout) {
  return [this, timeout](DeferredWrite rest) { submit_later({std::move(rest), timeout}); };
}

void Proposer::submit_later(Write write) {
  // Only the leader proposes, so only it needs the preflight.
  if (Status status = may_write(); !status.ok()) return write.callback->failed(status);
  apply_thread_.run_between(
      [this, write = std::move(write)](const Result<Machine*>& machine) mutable {
        if (!machine.ok()) return write.callback->failed(machine.error());
        submit_between_batches(**machine, std::move(write));
      });
}

void Proposer::submit_between_batches(Machine& machine, Write write) {
  const Resources now = measure_();
  if (write.deferrals > 0 && command::has_open_entries(view_.level())) {
    return open(std::move(write), now);
  }
  limit_batch(write, now);
  command::Header header = make_header(now, write);
  const Status status = preflight(machine, header, now, write);
  if (status.ok()) return propose(std::move(write), header);
  if (status.code() != Code::kDeadline || write.deadline != TimePoint::max()) {
    return write.callback->failed(status);
  }
  // The members will defer it, too.
  header = make_header(now, write);
  propose(std::move(write), header);
}

void Proposer::open(Write write, const Resources& resources) {
  const bool is_full = is_disk_full(resources);
  if (is_full && write.place) return write.callback->failed({Code::kDiskFull, kOnlyReserveLeft});
  LongWrites::Terms terms{make_header(resources, write), time_limit_of(write, write.timeout)};
  terms.header.is_tentative = false;
  terms.header.first_steps = 0;
  if (is_full || resources.is_short_of_space(write.batch.size())) {
    terms.header.budget = terms.header.budget.for_measuring();
    // A member may begin it with a WAL of this size.
    terms.disk.emplace(measure_, clock_, resources.wal_bytes_max(),
                       is_full ? DiskWatch::Rows::kMustNotGrow : DiskWatch::Rows::kMayGrow);
  }
  WriteGate::Hold hold = std::move(write.hold);
  long_writes_.open(std::move(write), std::move(terms), std::move(hold));
}

Status Proposer::preflight(Machine& machine, command::Header& header, const Resources& resources,
                           Write& write) {
  // Do not run a repetition: its outcome would say nothing about the first copy.
  if (write.origin && machine.has_applied(*write.origin)) return {};
  if (write.deadline != TimePoint::max()) {
    RETURN_IF_ERROR(leave_out_what_is_slow(machine, header, write));
  }
  const bool is_full = is_disk_full(resources);
  if (is_full && write.place) return {Code::kDiskFull, kOnlyReserveLeft};
  if (!is_full && write.deferrals == 0 &&
      !PreflightCheck::is_needed(header, resources, write.batch.size())) {
    return {};
  }
  const auto rows = is_full ? PreflightCheck::Rows::kMustNotGrow : PreflightCheck::Rows::kMayGrow;
  return preflight_check_.run(
      machine, header, resources, write.place, write.batch, [this] { return view_.leads(); }, rows);
}

Status Proposer::leave_out_what_is_slow(Machine& machine, command::Header header, Write& write) {
  // The estimate may be lowered afterwards, so it must not end a slow statement here.
  header.budget = header.budget.without_estimates();
  const BytesView request = command::first_request(write.batch);
  if (machine.has_applied(request)) return {};
  const Result<execution::Writer*> writer = machine.writer().for_preflights();
  if (!writer.ok()) return writer.error();
  const Result<std::optional<std::uint64_t>> ran = execution::Preflight(**writer).count_in_time(
      request, header, [&] { return clock_.now() >= write.deadline; },
      write.deadline - clock_.now());
  if (!ran.ok()) return ran.error();
  if (*ran) write.batch = command::limited_to(write.batch, **ran);
  return {};
}

void Proposer::propose(Write write, const command::Header& header) {
  if (header.is_tentative || header.first_steps != 0) {
    write.callback = continue_if_deferred(std::move(write.callback), write.deferrals,
                                          propose_again(write.timeout));
  }
  Bytes command = write.encode(std::move(write.batch), header);
  if (write.hold) return propose_now(std::move(command), std::move(write.callback));
  gate_.pass(std::move(command), std::move(write.callback), write.place);
}

void Proposer::put(const command::Piece& piece, std::unique_ptr<WriteCallback> callback) {
  propose(command::encode_command(piece, make_header()), std::move(callback));
}

void Proposer::put(const command::Replacement& replacement,
                   std::unique_ptr<WriteCallback> callback) {
  propose(command::encode_command(replacement, make_header()), std::move(callback));
}

void Proposer::put(const command::LevelRaise& raise, std::unique_ptr<WriteCallback> callback) {
  propose(command::encode_command(raise, make_header()), std::move(callback));
}

void Proposer::put(const command::ScrubStep& step, std::unique_ptr<WriteCallback> callback) {
  propose(command::encode_command(step, make_header()), std::move(callback));
}

void Proposer::put(command::HistoryErasure erasure, std::unique_ptr<WriteCallback> callback) {
  if (!command::has_history(view_.level())) {
    return callback->failed({Code::kUnavailable, "history needs cluster level 4"});
  }
  propose(command::encode_command(erasure, make_header()), std::move(callback));
}

void Proposer::propose(Bytes command, std::unique_ptr<WriteCallback> callback) {
  gate_.pass(std::move(command), std::move(callback));
}

void Proposer::propose_now(Bytes command, std::unique_ptr<WriteCallback> callback) {
  // A joining node's Raft core may know the leader's id, but not yet its address.
  if (view_.is_joining() && !view_.leader()) {
    return callback->failed({Code::kNoLeader, "leader not found"});
  }
  // Here, because the gate knows which calls of this function have ended.
  if (has_ended_writes_ && is_unqueued_write(command)) {
    return callback->failed({Code::kUnavailable, "this node takes no more writes"});
  }
  if (Status stalled = apply_thread_.stalled(); !stalled.ok()) {
    // A follower's full disk says nothing about the leader's.
    if (Status leads = view_.leads(); !leads.ok()) return callback->failed(leads);
    const bool full = stalled.code() == Code::kDiskFull;
    return callback->failed(full ? Status(Code::kDiskFull, "disk is full") : stalled);
  }
  proposed_++;
  proposed_bytes_ += command.size();
  consensus_.propose(std::make_unique<WriteProposal>(std::move(command), std::move(callback)));
}

Status Proposer::may_write() {
  RETURN_IF_ERROR(view_.leads());
  if (view_.hands_over()) return {Code::kUnavailable, "leadership transfer in progress"};
  return apply_thread_.stalled();
}

}  // namespace rqlite::replica
