#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "cluster/peer/peer_protocol.h"
#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "common/base/result.h"
#include "common/base/worker.h"
#include "storage/dedup/outcome_journal.h"
#include "storage/snapshot/frozen_main.h"

namespace rqlite::peer {

// Sends snapshots to other members, which fetch them part by part. Keeps the main file unchanged
// meanwhile, and tells the Raft core how each transfer ended.
//
// All members together get at most `bytes_per_second`, so that consensus can use the disk and the
// network too. A member that requests nothing for `silence_max` has given up. Thread-safe;
// callbacks run on a thread of its own or of the store's.
class SnapshotSource {
 public:
  struct Options {
    std::uint64_t bytes_per_second = 128 << 20;
    std::chrono::nanoseconds silence_max{std::chrono::seconds(10)};
    // How long to wait for readers that block a snapshot.
    std::chrono::nanoseconds patience{std::chrono::seconds(10)};
    bool packs = false;  // asks members to fetch packed parts
  };

  // The part of this node's store that it needs.
  class Content {
   public:
    virtual ~Content() = default;
    // Like replica::DataDirectory::freeze().
    virtual void freeze(std::chrono::nanoseconds patience, snapshot::FreezeCallback done) = 0;
    // Opens a snapshot's journal of request outcomes. Later snapshots may remove the file.
    virtual Result<std::unique_ptr<File>> open_journal(
        const dedup::OutcomeJournal::Extent& extent) = 0;
    // Reads a part of a database that is being loaded. kUnavailable: that has ended.
    virtual Result<std::size_t> read_incoming(std::uint64_t file, std::uint64_t offset, char* to,
                                              std::size_t size) = 0;
    // Keeps the log entries after `index` until `to` has them; it gets the rest as a snapshot.
    virtual void keep_log_after(raft::RaftId to, raft::Index index) = 0;
    virtual void report_snapshot(raft::RaftId to, bool arrived) = 0;
    [[nodiscard]] virtual bool is_member(raft::RaftId id) = 0;
    // Whether the database is known to differ from those of the other members. Then it is not sent.
    [[nodiscard]] virtual bool is_damaged() = 0;
    // The node's name for the log: "node 2 at host:port".
    virtual std::string name_of(raft::RaftId id) = 0;
  };

  // Both must outlive it.
  SnapshotSource(Content& content, const Clock& clock, Options options)
      : content_(content), clock_(clock), options_(options) {}
  ~SnapshotSource() { close(); }

  // The message that announces a snapshot to `to` was sent, or not.
  void announced(raft::RaftId to, bool sent) EXCLUDES(mutex_);
  // Offers `to` the current snapshot, which may be newer than the announced one.
  using OnOffer = std::function<void(Result<SnapshotOffer>)>;
  void offer(raft::RaftId to, OnOffer then) EXCLUDES(mutex_);
  // Reads kPartBytes of a file from `offset` on, fewer at its end, and encodes them: encode_part().
  using OnPart = std::function<void(Result<Bytes>)>;
  void part(std::uint64_t id, SnapshotFile file, std::uint64_t offset, bool packed, OnPart then)
      EXCLUDES(mutex_);
  // The member has received the snapshot offered as `id`, or gave it up, maybe with a reason; 0: it
  // got no offer. Ignored if a newer offer has replaced that one.
  void done(raft::RaftId to, std::uint64_t id, bool arrived, const std::string& why = "")
      EXCLUDES(mutex_);
  // Ends transfers to nodes that are silent, or no longer members. Call this at intervals.
  void expire() EXCLUDES(mutex_);
  void close() EXCLUDES(mutex_);

  struct Report {
    std::size_t running = 0;
    std::uint64_t arrived = 0;
    std::uint64_t failed = 0;
    std::uint64_t bytes = 0;  // sent
  };
  [[nodiscard]] Report report() EXCLUDES(mutex_);

 private:
  struct Files {
    std::unique_ptr<snapshot::FrozenMain> main;
    std::unique_ptr<File> journal;  // null: it is empty
  };
  struct Transfer {
    std::uint64_t id = 0;
    TimePoint used;
    bool waits = false;              // for this node to prepare the offer
    std::shared_ptr<Files> content;  // null until it is offered
  };
  void frozen(raft::RaftId to, std::unique_ptr<snapshot::FrozenMain> main, const OnOffer& then)
      EXCLUDES(mutex_);
  void offer_content(raft::RaftId to, std::shared_ptr<Files> content, const OnOffer& then)
      EXCLUDES(mutex_);
  void refuse(raft::RaftId to, const Status& why, const OnOffer& then) EXCLUDES(mutex_);
  // Ends the transfer to `to`, if `counts` accepts it, and tells the core.
  void end(raft::RaftId to, bool arrived, const std::string& why,
           const std::function<bool(const Transfer&)>& counts) EXCLUDES(mutex_);
  // Whether the last transfer failed, and the log says so. Retries may fail in the same way each
  // second, and are not logged.
  [[nodiscard]] bool is_failing(raft::RaftId to) REQUIRES(mutex_);
  Result<Bytes> read(Files& content, SnapshotFile file, std::uint64_t offset);
  // Waits until `bytes` more may be sent; `sent` is their packed size.
  void keep_pace(std::size_t bytes, std::size_t sent) EXCLUDES(mutex_);

  Content& content_;
  const Clock& clock_;
  const Options options_;

  Mutex mutex_;
  CondVar closing_;
  bool closed_ GUARDED_BY(mutex_) = false;
  std::map<raft::RaftId, Transfer> transfers_ GUARDED_BY(mutex_);
  std::map<raft::RaftId, TimePoint> said_to_fail_ GUARDED_BY(mutex_);
  TimePoint next_part_ GUARDED_BY(mutex_);
  Report counts_ GUARDED_BY(mutex_);

  Worker reader_{"snapshot-source"};
};

}  // namespace rqlite::peer
