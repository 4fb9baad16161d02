#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "services/queue/letters/dead_letters.h"
#include "services/queue/letters/failure_log.h"
#include "services/queue/request.h"
#include "services/queue/spool/old_stream.h"
#include "storage/dedup/client_sessions.h"
#include "storage/replica/write.h"

namespace rqlite::queue {

// Delivers the streams of earlier starts, oldest first, with their own epochs and numbers.
//
// It reads a stream's position from this node's replicated state, and sends the requests after it,
// one batch at a time. The position may be stale, and batches of the dead process may still arrive.
// Neither does harm: the state machine refuses a batch that overlaps the true position, and does
// not apply one before it again. After any failure, the replay reads the position again.
//
// A lost record is replaced by a request that only fails. The rest of a stream that can never
// continue becomes dead letters.
//
// Threads: one, which may block. The target must answer before the replay is destroyed.
class Replay {
 public:
  struct Limits {
    std::size_t batch_bytes = 256 << 10;  // a batch ends with the request that reaches this size
    // Well below the failures that the cluster keeps of a stream, so that a crash loses none.
    std::size_t batch_requests = 4096;
  };
  struct Dependencies {
    replica::BatchSink& target;
    dedup::ClientSessions& sessions;
    DeadLetters& dead_letters;
    FailureLog& failure_log;
    std::function<void()> wake;  // called on any thread when an answer makes work() due
  };

  Replay(Limits limits, std::deque<OldStream> streams, Dependencies dependencies);

  // Nullopt while a batch is in flight, and at the end.
  [[nodiscard]] std::optional<TimePoint> due() const;
  // Takes one step: settles or sends at most one batch.
  void work(TimePoint now) EXCLUDES(mutex_);

  struct Progress {
    bool is_done = true;
    std::uint64_t settled = 0;       // the highest such number
    std::uint64_t requests = 0;      // that remain
    std::uint64_t bytes = 0;         // of their segments
    std::int64_t oldest_ms = 0;      // when the first was accepted; 0: not known
    raft::Index applied_index = {};  // of the last batch
    Code failure = Code::kOk;        // of the last attempt
    std::uint64_t failed_requests = 0;
    std::uint64_t lost_requests = 0;
  };
  [[nodiscard]] Progress progress() const;

 private:
  using Position = dedup::QueueSessions::Position;

  Status step();
  // Why `stream` can never continue; empty if it may.
  [[nodiscard]] std::string obstacle(const OldStream& stream, const Position& position) const;
  // Reads a batch that begins with `first`, and ends with `last` at the latest.
  Result<std::vector<Request>> read_batch(std::uint64_t first, std::uint64_t last);
  Status send(std::uint64_t first);
  Status take_answer(Result<replica::Applied> answer);
  Status look_up_outcomes(std::uint64_t last);
  Status strand(const std::string& why, bool may_have_been_stored);
  // Passes the failures among `requests` to the dead letters.
  void note_results(std::vector<Request> requests,
                    const std::vector<command::RequestResult>& results);
  void note_lost(std::uint64_t requests);

  const Limits limits_;
  const Dependencies deps_;
  std::deque<OldStream> streams_;
  // Of the first stream: the leader has applied it up to here.
  std::uint64_t applied_ = 0;
  // Likewise: the dead letters have got its failures up to here.
  std::uint64_t reported_ = 0;
  std::vector<Request> in_flight_;
  std::string refusal_;  // why the next batch can never be stored; empty: it may be
  std::uint64_t refused_first_ = 0;
  bool is_stranded_ = false;
  Nanos backoff_{0};
  TimePoint not_before_;
  Progress progress_;

  Mutex mutex_;
  std::optional<Result<replica::Applied>> answer_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::queue
