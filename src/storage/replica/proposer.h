#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "common/base/random.h"
#include "common/base/status.h"
#include "storage/command/command.h"
#include "storage/replica/apply_thread.h"
#include "storage/replica/cluster_view.h"
#include "storage/replica/consensus.h"
#include "storage/replica/deferred_write.h"
#include "storage/replica/preflight_check.h"
#include "storage/replica/replacer.h"
#include "storage/replica/resources.h"
#include "storage/replica/write.h"
#include "storage/replica/write_gate.h"

namespace rqlite::replica {

class Machine;

// Proposes writes as commands for the log, with the time, the random seed and the budget that all
// replicas use to execute them. Database documents the methods' guarantees.
//
// Thread-safe; nothing blocks.
class Proposer final : public Replacer::Log {
 public:
  // All must outlive *this. `foreign_keys`: whether this node enforces foreign keys as the leader.
  // `measure` is called from any thread: ten times a second, and when the database has grown much.
  Proposer(Consensus& consensus, ApplyThread& apply_thread, Machine& machine, ClusterView& view,
           std::function<Resources()> measure, const Clock& clock, bool foreign_keys);

  void write(Bytes batch, const std::optional<command::StreamPlace>& place,
             std::unique_ptr<WriteCallback> callback);
  // With a timeout, makes a preflight first, to find the statements that are too slow.
  void write_request(Bytes request, const WriteOptions& options,
                     std::unique_ptr<WriteCallback> callback);
  WriteGate::Hold hold_writes(std::unique_ptr<WriteCallback> callback);
  void write_first(Bytes request, WriteGate::Hold hold, std::unique_ptr<WriteCallback> callback);
  // The pieces of a new database, and finally the entry that installs it.
  void put(const command::Piece& piece, std::unique_ptr<WriteCallback> callback) override;
  void put(const command::Replacement& replacement,
           std::unique_ptr<WriteCallback> callback) override;
  // Raises the cluster's level.
  void put(const command::LevelRaise& raise, std::unique_ptr<WriteCallback> callback);
  // A step of a scrub.
  void put(const command::ScrubStep& step, std::unique_ptr<WriteCallback> callback);
  void put(command::HistoryErasure erasure, std::unique_ptr<WriteCallback> callback);

  // Why nothing can be written now: ok, kNotLeader, kNoLeader, kUnavailable or kDiskFull.
  [[nodiscard]] Status may_write();

  // Whether this node, or the majority that it leads, has only its reserve left; see Resources.
  // Batches of queues are then refused, and so is any other write whose preflight adds rows.
  [[nodiscard]] bool is_disk_full(const Resources& resources) const {
    return resources.is_disk_full() || consensus_.is_majority_full();
  }

  // Commands handed to consensus, and their bytes.
  [[nodiscard]] std::uint64_t proposed() const { return proposed_; }
  [[nodiscard]] std::uint64_t proposed_bytes() const { return proposed_bytes_; }

 private:
  // Requests on their way into one entry.
  struct Write : DeferredWrite {
    TimePoint deadline = TimePoint::max();  // of its statements
    WriteGate::Hold hold = nullptr;         // which lets it pass, and ends with it
  };

  [[nodiscard]] Resources resources() EXCLUDES(mutex_);
  [[nodiscard]] command::Header make_header() EXCLUDES(mutex_);
  // With the budget for a batch of requests.
  [[nodiscard]] command::Header make_header(const Resources& resources, const Write& write);
  void submit(Write write);
  // Leaves as much of a queue's batch in `write` as the disk can take at once.
  void limit_batch(Write& write, const Resources& resources);
  [[nodiscard]] ProposeAgain propose_again();
  // Proposes the write after the current batch, and after its preflights.
  void submit_later(Write write);
  // The preflights of a write, between two batches. They may change it and its header. If they
  // fail, so does it.
  Status preflight(Machine& machine, command::Header& header, const Resources& resources,
                   Write& write);
  Status leave_out_what_is_slow(Machine& machine, command::Header header, Write& write);
  void propose(Write write, const command::Header& header);
  void propose(Bytes command, std::unique_ptr<WriteCallback> callback);
  void propose_now(Bytes command, std::unique_ptr<WriteCallback> callback);

  Consensus& consensus_;
  ApplyThread& apply_thread_;
  Machine& machine_;  // only for its extent(), except between two batches
  ClusterView& view_;
  const std::function<Resources()> measure_;
  const Clock& clock_;

  const bool foreign_keys_;
  std::atomic<std::uint64_t> proposed_{0};
  std::atomic<std::uint64_t> proposed_bytes_{0};

  PreflightCheck preflight_check_{measure_};  // used between two batches
  WriteGate gate_{[this](Bytes command, std::unique_ptr<WriteCallback> callback) {
    propose_now(std::move(command), std::move(callback));
  }};

  Mutex mutex_;
  Resources resources_ GUARDED_BY(mutex_);
  TimePoint measure_at_ GUARDED_BY(mutex_);
  Random seeds_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::replica
