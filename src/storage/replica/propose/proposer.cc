#include "storage/replica/propose/proposer.h"

#include <chrono>
#include <functional>
#include <utility>
#include <variant>

#include "common/base/check.h"
#include "storage/command/request.h"

namespace rqlite::replica {
namespace {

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

bool is_unqueued_write(BytesView encoded, bool awaits_backup) {
  const std::optional<command::Command> command = command::decode_command(encoded);
  if (!command) return false;
  const auto* const load = std::get_if<command::Replacement>(&command->task);
  return load != nullptr ? !load->is_awaited && !awaits_backup
                         : !command->requests.empty() && !command->place;
}

Status not_forwardable() { return {Code::kInvalid, "what was forwarded is not one write"}; }

}  // namespace

Proposer::Proposer(Log& log, ClusterView& view, TimeLimitOf time_limit_of, const Clock& clock,
                   bool foreign_keys)
    : log_(log),
      view_(view),
      time_limit_of_(std::move(time_limit_of)),
      clock_(clock),
      foreign_keys_(foreign_keys),
      resources_(measure_()),
      seeds_(random_from_system()) {}

Resources Proposer::resources() {
  // A budget has to assume the worst of what the database has gained since the measurement.
  constexpr std::int64_t kGrowthMax = 4 << 20;
  const TimePoint now = clock_.now();
  const std::int64_t growth = log_.growth();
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
  header.unix_milliseconds = unix_milliseconds_of(clock_.wall_now());
  {
    MutexLock lock(mutex_);
    header.seed = seeds_.next();
  }
  return header;
}

Nanos Proposer::time_limit_of(command::UserView user, Nanos timeout) const {
  if (!user.is_limited()) return timeout;
  // The file may have lost the user since the write was accepted, or have lowered its limit.
  const Nanos present = time_limit_of_ ? time_limit_of_(user.name) : Nanos(0);
  return lower_limit(timeout, lower_limit(user.time_limit, present));
}

void Proposer::write(Bytes batch, const std::optional<command::StreamPlace>& place,
                     std::unique_ptr<WriteCallback> callback) {
  Write write{{std::move(batch), place, std::nullopt, std::move(callback)}};
  if (const std::size_t bytes = write.batch.size(); place) {
    write.bytes_ahead = queued_bytes_.fetch_add(bytes);
    write.callback =
        on_outcome([this, bytes, queue = std::move(write.callback)](Result<Applied> end) {
          queued_bytes_ -= bytes;
          queue->report(std::move(end));
        });
  }
  submit(std::move(write));
}

void Proposer::write_request(Bytes request, const WriteOptions& options,
                             std::unique_ptr<WriteCallback> callback) {
  auto [origin, timeout, must_be_short] = options;
  if (origin && !is_forwardable(request, *origin)) return callback->failed(not_forwardable());
  if (origin) callback = origins_.add(*origin, std::move(callback));
  Write write{{std::move(request), std::nullopt, origin, std::move(callback)}, timeout};
  write.must_be_short = must_be_short;
  submit(std::move(write));
}

void Proposer::hold_writes(std::move_only_function<void(Result<WriteGate::Hold>)> then) {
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
  submit(std::move(write));
}

WriteFacts Proposer::facts_of(Write& write, const Resources& resources) {
  if (write.batch.empty()) return {};
  int requests = 0;
  command::any_request(write.batch, [&requests](BytesView) { return ++requests > 1; });
  const BytesView first = command::first_request(write.batch);
  const bool needs_reserve =
      resources.takes_no_rows() || !resources.log_can_take(write.batch.size(), false);
  write.was_long = write.was_long || long_writes_.was_long(first);
  return {.bytes = write.batch.size(),
          .has_one_request = requests <= 1,
          .is_queued = write.place.has_value(),
          .bytes_ahead = write.bytes_ahead,
          .holds_gate = write.hold != nullptr,
          .only_deletes = needs_reserve && requests == 1 && only_deletes(first),
          .must_be_short = write.must_be_short,
          .is_screened = write.is_screened,
          .timeout = write.timeout,
          .user_limit = time_limit_of(command::RequestReader(first).user(), {}),
          .deferrals = write.deferrals,
          .was_long = write.was_long};
}

void Proposer::submit(Write write, Machine* machine) {
  using enum WritePlan::Step;
  CHECK(!(write.place && write.origin) && !(write.hold && write.deferrals > 0));
  Resources now = machine == nullptr ? resources() : measure_();
  now.limit_to_majority(log_.is_majority_full(), log_.majority_free_bytes());
  WritePlan plan = plan_write(make_header(), now, facts_of(write, now));
  // All other steps depend on the free space, which a checkpoint between two rounds may change.
  if (machine == nullptr && plan.step != kPropose && plan.step != kSplit)
    return submit_between_rounds(std::move(write));
  switch (plan.step) {
    case kPropose:
      return propose(std::move(write), plan.header);
    case kOpen: {
      WriteGate::Hold hold = std::move(write.hold);
      return long_writes_.open(std::move(write), std::move(plan), std::move(hold));
    }
    case kSplit:
      CHECK(!write.hold);
      defer_beyond(plan.part_bytes_max, write, propose_again(write));
      return submit(std::move(write), machine);
    case kScreen: {
      const Status status = preflight_.run(*machine, write, plan);
      write.is_screened = true;
      return status.ok() ? submit(std::move(write), machine) : write.callback->failed(status);
    }
    case kRefuse:
      return write.callback->failed(plan.why);
    case kRefuseInLog:
      write.batch = command::refused_request(plan.why.text());
      return propose(std::move(write), plan.header);
  }
}

void Proposer::submit_between_rounds(Write write) {
  // A follower's disk says nothing about the leader's.
  if (Status status = may_write(); !status.ok()) return write.callback->failed(status);
  log_.run_between([this, write = std::move(write)](const Result<Machine*>& machine) mutable {
    if (!machine.ok()) return write.callback->failed(machine.error());
    submit(std::move(write), *machine);
  });
}

ProposeAgain Proposer::propose_again(const Write& write) {
  return [this, timeout = write.timeout, must_be_short = write.must_be_short](DeferredWrite rest) {
    Write again{std::move(rest), timeout};
    again.must_be_short = must_be_short;
    submit_between_rounds(std::move(again));
  };
}

void Proposer::propose(Write write, const command::Header& header) {
  CHECK(!header.is_open);
  if (header.is_tentative || header.first_steps != 0) {
    // Other writes would overtake the second entry.
    CHECK(!write.hold);
    write.callback =
        continue_if_deferred(std::move(write.callback), write.deferrals, propose_again(write));
  }
  Bytes command = write.encode(std::move(write.batch), header);
  if (write.hold) return propose_now(std::move(command), std::move(write.callback));
  gate_.pass(std::move(command), std::move(write.callback), write.place);
}

std::function<bool()> Proposer::change_members(raft::ChangeKind kind, raft::RaftId id,
                                               Bytes context,
                                               std::unique_ptr<WriteCallback> callback) {
  const auto is_decided = std::make_shared<std::atomic<bool>>(false);
  gate_.take_turn([=, this, context = std::move(context),
                   callback = std::move(callback)](WriteGate::Hold hold) mutable {
    if (is_decided->exchange(true)) return;
    log_.propose_change(kind, id, std::move(context), std::move(callback), std::move(hold));
  });
  return [is_decided] { return !is_decided->exchange(true); };
}

void Proposer::put(const command::Piece& piece, std::unique_ptr<WriteCallback> callback) {
  gate_.pass(command::encode_command(piece, make_header()), std::move(callback));
}

void Proposer::put(const command::Replacement& replacement,
                   std::unique_ptr<WriteCallback> callback) {
  gate_.pass(command::encode_command(replacement, make_header()), std::move(callback));
}

void Proposer::put(const command::LevelRaise& raise, std::unique_ptr<WriteCallback> callback) {
  gate_.pass(command::encode_command(raise, make_header()), std::move(callback));
}

void Proposer::put(const command::ScrubStep& step, std::unique_ptr<WriteCallback> callback) {
  gate_.pass(command::encode_command(step, make_header()), std::move(callback));
}

void Proposer::put(const command::TimeZoneChange& change, std::unique_ptr<WriteCallback> callback) {
  gate_.pass(command::encode_command(change, make_header()), std::move(callback));
}

void Proposer::put(command::HistoryErasure erasure, std::unique_ptr<WriteCallback> callback) {
  if (const Status served = view_.has_served_level(); !served.ok()) return callback->failed(served);
  gate_.pass(command::encode_command(erasure, make_header()), std::move(callback));
}

void Proposer::propose_now(Bytes command, std::unique_ptr<WriteCallback> callback) {
  // A joining node's Raft core may know the leader's id, but not yet its address.
  if (view_.is_joining() && !view_.leader()) {
    return callback->failed({Code::kNoLeader, "leader not found"});
  }
  // Here, because the gate knows which calls of this function have ended.
  if (refuses_writes_ && is_unqueued_write(command, view_.awaits_backup())) {
    return callback->failed({Code::kUnavailable, "this node takes no more writes"});
  }
  if (Status stalled = log_.stalled(); !stalled.ok()) {
    // A follower's full disk says nothing about the leader's.
    if (Status leads = view_.leads(); !leads.ok()) return callback->failed(leads);
    const bool full = stalled.code() == Code::kDiskFull;
    return callback->failed(full ? Status(Code::kDiskFull, "disk is full") : stalled);
  }
  proposed_++;
  proposed_bytes_ += command.size();
  log_.propose(std::move(command), std::move(callback));
}

Status Proposer::may_write() {
  RETURN_IF_ERROR(view_.leads());
  if (view_.hands_over()) return {Code::kUnavailable, "leadership transfer in progress"};
  return log_.stalled();
}

}  // namespace rqlite::replica
