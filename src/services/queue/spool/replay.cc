#include "services/queue/spool/replay.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "common/base/log.h"
#include "services/queue/spaced_numbers.h"
#include "services/queue/spool/spooled_request.h"
#include "storage/command/level.h"

namespace rqlite::queue {
namespace {

// Plain writes wait for the replay, so it must notice a new leader soon.
constexpr Nanos kReplayBackoffMin = std::chrono::milliseconds(10);
constexpr Nanos kReplayBackoffMax = std::chrono::milliseconds(200);

}  // namespace

Replay::Replay(Limits limits, std::deque<OldStream> streams, Dependencies dependencies)
    : limits_(limits), deps_(std::move(dependencies)) {
  for (OldStream& each : streams) {
    if (each.settled() == each.last() && each.settle(each.last()).ok()) continue;
    log("queue", "the spool has {} requests of an earlier start, numbers {} to {}",
        each.last() - each.settled(), spaced(each.settled() + 1), spaced(each.last()));
    streams_.push_back(std::move(each));
  }
}

std::optional<TimePoint> Replay::due() const {
  return streams_.empty() || !in_flight_.empty() ? std::nullopt : std::optional(not_before_);
}

void Replay::work(TimePoint now) {
  if (streams_.empty() || now < not_before_) return;
  std::optional<Result<replica::Applied>> answer;
  {
    MutexLock lock(mutex_);
    answer.swap(answer_);
  }
  if (!in_flight_.empty() && !answer) return;
  const Status status = answer ? take_answer(std::move(*answer)) : step();
  if (!in_flight_.empty()) return;
  if (!status.ok() && status.code() != progress_.failure && status.code() != Code::kNoLeader) {
    log("queue", "cannot deliver the spool yet: {}", status.text());
  }
  progress_.failure = status.code();
  backoff_ =
      status.ok() ? Nanos(0) : std::clamp(2 * backoff_, kReplayBackoffMin, kReplayBackoffMax);
  not_before_ = now + backoff_;
}

Status Replay::step() {
  OldStream& stream = streams_.front();
  RETURN_IF_ERROR(deps_.dead_letters.write());
  RETURN_IF_ERROR(stream.settle(reported_));
  progress_.settled = std::max(progress_.settled, stream.settled());
  if (stream.settled() == stream.last()) {
    streams_.pop_front();
    applied_ = reported_ = 0;
    is_stranded_ = false;
    if (streams_.empty()) log("queue", "the spool has no requests of earlier starts any more");
    return {};
  }
  const raft::RaftId self = deps_.target.raft_id();
  const raft::RaftId member(stream.id().member);
  // Until this node has applied its own joining, it cannot tell what became of another member.
  if (member != self && deps_.sessions.position(self, 0).standing != Position::Standing::kMember) {
    return {Code::kNoLeader, "this node is not a member yet"};
  }
  const Position position = deps_.sessions.position(member, stream.id().epoch);
  if (position.last.value_or(0) > stream.settled()) return look_up_outcomes(*position.last);
  if (const std::string why = obstacle(stream, position); !why.empty()) {
    return strand(why, !position.last || !position.is_final);
  }
  return send(std::max(applied_, position.last.value_or(stream.id().epoch - 1)) + 1);
}

std::string Replay::obstacle(const OldStream& stream, const Position& position) const {
  if (position.is_final) return "a later start of its node has stored requests since";
  if (raft::RaftId(stream.id().member) == deps_.target.raft_id()) return "";
  switch (position.standing) {
    case Position::Standing::kUnknown:
      return "this cluster does not know the member that accepted it";
    case Position::Standing::kMember:
      return "another member of the cluster accepted it";
    case Position::Standing::kFormer:
      break;
  }
  return "";
}

Result<std::vector<Request>> Replay::read_batch(std::uint64_t first, std::uint64_t last) {
  OldStream& stream = streams_.front();
  last = std::min({last, stream.last(), first + limits_.batch_requests - 1});
  std::vector<Request> requests;
  std::size_t bytes = 0;
  for (std::uint64_t number = first; number <= last && bytes < limits_.batch_bytes; number++) {
    const Result<std::optional<Record>> record = stream.read(number);
    if (!record.ok()) return record.error();
    // A large request goes alone: if it can never be stored, no other one fails with it.
    if (*record && !requests.empty() && (*record)->payload.size() > limits_.batch_bytes) break;
    if (*record && requests.empty()) progress_.oldest_ms = (*record)->accepted_ms;
    bytes += requests.emplace_back(spooled_request(number, *record)).encoded.size();
  }
  return requests;
}

Status Replay::send(std::uint64_t first) {
  Result<std::vector<Request>> requests = read_batch(first, UINT64_MAX);
  if (!requests.ok()) return requests.error();
  in_flight_ = std::move(*requests);
  if (first != refused_first_) refusal_.clear();
  const StreamId stream = streams_.front().id();
  deps_.target.write(encode_batch(in_flight_, refusal_), {stream.member, stream.epoch, first},
                     replica::on_outcome([this](Result<replica::Applied> answer) {
                       {
                         MutexLock lock(mutex_);
                         answer_.emplace(std::move(answer));
                       }
                       deps_.wake();
                     }));
  return {};
}

Status Replay::take_answer(Result<replica::Applied> answer) {
  std::vector<Request> requests = std::exchange(in_flight_, {});
  if (!answer.ok()) {
    // If the replacement is refused too, the requests were not the reason.
    const bool replaces = can_never_be_stored(answer.error()) && refusal_.empty();
    refusal_ = replaces ? answer.error().text() : "";
    refused_first_ = requests.front().number;
    return answer.error();
  }
  applied_ = requests.back().number;
  progress_.applied_index = answer->index;
  answer->results.resize(requests.size());
  note_results(std::move(requests), answer->results);
  return {};
}

// The last process may have died before it kept the failures among these requests.
Status Replay::look_up_outcomes(std::uint64_t last) {
  const OldStream& stream = streams_.front();
  Result<std::vector<Request>> requests = read_batch(stream.settled() + 1, last);
  if (!requests.ok()) return requests.error();
  std::vector<command::RequestResult> results;
  for (const Request& each : *requests) {
    results.push_back(
        deps_.sessions.verdict(raft::RaftId(stream.id().member), each.number).to_result());
  }
  note_results(std::move(*requests), results);
  return {};
}

void Replay::note_results(std::vector<Request> requests,
                          const std::vector<command::RequestResult>& results) {
  const OldStream& stream = streams_.front();
  std::vector<FailedRequest> failures;
  std::uint64_t lost = 0;
  for (std::size_t i = 0; i < requests.size(); i++) {
    if (requests[i].number <= stream.settled()) continue;
    if (results[i].failed_everywhere()) {
      progress_.failed_requests++;
      deps_.failure_log.note(results[i], requests[i].encoded);
      if (is_lost(requests[i])) lost++;
    }
    add_failure(failures, stream.id(), requests[i], results[i]);
  }
  // The last process may have reported the failure, and its client may have corrected it.
  for (FailedRequest& each : failures)
    each.may_have_been_stored |= requests[each.number - requests.front().number].is_awaited;
  note_lost(lost);
  deps_.dead_letters.add(std::move(failures));
  reported_ = requests.back().number;
}

Status Replay::strand(const std::string& why, bool may_have_been_stored) {
  const OldStream& stream = streams_.front();
  if (!std::exchange(is_stranded_, true)) {
    warn("queue",
         "the stream with the requests {} to {} cannot continue, because {}: they become "
         "dead letters",
         stream.settled() + 1, stream.last(), why);
  }
  Result<std::vector<Request>> requests = read_batch(stream.settled() + 1, UINT64_MAX);
  if (!requests.ok()) return requests.error();
  note_lost(std::ranges::count_if(*requests, is_lost));
  std::vector<FailedRequest> failures;
  for (Request& each : *requests) {
    if (each.statements == 0) continue;
    FailedRequest& failed = failures.emplace_back(take_failed(stream.id(), each));
    failed.error = "not delivered: " + why;
    failed.effect = may_have_been_stored ? command::Effect::kUnknown : command::Effect::kNotRun;
    failed.is_delivered = false;
  }
  deps_.dead_letters.add(std::move(failures));
  reported_ = requests->back().number;
  return {};
}

void Replay::note_lost(std::uint64_t requests) {
  if (requests == 0) return;
  progress_.lost_requests += requests;
  warn("queue", "{} requests after number {} are lost from the spool", requests,
       spaced(streams_.front().settled()));
}

Replay::Progress Replay::progress() const {
  Progress progress = progress_;
  progress.is_done = streams_.empty();
  for (const OldStream& each : streams_) {
    progress.requests += each.last() - each.settled();
    progress.bytes += each.bytes();
  }
  return progress;
}

}  // namespace rqlite::queue
