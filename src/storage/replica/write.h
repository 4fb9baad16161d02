#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/base/result.h"
#include "storage/command/command.h"
#include "storage/command/result.h"
#include "storage/execution/run_ahead.h"
#include "storage/raft/types.h"

namespace rqlite::replica {

// Why a write is refused while only the disk's reserve is left; see Resources.
inline constexpr const char* kOnlyReserveLeft =
    "disk is full: no rows can be added. Enlarge the disk, or send a DELETE or DROP without "
    "'queue'";

// The leader's side of an open entry (command::Header::is_open) while its request runs. Called on
// the thread that applies entries; must not block.
class OpenWrite {
 public:
  virtual ~OpenWrite() = default;
  virtual void began(raft::Index index) = 0;
  // Is asked very often. False stops the request.
  virtual bool goes_on() = 0;
  virtual void ran(const execution::RunAhead& run) = 0;
};

// What WriteCallback::applied() receives.
struct Applied {
  raft::Index index;
  std::vector<command::RequestResult> results;
};

// Receives the outcome of a batch of requests. The store calls either applied() or failed(), once,
// on one of its threads. Must not block.
class WriteCallback {
 public:
  virtual ~WriteCallback() = default;

  // The batch is in the log on disk and in the database. One result for each request, in order.
  virtual void applied(raft::Index index, std::vector<command::RequestResult> results) = 0;

  // The batch was not applied here. kUnknown: it may have been applied, or still be. Any other
  // code: it never will be.
  virtual void failed(const Status& why) = 0;

  // Calls one of the two.
  void report(Result<Applied> outcome) {
    outcome.ok() ? applied(outcome->index, std::move(outcome->results)) : failed(outcome.error());
  }

  // The batch is committed. May be called before applied(), or before failed() with kUnknown.
  virtual void committed() {}

  // Whether the members may defer the batch, so that its entry proves nothing about its outcome.
  [[nodiscard]] virtual bool is_tentative() const { return false; }
  // Takes the place of applied() if a tentative entry ends early. `results` are those of the
  // requests that did run. Only the callbacks of deferred_write.h get this call.
  virtual void deferred(const command::Command& entry, std::vector<command::RequestResult> results);
  // Null unless the entry is open.
  [[nodiscard]] virtual OpenWrite* as_open() { return nullptr; }
};

// Follows the batches of this node's queue while this node applies them. Called on a store thread.
// Must not block.
class BatchListener {
 public:
  virtual ~BatchListener() = default;
  // The writer begins to execute an entry of this size.
  virtual void on_stream_begins(std::size_t /*bytes*/) {}
  // It has stopped, and so many of those bytes have taken effect. None have after a first attempt
  // that was in vain, or after the run of an open entry, which begins again when it is kept.
  virtual void on_stream_ends(std::size_t /*bytes*/) {}
  // It has executed that entry's requests up to `last`, and may commit them late. Returns whether
  // the queue waits for that commit. `is_proposer`: this node has proposed the entry as the leader.
  virtual bool on_stream_executed(std::uint64_t /*epoch*/, std::uint64_t /*last*/, raft::Index,
                                  bool /*is_proposer*/) {
    return true;
  }
  // The results of a batch that no WriteCallback waits for: another node proposed it, or the
  // callback already got kUnknown.
  virtual void on_stream_applied(std::uint64_t epoch, std::uint64_t first, raft::Index index,
                                 std::vector<command::RequestResult> results) = 0;
};

// How to write one request.
struct WriteOptions {
  // Set if the request may come several times, because another node may have forwarded it. All
  // copies have the same origin. Whichever leader they reach, the request is applied once, and a
  // repetition gets the result of the first copy. An error concerns only this copy: an earlier one
  // may still be applied. kUnknown: it came so late that its result is no longer kept.
  std::optional<command::Origin> origin = std::nullopt;
  // How long its statements together may run; those that are too slow fail. Zero or less: no limit.
  Nanos timeout{0};
  // It fails, and changes nothing, unless it ends within a small part of its timeout.
  bool must_be_short = false;
};

// All that a write queue knows of the writer, apart from its own batches.
struct WriterLoad {
  // Batches that take long wait for writes that are not queued. See WriterTime.
  bool is_busy_with_other_writes = false;
  bool runs_long_batch = false;         // one statement of any node's queue has run for a second
  std::size_t in_flight_bytes_max = 0;  // see SpacePolicy::in_flight_bytes_max()
};

// The destination of a write queue's batches.
class BatchSink {
 public:
  virtual ~BatchSink() = default;
  // Of this node. From any thread, under any lock.
  [[nodiscard]] virtual raft::RaftId raft_id() = 0;
  // From any thread, under any lock.
  [[nodiscard]] virtual WriterLoad writer_load(TimePoint /*now*/) { return {}; }
  // Proposes encoded requests (command/request.h), at least one, as one log entry. Each batch is
  // applied once and in order. A repeated batch gets the results of its first execution. A batch
  // whose predecessor is missing fails with kUnavailable. If a batch takes several entries, its
  // results name them (RequestResult::index). The stream is this node's or a former
  // member's. From any thread.
  virtual void write(Bytes batch, const command::StreamPlace& place,
                     std::unique_ptr<WriteCallback> callback) = 0;
  // Calls applied(), without results, once the leader has applied everything up to `index`, which
  // is committed; or failed() if that is not known in time. The leader then does not commit late.
  // From any thread.
  virtual void confirm(raft::Index index, std::unique_ptr<WriteCallback> callback) = 0;
  // Once listen(nullptr) returns, the old listener is not called any more.
  virtual void listen(BatchListener* listener) = 0;
};

// A callback that passes either outcome to `then`.
std::unique_ptr<WriteCallback> on_outcome(std::move_only_function<void(Result<Applied>)> then);
// The same for an entry whose results do not matter.
std::unique_ptr<WriteCallback> on_done(std::move_only_function<void(const Status&)> then);

}  // namespace rqlite::replica
