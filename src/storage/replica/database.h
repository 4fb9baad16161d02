#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/base/result.h"
#include "common/base/status.h"
#include "storage/dedup/queue_sessions.h"
#include "storage/execution/query.h"
#include "storage/execution/reader_pool.h"
#include "storage/execution/slow_log.h"
#include "storage/raft/types.h"
#include "storage/replica/propose/resources.h"
#include "storage/replica/propose/write_gate.h"
#include "storage/replica/write.h"
#include "storage/snapshot/past.h"
#include "storage/sqlite/connection.h"

namespace rqlite::dedup {
class ClientSessions;
}
namespace rqlite::execution {
class Writer;
}
namespace rqlite::snapshot {
class Snapshotter;
}

namespace rqlite::replica {

class AppliedIndex;
class Applier;
class ApplyThread;
class ClusterMember;
class ClusterView;
class Consensus;
class Machine;
class Proposer;
class Reads;
class ResourceGauge;
class Staleness;

// Runs clients' SQL on this node: writes, reads, and the outcomes of queued writes. It refuses
// requests while the cluster awaits its backup, and does not forward anything to the leader.
//
// Threads: any. Callbacks run on the store's threads and must not block.
class Database final {
 public:
  // Borrowed from the store, which says what remains usable after it has closed.
  struct Parts {
    ClusterMember& member;
    ClusterView& view;
    Proposer& proposer;
    Consensus& consensus;
    ApplyThread& apply_thread;
    Applier& applier;
    Machine& machine;
    snapshot::Snapshotter& snapshotter;
    AppliedIndex& applied;
    dedup::ClientSessions& outcomes;
    execution::ReaderPool& readers;
    Staleness& staleness;
    ResourceGauge& gauge;
    const sqlite::ConnectionSettings& connection;
    const execution::SlowLog& slow_log;
    const Clock& clock;
  };
  explicit Database(const Parts& parts);
  ~Database();

  // Why this node cannot take writes now: ok, kNotLeader, kNoLeader, kUnavailable or kDiskFull.
  [[nodiscard]] Status may_write();
  // Proposes encoded requests (command/request.h) as one log entry, and applies it. An empty batch
  // changes nothing, but has its place in the order.
  void write(Bytes batch, std::unique_ptr<WriteCallback> callback);
  // The same for one request. kInvalid: `request` is not exactly one.
  void write_request(Bytes request, const WriteOptions& options,
                     std::unique_ptr<WriteCallback> callback);

  // For the batches of any member's write queue. BatchSink documents both.
  void write(Bytes batch, const command::StreamPlace& place,
             std::unique_ptr<WriteCallback> callback);
  void confirm(raft::Index index, std::unique_ptr<WriteCallback> callback);

  // For a write that depends on all writes before it. `then` gets a hold once the earlier ones
  // are applied. Later ones wait on this leader, until the hold is destroyed or goes to
  // write_first(). Release it soon, before the store closes.
  void hold_writes(std::move_only_function<void(Result<WriteGate::Hold>)> then);
  // As write_request(), but ahead of the writes that wait, which then go on. `hold` may be null.
  void write_first(Bytes request, WriteGate::Hold hold, std::unique_ptr<WriteCallback> callback);

  // While this is on, this node proposes no write of a client, except for the batches of queues and
  // the database that the cluster awaits. Once hold_writes() has succeeded after that, the last one
  // is applied.
  void refuse_writes(bool refuses);

  // Cancels the long write that runs on this leader, if it matches, and calls `then` once its
  // client is told. False: none matches.
  using Match = std::function<bool(raft::Index index, BytesView request)>;  // as in LongWrites
  void cancel(const Match& match, std::function<void(Result<bool>)> then);

  // The lower of `timeout` and the limit for the writes of `user`. Zero or less: there is none.
  [[nodiscard]] Nanos time_limit_of(command::UserView user, Nanos timeout) const;

  // Runs a query; a short one of level none or weak runs on the calling thread.
  void query(execution::Query query, std::unique_ptr<execution::QuerySink> sink);
  // Whether this node has applied all that was committed more than `age` ago.
  [[nodiscard]] bool is_fresh(Nanos age);
  // Calls `then`, on this thread or one of the store's, with whether the request's statements only
  // read. If one does not compile, the answer is false.
  void find_out_if_reads(BytesView batch, std::function<void(bool reads)> then) {
    execution::find_out_if_reads(parts_.readers, batch, std::move(then));
  }
  // Runs a long job on a pool thread, with its connection.
  void on_reader(execution::ReaderPool::Job job) { parts_.readers.submit(std::move(job)); }
  // A reader for a short job on the calling thread, if one is free.
  std::optional<execution::ReaderPool::Reader> try_reader() { return parts_.readers.try_take(); }
  // For a connection that runs clients' reads on a copy of the database.
  [[nodiscard]] TimeZone time_zone_of_reads() { return parts_.readers.time_zone(); }
  // Runs a short job on the apply thread between two apply rounds, with Writer::for_preflights().
  using WriterJob = std::function<void(Result<execution::Writer*>)>;
  void on_writer(WriterJob job);
  // Calls `then` with a view of all that is applied: at once, or on the apply thread after a batch.
  using OnView = std::function<void(Result<std::unique_ptr<snapshot::View>>)>;
  void take_view(OnView then);
  // The memory for overwritten pages that views still need.
  [[nodiscard]] std::uint64_t past_bytes() const;

  // The last index that is applied here.
  [[nodiscard]] raft::Index applied_index();
  // Calls `then` once everything up to `index` is applied here, or with kDeadline after `timeout`.
  void when_applied(raft::Index index, std::chrono::nanoseconds timeout,
                    std::move_only_function<void(const Status&)> then);
  // The same for a read at a committed index. See AppliedIndex::when_readable().
  void when_readable(raft::Index index, std::chrono::nanoseconds timeout,
                     std::move_only_function<void(const Status&)> then);
  // The same as when_applied() for an index that a client has named, and that may never come: also
  // calls `then`, with kUnavailable, once the node begins to stop.
  void when_applied_or_stopping(raft::Index index, std::chrono::nanoseconds timeout,
                                std::move_only_function<void(const Status&)> then);

  void when_readable_or_stopping(raft::Index index, std::chrono::nanoseconds timeout,
                                 std::move_only_function<void(const Status&)> then);

  // The outcome of request `number` of this node's queue.
  [[nodiscard]] dedup::QueueSessions::Verdict verdict(std::uint64_t number);
  // The same for the queue of the node that is, or was, known to the cluster as `node_id`.
  [[nodiscard]] dedup::QueueSessions::Verdict verdict(std::string_view node_id,
                                                      std::uint64_t number);
  // The latest failed requests of that node's queue.
  [[nodiscard]] std::vector<dedup::QueueSessions::FailedRequest> last_failures(
      std::string_view node_id, std::size_t count);

  // The idempotency keys of all applied requests. Only for a callback of DataDirectory::freeze()
  // that has got the file, because they belong to the apply thread.
  [[nodiscard]] std::vector<dedup::OutcomeRecord> key_records() const;

  // For callers that open connections of their own.
  [[nodiscard]] Resources resources();
  [[nodiscard]] const sqlite::ConnectionSettings& connection_settings() const {
    return parts_.connection;
  }
  [[nodiscard]] const execution::SlowLog& slow_log() const { return parts_.slow_log; }

  // For the store, which reports on the reads and ends them.
  [[nodiscard]] Reads& reads() { return *reads_; }

 private:
  class LogForReads;

  // Whether this leader takes no requests, because the cluster awaits its backup. If so, `callback`
  // has failed.
  bool refuses(const Bytes& batch, WriteCallback& callback);

  const Parts parts_;
  const std::unique_ptr<LogForReads> log_for_reads_;
  const std::unique_ptr<Reads> reads_;
};

}  // namespace rqlite::replica
