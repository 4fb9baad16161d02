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
#include "storage/raft/types.h"
#include "storage/replica/apply/applier.h"
#include "storage/replica/members/cluster_view.h"
#include "storage/replica/propose/deferred_write.h"
#include "storage/replica/propose/forwarded_origins.h"
#include "storage/replica/propose/long_writes.h"
#include "storage/replica/propose/preflight.h"
#include "storage/replica/propose/replacer.h"
#include "storage/replica/propose/resources.h"
#include "storage/replica/propose/write_gate.h"
#include "storage/replica/propose/write_plan.h"
#include "storage/replica/write.h"

namespace rqlite::replica {

// Proposes writes as commands for the log, with the time, the random seed and the budget that all
// replicas use to execute them. plan_write() decides how, and this class carries that out. Database
// documents the methods' guarantees.
//
// Thread-safe; nothing blocks.
class Proposer final : public Replacer::Log {
 public:
  // See Store::Options::time_limit_of. May be null.
  using TimeLimitOf = std::function<Nanos(std::string_view user)>;

  // The rest of the node. Thread-safe; nothing blocks.
  class Log {
   public:
    virtual ~Log() = default;
    virtual void propose(Bytes command, std::unique_ptr<WriteCallback> callback) = 0;
    // The change follows all earlier proposals. `hold` ends once it has its place in the log.
    virtual void propose_change(raft::ChangeKind kind, raft::RaftId id, Bytes context,
                                std::unique_ptr<WriteCallback> callback, WriteGate::Hold hold) = 0;
    // These two as in Applier.
    virtual void run_between(Applier::Job job) = 0;
    [[nodiscard]] virtual Status stalled() = 0;
    // Called ten times a second, when the database has grown much, and while a write is measured.
    [[nodiscard]] virtual Resources measure() = 0;
    // A figure of measure() that changes more often, and costs no system call.
    [[nodiscard]] virtual std::int64_t growth() = 0;
    // These two as in raft::Driver. They cost no system call either.
    [[nodiscard]] virtual bool is_majority_full() = 0;
    [[nodiscard]] virtual std::uint64_t majority_free_bytes() = 0;
  };

  // The references must outlive *this, and *this the callbacks that `log` gets. `foreign_keys`:
  // whether this node enforces foreign keys as the leader.
  Proposer(Log& log, ClusterView& view, TimeLimitOf time_limit_of, const Clock& clock,
           bool foreign_keys);

  void write(Bytes batch, const std::optional<command::StreamPlace>& place,
             std::unique_ptr<WriteCallback> callback);
  void write_request(Bytes request, const WriteOptions& options,
                     std::unique_ptr<WriteCallback> callback);
  void hold_writes(std::move_only_function<void(Result<WriteGate::Hold>)> then);
  void write_first(Bytes request, WriteGate::Hold hold, std::unique_ptr<WriteCallback> callback);
  void refuse_writes(bool refuses) { refuses_writes_ = refuses; }
  // The pieces of a new database, and finally the entry that installs it.
  void put(const command::Piece& piece, std::unique_ptr<WriteCallback> callback) override;
  void put(const command::Replacement& replacement,
           std::unique_ptr<WriteCallback> callback) override;
  // Raises the cluster's level.
  void put(const command::LevelRaise& raise, std::unique_ptr<WriteCallback> callback);
  // A step of a scrub.
  void put(const command::ScrubStep& step, std::unique_ptr<WriteCallback> callback);
  void put(const command::TimeZoneChange& change, std::unique_ptr<WriteCallback> callback);
  void put(command::HistoryErasure erasure, std::unique_ptr<WriteCallback> callback);
  // Waits for a long write, which the change would interrupt. See ClusterMember::change_members().
  std::function<bool()> change_members(raft::ChangeKind kind, raft::RaftId id, Bytes context,
                                       std::unique_ptr<WriteCallback> callback);

  [[nodiscard]] LongWrites& long_writes() { return long_writes_; }
  [[nodiscard]] Nanos time_limit_of(command::UserView user, Nanos timeout) const;

  // Why nothing can be written now: ok, kNotLeader, kNoLeader, kUnavailable or kDiskFull.
  [[nodiscard]] Status may_write();

  // Commands handed to consensus, and their bytes.
  [[nodiscard]] std::uint64_t proposed() const { return proposed_; }
  [[nodiscard]] std::uint64_t proposed_bytes() const { return proposed_bytes_; }

 private:
  // Requests on their way into one entry.
  struct Write : DeferredWrite {
    Nanos timeout{0};                // as in WriteOptions
    WriteGate::Hold hold = nullptr;  // which lets it pass, and ends with it
    bool was_long = false;           // these four as in WriteFacts
    bool must_be_short = false;
    bool is_screened = false;
    std::size_t bytes_ahead = 0;
  };

  // Measures them at most every Resources::kMeasureEvery.
  [[nodiscard]] Resources resources() EXCLUDES(mutex_);
  [[nodiscard]] command::Header make_header() EXCLUDES(mutex_);
  [[nodiscard]] WriteFacts facts_of(Write& write, const Resources& resources);
  // Plans the write, and carries the plan out. `machine` is null unless this is called between two
  // apply rounds.
  void submit(Write write, Machine* machine = nullptr);
  void submit_between_rounds(Write write);
  [[nodiscard]] ProposeAgain propose_again(const Write& write);
  void propose(Write write, const command::Header& header);
  void propose_now(Bytes command, std::unique_ptr<WriteCallback> callback);

  Log& log_;
  ClusterView& view_;
  const TimeLimitOf time_limit_of_;
  const Clock& clock_;

  const bool foreign_keys_;
  std::atomic<bool> refuses_writes_{false};
  std::atomic<std::uint64_t> proposed_{0};
  std::atomic<std::uint64_t> proposed_bytes_{0};
  std::atomic<std::size_t> queued_bytes_{0};  // of the batches that have no outcome yet

  ForwardedOrigins origins_;  // before all that holds callbacks
  const std::function<Resources()> measure_ = [this] { return log_.measure(); };
  const std::function<Status()> leads_ = [this] { return view_.leads(); };
  Preflight preflight_{measure_, leads_, clock_};  // used between two apply rounds
  WriteGate gate_{std::bind_front(&Proposer::propose_now, this)};
  LongWrites long_writes_{{gate_, std::bind_front(&Proposer::propose_now, this),
                           [this] { return make_header(); }, leads_, measure_, clock_}};

  Mutex mutex_;
  Resources resources_ GUARDED_BY(mutex_);
  TimePoint measure_at_ GUARDED_BY(mutex_);
  Random seeds_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::replica
