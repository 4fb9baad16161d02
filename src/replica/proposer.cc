#include "replica/proposer.h"

#include <utility>

#include "base/check.h"
#include "execution/request_runner.h"
#include "replica/machine.h"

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

Status not_forwardable() { return {Code::kInvalid, "what was forwarded is not one write"}; }

}  // namespace

Proposer::Proposer(Consensus& consensus, ApplyThread& apply_thread, ClusterView& view,
                   WriteTrials& trials, const Clock& clock, bool foreign_keys)
    : consensus_(consensus),
      apply_thread_(apply_thread),
      view_(view),
      trials_(trials),
      clock_(clock),
      foreign_keys_(foreign_keys),
      seeds_(random_from_system()) {}

command::Header Proposer::make_header() {
  command::Header header;
  header.level = view_.level();
  header.foreign_keys = foreign_keys_ && header.level >= command::kSecondLevel;
  header.unix_milliseconds =
      std::chrono::duration_cast<std::chrono::milliseconds>(clock_.wall_now().time_since_epoch())
          .count();
  {
    MutexLock lock(mutex_);
    header.seed = seeds_.next();
  }
  return header;
}

void Proposer::write(Bytes batch, const std::optional<command::StreamPlace>& place,
                     std::unique_ptr<WriteCallback> callback) {
  if (trials_.needs_trial(batch))
    return write_after_trial(std::move(batch), place, {}, std::move(callback));
  propose(command::encode_command(std::move(batch), make_header(), place), std::move(callback));
}

void Proposer::write_request(Bytes request, const WriteOptions& options,
                             std::unique_ptr<WriteCallback> callback) {
  const auto& [origin, timeout] = options;
  if (origin && !is_forwardable(request, *origin)) return callback->failed(not_forwardable());
  if (timeout <= Nanos(0)) {
    if (trials_.needs_trial(request)) {
      return write_after_trial(std::move(request), {}, origin, std::move(callback));
    }
    const command::Header header = make_header();
    return propose(origin ? command::encode_command(std::move(request), header, *origin)
                          : command::encode_command(std::move(request), header),
                   std::move(callback));
  }
  const TimePoint deadline = later(clock_.now(), timeout);
  auto leave_out_what_is_slow = [this, deadline](Machine& machine, const command::Header& header,
                                                 Bytes& tried) -> Status {
    const std::optional<command::Command> decoded = command::decode_command(tried);
    CHECK(decoded && decoded->requests.size() == 1);
    if (machine.has_applied(decoded->requests.front())) return {};
    execution::Trial trial(machine.writer());
    const Result<std::optional<std::uint64_t>> ran = trial.run(
        decoded->requests.front(), header, [this, deadline] { return clock_.now() >= deadline; },
        deadline - clock_.now());
    if (!ran.ok()) return ran.error();
    if (*ran) tried = command::limited_to(tried, **ran);
    return {};
  };
  try_first(std::move(request), {}, origin, std::move(callback), std::move(leave_out_what_is_slow));
}

void Proposer::try_first(Bytes batch, const std::optional<command::StreamPlace>& place,
                         const std::optional<command::Origin>& origin,
                         std::unique_ptr<WriteCallback> callback, Attempt attempt) {
  // Only the leader proposes, so only it needs the trial.
  if (Status status = may_write(); !status.ok()) return callback->failed(status);
  auto tried = std::make_shared<std::pair<Bytes, std::unique_ptr<WriteCallback>>>(
      std::move(batch), std::move(callback));
  apply_thread_.run_between(
      [this, tried, place, origin, attempt = std::move(attempt)](Machine* machine) {
        auto& [requests, waiting] = *tried;
        if (machine == nullptr) return waiting->failed({Code::kUnavailable, "store not ready"});
        const command::Header header = make_header();
        // Do not run a repetition: its outcome would say nothing about the first copy.
        if (!origin || !machine->has_applied(*origin)) {
          const Status status = attempt(*machine, header, requests);
          if (!status.ok()) return waiting->failed(status);
        }
        propose(origin ? command::encode_command(std::move(requests), header, *origin)
                       : command::encode_command(std::move(requests), header, place),
                std::move(waiting));
      });
}

void Proposer::write_after_trial(Bytes batch, const std::optional<command::StreamPlace>& place,
                                 const std::optional<command::Origin>& origin,
                                 std::unique_ptr<WriteCallback> callback) {
  try_first(std::move(batch), place, origin, std::move(callback),
            [this](Machine& machine, const command::Header& header, Bytes& requests) {
              return trials_.run(machine, header, requests, [this] { return view_.leads(); });
            });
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

void Proposer::propose(Bytes command, std::unique_ptr<WriteCallback> callback) {
  // A joining node's Raft core may know the leader's id, but not yet its address.
  if (view_.is_joining() && !view_.leader()) {
    return callback->failed({Code::kNoLeader, "leader not found"});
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
