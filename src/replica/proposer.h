#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "base/bytes.h"
#include "base/clock.h"
#include "base/mutex.h"
#include "base/random.h"
#include "base/status.h"
#include "command/command.h"
#include "replica/apply_thread.h"
#include "replica/cluster_view.h"
#include "replica/consensus.h"
#include "replica/write.h"
#include "replica/write_trials.h"

namespace rqlite::replica {

class Machine;

// Proposes writes as commands for the log, with the time and the random seed that all replicas use
// to execute them. Database documents the methods' guarantees.
//
// Thread-safe; nothing blocks.
class Proposer {
 public:
  // All must outlive *this. `foreign_keys`: whether this node enforces foreign keys as the leader.
  Proposer(Consensus& consensus, ApplyThread& apply_thread, ClusterView& view, WriteTrials& trials,
           const Clock& clock, bool foreign_keys);

  void write(Bytes batch, const std::optional<command::StreamPlace>& place,
             std::unique_ptr<WriteCallback> callback);
  // With a timeout, runs a trial first, to find the statements that are too slow.
  void write_request(Bytes request, const WriteOptions& options,
                     std::unique_ptr<WriteCallback> callback);
  // The pieces of a new database, and finally the entry that installs it.
  void put(const command::Piece& piece, std::unique_ptr<WriteCallback> callback);
  void put(const command::Replacement& replacement, std::unique_ptr<WriteCallback> callback);
  // Raises the cluster's level.
  void put(const command::LevelRaise& raise, std::unique_ptr<WriteCallback> callback);
  // A step of a scrub.
  void put(const command::ScrubStep& step, std::unique_ptr<WriteCallback> callback);

  // Why nothing can be written now: ok, kNotLeader, kNoLeader, kUnavailable or kDiskFull.
  [[nodiscard]] Status may_write();

  // Commands handed to consensus, and their bytes.
  [[nodiscard]] std::uint64_t proposed() const { return proposed_; }
  [[nodiscard]] std::uint64_t proposed_bytes() const { return proposed_bytes_; }

 private:
  [[nodiscard]] command::Header make_header() EXCLUDES(mutex_);
  // Runs on the apply thread before `batch` is proposed, and may change it. If it fails, so does
  // the write.
  using Attempt = std::function<Status(Machine&, const command::Header&, Bytes& batch)>;
  void try_first(Bytes batch, const std::optional<command::StreamPlace>& place,
                 const std::optional<command::Origin>& origin,
                 std::unique_ptr<WriteCallback> callback, Attempt attempt);
  // Runs the trials that the batch needs first.
  void write_after_trial(Bytes batch, const std::optional<command::StreamPlace>& place,
                         const std::optional<command::Origin>& origin,
                         std::unique_ptr<WriteCallback> callback);
  void propose(Bytes command, std::unique_ptr<WriteCallback> callback);

  Consensus& consensus_;
  ApplyThread& apply_thread_;
  ClusterView& view_;
  WriteTrials& trials_;
  const Clock& clock_;

  const bool foreign_keys_;
  std::atomic<std::uint64_t> proposed_{0};
  std::atomic<std::uint64_t> proposed_bytes_{0};

  Mutex mutex_;
  Random seeds_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::replica
