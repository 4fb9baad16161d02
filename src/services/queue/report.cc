#include "services/queue/report.h"

#include "storage/command/result.h"

namespace rqlite::queue {
namespace {

constexpr double kRequestBounds[] = {1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 1024};
constexpr double kSecondBounds[] = {0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025,
                                    0.05,   0.1,     0.25,   0.5,   1,      2.5,   10};

double seconds_of(std::chrono::nanoseconds time) {
  return std::chrono::duration<double>(time).count();
}

AttemptFailure failure_of(Code code) {
  switch (code) {
    case Code::kNoLeader:
      return AttemptFailure::kNoLeader;
    case Code::kNotLeader:
      return AttemptFailure::kNotLeader;
    case Code::kUnknown:
      return AttemptFailure::kLost;
    case Code::kOk:
    case Code::kInvalid:
    case Code::kTooLarge:
    case Code::kUnavailable:
    case Code::kFull:
    case Code::kDiskFull:
    case Code::kDeadline:
    case Code::kFailed:
    case Code::kSuperseded:
    case Code::kDenied:
      break;
  }
  return AttemptFailure::kOther;
}

}  // namespace

Counts::Counts()
    : batch_requests(kRequestBounds), queue_seconds(kSecondBounds), commit_seconds(kSecondBounds) {}

void Counts::count_accepted(const Request& request) {
  requests++;
  statements_accepted += request.statements;
}

void Counts::count_sent(const Batch& batch, TimePoint now) {
  flushes[static_cast<std::size_t>(batch.reason)]++;
  batch_requests.add(static_cast<double>(batch.requests.size()));
  for (const Request& each : batch.requests) statements_sent += each.statements;
  for (const TimePoint arrived : batch.arrived) queue_seconds.add(seconds_of(now - arrived));
}

void Counts::count_completed(const Pipeline::CompletedBatch& completed) {
  batches++;
  executed_requests += completed.requests.size();
  for (const Request& each : completed.requests) statements_applied += each.statements;
  commit_seconds.add(seconds_of(completed.took));
  for (const command::RequestResult& each : completed.outcome.results) {
    if (!each.ok()) failed_requests++;
    if (each.key == command::RequestResult::Key::kReplayed) replayed_requests++;
  }
}

void Counts::count_failure(Code why) { failures[static_cast<std::size_t>(failure_of(why))]++; }

}  // namespace rqlite::queue
