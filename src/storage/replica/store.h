#pragma once

#include <chrono>
#include <cstddef>
#include <memory>
#include <optional>

#include "common/base/clock.h"
#include "common/base/file_system.h"
#include "common/base/result.h"
#include "storage/execution/running_request.h"
#include "storage/raft/types.h"
#include "storage/replica/database.h"
#include "storage/replica/members/cluster_member.h"
#include "storage/replica/write.h"
#include "storage/snapshot/database_files.h"

namespace rqlite::dedup {
class ClientSessions;
}
namespace rqlite::snapshot {
class SetAside;
}

namespace rqlite::replica {

class Consensus;
class DataDirectory;
class Inbox;
class Integrity;

// Opens the parts of one node's replicated database, connects them, and closes them.
//
// Opening: the log is replayed while open() still runs, so the callbacks of Options must not use
// the store until it has returned.
// Closing: the parts exist until the store is destroyed. But close() frees the state machine, so
// callers must first stop writing, reading and reporting. They may still use listen(), inbox(),
// view(), consensus(), sessions(), the getters of member(), and the applied index and the outcomes
// of database().
// Threads: any, except for close(). Callbacks run on the store's threads and must not block.
// Failure: a storage error ends the store, and Options::on_failure is called once.
class Store final {
 public:
  struct Options;  // in store_options.h
  struct Report;   // in store_report.h

  // Opens the data directory, or founds a single-node cluster in an empty one, and replays the log
  // in the background. The error says why the node cannot start. `files` and `clock` must outlive
  // the store. `lock` is the directory's lock, if the caller holds it already.
  static Result<std::unique_ptr<Store>> open(
      Options options, FileSystem& files, const Clock& clock,
      std::optional<snapshot::DirectoryLock> lock = std::nullopt);
  ~Store();
  Store(const Store&) = delete;
  Store& operator=(const Store&) = delete;

  // The parts. Each documents its methods.
  [[nodiscard]] Database& database();
  [[nodiscard]] ClusterMember& member();
  [[nodiscard]] DataDirectory& directory();
  [[nodiscard]] Inbox& inbox();
  [[nodiscard]] Integrity& integrity();
  [[nodiscard]] ClusterView& view();
  [[nodiscard]] Consensus& consensus();
  [[nodiscard]] snapshot::SetAside& set_aside();
  // Only for the methods that any thread may call.
  [[nodiscard]] dedup::ClientSessions& sessions();

  // These connect this node's write queue to the state machine. BatchSink documents them.
  void listen(BatchListener* listener);
  [[nodiscard]] WriterLoad writer_load(TimePoint now) const;

  // See WriterTime::of_batches().
  [[nodiscard]] Nanos time_of_batches() const;
  // When the leader of an earlier term appended its last write. If this node has applied none since
  // its start, the time of the snapshot from which it started.
  [[nodiscard]] WallTime written_before_term() const;
  // See Machine::last_change().
  [[nodiscard]] raft::Index last_change() const;
  // When this node applied that; WallTime() if it was before the start.
  [[nodiscard]] WallTime changed_at() const;

  // The request that is being applied, and the same if it has run for too long.
  using Applying = std::optional<execution::RunningRequest::Report>;
  [[nodiscard]] Applying applying();
  [[nodiscard]] Applying stuck_request();

  [[nodiscard]] Report report();
  [[nodiscard]] const Options& options() const;
  [[nodiscard]] const snapshot::DatabaseFiles& paths() const;

  // The node stops: from now on, long requests are interrupted. The next start applies them.
  void begin_stop();
  // Refuses new requests, finishes accepted ones, takes a last snapshot if anything has changed,
  // and stops. Waits at most `timeout` for the snapshot.
  void close(std::chrono::nanoseconds timeout);

 private:
  // In store_parts.h, which no other module includes. So a change to a part recompiles only this
  // one.
  class Parts;

  Store();

  std::unique_ptr<Parts> parts_;
};

}  // namespace rqlite::replica
