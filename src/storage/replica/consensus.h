#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/base/file_system.h"
#include "common/base/result.h"
#include "common/base/worker.h"
#include "storage/raft/driver.h"
#include "storage/raft/driver_thread.h"
#include "storage/raft/lease.h"
#include "storage/raft/segment_log.h"
#include "storage/snapshot/snapshot_record.h"

namespace rqlite::replica {

// The Raft core counts time in ticks, and sends a heartbeat with each.
struct Ticks {
  std::chrono::nanoseconds tick;
  std::uint64_t election;  // these three as in raft::Core::Options
  std::uint64_t campaign;
  std::uint64_t lease;

  // As raft::Driver::Options::lease_ticks. The rest of a follower's timeout is the margin for
  // members whose timeouts differ.
  [[nodiscard]] std::uint64_t read_lease() const { return election * 3 / 4; }
};

// Fits at least ten heartbeats into `heartbeat`, at most 2 * `commit` apart, because heartbeats
// also carry the commit index in case an earlier message was lost. All arguments must be positive.
Ticks in_ticks(std::chrono::nanoseconds heartbeat, std::chrono::nanoseconds election,
               std::chrono::nanoseconds lease, std::chrono::nanoseconds commit);

// This node's Raft instance: the log, the core and the thread that drives them.
//
// Threads: any, except for close(). Callbacks run on the Raft thread.
class Consensus {
 public:
  struct Options {
    raft::RaftId id;
    std::string log_directory;
    std::uint64_t log_segment_bytes = 16 << 20;
    // A follower that hears nothing from a leader for one to two heartbeat timeouts starts an
    // election. A candidate that has not won retries after one to two election timeouts.
    // election_timeout must not be less than heartbeat_timeout.
    std::chrono::nanoseconds heartbeat_timeout{std::chrono::seconds(1)};
    std::chrono::nanoseconds election_timeout{std::chrono::seconds(1)};
    // A leader that has not heard from a majority for one to two lease timeouts steps down. Not
    // more than heartbeat_timeout.
    std::chrono::nanoseconds lease_timeout{std::chrono::milliseconds(500)};
    // Followers learn that an entry is committed within two commit timeouts. The leader tells them
    // with the next entries or a moment later, and repeats it with each heartbeat in case the
    // message was lost.
    std::chrono::nanoseconds commit_timeout{std::chrono::milliseconds(50)};
    // How long a proposal may wait for the Raft thread, which a slow disk can block; 0: no limit.
    std::chrono::nanoseconds apply_timeout{std::chrono::seconds(10)};
    raft::LogLevel log_level = raft::LogLevel::kWarn;
    raft::Driver::Retention retention;
    std::function<void(const Status&)> on_failure;
    // Called when this leader's disk is full and it asks another member to take over.
    std::function<void(raft::RaftId)> on_handover;
    // Called with true when this leader has had no majority store its entries for 30 seconds, and
    // with false when that is over.
    std::function<void(bool is_stuck)> on_stuck;
  };

  // Opens the log that follows the snapshot `record` and replays its entries into `machine`. All
  // must outlive it.
  static Result<std::unique_ptr<Consensus>> start(Options options, FileSystem& files,
                                                  raft::Transport& transport,
                                                  raft::StateMachine& machine,
                                                  const snapshot::SnapshotRecord& record);
  ~Consensus();
  Consensus(const Consensus&) = delete;
  Consensus& operator=(const Consensus&) = delete;

  void propose(std::unique_ptr<raft::Proposal> proposal) { thread_->propose(std::move(proposal)); }
  // Fails proposals that have waited longer than apply_timeout. Must be called periodically.
  void expire_proposals() { thread_->expire(std::chrono::steady_clock::now()); }
  // The change follows all earlier proposals, and precedes all that come after the end of `kept`.
  void propose_change(raft::ChangeKind kind, raft::RaftId id, Bytes context,
                      std::unique_ptr<raft::Proposal> proposal, std::shared_ptr<void> kept);
  void read(std::vector<std::unique_ptr<raft::Read>> reads) { thread_->read(std::move(reads)); }
  void applied(raft::Index index) { thread_->applied(index); }
  // Truncates the log. In a cluster, the last `trailing` entries before the snapshot stay for
  // followers that are slightly behind.
  void snapshot_taken(const snapshot::SnapshotRecord& record, std::uint64_t trailing);
  // See Driver::erase_log(). Calls `then` on the Raft thread, or at once after stop().
  using OnErasure = std::function<void(Result<raft::Driver::Erasure>)>;
  void erase_log(raft::Index erasure, OnErasure then);
  void campaign();
  // Transfers leadership to `to`. That fails if it takes longer than an election timeout.
  void transfer(raft::RaftId to);
  // See Driver. A request may be ignored, so repeat it until the snapshot arrives.
  void request_snapshot();

  // Calls `make` on the Raft thread with the core's current term, processes the returned message
  // before anything else, and calls `then`. After stop(), only calls `then`.
  using MakeMessage = std::function<Bytes(raft::Term)>;
  void step_now(MakeMessage make, std::function<void()> then);

  // Messages from other members, and the outcome of messages to them.
  void deliver(Bytes message) { thread_->deliver(std::move(message)); }
  void report_unreachable(raft::RaftId id);
  void report_snapshot(raft::RaftId id, bool arrived);
  // Keeps the log after `index`, because `member` is being sent a snapshot at that index.
  void keep_log_after(raft::RaftId member, raft::Index index);

  // The last entry up to the snapshot at the start that may have changed the database.
  [[nodiscard]] raft::Index last_write_before_start() const { return last_write_before_start_; }
  // The last entry of the log at the start.
  [[nodiscard]] raft::Index log_end_at_start() const { return log_end_at_start_; }

  [[nodiscard]] const raft::Lease& lease() const { return lease_; }

  // As of the last round.
  [[nodiscard]] raft::Core::Status status() const { return thread_->status(); }
  [[nodiscard]] raft::Index last_command() const { return thread_->last_command(); }
  [[nodiscard]] bool can_write() const { return thread_->can_write(); }
  [[nodiscard]] bool is_majority_full() const { return thread_->is_majority_full(); }
  [[nodiscard]] std::uint64_t majority_free_bytes() const { return thread_->majority_free_bytes(); }
  [[nodiscard]] bool is_stuck() const { return thread_->is_stuck(); }
  // Passes `then` the last index up to which each member's log is known to match this leader's; 0:
  // unknown.
  using Matches = std::vector<std::pair<raft::RaftId, raft::Index>>;
  void matches(std::vector<raft::RaftId> members, std::function<void(const Matches&)> then);
  // Calls `then` on the Raft thread with the members as of the last entry known to be committed,
  // including entries committed before a start; with none after stop().
  void members(std::function<void(const raft::Members&)> then);

  // Fails everything that waits, and refuses new work.
  void stop() { thread_->stop(); }
  // Closes the log. Call stop() first; later calls are refused.
  void close();

 private:
  Consensus(Options options, FileSystem& files, Nanos lease)
      : options_(std::move(options)),
        files_(files),
        lease_(system_clock(), lease),
        reader_("log-reader") {}

  const Options options_;
  FileSystem& files_;
  raft::Lease lease_;
  // Makes spare segments. The Raft thread may wait for it, so it has no other work.
  Worker segment_maker_{"log-segments"};
  raft::Index last_write_before_start_;
  raft::Index log_end_at_start_;
  // The last snapshot that the core knows of. Only the Raft thread uses it.
  raft::Index snapshot_;
  std::unique_ptr<raft::SegmentLog> log_;
  std::unique_ptr<raft::Core> core_;
  std::unique_ptr<raft::Driver> driver_;
  std::unique_ptr<raft::DriverThread> thread_;
  Worker reader_;  // last: it passes what it reads to the thread
};

}  // namespace rqlite::replica
