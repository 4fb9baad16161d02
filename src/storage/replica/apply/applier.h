#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "storage/raft/state_machine.h"
#include "storage/replica/apply/machine.h"
#include "storage/replica/apply/next_step.h"
#include "storage/replica/reads/applied_index.h"
#include "storage/snapshot/past.h"
#include "storage/snapshot/snapshot_record.h"

namespace rqlite::replica {

// Applies committed entries to the machine, in turns that another class calls: the apply thread, or
// a simulation. next_step.h decides the steps of each turn. Three states say what may happen.
//
// The Phase of the machine says what the writer may be used for:
//
//        ┌──────────── an open entry ────────────┐
//        │  queued batches       an open entry   v       run it
//   LateRound <────────── Idle ───────────> OpenEntry ──────────> RanAhead
//        └─── commit ───> ^   ^                  │    <── undo ──     │
//                         │   └──────────────────┴────────────────────┘
//                         │        the next entry, or a snapshot
//    an error, in any ──> HeldUp ── a retry goes on like new entries
//
//   Idle, OpenEntry  The writer has no changes pending. Entries, installations, jobs, views and
//                    this node's own snapshots may use it.
//   LateRound        It has an open transaction. Only further entries may use it, one at a time.
//                    The commit comes before a job, a requested snapshot or a stop.
//   RanAhead         It has commits that nobody sees. Only the next entry, an installation and
//                    the undo may use it. Any entry but the Keep also stops a run under way.
//   HeldUp           It may have a part of a round. Only a retry and an installation may use it.
//
// The Holder says which thread has the machine. Another one never waits for it:
//
//   Nobody        a caller of view_if_idle() may borrow it for a moment, between rounds
//   ApplyThread   during work()
//   Inline        during apply_inline(): a thread applies the write that it has proposed, in Idle,
//                 because waking the apply thread would take longer
//
// The Life only moves forward, and a final error ends it at once:
//
//   Running       as above
//   Draining      no entry will come, so no round waits, and no open entry runs ahead
//   Stopping      it also ends once its entries are applied, or are held up
//   Ended         nobody uses the writer. Entries and jobs are refused
//
// Batching: entries that arrive while a round is applied form the next one. Bound: the driver
// limits the entries that are handed over but not yet applied. Full disk: the applier is *stalled*
// in HeldUp, and retries until there is space. Waiting writers fail with kUnknown.
//
// Threads: work() is called by one thread, apply() and begin_install() by the Raft thread, and the
// others by any. "The Raft thread" is the one that runs the current round, which may be a
// connection's (raft/driver_thread.h). It never runs SQL. No callback is called under `mutex_`,
// because it may write again.
class Applier {
 public:
  // Receives events on the thread that applies entries, unless noted otherwise. Must not block.
  class Listener {
   public:
    virtual ~Listener() = default;
    virtual void on_applied(raft::Index index) = 0;
    // Called at least every `look_every`, unless a batch takes longer. On the apply thread.
    virtual void on_look() = 0;
    // See Applier::expire_waiting(). On any thread.
    virtual void expire_waiting() = 0;
    // On the Raft thread.
    virtual void on_status(const raft::Core::Status& status) = 0;
    // A follower needs a snapshot newer than the last one. On the Raft thread.
    virtual void on_snapshot_wanted() = 0;
    // Storage failed permanently: the node cannot continue.
    virtual void on_failure(const Status& why) = 0;
  };

  // All must outlive *this. Only the applier may use `machine` until work() has ended.
  Applier(Machine& machine, AppliedIndex& applied, const Clock& clock, Listener& listener,
          Nanos look_every);

  // Takes the next entries. Returns whether work() or apply_inline() must be called now.
  [[nodiscard]] bool apply(std::vector<raft::Committed> entries) EXCLUDES(mutex_);
  // If nothing waits but one entry that the calling thread has proposed, applies it to its end. Ask
  // has_work() afterwards.
  void apply_inline() EXCLUDES(machine_mutex_, mutex_);

  // Takes one turn. Returns false once this was stopped or has failed: the last call.
  bool work() EXCLUDES(machine_mutex_, mutex_);
  // Whether work() must be called now.
  [[nodiscard]] bool has_work() EXCLUDES(mutex_);
  // When work() must be called next even if has_work() is false until then.
  [[nodiscard]] TimePoint due() EXCLUDES(mutex_);
  // There is something to do that only the machine or the listener knows.
  void expect_work() EXCLUDES(mutex_);

  // Fails the reads and proposals whose time is up. work() does it too, but not during a batch.
  void expire_waiting();

  // Sets the received snapshot that begin_install() may take, or clears it with nullopt. Returns
  // the previous one if begin_install() did not take it.
  std::optional<snapshot::ReceivedSnapshot> expect(
      std::optional<snapshot::ReceivedSnapshot> received) EXCLUDES(mutex_);
  // Makes work() install the expected snapshot, in place of all entries that are not applied yet.
  // A request that runs is interrupted. No entry may come until installed() has said how that
  // ended.
  Status begin_install(const raft::Snapshot& snapshot) EXCLUDES(mutex_);
  // How the installation has ended; nullopt if it has not yet.
  [[nodiscard]] std::optional<Status> installed() EXCLUDES(mutex_);

  // Runs `job` between two batches. If this is stalled or stops, calls `job` with an error instead,
  // immediately or later. The error names a full disk.
  using Job = std::move_only_function<void(const Result<Machine*>&)>;
  void run_between(Job job) EXCLUDES(mutex_);
  // A view of all that is applied, without the wake-up that a job costs. Null if the machine is in
  // use, has entries to apply, or fails: then use run_between().
  [[nodiscard]] std::unique_ptr<snapshot::View> view_if_idle() EXCLUDES(mutex_);

  // Why entries cannot be applied, for now or for good; ok if they can.
  [[nodiscard]] Status stalled() EXCLUDES(mutex_);
  [[nodiscard]] bool is_disk_full() const { return space_.is_disk_full(); }
  [[nodiscard]] std::uint64_t free_bytes() const { return space_.free_bytes(); }
  // How long the last batch took to apply.
  [[nodiscard]] Nanos last_took() const { return Nanos(last_took_ns_); }
  // No more entries will come, so an open entry at the end need not run.
  void expect_no_entries() EXCLUDES(mutex_);
  // Makes work() end once it has applied the remaining entries, or at once if it is stalled.
  void stop() EXCLUDES(mutex_);

 private:
  using Life = applying::Life;
  using Step = applying::Step;
  enum class Holder : std::uint8_t { kNobody, kApplyThread, kInline };

  // A step, with what it has taken from the inbox.
  struct Order {
    Step step = Step::kBegin;
    std::vector<raft::Committed> entries = {};
    bool may_wait = false;  // their round
  };
  struct Stall {
    Status why;
    TimePoint retry_at;
  };

  // The part of work() that has the machine.
  bool take_turn() EXCLUDES(machine_mutex_, mutex_);
  // Decides and takes under one lock, so that no other thread comes in between.
  Order next_order(Step last) REQUIRES(machine_mutex_) EXCLUDES(mutex_);
  [[nodiscard]] applying::Inbox inbox() const REQUIRES(mutex_);
  [[nodiscard]] bool is_paced() const REQUIRES(mutex_);
  // An error is final.
  Status carry_out(Order order) REQUIRES(machine_mutex_) EXCLUDES(mutex_);

  // The steps. Without entries, advance() commits or retries.
  Status advance(Order order) REQUIRES(machine_mutex_) EXCLUDES(mutex_);
  void poll() EXCLUDES(mutex_);
  Status install() REQUIRES(machine_mutex_) EXCLUDES(mutex_);
  Status keep_house() REQUIRES(machine_mutex_) EXCLUDES(mutex_);
  Status run_ahead() REQUIRES(machine_mutex_);
  void rest() REQUIRES(machine_mutex_) EXCLUDES(mutex_);
  void end() REQUIRES(machine_mutex_) EXCLUDES(mutex_);
  // Ends with entries still unapplied, and fails everything that waits.
  void abandon(const Status& why) REQUIRES(machine_mutex_) EXCLUDES(mutex_);

  // Notes that the disk is full, and tells those who wait.
  void stall(const Status& why) REQUIRES(machine_mutex_) EXCLUDES(mutex_);
  void note_applied(TimePoint began) REQUIRES(machine_mutex_);
  // An error refuses them.
  void run_jobs(const Result<Machine*>& machine) REQUIRES(machine_mutex_) EXCLUDES(mutex_);
  // The error for a job that cannot run.
  [[nodiscard]] Status refusal() EXCLUDES(mutex_);

  // Held by the Holder, and by view_if_idle().
  Mutex machine_mutex_;
  Machine& machine_ GUARDED_BY(machine_mutex_);
  execution::RunningRequest& running_;
  const SpacePolicy& space_;
  AppliedIndex& applied_;
  const Clock& clock_;
  Listener& listener_;
  const Nanos look_every_;

  std::atomic<std::int64_t> last_took_ns_{0};
  std::atomic<bool> is_open_entry_lost_{false};  // written under mutex_

  Mutex mutex_;
  Life life_ GUARDED_BY(mutex_) = Life::kRunning;
  Holder holder_ GUARDED_BY(mutex_) = Holder::kNobody;
  std::optional<Stall> stall_ GUARDED_BY(mutex_);  // only in Phase::kHeldUp
  Status failure_ GUARDED_BY(mutex_);              // which ends this, or has done so

  // The inbox.
  std::vector<raft::Committed> waiting_ GUARDED_BY(mutex_);
  std::vector<Job> jobs_ GUARDED_BY(mutex_);
  std::optional<snapshot::ReceivedSnapshot> expected_ GUARDED_BY(mutex_);
  std::optional<snapshot::ReceivedSnapshot> installing_ GUARDED_BY(mutex_);
  bool wants_turn_ GUARDED_BY(mutex_) = false;          // until the next one begins
  bool wants_housekeeping_ GUARDED_BY(mutex_) = false;  // from expect_work() until that step
  // The machine's open entry, from when it may run until the next entry is here.
  std::optional<raft::Index> open_entry_ GUARDED_BY(mutex_);

  // The machine's, as of the last turn.
  TimePoint machine_due_ GUARDED_BY(mutex_);
  TimePoint writes_resume_at_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::replica
