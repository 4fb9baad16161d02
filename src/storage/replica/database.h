#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/result.h"
#include "common/base/status.h"
#include "common/base/unique_function.h"
#include "storage/dedup/queue_sessions.h"
#include "storage/execution/query.h"
#include "storage/execution/reader_pool.h"
#include "storage/execution/slow_log.h"
#include "storage/raft/types.h"
#include "storage/replica/resources.h"
#include "storage/replica/write.h"
#include "storage/snapshot/past.h"
#include "storage/sqlite/connection.h"

namespace rqlite::replica {

// The store, for code that runs clients' SQL on this node: writes, reads, and the outcomes of
// queued writes. It does not forward anything to the leader.
//
// Threads: any. Callbacks run on the store's threads and must not block.
class Database {
 public:
  virtual ~Database() = default;

  // Why this node cannot take writes now: ok, kNotLeader, kNoLeader, kUnavailable or kDiskFull.
  [[nodiscard]] virtual Status may_write() = 0;
  // Proposes encoded requests (command/request.h) as one log entry, and applies it. An empty batch
  // changes nothing, but has its place in the order.
  virtual void write(Bytes batch, std::unique_ptr<WriteCallback> callback) = 0;
  // The same for one request. kInvalid: `request` is not exactly one.
  virtual void write_request(Bytes request, const WriteOptions& options,
                             std::unique_ptr<WriteCallback> callback) = 0;

  // Runs a query; a short one of level none or weak runs on the calling thread.
  virtual void query(execution::Query query, std::unique_ptr<execution::QuerySink> sink) = 0;
  // Calls `then`, on this thread or one of the store's, with whether the request's statements only
  // read. If one does not compile, the answer is false.
  virtual void find_out_if_reads(BytesView batch, std::function<void(bool reads)> then) = 0;
  // Runs a long job on a pool thread, with its connection.
  virtual void on_reader(execution::ReaderPool::Job job) = 0;
  // Calls `then` with a view of all that is applied: at once, or on the apply thread after a batch.
  using OnView = std::function<void(Result<std::unique_ptr<snapshot::View>>)>;
  virtual void take_view(OnView then) = 0;
  // The memory for overwritten pages that views still need.
  [[nodiscard]] virtual std::uint64_t past_bytes() const = 0;

  // The last index that is applied here.
  [[nodiscard]] virtual raft::Index applied_index() = 0;
  // Calls `then` once everything up to `index` is applied here, or with kDeadline after `timeout`.
  virtual void when_applied(raft::Index index, std::chrono::nanoseconds timeout,
                            UniqueFunction<void(const Status&)> then) = 0;
  // The same for an index that a client has named, and that may never come: also calls `then`, with
  // kUnavailable, once the node begins to stop.
  virtual void when_applied_or_stopping(raft::Index index, std::chrono::nanoseconds timeout,
                                        UniqueFunction<void(const Status&)> then) = 0;

  // The outcome of request `number` of this node's queue.
  [[nodiscard]] virtual dedup::QueueSessions::Verdict verdict(std::uint64_t number) = 0;
  // The same for the queue of the node that is, or was, known to the cluster as `node_id`.
  [[nodiscard]] virtual dedup::QueueSessions::Verdict verdict(std::string_view node_id,
                                                              std::uint64_t number) = 0;
  // The latest failed requests of that node's queue.
  [[nodiscard]] virtual std::vector<dedup::QueueSessions::FailedRequest> last_failures(
      std::string_view node_id, std::size_t count) = 0;

  // For callers that open connections of their own.
  [[nodiscard]] virtual Resources resources() = 0;
  [[nodiscard]] virtual const sqlite::ConnectionSettings& connection_settings() const = 0;
  [[nodiscard]] virtual const execution::SlowLog& slow_log() const = 0;
};

}  // namespace rqlite::replica
