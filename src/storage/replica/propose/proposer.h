#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "common/base/random.h"
#include "common/base/status.h"
#include "storage/command/command.h"
#include "storage/replica/apply/apply_thread.h"
#include "storage/replica/consensus.h"
#include "storage/replica/members/cluster_view.h"
#include "storage/replica/propose/deferred_write.h"
#include "storage/replica/propose/long_writes.h"
#include "storage/replica/propose/preflight_check.h"
#include "storage/replica/propose/replacer.h"
#include "storage/replica/propose/resources.h"
#include "storage/replica/propose/write_gate.h"
#include "storage/replica/write.h"

namespace rqlite::replica {

class Machine;

// Proposes writes as commands for the log, with the time, the random seed and the budget that all
// replicas use to execute them. Database documents the methods' guarantees.
//
// Thread-safe; nothing blocks.
class Proposer final : public Replacer::Log {
 public:
  // See Store::Options::time_limit_of. May be null.
  using TimeLimitOf = std::function<Nanos(std::string_view user)>;

  // All must outlive *this. `foreign_keys`: whether this node enforces foreign keys as the leader.
  // `measure` is called from any thread: ten times a second, and when the database has grown much.
  Proposer(Consensus& consensus, ApplyThread& apply_thread, Machine& machine, ClusterView& view,
           std::function<Resources()> measure, TimeLimitOf time_limit_of, const Clock& clock,
           bool foreign_keys);

  void write(Bytes batch, const std::optional<command::StreamPlace>& place,
             std::unique_ptr<WriteCallback> callback);
  void write_request(Bytes request, const WriteOptions& options,
                     std::unique_ptr<WriteCallback> callback);
  void hold_writes(UniqueFunction<void(Result<WriteGate::Hold>)> then);
  void write_first(Bytes request, WriteGate::Hold hold, std::unique_ptr<WriteCallback> callback);
  void end_writes() { has_ended_writes_ = true; }
  // The pieces of a new database, and finally the entry that installs it.
  void put(const command::Piece& piece, std::unique_ptr<WriteCallback> callback) override;
  void put(const command::Replacement& replacement,
           std::unique_ptr<WriteCallback> callback) override;
  // Raises the cluster's level.
  void put(const command::LevelRaise& raise, std::unique_ptr<WriteCallback> callback);
  // A step of a scrub.
  void put(const command::ScrubStep& step, std::unique_ptr<WriteCallback> callback);
  void put(command::HistoryErasure erasure, std::unique_ptr<WriteCallback> callback);

  [[nodiscard]] LongWrites& long_writes() { return long_writes_; }
  [[nodiscard]] Nanos time_limit_of(command::UserView user, Nanos timeout) const;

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
    Nanos timeout{0};                       // as in WriteOptions
    TimePoint deadline = TimePoint::max();  // of its statements, below level 6
    WriteGate::Hold hold = nullptr;         // which lets it pass, and ends with it
  };

  [[nodiscard]] Resources resources() EXCLUDES(mutex_);
  [[nodiscard]] command::Header make_header() EXCLUDES(mutex_);
  // With the budget for a batch of requests.
  [[nodiscard]] command::Header make_header(const Resources& resources, const Write& write);
  // With the limit of its user, unless it is a batch of a queue.
  [[nodiscard]] Nanos time_limit_of(const Write& write, Nanos timeout) const;
  void submit(Write write);
  // Leaves as much of a queue's batch in `write` as the disk can take at once.
  void limit_batch(Write& write, const Resources& resources);
  [[nodiscard]] ProposeAgain propose_again(Nanos timeout);
  // Proposes the write after the current batch, and after its preflights.
  void submit_later(Write write);
  void submit_between_batches(Machine& machine, Write write);
  // Has its only request proposed as an open entry.
  void open(Write write, const Resources& resources);
  // The preflights of a write, between two batches. They may change it and its header. If they
  // fail, so does it.
  Status preflight(Machine& machine, command::Header& header, const Resources& resources,
                   Write& write);
  // Below level 6, where nothing can stop an entry.
  Status leave_out_what_is_slow(Machine& machine, command::Header header, Write& write);
  void propose(Write write, const command::Header& header);
  void propose(Bytes command, std::unique_ptr<WriteCallback> callback);
  void propose_now(Bytes command, std::unique_ptr<WriteCallback> callback);

  Consensus& consensus_;
  ApplyThread& apply_thread_;
  Machine& machine_;  // only for its extent(), except between two batches
  ClusterView& view_;
  const std::function<Resources()> measure_;
  const TimeLimitOf time_limit_of_;
  const Clock& clock_;

  const bool foreign_keys_;
  std::atomic<bool> has_ended_writes_{false};
  std::atomic<std::uint64_t> proposed_{0};
  std::atomic<std::uint64_t> proposed_bytes_{0};

  PreflightCheck preflight_check_{measure_};  // used between two batches
  WriteGate gate_{std::bind_front(&Proposer::propose_now, this)};
  LongWrites long_writes_{{gate_, std::bind_front(&Proposer::propose_now, this),
                           [this] { return make_header(); }, [this] { return view_.leads(); },
                           clock_}};

  Mutex mutex_;
  Resources resources_ GUARDED_BY(mutex_);
  TimePoint measure_at_ GUARDED_BY(mutex_);
  Random seeds_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::replica
